import assert from "node:assert/strict";
import {
  AcknowledgementSchedule,
  PATIENCE_MS,
  PromptRequests,
} from "../../../../src/multicast/protocol/links/acknowledgement_schedule.ts";

const roundTrip = (ms: number) => () => ms;

Deno.test(
  "an acknowledgement that deliveries need is delayed by a small fraction of the slowest round " +
    "trip",
  () => {
    for (const [roundTripMs, delayMs] of [[0, 0], [20, 0], [64, 2], [300, 9.375], [2000, 10]]) {
      const schedule = new AcknowledgementSchedule(0);
      assert.equal(schedule.deadline, Infinity);
      schedule.accepted(100, roundTrip(roundTripMs!));
      assert.equal(schedule.deadline, 100 + delayMs!, `${roundTripMs} ms`);
      assert.equal(schedule.isForOrigins, false);
    }
  },
);

Deno.test("later segments don't delay it further", () => {
  const schedule = new AcknowledgementSchedule(0);
  for (let i = 0; i < 15; i++) schedule.accepted(100 + i, roundTrip(320));
  assert.equal(schedule.deadline, 110);
  schedule.told();
  assert.equal(schedule.deadline, Infinity);
  schedule.accepted(200, roundTrip(320));
  assert.equal(schedule.deadline, 210);
});

Deno.test("an acknowledgement that no delivery needs gets the full delay, and goes only to the senders", () => {
  const schedule = new AcknowledgementSchedule(PATIENCE_MS);
  for (let i = 0; i < 100; i++) schedule.accepted(100 + i, roundTrip(320));
  assert.equal(schedule.deadline, 100 + PATIENCE_MS);
  assert.ok(schedule.isForOrigins);
  schedule.hurry();
  assert.equal(schedule.deadline, -Infinity);
  assert.ok(!schedule.isForOrigins, "an urgent acknowledgement goes to all members");
});

Deno.test("the first segment after an idle period requests an acknowledgement, and the next doesn't", () => {
  const requests = new PromptRequests(25);
  assert.ok(requests.ask(1000, 1, 0, false, false), "nothing has ever left");
  assert.ok(!requests.ask(1024, 2, 1, false, false));
  assert.ok(!requests.ask(1048, 3, 2, false, false), "24 ms after the one before");
  assert.ok(requests.ask(1073, 4, 3, false, false));
});

Deno.test("a filling window requests one acknowledgement per quarter", () => {
  const requests = new PromptRequests(25);
  requests.ask(0, 1, 0, false, false);
  const asked: number[] = [];
  for (let last = 2; last <= 64; last++) {
    if (requests.ask(1, last, 0, last > 16, false)) asked.push(last);
  }
  assert.deepEqual(asked, [17, 23, 31, 42, 56], "each at a quarter of what is under way");
});

Deno.test("a timed segment requests an acknowledgement", () => {
  const requests = new PromptRequests(25);
  requests.ask(0, 1, 0, false, false);
  assert.ok(requests.ask(1, 2, 0, false, true));
});

Deno.test("a request is pending until it is acknowledged, however many segments follow", () => {
  const requests = new PromptRequests(25);
  requests.ask(0, 3, 0, false, false);
  requests.ask(1, 9, 0, false, false);
  assert.ok(requests.isOpen(2));
  assert.ok(!requests.isOpen(3));
});
