import assert from "node:assert/strict";
import page from "../../docs/wire/token-ring.md" with { type: "text" };
import { formatAddress } from "../../src/base/address.ts";
import { encodeFrame } from "../../src/codec/framing.ts";
import { decodeValue } from "../../src/codec/msgpack.ts";
import { identifyRing } from "../../src/token_ring/host/ring_machines.ts";
import { MAX_FENCE } from "../../src/token_ring/protocol/fencing.ts";
import {
  MAX_EPOCH,
  MAX_NODES,
  MAX_PREVIOUS_LISTS,
} from "../../src/token_ring/protocol/messages.ts";
import {
  MAX_WAIT_MS,
  RING_VERSION,
  RingDatagramCodec,
  RingDatagramKind,
} from "../../src/token_ring/wire/ring_datagrams.ts";
import { numbersBeside } from "./page.ts";
import { exampleBytes, limit } from "./wire_md.ts";
import {
  RING_CONTROL,
  RING_DATAGRAMS,
  RING_GROUP,
  RING_LEASE_MS,
  RING_MACHINES,
} from "./ring_examples.ts";

for (const [name, { from, message }] of Object.entries(RING_DATAGRAMS)) {
  Deno.test(`docs/wire/token-ring.md: the datagram "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    const [sender, receiver] = [from, (from + 1) % 3].map((self) =>
      new RingDatagramCodec({ group: RING_GROUP, self, size: RING_MACHINES.length })
    );
    assert.equal(sender!.encode(message).toHex(), bytes.toHex());
    assert.deepEqual(receiver!.decode(bytes), { from, message });
  });
}

for (const [name, message] of Object.entries(RING_CONTROL)) {
  Deno.test(`docs/wire/token-ring.md: the frame "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    assert.equal(encodeFrame(message).toHex(), bytes.toHex());
    assert.deepEqual(decodeValue(bytes.subarray(4)), message);
  });
}

Deno.test("docs/wire/token-ring.md: the group of the examples is that of their machines", async () => {
  const { group } = await identifyRing(RING_MACHINES, RING_LEASE_MS);
  assert.equal(group, RING_GROUP);
  const [sentence] = /^In a ring of [^]*?\. /m.exec(page)!;
  assert.deepEqual(
    sentence.match(/(?<=`)\w+ [\d.:]+(?=`)/g),
    RING_MACHINES.map(({ name, address }) => `${name} ${formatAddress(address)}`),
  );
  assert.deepEqual(numbersBeside(sentence, /`group`/).slice(-2), [RING_LEASE_MS, RING_GROUP]);
});

Deno.test("docs/wire/token-ring.md: the version and the kinds of datagrams are the program's", () => {
  assert.match(page, new RegExp(`^\\| 0 +\\| version \\| int +\\| ${RING_VERSION} `, "m"));
  for (const [name, kind] of Object.entries(RingDatagramKind)) {
    assert.match(page, new RegExp(`^\\| ${kind} +\\| \`${name}\` +\\|`, "m"));
  }
});

Deno.test("docs/wire/token-ring.md: the limits of a ring are those of the program", () => {
  assert.equal(limit("machines of a token ring"), MAX_NODES);
  assert.equal(limit("epochs of a token ring"), MAX_EPOCH);
  assert.equal(limit("fencing number"), MAX_FENCE);
  assert.equal(limit("earlier lists of a node"), MAX_PREVIOUS_LISTS);
  assert.equal(limit("wait in a `refuse`"), MAX_WAIT_MS);
});
