/** Turns the options of `simulate member` into the options of a run. */

import { UsageError } from "../../cli/exit_codes.ts";
import { checkFaultPeriod, checkPlannedEvents } from "../../simulation/cli/check_plan.ts";
import { lookUpRegions, type OptionValues, REGION_NAMES } from "../../simulation/cli/knobs.ts";
import { countPlannedProcesses, planEndMs } from "../../simulation/simulator/planned_events.ts";
import {
  defaultDurableRun,
  type DurableSimulationOptions,
} from "../simulator/durable/durable_options.ts";
import { drawDurableRun, hasOwnTiming } from "../simulator/durable/durable_swarm.ts";
import { defaultMemberRun, type MemberSimulationOptions } from "../simulator/member_options.ts";
import { drawMemberRun } from "../simulator/member_swarm.ts";
import { drawRegionNames } from "../simulator/timing_swarm.ts";
import { DURABLE_KNOB_SET, MEMBER_KNOBS } from "./member_knobs.ts";

type AnyRun = MemberSimulationOptions | DurableSimulationOptions;

/** These faults act between machines, so each member that they name needs its own. */
const PLANNED_LINK_FLAGS = ["--cut", "--slow-link", "--drop"];

/** Returns the swarm's run or the default run, with the given knobs. */
export function configureMemberRun(
  seed: number,
  isSwarm: boolean,
  options: OptionValues = {},
): MemberSimulationOptions {
  const base = isSwarm ? withSwarmRegions(drawMemberRun(seed)) : defaultMemberRun(seed);
  const run = fitToPlan(MEMBER_KNOBS.apply(base, options));
  return findLinkFlag(options) === undefined ? run : { ...run, membersPerMachine: 1 };
}

/** Like `configureMemberRun`, for a durable group. */
export function configureDurableRun(
  seed: number,
  isSwarm: boolean,
  options: OptionValues = {},
): DurableSimulationOptions {
  const defaults = defaultDurableRun(seed);
  let base = isSwarm ? drawDurableRun(seed) : defaults;
  if (isSwarm && !hasOwnTiming(seed)) base = withSwarmRegions(base);
  if ((base.regions ?? base.connectionFates ?? options["--regions"]) !== undefined) {
    // A swarm's tiny replies take a round trip for each entry, which would outlast `--liveness`.
    base = { ...base, fetchBytes: defaults.fetchBytes };
  }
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

function withSwarmRegions<Run extends AnyRun>(run: Run): Run {
  const names = drawRegionNames(run.seed, REGION_NAMES);
  return names === null ? run : { ...run, regions: lookUpRegions(names) };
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
