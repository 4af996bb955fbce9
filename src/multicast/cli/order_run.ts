/** Turns the values of knobs into a simulated run, for `simulate order` and for the playground. */

import { isOrder, ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Order } from "../../base/process.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { checkPlannedEvents } from "../../simulation/cli/check_plan.ts";
import { KnobSet, type OptionValues } from "../../simulation/cli/knobs.ts";
import { defaultFaultPeriodMs, NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { settingDefaults } from "../../simulation/simulator/knob.ts";
import { planEndMs } from "../../simulation/simulator/planned_events.ts";
import { regionLinks } from "../../simulation/simulator/regions.ts";
import type { PlantedBug } from "../simulator/order_bugs.ts";
import {
  ORDER_FAULT_KNOBS,
  ORDER_LOAD_KNOBS,
  type OrderSimulationOptions,
} from "../simulator/order_simulation_options.ts";

export const ORDER_KNOBS = new KnobSet<OrderSimulationOptions>(ORDER_LOAD_KNOBS, ORDER_FAULT_KNOBS);

/** Returns the run in which every knob has its default. */
export function defaultOrderRun(seed: number, order: Order): OrderSimulationOptions {
  return {
    seed,
    order,
    ...settingDefaults(ORDER_LOAD_KNOBS),
    ...settingDefaults(ORDER_FAULT_KNOBS),
    faults: NO_FAULTS,
    links: null,
  };
}

/** Returns `base` with the given knobs and the planted bug. */
export function configureOrderRun(
  base: OrderSimulationOptions,
  options: OptionValues,
  bug: PlantedBug | null,
): OrderSimulationOptions {
  const configuredRun = ORDER_KNOBS.apply(base, options);
  const run = { ...configuredRun, links: regionLinks(configuredRun.regions) ?? base.links };
  return bug === null ? run : { ...run, makeGroup: bug.makeGroup, makeCipher: bug.makeCipher };
}

/** Makes the load and the fault period outlast the plan, unless the options set them. */
export function withDerivedDefaults(
  configuredRun: OrderSimulationOptions,
  options: OptionValues,
): OrderSimulationOptions {
  const run = options["--messages"] === undefined
    ? { ...configuredRun, messages: defaultMessageCount(configuredRun) }
    : configuredRun;
  if (options["--fault-period"] !== undefined) return run;
  const faultPeriodMs = Math.max(defaultFaultPeriodMs(run), planEndMs(run), run.minTimeMs ?? 0);
  return { ...run, faultPeriodMs };
}

/**
 * Returns the default number of messages per process: enough to keep multicasting until all planned
 * faults are over.
 */
function defaultMessageCount(run: OrderSimulationOptions): number {
  const { messages, intervalMinMs, intervalMaxMs, failureTimeoutMs } = run;
  const endMs = planEndMs(run);
  if (endMs === 0 || intervalMaxMs === 0) return messages;
  const durationMs = endMs + (failureTimeoutMs ?? 0);
  return Math.max(messages, Math.ceil(durationMs / ((intervalMinMs + intervalMaxMs) / 2)));
}

/**
 * Checks that the planned faults are possible with these options.
 *
 * @throws {UsageError} naming the option, if a fault is impossible.
 */
export function checkFaultPlans(options: OptionValues): void {
  const run = ORDER_KNOBS.apply(defaultOrderRun(0, "lamport"), options);
  checkPlannedEvents(run, run.processes);
  const hasFixedMembership = run.failureTimeoutMs === null ||
    (isOrder(options.order) && !ORDER_TRAITS[options.order].isReliable);
  if (hasFixedMembership && run.restartPlan !== undefined) {
    const cause = run.failureTimeoutMs === null ? "--failure-timeout none" : "the order none";
    throw new UsageError(
      `--restart: with ${cause}, the membership is fixed, so no process can rejoin`,
    );
  }
}
