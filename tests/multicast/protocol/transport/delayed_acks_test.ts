import assert from "node:assert/strict";
import {
  AckTimer,
  ImmediateAckPolicy,
  MAX_ACK_DELAY_MS,
} from "../../../../src/multicast/protocol/transport/delayed_acks.ts";

const roundTrip = (ms: number) => () => ms;

Deno.test(
  "an acknowledgement that deliveries need is delayed by a small fraction of the slowest round " +
    "trip",
  () => {
    for (const [roundTripMs, delayMs] of [[0, 0], [20, 0], [64, 2], [300, 9.375], [2000, 10]]) {
      const schedule = new AckTimer(0);
      assert.equal(schedule.deadline, Infinity);
      schedule.schedule(100, roundTrip(roundTripMs!));
      assert.equal(schedule.deadline, 100 + delayMs!, `${roundTripMs} ms`);
      assert.equal(schedule.isForSendersOnly, false);
    }
  },
);

Deno.test("later segments don't delay it further", () => {
  const schedule = new AckTimer(0);
  for (let i = 0; i < 15; i++) schedule.schedule(100 + i, roundTrip(320));
  assert.equal(schedule.deadline, 110);
  schedule.markSent();
  assert.equal(schedule.deadline, Infinity);
  schedule.schedule(200, roundTrip(320));
  assert.equal(schedule.deadline, 210);
});

Deno.test("an acknowledgement that no delivery needs gets the full delay, and goes only to the senders", () => {
  const schedule = new AckTimer(MAX_ACK_DELAY_MS);
  for (let i = 0; i < 100; i++) schedule.schedule(100 + i, roundTrip(320));
  assert.equal(schedule.deadline, 100 + MAX_ACK_DELAY_MS);
  assert.ok(schedule.isForSendersOnly);
  schedule.scheduleNow();
  assert.equal(schedule.deadline, -Infinity);
  assert.ok(!schedule.isForSendersOnly, "an urgent acknowledgement goes to all members");
});

Deno.test("the first segment after an idle period requests an acknowledgement, and the next doesn't", () => {
  const requests = new ImmediateAckPolicy(25);
  assert.ok(requests.shouldRequest(1000, 1, 0, false, false), "nothing has been sent yet");
  assert.ok(!requests.shouldRequest(1024, 2, 1, false, false));
  assert.ok(!requests.shouldRequest(1048, 3, 2, false, false), "24 ms after the one before");
  assert.ok(requests.shouldRequest(1073, 4, 3, false, false));
});

Deno.test("a filling window requests one acknowledgement per quarter", () => {
  const requests = new ImmediateAckPolicy(25);
  requests.shouldRequest(0, 1, 0, false, false);
  const asked: number[] = [];
  for (let last = 2; last <= 64; last++) {
    if (requests.shouldRequest(1, last, 0, last > 16, false)) asked.push(last);
  }
  assert.deepEqual(asked, [17, 23, 31, 42, 56], "each at a quarter of the segments in flight");
});

Deno.test("a timed segment requests an acknowledgement", () => {
  const requests = new ImmediateAckPolicy(25);
  requests.shouldRequest(0, 1, 0, false, false);
  assert.ok(requests.shouldRequest(1, 2, 0, false, true));
});

Deno.test("a request is pending until it is acknowledged, however many segments follow", () => {
  const requests = new ImmediateAckPolicy(25);
  requests.shouldRequest(0, 3, 0, false, false);
  requests.shouldRequest(1, 9, 0, false, false);
  assert.ok(requests.isPending(2));
  assert.ok(!requests.isPending(3));
});
