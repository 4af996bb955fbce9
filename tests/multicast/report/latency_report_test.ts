import assert from "node:assert/strict";
import fc from "fast-check";
import { percentiles } from "../../../src/multicast/history/latencies.ts";
import type { LinkDelays } from "../../../src/multicast/history/run_notes.ts";
import {
  buildLatencyReport,
  estimateDelays,
  latencyLowerBound,
  reportedLinks,
  uniformFloors,
  withCommonLowerBound,
} from "../../../src/multicast/report/latency_report.ts";
import type { MulticastRunReport } from "../../../src/report/report_data.ts";
import { effort } from "../../effort.ts";
import { describeSample, samples } from "../checkers/random_runs.ts";
import { referenceLatencies } from "../checkers/reference.ts";
import { runOf } from "../checkers/script.ts";

const run = runOf([
  "m1+0 d0:1+10 r1:1+52 d1:1+60",
  "r0:1+40 d0:1+45 m1+50 d1:1+50",
  "r0:1+30 d0:1+70 r1:1+51 d1:1+52",
]);

Deno.test("a run's latencies are those of the definition", () => {
  fc.assert(
    fc.property(samples, (sample) => {
      const report = buildLatencyReport({
        run: sample.run,
        latencyOf: "last-delivery",
        locations: Array.from({ length: Math.max(6, sample.run.processes) }, (_, p) => `p${p}`),
        delays: null,
      });
      for (
        const [of, steps] of [["last-delivery", report?.lastDeliveryMs], [
          "own-delivery",
          report?.ownDeliveryMs,
        ]]
      ) {
        const expected = percentiles(referenceLatencies(sample.run, of as "last-delivery"));
        const found = Array.isArray(steps)
          ? { p50: steps[50], p99: steps[99], max: steps[100] }
          : null;
        assert.deepEqual(found, expected, describeSample(sample));
      }
    }),
    { numRuns: effort(1000) },
  );
});

Deno.test("a sender's own deliveries are separate from the others in its location", () => {
  const report = buildLatencyReport({
    run,
    latencyOf: "last-delivery",
    locations: ["eu", "us", "us"],
    delays: [[null, 41, 30], [2, null, 1], [30, 7, null]],
  });
  const pairs = report!.pairs.map(({ from, to, count, quantiles, oneWayMs }) => [
    from,
    to,
    count,
    quantiles[0],
    quantiles[50],
    quantiles[100],
    oneWayMs,
  ]);
  assert.deepEqual(pairs, [
    ["eu", "us", 2, 45, 45, 70, 30],
    ["eu", "itself", 1, 10, 10, 10, null],
    ["us", "eu", 1, 10, 10, 10, 2],
    ["us", "us", 1, 2, 2, 2, 1],
    ["us", "itself", 1, 0, 0, 0, null],
  ]);
  assert.equal(report!.lowerBoundMs, 60, "from 0 to 2 and back");
});

Deno.test("the floor depends only on the senders", () => {
  const delays = [[null, 15, 40], [15, null, 20], [40, 20, null]];
  const floorOf = (...lines: string[]) =>
    buildLatencyReport({
      run: runOf(lines),
      latencyOf: "last-delivery",
      locations: ["a", "b", "c"],
      delays,
    })!
      .lowerBoundMs;
  assert.equal(floorOf("m1+0 d0:1+80", "d0:1+60", "d0:1+40"), 80);
  assert.equal(floorOf("d1:1+60", "m1+0 d1:1+40", "d1:1+55"), 60);
  assert.equal(floorOf("m1+0 d0:1+80", "m1+0 d1:1+40", "m1+0 d2:1+80"), 80);
});

Deno.test("there are no pairwise latencies with more than 20 locations", () => {
  const largeRun = runOf(["m1+0 d0:1+1", ...Array.from({ length: 20 }, () => "r0:1+2 d0:1+3")]);
  const pairsOf = (locations: string[]) =>
    buildLatencyReport({ run: largeRun, latencyOf: "last-delivery", locations, delays: null })!
      .pairs
      .length;
  const locationsPerProcess = Array.from({ length: 21 }, (_, process) => `p${process}`);
  assert.equal(pairsOf(locationsPerProcess), 0);
  assert.equal(pairsOf(locationsPerProcess.with(20, "p19")), 20);
});

Deno.test("across machines, only latencies on a single clock are reported", () => {
  const locations = ["p0", "p1", "p2"];
  const report = buildLatencyReport({ run, latencyOf: "own-delivery", locations, delays: null });
  assert.equal(report!.lastDeliveryMs, null);
  assert.deepEqual([report!.ownDeliveryMs![0], report!.ownDeliveryMs![100]], [0, 10]);
  assert.deepEqual(report!.pairs, []);
  assert.equal(report!.lowerBoundMs, null);
  const untimed = runOf(["m1 d0:1", "r0:1 d0:1"]);
  assert.equal(
    buildLatencyReport({ run: untimed, latencyOf: "last-delivery", locations, delays: null }),
    null,
  );
});

