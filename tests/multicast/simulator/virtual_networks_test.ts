/** Paths without random faults that behave like the virtual networks of clouds. */

import assert from "node:assert/strict";
import { DEFAULT_PATH, type PathOptions } from "../../../src/multicast/simulator/path_options.ts";
import { simulatePath } from "../../../src/multicast/simulator/path_simulation.ts";

function measure(options: Partial<PathOptions>) {
  return simulatePath({ ...DEFAULT_PATH, seed: 1, delayMs: 10, durationMs: 1000, ...options })
    .measures;
}

Deno.test("a path that drops batches is filled with single datagrams", () => {
  const { used } = measure({ dropsBatches: true, delayMs: 20, durationMs: 4000 });
  assert.ok(used > 0.7, `used ${used}`);
});

Deno.test("a size that the system would fragment is neither adopted nor kept", () => {
  const sizeWithHopFrom = (mtuFromMs: number) =>
    measure({ interfaceMtuBytes: 9000, mtuFromMs }).estimate!.datagramBytes;
  assert.deepEqual([0, 500, Infinity].map(sizeWithHopFrom), [1452, 1452, 8952]);
});
