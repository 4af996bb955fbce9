/**
 * What a group makes of paths of all kinds. Those on which something was wrong once are among them.
 */

import assert from "node:assert/strict";
import { sum } from "../../../src/base/sum.ts";
import { checkPath } from "../../../src/multicast/cli/check_path.ts";
import { DEFAULT_PATH, type PathOptions } from "../../../src/multicast/simulator/path_options.ts";
import { longTest } from "../../effort.ts";
import { simulatePath } from "../../multicast/simulator/runs.ts";

const LOSSY = { ...DEFAULT_PATH.faults, lossRate: 0.01 };
const BESIDE_TCP = { crossTraffic: "tcp", durationMs: 100_000 } as const;

/** Differences from a path of 20 Mbit/s with a round trip of 40 ms, which holds 100,000 bytes. */
const PATHS: Readonly<Record<string, Partial<PathOptions>>> = {
  "a plain path": {},
  "a path that loses 1 %": { faults: LOSSY },
  "a path that loses 1 %, and seems to have others on it": { seed: 3, faults: LOSSY },
  "a path with jitter": { jitterMs: 5 },
  "a short queue": { queueBytes: 25_000 },
  "a long queue": { queueBytes: 1_000_000 },
  "a path around the world": { delayMs: 125 },
  "a slow path": { bytesPerSecond: 250_000 },
  "a slow path nearby": { bytesPerSecond: 750_000, delayMs: 1.5 },
  "a fast path": { bytesPerSecond: 12_500_000, durationMs: 10_000 },
  "three processes": { processes: 3 },
  "short messages": { payloadBytes: 64, bytesPerSecond: 250_000 },
  "messages without acknowledgements to wait for": { order: "fifo" },
  "a tunnel": { mtuBytes: 1280 },
  "a slow receiver": { busyMs: 1 },
  "a cut of 10 s": { cutMs: 10_000 },
  "a cut of 10 s on a lossy path": { cutMs: 10_000, faults: LOSSY },
  "another group": { crossTraffic: "group" },
  "TCP": BESIDE_TCP,
  "TCP with a long queue": { ...BESIDE_TCP, queueBytes: 200_000 },
  "TCP with a very long queue": { ...BESIDE_TCP, queueBytes: 400_000 },
  "TCP nearby": { ...BESIDE_TCP, bytesPerSecond: 1_500_000, delayMs: 2 },
  "another group on a lossy path": {
    crossTraffic: "group",
    bytesPerSecond: 3_125_000,
    delayMs: 6,
    faults: { ...LOSSY, lossRate: 0.007 },
  },
  "a fast path nearby, and three processes": {
    processes: 3,
    bytesPerSecond: 7_500_000,
    delayMs: 2,
    durationMs: 10_000,
  },
  "a cut of 10 s on a long path, and three processes": {
    processes: 3,
    bytesPerSecond: 7_500_000,
    delayMs: 63,
    durationMs: 10_000,
    cutMs: 10_000,
  },
};

for (const [name, path] of Object.entries(PATHS)) {
  longTest(`a group makes good use of its path: ${name}`, () => {
    const run = { ...DEFAULT_PATH, seed: 1, ...path };
    const { measures } = simulatePath(run);
    const { violations, missedGoals } = checkPath(run, measures);
    assert.deepEqual(violations, []);
    assert.deepEqual(missedGoals, []);
  });
}

longTest("a group makes good use of its path: a slow receiver nearby", () => {
  const path = { ...DEFAULT_PATH, bytesPerSecond: 3_375_000, delayMs: 1, busyMs: 1.8 };
  const runs = Array.from({ length: 20 }, (_, i) => ({ ...path, seed: i + 1 }));
  const measures = runs.map((run) => simulatePath(run).measures);
  const verdicts = runs.map((run, i) => checkPath(run, measures[i]!));
  assert.deepEqual(verdicts.flatMap(({ violations }) => violations), []);
  assert.deepEqual(verdicts[0]!.missedGoals.filter(({ property }) => property !== "receiver"), []);
  // Single runs drop 0.8 to 1.7 %, on either side of the goal.
  const meanDropped = sum(measures.map(({ dropped }) => dropped)) / runs.length;
  assert.ok(meanDropped < 0.012, `${meanDropped}`);
});

longTest("retransmissions to many receivers barely slow new messages", () => {
  const lossy = { processes: 12, delayMs: 30, bytesPerSecond: 625_000, durationMs: 8000 };
  const faults = { ...DEFAULT_PATH.faults, lossRate: 0.03 };
  const { used } = simulatePath({ ...DEFAULT_PATH, seed: 3, ...lossy, faults }).measures;
  assert.ok(used > 0.7, `${used}`);
});
