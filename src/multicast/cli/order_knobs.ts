/** The options of `simulate order`. */

import { merge, object } from "@optique/core/constructs";
import { map } from "@optique/core/modifiers";
import type { InferValue } from "@optique/core/parser";
import type { PlannedFault } from "../../base/fault_plan.ts";
import { type Order, ORDERS } from "../../base/process.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { maybe, outputOptions, renamed } from "../../cli/options.ts";
import { checkPlan } from "../../cli/values/fault_plan.ts";
import { keywordList } from "../../cli/values/keywords.ts";
import { order } from "../../cli/values/order.ts";
import { directory, file } from "../../cli/values/path.ts";
import { topology } from "../../cli/values/topology.ts";
import { PROMISED_PROPERTIES } from "../../report/run_event.ts";
import { campaignOptions } from "../../simulation/cli/campaign_options.ts";
import {
  createParser,
  knobOptions,
  KnobSet,
  type OptionValues,
} from "../../simulation/cli/knobs.ts";
import { NO_FAULTS } from "../../simulation/simulator/faults.ts";
import { type Knob, settingDefaults } from "../../simulation/simulator/knob.ts";
import { ORDER_BUGS } from "../simulator/order_bugs.ts";
import { lastPlannedFaultMs } from "../simulator/order_faults.ts";
import {
  NO_PLANS,
  ORDER_FAULT_KNOBS,
  ORDER_LOAD_KNOBS,
  type OrderSimulationOptions,
  PLAN_KNOBS,
} from "../simulator/order_simulation_options.ts";
import { faultListOption } from "./fault_options.ts";

const { bug, shrink, save, replay, report: _, ...otherCampaignOptions } = campaignOptions(
  ORDER_BUGS,
);

const campaignParser = object("Campaign", {
  order: maybe("--order", order(), `The delivery order: ${ORDERS.join(", ")} (default: lamport)`),
  ...otherCampaignOptions,
  check: maybe(
    "--check",
    keywordList({ metavar: "PROPERTY", noun: "property", keywords: PROMISED_PROPERTIES }),
    "The properties to check, in place of those that the order promises",
  ),
  bug,
  shrink,
  save,
  replay,
  history: maybe(
    renamed("--out", "--history"),
    directory(),
    "Keep a run's logs as DIR/ORDER/PROCESS.jsonl, for compare --logs: the first run that " +
      "fails (with --shrink, the smaller one), or the last run if none fails",
  ),
  report: maybe(
    "--report",
    file(),
    "Write an HTML report of the run that --out keeps, including the network's faults",
  ),
});

/** Returns the parser for a repeatable option that lists planned faults. */
function repeatable<T extends PlannedFault>({ flag, kind, help }: Knob<readonly T[]>) {
  return map(
    faultListOption(flag, createParser(kind), help),
    (faults) => faults.length === 0 ? undefined : faults,
  );
}

export const parser = merge(
  campaignParser,
  object("Group and load", knobOptions(ORDER_LOAD_KNOBS)),
  object("Faults", {
    ...knobOptions(ORDER_FAULT_KNOBS),
    "--crash": repeatable(PLAN_KNOBS.crashPlan),
    "--restart": repeatable(PLAN_KNOBS.restartPlan),
    "--stop": repeatable(PLAN_KNOBS.pausePlan),
    "--cut": repeatable(PLAN_KNOBS.cutPlan),
    topology: maybe(
      "--topology",
      topology(),
      "Delays between regions, which are assigned round-robin: aws-2020, lan or a file. The " +
        "delays above are added, and then default to 0ms",
    ),
  }),
  outputOptions,
);

export type SimulateOrderOptions = InferValue<typeof parser>;

export const ORDER_KNOBS = new KnobSet<OrderSimulationOptions>(ORDER_LOAD_KNOBS, ORDER_FAULT_KNOBS);

/** The knobs that determine the size of a run, with the smallest value that shrinking tries. */
export const ORDER_SHRINK_MINIMUMS = { "--peers": 1, "--messages": 1, "--payload": 0 };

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

/**
 * Returns the default number of messages per process: enough to keep multicasting until all planned
 * faults are over.
 */
export function defaultMessageCount(run: OrderSimulationOptions): number {
  const { messages, intervalMinMs, intervalMaxMs, failureTimeoutMs } = run;
  const endMs = lastPlannedFaultMs(run);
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
  const { crashPlan, restartPlan, pausePlan, cutPlan } = { ...NO_PLANS, ...run };
  const plan = { crashes: crashPlan, restarts: restartPlan, stops: pausePlan, cuts: cutPlan };
  try {
    checkPlan(plan, run.processes);
  } catch (error) {
    throw inputError(error);
  }
  const hasFixedMembership = run.failureTimeoutMs === null || options.order === "none";
  if (hasFixedMembership && restartPlan.length > 0) {
    const cause = run.failureTimeoutMs === null ? "--failure-timeout none" : "the order none";
    throw new UsageError(
      `--restart: with ${cause}, the membership is fixed, so no process can rejoin`,
    );
  }
}
