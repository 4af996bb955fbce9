/** Congestion control on slow and crowded paths, without random faults. */

import assert from "node:assert/strict";
import { DEFAULT_PATH, type PathOptions } from "../../../src/multicast/simulator/path_options.ts";
import { longTest } from "../../effort.ts";
import { simulatePath } from "./runs.ts";

function measure(mbit: number, delayMs: number, options: Partial<PathOptions> = {}) {
  const path = { ...DEFAULT_PATH, seed: 1, bytesPerSecond: 125_000 * mbit, delayMs };
  return simulatePath({ ...path, ...options }).measures;
}

Deno.test("a short, slow path stays busy although acknowledgements queue behind data", () => {
  const { used } = measure(6, 2, { durationMs: 6000 });
  assert.ok(used > 0.85, `used ${used}`);
});

longTest("a short path that drops the first window isn't taken for loopback", () => {
  // A single run uses anything from 70% to 95%.
  const shares = [1, 2, 3, 4].map((seed) => measure(4, 1, { seed, durationMs: 4000 }).used);
  const used = shares.reduce((sum, share) => sum + share) / shares.length;
  assert.ok(used > 0.75, `used ${used}`);
});

Deno.test("retransmissions don't flood a very slow receiver", () => {
  const { dropped, busy } = measure(2, 3, { busyMs: 22 });
  assert.ok(dropped < 0.05 && busy > 0.95, `dropped ${dropped}, busy ${busy}`);
});

Deno.test("a repair that waits in a long queue isn't sent again", () => {
  const { repeated } = measure(1, 95, { busyMs: 15 });
  assert.ok(repeated < 0.08, `repeated ${repeated}`);
});

longTest("a small window doesn't starve beside TCP", () => {
  const { used } = measure(2, 79, { crossTraffic: "tcp", processes: 3, durationMs: 100_000 });
  assert.ok(used > 1 / 3 && used < 2 / 3, `used ${used}`);
});

for (const delayMs of [0.1, 1, 5, 40]) {
  Deno.test(`a policer ${delayMs} ms away drops less than half, and its rate is used`, () => {
    const { lost, used } = measure(0.8, delayMs, { isPoliced: true, queueBytes: 100_000 });
    assert.ok(lost < 0.5 && used > 0.7, `lost ${lost}, used ${used}`);
  });
}

Deno.test("slow start doesn't go on while a policer drops nearly everything", () => {
  for (const queueBytes of [3000, 50_000]) {
    const { lost, used } = measure(0.4, 5, { isPoliced: true, queueBytes, durationMs: 30_000 });
    assert.ok(lost < 0.5 && used > 0.7, `lost ${lost}, used ${used}`);
  }
});

Deno.test("a round trip below 1 ms doesn't turn congestion control off", () => {
  const { lost, used } = measure(0.8, 0.1);
  assert.ok(lost < 0.2 && used > 0.8, `lost ${lost}, used ${used}`);
});
