import assert from "node:assert/strict";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import {
  findDeliveryEvent,
  findInitialViolation,
  findRelatedEvents,
  findViolationEvents,
} from "../../../src/report/model/violation_events.ts";
import type { ReportedVerdict, ViolatingDelivery } from "../../../src/report/report_data.ts";
import { columnsOf, eventName } from "./columns.ts";

const INDEX = new EventIndex(
  columnsOf("m0:1@0", "d0:1@0", "m1:1@1", "r0:1@1", "d1:1@1", "d0:1@1"),
  2,
);

function verdict(
  property: string,
  isPromised: boolean,
  ...violatingDeliveries: ViolatingDelivery[]
): ReportedVerdict {
  const outcome = violatingDeliveries.length > 0 ? "violated" : "holds";
  return { property, outcome, isPromised, sentence: null, reason: null, violatingDeliveries };
}

/** The event at which a diagram opens. */
const openingEvent = (...verdicts: ReportedVerdict[]) =>
  findInitialViolation(INDEX, verdicts)?.event ?? NONE;

const FIRST = { process: 1, position: 0, message: "1:1" };
const SECOND = { process: 1, position: 1, message: "0:1" };
const NEVER = { process: 0, position: -1, message: "1:1" };

Deno.test("a violation's position counts deliveries, or all events for the clock property", () => {
  assert.equal(findDeliveryEvent(INDEX, "total", FIRST), 4);
  assert.equal(findDeliveryEvent(INDEX, "total", SECOND), 5);
  assert.equal(findDeliveryEvent(INDEX, "clock", { process: 1, position: 1, message: "0:1" }), 3);
});

Deno.test("a position that doesn't match the events has no event", () => {
  assert.equal(findDeliveryEvent(INDEX, "total", NEVER), NONE);
  assert.equal(findDeliveryEvent(INDEX, "total", { ...FIRST, message: "0:1" }), NONE);
  assert.equal(findDeliveryEvent(INDEX, "total", { ...FIRST, position: 7 }), NONE);
  assert.equal(findDeliveryEvent(INDEX, "total", { ...FIRST, process: 9 }), NONE);
});

Deno.test("a diagram opens at a promised violation, else at any violation, else at the start", () => {
  const unpromised = verdict("causal", false, FIRST);
  assert.equal(openingEvent(unpromised, verdict("total", true, SECOND)), 5);
  assert.equal(openingEvent(verdict("fifo", true), unpromised), 4);
  assert.equal(openingEvent(verdict("fifo", true)), NONE);
});

Deno.test("of several violations, a diagram opens at the earliest", () => {
  const late = verdict("causal", false, SECOND);
  assert.equal(openingEvent(late, verdict("total", false, FIRST)), 4);
  assert.equal(openingEvent(verdict("fifo", true, SECOND), verdict("total", true, FIRST)), 4);
});

Deno.test("a message that was never delivered is marked at its multicast", () => {
  assert.equal(openingEvent(verdict("agreement", true, NEVER)), 2);
  assert.equal(openingEvent(verdict("agreement", true, NEVER, FIRST)), 4);
  const foreign = { process: 0, position: -1, message: "nonsense" };
  assert.equal(openingEvent(verdict("agreement", true, foreign)), NONE);
});

Deno.test("every event of a witness is marked, and the last of a message that was never delivered", () => {
  const total = verdict("total", true, FIRST, SECOND, NEVER);
  assert.deepEqual(findViolationEvents(INDEX, [verdict("fifo", true), total]), [
    { event: 4, verdict: total },
    { event: 5, verdict: total },
    { event: 2, verdict: total },
  ]);
  const held = new EventIndex(columnsOf("m0:1@0", "d0:1@0", "r0:1@1"), 2);
  const agreement = verdict(
    "agreement",
    true,
    { process: 0, position: 0, message: "0:1" },
    { process: 1, position: -1, message: "0:1" },
  );
  assert.deepEqual(findViolationEvents(held, [agreement]).map(({ event }) => event), [1, 2]);
});

/** The events named beside the one at which a diagram opens. */
function named(index: EventIndex, broken: ReportedVerdict): string[] {
  const { event } = findInitialViolation(index, [broken])!;
  return [...findRelatedEvents(index, findViolationEvents(index, [broken]), event)]
    .map((each) => eventName(index.columns, each)).sort();
}

Deno.test("a total order violation relates all its deliveries and their causes", () => {
  const index = new EventIndex(
    columnsOf(
      "m0:1@0",
      "m1:1@1",
      "m2:1@2",
      "r1:1@0",
      "r0:1@1",
      "r2:1@0",
      "d0:1@0",
      "d1:1@1",
      "d1:1@0",
      "d0:1@1",
    ),
    3,
  );
  const total = verdict(
    "total",
    true,
    ...["0:1", "1:1"].map((message, position) => ({ process: 0, position, message })),
    ...["1:1", "0:1"].map((message, position) => ({ process: 1, position, message })),
  );
  assert.deepEqual(named(index, total), [
    "d0:1@0",
    "d0:1@1",
    "d1:1@0",
    "d1:1@1",
    "m0:1@0",
    "m1:1@1",
    "r0:1@1",
    "r1:1@0",
  ]);
  assert.deepEqual([...findRelatedEvents(index, findViolationEvents(index, [total]), 5)], []);
});

Deno.test("a causal violation also relates the sender's earlier delivery", () => {
  const index = new EventIndex(
    columnsOf(
      "m0:1@0",
      "d0:1@0",
      "r0:1@2",
      "d0:1@2",
      "m2:1@2",
      "r2:1@1",
      "d2:1@1",
      "r0:1@1",
      "d0:1@1",
    ),
    3,
  );
  const causal = verdict(
    "causal",
    true,
    ...["2:1", "0:1"].map((message, position) => ({ process: 1, position, message })),
  );
  const events = named(index, causal);
  for (const event of ["d2:1@1", "d0:1@1", "m2:1@2", "d0:1@2", "m0:1@0"]) {
    assert.ok(events.includes(event), `${event} is among ${events.join(", ")}`);
  }
});

Deno.test("both deliveries of a duplicated message are related", () => {
  const index = new EventIndex(columnsOf("m0:1@0", "r0:1@1", "d0:1@1", "d0:1@1"), 2);
  const twice = [0, 1].map((position) => ({ process: 1, position, message: "0:1" }));
  assert.deepEqual(named(index, verdict("integrity", true, ...twice)), [
    "d0:1@1",
    "d0:1@1",
    "m0:1@0",
    "r0:1@1",
  ]);
});
