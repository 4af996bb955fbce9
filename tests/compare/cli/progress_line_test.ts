import assert from "node:assert/strict";
import { ProgressLine } from "../../../src/compare/cli/progress_line.ts";

Deno.test("the progress line shows how much of the total is done", () => {
  const line = new ProgressLine("lamport", 6, 300, () => 0);
  assert.equal(
    line.describe({
      multicast: 120,
      delivered: 600,
      waiterCounts: new Map([[2, 5]]),
      slowest: null,
    }),
    "lamport: 120 of 300 multicast, 600 of 1800 delivered",
  );
});

Deno.test("awaited processes are named after a second without progress, the most awaited first", () => {
  let now = 0;
  const line = new ProgressLine("none", 3, 3, () => now);
  const waiterCounts = new Map([[0, 1], [2, 2], [1, 1]]);
  line.describe({ multicast: 3, delivered: 4, waiterCounts, slowest: null });
  now = 999;
  assert.ok(
    !line.describe({ multicast: 3, delivered: 4, waiterCounts, slowest: null }).includes("waiting"),
  );
  now = 1000;
  assert.equal(
    line.describe({ multicast: 3, delivered: 4, waiterCounts, slowest: null }),
    "none: 3 of 3 multicast, 4 of 9 delivered, waiting for process 2, 0, 1",
  );
  assert.ok(
    !line.describe({ multicast: 3, delivered: 5, waiterCounts, slowest: null }).includes("waiting"),
  );
});

Deno.test("the slowest process is named, unless there is no progress", () => {
  let now = 0;
  const line = new ProgressLine("fifo", 3, 9, () => now);
  const state = { multicast: 3, delivered: 0, waiterCounts: new Map([[1, 2]]), slowest: 2 };
  assert.match(line.describe(state), / 0 of 27 delivered, slowest: process 2$/);
  now = 1000;
  assert.match(line.describe(state), / 0 of 27 delivered, waiting for process 1$/);
});
