import assert from "node:assert/strict";
import {
  persistentLanes,
} from "../../../../../src/persistent/report/model/lanes/persistent_lanes.ts";
import type { PersistentReport } from "../../../../../src/persistent/report/persistent_report.ts";

const REPORT: PersistentReport = {
  run: { seed: 1, runs: 1, failedRuns: 0, properties: [], counts: [] },
  durationMs: 1000,
  healedAt: 1000,
  faults: [],
  faultsLeft: 0,
  members: ["A"],
  tdMs: 300,
  momentMs: 50,
  messages: [],
  messagesLeft: 0,
  acknowledged: [],
  stays: [],
  atOnce: 0,
  later: 0,
};

Deno.test("a time offline is drawn in two parts: what is missed of it, and what is kept", () => {
  const stay = { member: 0, state: "offline", from: 100, to: 900 } as const;
  const partsOf = (missesUntil: number | null) =>
    persistentLanes({ ...REPORT, stays: [{ ...stay, missesUntil }] }, null, () => {})
      .bars.map(({ kind, from, to }) => [kind, from, to]);
  assert.deepEqual(partsOf(600), [["missed", 100, 600], ["kept", 600, 900]]);
  assert.deepEqual(partsOf(null), [["kept", 100, 900]]);
  assert.deepEqual(partsOf(900), [["missed", 100, 900]]);
});

/** The first message comes later to A, and the others at once. */
const MESSAGES = [1, 2, 3].map((seq) => ({
  seq,
  sender: 0,
  text: "",
  storedAt: 100 * seq,
  deliveries: [[0, seq === 1 ? 301 : 100 * seq + 1]] as const,
}));

Deno.test("what came later lies above what came at once, and what is chosen above all", () => {
  const paintedFor = (chosen: number | null) =>
    persistentLanes({ ...REPORT, messages: MESSAGES }, chosen, () => {})
      .marks.filter(({ symbol }) => symbol !== "tick").map(({ tip }) =>
        tip.match(/message (\d)/)![1]
      );
  assert.deepEqual(paintedFor(null), ["2", "3", "1"]);
  assert.deepEqual(paintedFor(1), ["3", "1", "2"]);
  assert.deepEqual(paintedFor(0), ["2", "3", "1"]);
});

Deno.test("all messages that a violation names stay visible with it", () => {
  const property = {
    ...{ property: "order", meaning: "", isPromised: true },
    sentence: "A got message 1 after message 3",
    place: { message: "1", processes: [0], at: null },
  };
  const report = {
    ...REPORT,
    run: { ...REPORT.run, properties: [property] },
    messages: MESSAGES,
    otherSeqs: { order: 3 },
  };
  const seenFor = (chosen: number) =>
    persistentLanes(report, chosen, () => {}).marks
      .filter(({ symbol, color }) => symbol === "tick" && color !== "var(--line)")
      .map(({ tip }) => tip.match(/message (\d)/)![1]).sort();
  assert.deepEqual(seenFor(0), ["1", "3"]);
  assert.deepEqual(seenFor(1), ["2"]);
});
