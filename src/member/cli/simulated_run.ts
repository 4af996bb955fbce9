/** Turns the options of `simulate member` into the options of a run. */

import { UsageError } from "../../cli/exit_codes.ts";
import { checkFaultPeriod, checkPlannedEvents } from "../../simulation/cli/check_plan.ts";
import type { OptionValues } from "../../simulation/cli/knobs.ts";
import { countPlannedProcesses, planEndMs } from "../../simulation/simulator/planned_events.ts";
import type { DurableSimulationOptions } from "../simulator/durable/durable_options.ts";
import { defaultMemberRun, type MemberSimulationOptions } from "../simulator/member_options.ts";
import { DURABLE_KNOB_SET, MEMBER_KNOBS } from "./member_knobs.ts";

type AnyRun = MemberSimulationOptions | DurableSimulationOptions;

/** These faults act between machines, so each member that they name needs its own. */
const PLANNED_LINK_FLAGS = ["--cut", "--slow-link", "--drop"];

/** Returns `base` with the given knobs. */
export function configureMemberRun(
  base: MemberSimulationOptions,
  options: OptionValues,
): MemberSimulationOptions {
  const run = fitToPlan(MEMBER_KNOBS.apply(base, options));
  return findLinkFlag(options) === undefined ? run : { ...run, membersPerMachine: 1 };
}

/** Returns `base` with the given knobs. */
export function configureDurableRun(
  base: DurableSimulationOptions,
  options: OptionValues,
): DurableSimulationOptions {
  return fitToPlan(DURABLE_KNOB_SET.apply(base, options));
}

/** @throws {UsageError} naming the option, if the plan is impossible with these options. */
export function checkMemberPlan(options: OptionValues): void {
  const run = MEMBER_KNOBS.apply(defaultMemberRun(0), options);
  checkPlannedEvents(run, run.members);
  checkFaultPeriod(options, planEndMs(run));
  const linkFlag = findLinkFlag(options);
  if (linkFlag !== undefined && run.membersPerMachine > 1) {
    throw new UsageError(`${linkFlag} acts on links between machines, and needs --per-machine 1`);
  }
}

/** Makes the group and the fault period large enough for the plan. */
function fitToPlan<Run extends AnyRun>(run: Run): Run {
  return {
    ...run,
    members: Math.max(run.members, countPlannedProcesses(run)),
    faultPeriodMs: Math.max(run.faultPeriodMs, planEndMs(run)),
  };
}

function findLinkFlag(options: OptionValues): string | undefined {
  return PLANNED_LINK_FLAGS.find((flag) => options[flag] !== undefined);
}
