/** Helpers for the tests of the order simulator. */

import { checkSimulation } from "../../../src/multicast/cli/check_simulation.ts";
import type {
  OrderSimulationOptions,
  OrderSimulationResult,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import type { PathOptions } from "../../../src/multicast/simulator/path_options.ts";
import { PathSimulation } from "../../../src/multicast/simulator/path_simulation.ts";
import { NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";

/** A run without faults. */
export const CALM: OrderSimulationOptions = {
  seed: 1,
  order: "lamport",
  processes: 3,
  messages: 20,
  intervalMinMs: 0,
  intervalMaxMs: 20,
  payloadBytes: 20,
  maxDatagramBytes: 1400,
  faults: NO_FAULTS,
  links: null,
  faultPeriodMs: 1000,
  livenessMs: 60_000,
};

/** Returns a run's whole result in a comparable form. */
export function comparableResult({ run, ...rest }: OrderSimulationResult) {
  return { ...rest, journals: [...run.journals.values()].map((journal) => journal.columns()) };
}

/** Returns all violations in a run of `order`. */
export function findViolations(
  order: string,
  result: OrderSimulationResult,
) {
  return checkSimulation(order, result).violations;
}

/** Runs a simulation to completion. */
export function simulatePath(options: PathOptions) {
  const simulation = new PathSimulation(options);
  simulation.advance(Infinity);
  return simulation.result();
}
