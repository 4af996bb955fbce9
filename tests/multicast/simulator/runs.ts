/** Helpers for the tests of the order simulator. */

import type {
  OrderSimulationOptions,
  OrderSimulationResult,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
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
