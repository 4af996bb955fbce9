import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { GROUP_LIMITS } from "../../../src/multicast/protocol/limits.ts";
import { COST_SCENARIOS } from "../../../src/multicast/simulator/cost_scenarios.ts";
import { FAULT_TARGETS } from "../../../src/multicast/simulator/fault_targets.ts";
import {
  isOnLoopback,
  type OrderSimulationOptions,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import type { Faults } from "../../../src/simulation/simulator/faults.ts";

const RUNS = Array.from({ length: 2000 }, (_, seed) => drawOrderRun(seed, "lamport"));

Deno.test("each kind of fault is on in some runs and off in others", () => {
  const kinds: Readonly<Record<string, (faults: Faults) => boolean>> = {
    delay: ({ delayMinMs }) => delayMinMs !== 1,
    tail: ({ delayMinMs, delayMeanMs }) => delayMeanMs > delayMinMs,
    loss: ({ lossRate }) => lossRate > 0,
    duplication: ({ duplicateRate }) => duplicateRate > 0,
    reordering: ({ reorderRate }) => reorderRate > 0,
    clogs: ({ clogs }) => clogs > 0,
    partitions: ({ partitions }) => partitions > 0,
    pauses: ({ pauses }) => pauses > 0,
    crashes: ({ crashes }) => crashes > 0,
    slow: ({ slow }) => slow > 0,
  };
  for (const [kind, isOn] of Object.entries(kinds)) {
    const share = RUNS.filter(({ faults }) => isOn(faults)).length / RUNS.length;
    assert.ok(share > 0.05 && share < 0.9, `${kind}: ${share}`);
  }
});

Deno.test("each membership fault is on in some runs", () => {
  const valuesByKnob = {
    "--firewalls": RUNS.map((run) => run.firewalls),
    "--one-way-faults": RUNS.map((run) => run.oneWayFaults),
    "--moves": RUNS.map((run) => run.moveRate),
    "--interrupt-ballots": RUNS.map((run) => run.ballotInterruptRate),
    "--stale-ballots": RUNS.map((run) => run.staleBallotRate),
  };
  for (const [knob, values] of Object.entries(valuesByKnob)) {
    const share = values.filter((value) => value! > 0).length / RUNS.length;
    assert.ok(share > 0.03 && share < 0.5, `${knob}: ${share}`);
  }
  assert.equal(new Set(RUNS.map(({ hosts }) => hosts)).size, 3);
});

Deno.test("faults stay within their ranges, and get close to both ends", () => {
  const fixed = new Set<Faults>(Object.values(COST_SCENARIOS).map(({ faults }) => faults));
  const range = (of: (faults: Faults) => number) => {
    const values = RUNS.filter(({ faults }) => !fixed.has(faults)).map(({ faults }) => of(faults));
    return [Math.min(...values), Math.max(...values)] as const;
  };
  const reaches = ([least, most]: readonly [number, number], from: number, to: number) => {
    const near = (to - from) * 0.05;
    assert.ok(least >= from && least <= from + near, `${least} is not just above ${from}`);
    assert.ok(most <= to && most >= to - near, `${most} is not just below ${to}`);
  };
  reaches(range(({ delayMinMs }) => delayMinMs), 0, 30);
  reaches(range(({ lossRate }) => lossRate), 0, 0.3);
  reaches(range(({ duplicateRate }) => duplicateRate), 0, 0.5);
  assert.ok(RUNS.every(({ faults }) => faults.delayMeanMs >= faults.delayMinMs));
  reaches([0, Math.max(...RUNS.map(({ faults }) => faults.delayMeanMs))], 0, 100);
});

Deno.test("groups and loads of all sizes are drawn", () => {
  const sizes = new Set(RUNS.map(({ processes }) => processes));
  for (let size = 1; size <= 16; size++) assert.ok(sizes.has(size), `${size} processes`);
  assert.ok(RUNS.some(({ messages, intervalMaxMs }) => messages > 100 && intervalMaxMs === 0));
  assert.ok(RUNS.some(({ payloadBytes }) => payloadBytes === 0));
  assert.ok(RUNS.filter(isOnLoopback).length > RUNS.length / 50);
  assert.ok(RUNS.some(({ payloadBytes, maxDatagramBytes }) => payloadBytes > maxDatagramBytes * 3));
});

Deno.test("large groups are drawn, with mixed releases, and crossing the limit under faults", () => {
  const limit = GROUP_LIMITS.smallGroupSize;
  const kinds = {
    large: (run) => run.processes > limit,
    growing: (run) => run.processes <= limit && run.processes + run.joins > limit,
    shrinking: (run) => run.processes > limit && run.processes - run.faults.crashes <= limit,
    mixed: (run) => run.processes > limit && run.releasedRate > 0,
  };
  for (const [kind, isOfKind] of Object.entries(kinds)) {
    assert.ok(RUNS.some((run) => isOfKind(run) && run.faults.lossRate > 0), kind);
  }
});

Deno.test("only a few runs in a thousand are trivial", () => {
  const isEmpty = ({ processes, messages }: OrderSimulationOptions) =>
    processes === 1 || messages === 0;
  const empty = RUNS.filter(isEmpty).length;
  assert.ok(empty > 0 && empty < RUNS.length / 100, `${empty} of ${RUNS.length}`);
});

Deno.test("each protocol limit is small in some runs, and each aim is used", () => {
  const { smallGroupSize: _, ...bufferLimits } = GROUP_LIMITS;
  for (const limit of Object.keys(bufferLimits)) {
    assert.ok(RUNS.some((run) => limit in run), limit);
  }
  for (const aim of FAULT_TARGETS) {
    assert.ok(RUNS.some(({ faultTargets }) => faultTargets?.includes(aim)), aim);
  }
});

Deno.test("a seed draws the same run for every order, every time", () => {
  for (const { seed, ...run } of RUNS.slice(0, 50)) {
    for (const order of ORDERS) {
      assert.deepEqual(drawOrderRun(seed, order), { seed, ...run, order });
    }
  }
});

Deno.test("a drawn message fills at most half of the drawn hold-back queue", () => {
  for (let seed = 1; seed <= 20_000; seed++) {
    const { payloadBytes, maxDatagramBytes, holdbackLimit = Infinity } = drawOrderRun(seed, "fifo");
    const fragments = Math.ceil(payloadBytes / Math.max(64, maxDatagramBytes - 130));
    assert.ok(2 * fragments <= holdbackLimit, `seed ${seed}`);
  }
});
