import assert from "node:assert/strict";
import { MAX_GROUP_SIZE } from "../../../src/base/process.ts";
import { encodeFrame, MAX_FRAME_BYTES } from "../../../src/codec/framing.ts";
import {
  decodeControlReply,
  decodeControlRequest,
  MAX_LOG_EVENTS,
} from "../../../src/multicast/wire/control_messages.ts";
import {
  digest,
  end,
  log,
  path,
  progress,
  replies,
  requests,
  sender,
  start,
} from "./control_fixture.ts";
import { assertInvalidField, roundTrip } from "./messages.ts";

Deno.test("every request and every reply survives a round trip", () => {
  for (const request of requests) {
    assert.deepEqual(decodeControlRequest(roundTrip(request)), request);
  }
  for (const reply of replies) assert.deepEqual(decodeControlReply(roundTrip(reply)), reply);
});

Deno.test("liveEvents may be omitted or null", () => {
  assert.equal(Object.hasOwn(decodeControlRequest(roundTrip(start)), "liveEvents"), false);
  assert.deepEqual(decodeControlRequest(roundTrip({ ...start, liveEvents: null })), start);
});

Deno.test("a start with a wrong field is refused, and the field is named", () => {
  const member = start.members[0]!;
  const cases: [Record<string, unknown>, string][] = [
    [{ run: 0 }, "run must be an integer from 1 to 281474976710655"],
    [{ run: 2 ** 48 }, "run must be"],
    [{ liveEvents: 0 }, "liveEvents must be an integer from 1 to 1000000"],
    [{ liveEvents: 1.5 }, "liveEvents must be an integer"],
    [{ liveEvents: true }, "liveEvents must be an integer"],
    [{ process: -1 }, "process must be"],
    [{ process: 2 }, "process must be a position in members"],
    [{ members: [] }, "process must be a position in members"],
    [{ members: Array(201).fill(member) }, "members must be an array of at most 200 elements"],
    [{ process: 200 }, "process must be an integer from 0 to 199"],
    [{ members: [member, { ...member, udp: null }] }, "members[1].udp must be a map"],
    [{ messages: 10_000_001 }, "messages must be"],
    [{ messages: 1.5 }, "messages must be"],
    [{ outstanding: 0 }, "outstanding must be an integer from 1 to 10000000"],
    [{ outstanding: 10_000_001 }, "outstanding must be"],
    [{ outstanding: "1" }, "outstanding must be"],
    [{ order: "sorted" }, "order must be one of"],
    [{ intervalMinMs: -1 }, "intervalMinMs must be a number"],
    [{ intervalMaxMs: NaN }, "intervalMaxMs must be a number"],
    [{ intervalMinMs: 21 }, "intervalMinMs must not exceed intervalMaxMs"],
    [{ payloadBytes: 1_048_577 }, "payloadBytes must be"],
    [{ seed: 2 ** 32 }, "seed must be"],
    [{ log: 0 }, "log must be true or false"],
    [{ log: "none" }, "log must be"],
  ];
  for (const [change, message] of cases) {
    assertInvalidField(
      () => decodeControlRequest({ ...start, ...change }),
      message,
      "In message start: ",
    );
  }
});

Deno.test("a start without outstanding sets no limit", () => {
  const { outstanding: _, ...older } = start;
  for (const value of [older, { ...older, outstanding: null }]) {
    assert.deepEqual(decodeControlRequest(roundTrip(value)), { ...start, outstanding: null });
  }
});

Deno.test("a start without log requests logs, and an end may have no digest", () => {
  const { log: _, ...older } = start;
  for (const value of [older, { ...older, log: null }]) {
    assert.deepEqual(decodeControlRequest(roundTrip(value)), { ...start, log: true });
  }
  const { digest: __, ...olderEnd } = end;
  assert.deepEqual(decodeControlReply(roundTrip(olderEnd)), end);
});

Deno.test("a digest with a wrong field is refused, and the field is named", () => {
  const cases: [object, string][] = [
    [{ multicast: -1 }, "digest.multicast must be"],
    [{ multicast: 2 ** 32 }, "digest.multicast must be"],
    [{ senders: {} }, "digest.senders must be an array"],
    [{ senders: Array(201).fill(sender) }, "digest.senders must be an array of at most 200"],
    [{ senders: [null] }, "digest.senders[0] must be a map"],
    [{ senders: [sender, { ...sender, highest: 2 ** 32 }] }, "digest.senders[1].highest must be"],
    [{ sequenceHash: "0123456789abcde" }, "digest.sequenceHash must be 16 hexadecimal digits"],
    [{ setHash: "0123456789ABCDEF" }, "digest.setHash must be"],
    [{ setHash: 5 }, "digest.setHash must be"],
    [{ firstAt: -1 }, "digest.firstAt must be"],
    [{ lastAt: NaN }, "digest.lastAt must be"],
    [{ firstSkip: 3 }, "digest.firstSkip must be a map"],
    [{ firstRepeat: { sender: 200, seq: 1, position: 0 } }, "digest.firstRepeat.sender must be"],
    [{ firstEarly: { sender: 0, seq: 1 } }, "digest.firstEarly.position must be"],
  ];
  for (const [change, field] of cases) {
    assertInvalidField(
      () => decodeControlReply({ ...end, digest: { ...digest, ...change } }),
      field,
    );
  }
});

