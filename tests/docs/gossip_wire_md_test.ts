import assert from "node:assert/strict";
import page from "../../docs/wire/gossip.md" with { type: "text" };
import { MAX_UDP_BYTES } from "../../src/gossip/wire/gossip_messages.ts";
import { MAX_MEMBERS, MAX_RUMOR_BYTES } from "../../src/gossip/protocol/messages.ts";
import {
  decodeGossip,
  encodeGossip,
  GossipKind,
  MAX_GOSSIP_BYTES,
  MAX_GOSSIP_ENTRIES,
  MAX_NODE_NAME_LENGTH,
} from "../../src/gossip/wire/gossip_messages.ts";
import { GOSSIP_MESSAGES } from "./gossip_examples.ts";
import { numbersBeside } from "./page.ts";
import { exampleBytes, limit } from "./wire_md.ts";

for (const [name, message] of Object.entries(GOSSIP_MESSAGES)) {
  Deno.test(`docs/wire/gossip.md: the message "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    assert.equal(encodeGossip(message).toHex(), bytes.toHex());
    assert.deepEqual(decodeGossip(bytes), message);
  });
}

Deno.test("docs/wire/gossip.md: the kinds of a gossip network's messages are those of the program", () => {
  for (const [name, kind] of Object.entries(GossipKind)) {
    assert.match(page, new RegExp(`^\\| ${kind} +\\| \`${name}\` +\\|`, "m"));
  }
});

Deno.test("docs/wire/gossip.md: the limits of a gossip network are those of the program", () => {
  assert.equal(limit("nodes of a gossip network"), MAX_MEMBERS);
  assert.equal(limit("name of a node, in characters"), MAX_NODE_NAME_LENGTH);
  assert.equal(limit("rumor"), MAX_RUMOR_BYTES);
  assert.equal(limit("rumors or entries in a message"), MAX_GOSSIP_ENTRIES);
  assert.equal(limit("message of a gossip network"), MAX_GOSSIP_BYTES);
  assert.deepEqual(numbersBeside(page, /goes by UDP/), [MAX_UDP_BYTES]);
});
