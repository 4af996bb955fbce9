/** Validates the planned events of a simulated run. */

import type { Millis } from "../../base/process.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { checkPlan, checkProcessesExist } from "../../cli/values/fault_plan.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { isCrashedAt, type PlannedEvents, resolvePlan } from "../simulator/planned_events.ts";
import type { OptionValues } from "./knobs.ts";

/**
 * Checks that the planned events are possible among `size` processes.
 *
 * @throws {UsageError} naming the option, if an event is impossible.
 */
export function checkPlannedEvents(run: Partial<PlannedEvents>, size: number): void {
  const plan = resolvePlan(run);
  const { sendPlan, crashPlan, restartPlan, pausePlan, cutPlan, slowLinkPlan, dropPlan } = plan;
  try {
    checkPlan({ crashes: crashPlan, restarts: restartPlan, stops: pausePlan, cuts: cutPlan }, size);
    checkProcessesExist("--send", sendPlan, size);
    checkProcessesExist("--slow-link", slowLinkPlan, size);
    checkProcessesExist("--drop", dropPlan, size);
  } catch (error) {
    throw inputError(error);
  }
  for (const { process, atMs } of sendPlan) {
    if (!isCrashedAt(plan, process, atMs)) continue;
    throw new UsageError(
      `--send: process ${process} is dead at ${formatDuration(atMs)}: use --restart before that`,
    );
  }
}

/** @throws {UsageError} if the options end the fault period, and so heal everything, before the plan ends. */
export function checkFaultPeriod(options: OptionValues, planEndMs: Millis): void {
  const faultPeriodMs = options["--fault-period"] as Millis | undefined;
  if (faultPeriodMs === undefined || faultPeriodMs >= planEndMs) return;
  throw new UsageError(
    `--fault-period must cover the planned events, which last until ${formatDuration(planEndMs)}`,
  );
}
