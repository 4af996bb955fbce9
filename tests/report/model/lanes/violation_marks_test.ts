import assert from "node:assert/strict";
import type { ViolationLocation } from "../../../../src/history/violation_location.ts";
import {
  buildViolationMarks,
  buildViolationRules,
  locateViolations,
} from "../../../../src/report/model/lanes/violation_marks.ts";

/** Process 1 got the second message twice. */
const MESSAGES = [
  { key: "a", sentAt: 10, arrivals: [[0, 11]] },
  { key: "b", sentAt: 20, arrivals: [[1, 21], [0, 22], [1, 29]] },
] as const;

function shown(location: ViolationLocation | null, isPromised = true) {
  const property = {
    property: "once",
    description: "",
    isPromised,
    sentence: "it is so",
    location,
  };
  const run = { seed: 1, runs: 1, failedRuns: 1, properties: [property], counts: [] };
  return locateViolations(run, MESSAGES);
}

/** Returns the violation's message and where it is marked. */
function placesOf(place: ViolationLocation) {
  return shown(place).map(({ message, at, points }) => ({ message, at, points: points }));
}

Deno.test("a violation is located at the message's arrival, or else where it was sent", () => {
  const at = null;
  assert.deepEqual(placesOf({ message: "b", processes: [1], at }), [
    { message: 1, at: 29, points: [[1, 29]] },
  ]);
  assert.deepEqual(placesOf({ message: "a", processes: [1, 2], at }), [
    { message: 0, at: 10, points: [[1, 10], [2, 10]] },
  ]);
  assert.deepEqual(placesOf({ message: "a", processes: [], at }), [
    { message: 0, at: 10, points: [] },
  ]);
});

Deno.test("an explicit time is used, even without a message", () => {
  const at = 50;
  const points = [[1, 50]];
  assert.deepEqual(placesOf({ message: "b", processes: [1], at }), [{
    message: 1,
    at,
    points: points,
  }]);
  assert.deepEqual(placesOf({ message: null, processes: [1], at }), [
    { message: null, at, points: points },
  ]);
});

Deno.test("a violation without a location or a known message isn't marked", () => {
  assert.deepEqual(shown(null), []);
  assert.deepEqual(shown({ message: "c", processes: [1], at: null }), []);
});

Deno.test("an unpromised property isn't shown as an alarm", () => {
  const place = { message: "b", processes: [0], at: null };
  const promised = shown(place);
  const other = shown(place, false);
  const colorOf = (some: typeof promised) =>
    buildViolationMarks(some, (process) => process)[0]!.color;
  assert.notEqual(colorOf(promised), colorOf(other));
  assert.deepEqual(buildViolationRules([...promised, ...other]), [
    { at: 22, label: "✗ at-most-once delivery", isViolation: true },
    { at: 22, label: "✗ at-most-once delivery", isViolation: false },
  ]);
});