Deno.test("impossible delivery counts are refused", () => {
  const impossible = [
    { ...sender, delivered: 2 }, // More repeated and unplaced deliveries than deliveries.
    { ...sender, highest: 5 }, // More distinct messages than sequence numbers.
    { ...sender, skips: 7 }, // More skips than first deliveries.
    { ...sender, skips: 0 }, // Nothing skipped, and yet something is missing.
    { delivered: 9, highest: 7, skips: 0, repeated: 1, unplaced: 1 }, // Without skips, no delivery can be unplaced.
  ];
  for (const counts of impossible) {
    assert.throws(
      () => decodeControlReply({ ...end, digest: { ...digest, senders: [counts] } }),
      /Field digest\.senders\[0\] must hold counts that fit each other/,
    );
  }
});

Deno.test("an older peer's accepted reply may omit the region and the delays", () => {
  assert.deepEqual(
    decodeControlReply({ type: "accepted", machine: "4a1f" }),
    { type: "accepted", machine: "4a1f", region: null, delaysMs: null },
  );
});

Deno.test("a reply with a wrong field is refused, and the field is named", () => {
  const cases: [object, string][] = [
    [{ type: "accepted", machine: "" }, "machine must be"],
    [{ type: "accepted", machine: "m", region: "" }, "region must be"],
    [{ type: "accepted", machine: "m", delaysMs: [null, -1] }, "delaysMs[1] must be a number"],
    [{ type: "accepted", machine: "m", delaysMs: [NaN] }, "delaysMs[0] must be a number"],
    [{ type: "accepted", machine: "m", delaysMs: Array(201).fill(1) }, "delaysMs must be an array"],
    [
      { ...progress, state: "asleep" },
      "state must be one of handshake, running, waiting, finished",
    ],
    [{ ...progress, delivered: -1 }, "delivered must be"],
    [{ ...progress, waitingFor: [200] }, "waitingFor[0] must be"],
    [{ ...progress, waitingFor: Array(201).fill(0) }, "waitingFor must be an array of at most 200"],
    [{ ...log, kind: [0] }, "kind must be binary data"],
    [{ ...log, kind: new Uint8Array(MAX_LOG_EVENTS + 1) }, "kind must be binary data"],
    [{ ...progress, paths: [{ ...path, lostRate: 1.5 }] }, "paths[0].lostRate must be a number"],
    [{ ...end, paths: [{ ...path, limitedBy: "me" }] }, "paths[0].limitedBy must be one of sender"],
    [{ ...end, busyRate: 2 }, "busyRate must be a number from 0 to 1"],
    [{ ...end, complete: 1 }, "complete must be true or false"],
    [{ ...end, bytes: 2 ** 53 }, "bytes must be"],
    [{ type: "error", reason: "\x1b[31m" }, "reason must be free of control characters"],
  ];
  for (const [reply, field] of cases) assertInvalidField(() => decodeControlReply(reply), field);
});

Deno.test("the largest group's start fits into a frame", () => {
  const member = {
    name: "東".repeat(64),
    udp: { host: "h".repeat(253), port: 65535 },
    region: "東".repeat(64),
  };
  const largest = {
    ...start,
    process: MAX_GROUP_SIZE - 1,
    members: Array(MAX_GROUP_SIZE).fill(member),
  };
  assert.ok(encodeFrame(largest).length <= MAX_FRAME_BYTES);
  assert.deepEqual(decodeControlRequest(roundTrip(largest)), largest);
  const wide = {
    ...end,
    waitingFor: [...Array(MAX_GROUP_SIZE).keys()],
    digest: { ...digest, senders: Array(MAX_GROUP_SIZE).fill(sender) },
  };
  assert.ok(encodeFrame(wide).length <= MAX_FRAME_BYTES);
  assert.deepEqual(decodeControlReply(roundTrip(wide)), wide);
  const allMembers = { ...progress, waitingFor: [...Array(MAX_GROUP_SIZE).keys()] };
  assert.deepEqual(decodeControlReply(roundTrip(allMembers)), allMembers);
});
