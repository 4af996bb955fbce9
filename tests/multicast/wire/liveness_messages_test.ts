import assert from "node:assert/strict";
import { MAX_GROUP_SIZE } from "../../../src/base/process.ts";
import { decodeWatchRequest } from "../../../src/multicast/wire/liveness_messages.ts";

const WATCH = { type: "watch", group: 7, id: 1 };

Deno.test("a watch request may offer a backlog", () => {
  assert.equal(decodeWatchRequest(WATCH).backlog, undefined);
  for (const from of [0, MAX_GROUP_SIZE - 1]) {
    assert.deepEqual(decodeWatchRequest({ ...WATCH, backlog: { from } }).backlog, { from });
  }
});

Deno.test("an offer of a backlog must name its sender by process number", () => {
  const senders = [-1, 0.5, MAX_GROUP_SIZE, "0", null];
  for (const backlog of [true, 0, {}, ...senders.map((from) => ({ from }))]) {
    assert.throws(() => decodeWatchRequest({ ...WATCH, backlog }), /^TypeError: .*backlog/);
  }
});
