/**
 * The campaigns that CI runs: a few hundred seeds from 1, and a few varying ones (`seeds.ts`),
 * which are printed on failure. `deno task sim` runs thousands.
 */

import assert from "node:assert/strict";
import { type Order, ORDERS } from "../../../src/base/process.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { PROPERTIES, type Property } from "../../../src/multicast/checkers/verdict.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import {
  addFaultCounts,
  type FaultCounts,
  zeroFaultCounts,
} from "../../../src/simulation/simulator/faults.ts";
import { effort, longTest } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { findViolations } from "./runs.ts";

/** The totals of a swarm's runs. */
interface SwarmTotals {
  readonly faults: Readonly<FaultCounts>;
  /** The properties that were violated in some run, promised or not. */
  readonly violated: readonly Property[];
}

/**
 * Runs a swarm and asserts that no guarantee is violated. A failure prints the command that replays
 * it.
 */
function runSwarm(order: Order, from: number, runs: number): SwarmTotals {
  const faults = zeroFaultCounts();
  const violated = new Set<Property>();
  for (let i = 0; i < runs; i++) {
    const seed = (from + i) % 2 ** 32;
    const result = simulateOrder(drawOrderRun(seed, order));
    addFaultCounts(faults, result.faults);
    const replay = `mpcomm simulate order --seed ${seed} --order ${order} --swarm`;
    assert.deepEqual(findViolations(order, result), [], replay);
    const { verdicts } = checkRun(result.run, { order });
    for (const property of PROPERTIES) {
      if (verdicts[property].outcome === "violated") violated.add(property);
    }
  }
  return { faults, violated: PROPERTIES.filter((property) => violated.has(property)) };
}

/** The properties that an order doesn't guarantee, and that some of these runs must violate. */
const NOT_GUARANTEED: Readonly<Record<Order, readonly Property[]>> = {
  none: ["agreement", "fifo", "causal", "total", "prefix"],
  fifo: ["causal", "total", "prefix"],
  causal: ["total", "prefix"],
  lamport: [],
  sequencer: [],
};

longTest("each order keeps its guarantees under all faults, and no stronger ones", () => {
  const faults = zeroFaultCounts();
  // A seed draws the same faults for every order, so each order gets different seeds.
  const runs = effort(50);
  for (const [i, order] of ORDERS.entries()) {
    const result = runSwarm(order, 1 + i * runs, runs);
    addFaultCounts(faults, result.faults);
    assert.deepEqual(result.violated, NOT_GUARANTEED[order], order);
  }
  const { swallowed, ...drawnFaults } = faults;
  assert.ok(swallowed > 0, "some run has a black hole for jumbo frames");
  for (const [kind, count] of Object.entries(drawnFaults)) {
    assert.ok(count >= 10, `${kind} happened ${count} times`);
  }
});

Deno.test("varying seeds pass as well", () => {
  const seed = firstSeed();
  for (const order of ORDERS) runSwarm(order, seed, effort(5));
});

Deno.test("the order sequencer keeps its guarantees under all faults while the sequencer moves", () => {
  for (let seed = 1; seed <= effort(30); seed++) {
    const result = simulateOrder({ ...drawOrderRun(seed, "sequencer"), sequencer: "mixed" });
    const replay =
      `mpcomm simulate order --seed ${seed} --order sequencer --sequencer mixed --swarm`;
    assert.deepEqual(findViolations("sequencer", result), [], replay);
  }
});
