/** Congestion control on slow and crowded paths. */

import assert from "node:assert/strict";
import { GroupProcess } from "../../../src/multicast/protocol/group_process.ts";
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

/** A round trip of 180 ms with 1 % random loss. The reorder buffer is scaled down with the rate. */
function measureLossy(mbit: number, queueBytes?: number) {
  return measure(mbit, 90, {
    queueBytes,
    durationMs: 8000,
    faults: { ...DEFAULT_PATH.faults, lossRate: 0.01 },
    makeProcess: (options, outbox) =>
      new GroupProcess({ ...options, limits: { reorderLimit: 4096 } }, outbox),
  });
}

longTest("random loss doesn't slow a sender down, but a shallow or a deep queue does", () => {
  const [wide, shallow, deep] = [measureLossy(40), measureLossy(10, 30_000), measureLossy(10, 4e6)];
  assert.ok(wide.used > 0.8, `used ${wide.used}`);
  // At the wide path's rate, the narrow ones would drop 70%, or queue for seconds.
  assert.ok(shallow.used > 0.8 && shallow.lost < 0.15, `${shallow.used}, lost ${shallow.lost}`);
  assert.ok(deep.used > 0.8 && deep.queueMs.p99 < 180, `${deep.used}, ${deep.queueMs.p99} ms`);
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
