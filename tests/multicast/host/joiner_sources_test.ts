import assert from "node:assert/strict";
import { JoinerSources } from "../../../src/multicast/host/joiner_sources.ts";
import type { Member, View } from "../../../src/multicast/protocol/views/view.ts";
import type { ViewMessage } from "../../../src/multicast/protocol/views/view_messages.ts";

const OLD: Member = { id: 1, life: 0, name: "b", host: "pod-b", port: 7000 };
const NEW: Member = { ...OLD, id: 2 };
const VIEW: View = { group: 1, number: 1, members: [OLD], newcomers: [] };
const INSIDE: ViewMessage = {
  group: 1,
  view: 1,
  from: OLD,
  news: { type: "inside", members: [OLD] },
};

Deno.test("a joiner behind a host name is also answered at the source of its request", () => {
  const sources = new JoinerSources();
  for (const from of [OLD, NEW]) {
    const source = { transport: "udp", hostname: `192.0.2.${from.id}`, port: 7000 } as const;
    sources.note({ group: 1, view: 0, from, news: { type: "join", heard: [] } }, source);
  }
  assert.deepEqual(sources.copyTo(NEW, NEW, INSIDE, VIEW), { host: "192.0.2.2", port: 7000 });
  assert.equal(sources.copyTo(OLD, OLD, INSIDE, VIEW), undefined, "a member");
  assert.equal(sources.copyTo(NEW, { host: "192.0.2.9", port: 1 }, INSIDE, VIEW), undefined);
  assert.equal(sources.copyTo(NEW, NEW, { ...INSIDE, news: { type: "alive" } }, VIEW), undefined);
});
