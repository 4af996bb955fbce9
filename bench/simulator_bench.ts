/**
 * How fast the simulator is, the checkers' work apart: events a second, and how much faster than
 * real time. Run with `deno bench bench/simulator_bench.ts`.
 *
 * The figures of each case are in its name, taken from its best of some runs.
 */

import { simulateOrder } from "../src/multicast/simulator/order_simulation.ts";
import type { OrderSimulationOptions } from "../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../src/multicast/simulator/order_swarm.ts";
import { NO_FAULTS } from "../src/simulation/simulator/faults.ts";

const MINUTE_MS = 60_000;

/** Six processes, a minute of 60 multicasts a second each. */
const SIX: OrderSimulationOptions = {
  seed: 1,
  order: "lamport",
  processes: 6,
  messages: 3600,
  intervalMinMs: 1000 / 60,
  intervalMaxMs: 1000 / 60,
  payloadBytes: 100,
  maxDatagramBytes: 1400,
  faults: NO_FAULTS,
  links: null,
  faultPeriodMs: MINUTE_MS,
  livenessMs: MINUTE_MS,
};

const CASES: readonly {
  readonly name: string;
  readonly runs: readonly OrderSimulationOptions[];
}[] = [
  {
    name: "100 swarm runs",
    runs: Array.from({ length: 100 }, (_, seed) => drawOrderRun(seed + 1, "lamport")),
  },
  { name: "6 processes, 60 multicasts a second each", runs: [SIX] },
];

for (const { name, runs } of CASES) {
  let [events, virtualMs, bestMs] = [0, 0, Infinity];
  for (let i = 0; i < 5; i++) {
    [events, virtualMs] = [0, 0];
    const startedAt = performance.now();
    for (const run of runs) {
      const result = simulateOrder(run);
      events += result.events;
      virtualMs += result.virtualMs;
    }
    bestMs = Math.min(bestMs, performance.now() - startedAt);
  }
  const rate = Math.round(events / bestMs * 1000).toLocaleString("en-US");
  Deno.bench({
    name: `${name}: ${rate} events/s, ${Math.round(virtualMs / bestMs)} times real time`,
    fn: () => {
      for (const run of runs) simulateOrder(run);
    },
    n: 5,
    warmup: 1,
  });
}
