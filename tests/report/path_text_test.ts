import assert from "node:assert/strict";
import { findBottleneck, type PathLimit, type RunPath } from "../../src/base/path_state.ts";
import { describeBottleneck, formatPathCells, formatRate } from "../../src/report/path_text.ts";
import type { RunSummary } from "../../src/report/run_event.ts";

const PATH = {
  from: 0,
  to: 1,
  roundTripMs: 72.96,
  bytesPerSecond: 12_345_678,
  lostRate: 0.01234,
  datagramBytes: 1400,
  limitedBy: "path",
} as const;

/** The paths between three processes; by default nothing but the senders limits them. */
function paths(limits: Readonly<Record<string, PathLimit>>): RunPath[] {
  return ["0>1", "0>2", "1>0", "1>2", "2>0", "2>1"].map((ends) => {
    const [from, to] = ends.split(">").map(Number) as [number, number];
    return { ...PATH, from, to, limitedBy: limits[ends] ?? "sender" };
  });
}

Deno.test("a path's numbers have a readable precision", () => {
  assert.deepEqual(formatPathCells(PATH), ["path", "12.3 MB/s", "73.0 ms", "1.2 %", "1,400 B"]);
  assert.deepEqual(formatPathCells({ ...PATH, roundTripMs: null, lostRate: 0 }).slice(2, 4), [
    "–",
    "0 %",
  ]);
  assert.deepEqual([0, 99_940, 999_400, 1_234e6].map(formatRate), [
    "0.0 kB/s",
    "99.9 kB/s",
    "999 kB/s",
    "1,234 MB/s",
  ]);
});

Deno.test("a member is the slowest if all others wait for it, and for no other", () => {
  assert.equal(findBottleneck(paths({})), null);
  assert.equal(findBottleneck(paths({ "0>2": "path", "1>2": "receiver" })), 2);
  // A slow link is slow in both directions.
  assert.equal(
    findBottleneck(paths({ "0>2": "path", "1>2": "path", "2>0": "path", "2>1": "path" })),
    2,
  );
  assert.equal(findBottleneck(paths({ "0>2": "path" })), null);
  assert.equal(findBottleneck(paths({ "0>2": "path", "1>2": "path", "0>1": "path" })), null);
  // Processes that multicast nothing don't wait.
  const fromFirst = paths({ "0>2": "path" })
    .map((path) => ({ ...path, bytesPerSecond: path.from === 0 ? 1000 : 0 }));
  assert.equal(findBottleneck(fromFirst), 2);
});

Deno.test("a sentence describes the bottleneck of a run", () => {
  const describe = (
    limits: Readonly<Record<string, PathLimit>>,
    more: Partial<RunSummary> = {},
  ) => {
    const known = paths(limits);
    const slowest = findBottleneck(known);
    const run = { order: "fifo", paths: known, deliveredPerSecond: 5, ...more };
    return describeBottleneck(
      { ...run, ...(slowest === null ? {} : { slowest }) } as RunSummary,
    )[0];
  };
  assert.equal(
    describe({ "0>2": "receiver", "1>2": "path" }),
    "fifo: process 2 was the slowest, and the others waited for it: it couldn't keep up.",
  );
  assert.match(
    describe({ "0>2": "path", "1>2": "path" })!,
    /: the network to it was saturated\.$/,
  );
  assert.equal(
    describe({ "0>1": "path", "1>2": "path", "2>0": "receiver" }),
    "fifo: the network was saturated on 2 of 6 paths, and the receiver couldn't keep up on " +
      "1 of 6 paths.",
  );
  assert.equal(
    describe({ "0>1": "start", "1>2": "start" }),
    "fifo: the run ended before the network's capacity was known.",
  );
  assert.equal(describe({}), "fifo: the senders were the limit, and not their paths.");
  assert.equal(
    describe({}, { busyRates: [0.95, 0.97, null] }),
    "fifo: the processors were the limit: the processes were busy for 96 % of the time.",
  );
  // A run that isn't at full speed has no bottleneck to report.
  assert.equal(describe({ "0>1": "path" }, { deliveredPerSecond: null }), undefined);
});