Deno.test("a link takes no longer than its fastest message", () => {
  const seen = runOf([
    "m1+0 m2+100 r1:1+153",
    "r0:1+40 r0:2+131 r0:2+132 m1+150",
    "r1:1+149 r0:7+3 m1",
    null,
  ]);
  assert.deepEqual(estimateDelays(seen), [
    [null, 31, null, null],
    [3, null, null, null],
    [null, null, null, null],
    [null, null, null, null],
  ]);
  assert.equal(estimateDelays(runOf(["m1 d0:1", "d0:1"])), null);
  assert.equal(estimateDelays(runOf(["m1+1", "r0:1+2", ...Array(199).fill(null)])), null);
});

/** Lisbon, Paris, Warsaw. */
const CITIES: LinkDelays = [[null, 15, 40], [15, null, 20], [40, 20, null]];

Deno.test("the floor is a sender's delay to one process, plus that one's delay to another", () => {
  const cases: [senders: number[], floorMs: number | null][] = [
    [[0], 80], // To Warsaw and back.
    [[1], 60], // To Warsaw, and from there to Lisbon.
    [[2], 80],
    [[0, 1, 2], 80],
    [[], null],
  ];
  for (const [senders, floorMs] of cases) {
    assert.equal(latencyLowerBound(CITIES, senders), floorMs, `${senders}`);
  }
});

Deno.test("there and back may take different times", () => {
  const delays = [[null, 1, 2], [10, null, 30], [4, 5, null]];
  assert.equal(latencyLowerBound(delays, [0]), 31, "to 1, and its acknowledgement to 2");
  assert.equal(latencyLowerBound(delays, [1]), 35, "to 2, and back");
  assert.equal(latencyLowerBound(delays, [2]), 35, "to 1, and back");
});

Deno.test("unknown links are ignored", () => {
  assert.equal(latencyLowerBound([[null, 31], [null, null]], [0, 1]), null);
  assert.equal(latencyLowerBound([[null, 31, null], [3, null, null], [null, null, null]], [0]), 34);
  assert.equal(latencyLowerBound([[null]], [0]), null);
  assert.equal(latencyLowerBound([], [0]), null);
});

const exchange = runOf(["m1+1 r1:1+9", "m1+2 r0:1+3"]);
const EMULATED = [[null, 5], [6, null]];
const ESTIMATED = {
  delays: [[null, 2], [7, null]],
  origin: reportedLinks(exchange, "last-delivery", null).origin,
};

function withFloor(lowerBoundMs: number | null): MulticastRunReport {
  return { latency: { lowerBoundMs } } as MulticastRunReport;
}

function floorsOf(orders: readonly MulticastRunReport[]) {
  return orders.map(({ latency }) => latency?.lowerBoundMs);
}

Deno.test("emulated delays are taken as they are, others from logs with one clock", () => {
  assert.deepEqual(reportedLinks(exchange, "last-delivery", null), ESTIMATED);
  assert.match(ESTIMATED.origin!, /shortest time/);
  const { delays, origin } = reportedLinks(exchange, "last-delivery", EMULATED);
  assert.deepEqual([delays, origin], [EMULATED, "minimum of the emulated delays"]);
  const acrossMachines = reportedLinks(exchange, "own-delivery", EMULATED);
  assert.deepEqual(acrossMachines.delays, EMULATED);
  assert.match(acrossMachines.origin!, /on top of the real network/);
  assert.deepEqual(reportedLinks(exchange, "own-delivery", null), { delays: null, origin: null });
  assert.deepEqual(
    reportedLinks(runOf(["m1", "r0:1"]), "last-delivery", null),
    { delays: null, origin: null },
  );
});

Deno.test("an estimated floor is the lowest of all runs, an emulated one each run's own", () => {
  const orders = [
    withFloor(9),
    { latency: null } as MulticastRunReport,
    withFloor(7),
    withFloor(null),
  ];
  assert.deepEqual(floorsOf(withCommonLowerBound(orders, ESTIMATED.origin)), [7, undefined, 7, 7]);
  assert.deepEqual(floorsOf(withCommonLowerBound(orders, "minimum of the emulated delays")), [
    9,
    undefined,
    7,
    null,
  ]);
});

Deno.test("the floor of uniform delivery has a step for each sender, and needs all delays", () => {
  const delays = [[null, 10, 100], [10, null, 90], [100, 90, null]];
  assert.deepEqual(uniformFloors(delays, [0, 1, 2]), [90, 100, 180]);
  assert.deepEqual(uniformFloors(delays, [2]), [180]);
  assert.equal(uniformFloors(delays, []), null);
  assert.equal(uniformFloors(delays.with(1, [10, null, null]), [0]), null);
  assert.equal(uniformFloors(delays, [0, 3]), null, "process 3 joined later");
});
