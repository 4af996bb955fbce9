/** Validates the planned events of a simulated run. */

import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { checkPlan, checkProcessesExist } from "../../cli/values/fault_plan.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { isCrashedAt, type PlannedEvents, resolvePlan } from "../simulator/planned_events.ts";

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
    checkProcessesExist("--send", sendPlan.map(({ process }) => process), size);
    checkProcessesExist("--slow-link", slowLinkPlan.flatMap(({ parts }) => parts.flat()), size);
    checkProcessesExist("--drop", dropPlan.flatMap(({ from, to }) => [from, to]), size);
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
