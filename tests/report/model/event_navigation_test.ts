import assert from "node:assert/strict";
import { EventIndex, NONE } from "../../../src/report/model/event_index.ts";
import {
  nextEventCyclic,
  nextEventOfMessage,
  nextInLane,
  nextInStack,
  sortByStackingOrder,
} from "../../../src/report/model/event_navigation.ts";
import type { ViolationEvent } from "../../../src/report/model/violation_events.ts";
import { columnsOf } from "./columns.ts";

const INDEX = new EventIndex(
  columnsOf("m0:1@0", "m1:1@1", "d0:1@0", "r0:1@1", "r1:1@0", "r0:1@3", "d0:1@1", "d0:1@3"),
  4,
);

Deno.test("moving along a lane skips hidden events", () => {
  const all = () => true;
  assert.equal(nextInLane(INDEX, 1, 1, all), 3);
  assert.equal(nextInLane(INDEX, 3, -1, all), 1);
  assert.equal(nextInLane(INDEX, 1, -1, all), NONE);
  const hidden = INDEX.find(0, 1);
  assert.equal(nextInLane(INDEX, 0, 1, (event) => INDEX.messageOf[event] !== hidden), 4);
  assert.equal(nextInLane(INDEX, 1, 1, (event) => INDEX.messageOf[event] !== hidden), NONE);
});

Deno.test("following a message skips lanes without it, and goes from delivery to delivery", () => {
  const lanes = [0, 1, 2, 3];
  assert.equal(nextEventOfMessage(INDEX, 0, 1, lanes), 3);
  assert.equal(nextEventOfMessage(INDEX, 3, 1, lanes), 5);
  assert.equal(nextEventOfMessage(INDEX, 5, 1, lanes), NONE);
  assert.equal(nextEventOfMessage(INDEX, 7, -1, lanes), 6);
  assert.equal(nextEventOfMessage(INDEX, 6, -1, lanes), 2);
  assert.equal(nextEventOfMessage(INDEX, 5, -1, [0, 3]), 0, "only lanes that are shown");
  assert.equal(nextEventOfMessage(INDEX, 1, -1, lanes), 4, "a multicast leads to a receipt");
});

Deno.test("moving among a set of events wraps around", () => {
  const events = [40, 7, 40, 12];
  assert.equal(nextEventCyclic(events, 7, 1), 12);
  assert.equal(nextEventCyclic(events, 39.5, 1), 40);
  assert.equal(nextEventCyclic(events, 40, 1), 7);
  assert.equal(nextEventCyclic(events, 40, -1), 12);
  assert.equal(nextEventCyclic(events, 3, -1), 40);
  assert.equal(nextEventCyclic([], 3, 1), NONE);
});

const index = new EventIndex(
  columnsOf("m0:1@0", "m0:2@0", "r0:1@1", "d0:1@1", "r0:2@1", "d0:2@1", "m1:1@1", "d1:1@1"),
  2,
);

Deno.test("overlapping events are stacked in the order in which they are seen", () => {
  const plain = { index, violations: [] };
  assert.deepEqual(sortByStackingOrder(plain, [2, 3]), [3, 2]);
  assert.deepEqual(sortByStackingOrder(plain, [4, 6]), [6, 4]);
  assert.deepEqual(
    sortByStackingOrder(plain, [4, 2]),
    [4, 2],
    "the nearest of those that are alike",
  );
  assert.deepEqual(
    sortByStackingOrder(plain, [3, 6, 7]),
    [7, 6, 3],
    "a multicast has its name there",
  );
  assert.deepEqual(sortByStackingOrder(plain, []), []);
  const violations = [{ event: 5 } as ViolationEvent];
  assert.deepEqual(sortByStackingOrder({ index, violations }, [2, 3, 4, 5]), [5, 3, 2, 4]);
});

Deno.test("repeated clicks cycle through overlapping events", () => {
  assert.equal(nextInStack([5, 3, 2], NONE), 5);
  assert.equal(nextInStack([5, 3, 2], 5), 3);
  assert.equal(nextInStack([5, 3, 2], 2), 5);
  assert.equal(nextInStack([5, 3, 2], 7), 5, "what is selected lies elsewhere");
  assert.equal(nextInStack([], 5), NONE);
});
