import assert from "node:assert/strict";
import { FlowMeter } from "../../../src/multicast/simulator/flow_meter.ts";
import {
  CROSS_TRAFFIC_KINDS,
  DEFAULT_PATH,
  type PathOptions,
} from "../../../src/multicast/simulator/path_options.ts";
import { ReceiveBuffer } from "../../../src/multicast/simulator/path_simulation.ts";
import { measurePath, measureSeconds } from "../../../src/multicast/simulator/path_statistics.ts";
import { drawPath } from "../../../src/multicast/simulator/path_swarm.ts";
import { VirtualTime } from "../../../src/simulation/simulator/virtual_time.ts";
import { effort, longTest } from "../../effort.ts";
import { simulatePath } from "./runs.ts";

/** A path of 10 Mbit/s. */
const PATH: PathOptions = {
  ...DEFAULT_PATH,
  seed: 1,
  bytesPerSecond: 1_250_000,
  durationMs: 4000,
};

longTest("a seed always gives the same run", () => {
  for (const crossTraffic of CROSS_TRAFFIC_KINDS) {
    const run = { ...PATH, crossTraffic, jitterMs: 2 };
    const first = simulatePath(run);
    assert.deepEqual(simulatePath(run), first);
    assert.notEqual(simulatePath({ ...run, seed: 2 }).traceHash, first.traceHash);
  }
});

longTest("no more gets through than the path carries", () => {
  for (const crossTraffic of CROSS_TRAFFIC_KINDS) {
    const { measures: { used, usedByOther }, seconds } = simulatePath({ ...PATH, crossTraffic });
    assert.ok(used > 0.1 && used + usedByOther < 1.01, `${used} and ${usedByOther}`);
    assert.equal(usedByOther > 0, crossTraffic !== "nothing");
    assert.ok(seconds.every((second) => second.used + second.usedByOther < 1.01));
  }
});

Deno.test("nothing gets through a cut, and the group recovers afterwards", () => {
  for (let seed = 1; seed <= effort(8); seed++) {
    const { measures, seconds, virtualMs } = simulatePath({ ...PATH, seed, cutMs: 3000 });
    assert.equal(virtualMs, 17_000);
    assert.deepEqual(seconds.slice(5, 7).map(({ used }) => used), [0, 0]);
    assert.ok(seconds.slice(-5).every(({ used }) => used > 0.5), `seed ${seed}`);
    assert.ok(measures.recoveredMs! > 0);
  }
});

longTest("a group recovers from a cut that lets one process send, but not receive", () => {
  const run = { ...PATH, cutMs: 3000 };
  const { measures, seconds, traceHash } = simulatePath({ ...run, isCutOneWay: true });
  assert.notEqual(traceHash, simulatePath(run).traceHash);
  assert.ok(seconds.slice(-5).every(({ used }) => used > 0.5));
  assert.ok(measures.recoveredMs! < 3000);
});

Deno.test("a slow receiver reads datagrams one at a time from a limited buffer", () => {
  const time = new VirtualTime();
  const buffer = new ReceiveBuffer(time, 2);
  const read: number[] = [];
  // Linux has room for 92 datagrams of 1400 bytes, or 277 small ones.
  for (let i = 0; i < 100; i++) buffer.enqueue(1400, () => read.push(time.nowMs));
  assert.equal(buffer.droppedCount, 8);
  while (time.step());
  assert.deepEqual(read, Array.from({ length: 92 }, (_, i) => 2 * (i + 1)));
  assert.equal(buffer.busyMs, 184);
  for (let i = 0; i < 300; i++) buffer.enqueue(100, () => {});
  assert.equal(buffer.droppedCount, 8 + 300 - 277);
});

Deno.test("datagrams fit a path with the smallest MTU", () => {
  const { measures, faults } = simulatePath({ ...PATH, mtuBytes: 1280 });
  assert.ok(measures.used > 0.3, `${measures.used}`);
  assert.equal(faults.swallowed, 0);
});

Deno.test("a flow is measured from when it is steady to the cut", () => {
  const run = { ...PATH, durationMs: 8000, cutMs: 1000 };
  const groupFlow = new FlowMeter();
  const crossFlow = new FlowMeter();
  // Half of the rate after a second, all of it after two, and again two seconds after the cut.
  for (let at = 1000; at < 19_000; at += 10) {
    if (at < 8000 || at >= 11_000) groupFlow.add(at, at < 2000 ? 6250 : 12_500);
  }
  for (let i = 0; i < 125; i++) groupFlow.add(5000, 500, "repeated");
  const queueDelaysMs = Array.from(
    { length: 3800 },
    (_, i) => i < 800 ? 50 : i % 100 === 0 ? 9 : 1,
  );
  const samples = {
    groupFlow,
    crossFlow,
    queueDelaysMs,
    busyMs: 0,
    droppedShare: 0,
    lostShare: 0,
    estimates: [],
    streamBytes: 0,
  };
  const { used, usedByOther, reachedMs, recoveredMs, queueMs, repeated } = measurePath(
    run,
    samples,
  );
  assert.deepEqual([used, usedByOther], [1, 0]);
  assert.deepEqual(queueMs, { median: 1, p99: 50 });
  assert.ok(reachedMs > 1900 && reachedMs <= 2000, `${reachedMs}`);
  assert.ok(recoveredMs! > 1900 && recoveredMs! <= 2000, `${recoveredMs}`);
  assert.ok(repeated > 0 && repeated < 0.01, `${repeated}`);
  const seconds = measureSeconds(run, samples);
  const usedPerSecond = seconds.map((second) => second.used).slice(0, 10);
  assert.deepEqual(usedPerSecond, [0, 0.5, 1, 1, 1, 1, 1, 1, 0, 0]);
});

Deno.test("a swarm draws paths of all kinds", () => {
  const runs = Array.from({ length: 500 }, (_, seed) => drawPath(seed, "fifo"));
  for (const beside of CROSS_TRAFFIC_KINDS) {
    assert.ok(runs.some((run) => run.crossTraffic === beside), beside);
  }
  const kinds: Readonly<Record<string, (run: PathOptions) => boolean>> = {
    slow: ({ bytesPerSecond }) => bytesPerSecond < 250_000,
    fast: ({ bytesPerSecond }) => bytesPerSecond > 5_000_000,
    near: ({ delayMs }) => delayMs < 3,
    far: ({ delayMs }) => delayMs > 90,
    jittery: ({ jitterMs }) => jitterMs > 0,
    lossy: ({ faults }) => faults.lossRate > 0,
    cut: ({ cutMs }) => cutMs > 0,
    busy: ({ busyMs }) => busyMs > 0,
    "with an explicit queue": ({ queueBytes }) => queueBytes !== undefined,
  };
  for (const [kind, matches] of Object.entries(kinds)) {
    const share = runs.filter(matches).length / runs.length;
    assert.ok(share > 0.05 && share < 0.9, `${kind}: ${share}`);
  }
});
