import assert from "node:assert/strict";
import { figuresOf } from "../../bench/peers/sick/figures.ts";

const FAULT_AT_MS = 100_000;

/** Each write is its time relative to the fault, and its latency. The fault lasts 5 s. */
function figures(...writes: [number, number | null][]) {
  const samples = writes.map(([ms, latencyMs]) => ({ sentAtMs: FAULT_AT_MS + ms, latencyMs }));
  return figuresOf(samples, FAULT_AT_MS, 5000);
}

Deno.test("the first three seconds count for the share of prompt writes, but not for the p50", () => {
  const { beforeP50Ms, settledP50Ms, promptShare } = figures(
    [-1, 2],
    [0, 900],
    [2999, 251],
    [3000, 250],
    [4999, 4],
    [5000, 900],
  );
  assert.deepEqual([beforeP50Ms, settledP50Ms, promptShare], [2, 127, 0.5]);
});

Deno.test("a write without an answer counts as slower than all others", () => {
  const { settledP50Ms, promptShare } = figures([3000, null], [3100, null], [3200, 1]);
  assert.deepEqual([settledP50Ms, promptShare], [Infinity, 1 / 3]);
});
