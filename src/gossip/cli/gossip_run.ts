/** Configures, checks and reports a simulated run, for `simulate gossip` and for the playground. */

import type { FoundViolation, SimulatedRunInput } from "../../report/simulated_run.ts";
import {
  findSimulatorViolations,
  type FinishedRun,
  type SimulationVerdict,
} from "../../simulation/cli/finished_run.ts";
import { KnobSet, type OptionValues } from "../../simulation/cli/knobs.ts";
import { settingDefaults } from "../../simulation/simulator/knob.ts";
import { planEndMs } from "../../simulation/simulator/planned_events.ts";
import { checkGossip } from "../checkers/check_gossip.ts";
import { type GossipSwarmReport, gossipSwarmReport } from "../report/gossip_swarm_report.ts";
import { mayDropRumors, withDerivedDeadlines } from "../simulator/gossip_bounds.ts";
import type { GossipBug } from "../simulator/gossip_bugs.ts";
import { GOSSIP_FAULT_KNOBS, NO_GOSSIP_FAULTS } from "../simulator/gossip_faults.ts";
import type { GossipSimulationResult } from "../simulator/gossip_simulation.ts";
import {
  GOSSIP_LOAD_KNOBS,
  GOSSIP_NETWORK_KNOBS,
  GOSSIP_PHASE_KNOBS,
  GOSSIP_PLAN_KNOBS,
  type GossipSimulationOptions,
} from "../simulator/gossip_simulation_options.ts";

type CheckedRun = Pick<
  FinishedRun<GossipSimulationOptions, GossipSimulationResult>,
  "options" | "result" | "verdict"
>;

export const GOSSIP_KNOBS = new KnobSet<GossipSimulationOptions>(
  GOSSIP_NETWORK_KNOBS,
  GOSSIP_LOAD_KNOBS,
  GOSSIP_FAULT_KNOBS,
  GOSSIP_PLAN_KNOBS,
  GOSSIP_PHASE_KNOBS,
);

/** Returns the run in which every knob has its default. */
export function defaultGossipRun(seed: number): GossipSimulationOptions {
  return withDerivedDeadlines({
    seed,
    ...settingDefaults(GOSSIP_NETWORK_KNOBS),
    ...settingDefaults(GOSSIP_LOAD_KNOBS),
    ...settingDefaults(GOSSIP_FAULT_KNOBS),
    ...settingDefaults(GOSSIP_PHASE_KNOBS),
    reaction: "feedback",
    faults: NO_GOSSIP_FAULTS,
  });
}

/**
 * Returns `base` with the given knobs and the planted bug. Unless the options set them, the
 * deadlines follow from the other knobs, and the fault period outlasts the plan by a suspicion
 * timeout.
 */
export function configureGossipRun(
  base: GossipSimulationOptions,
  options: OptionValues,
  bug: GossipBug | null,
): GossipSimulationOptions {
  const configuredRun = withDerivedDeadlines(GOSSIP_KNOBS.apply(base, options));
  const endMs = planEndMs(configuredRun);
  const minFaultPeriodMs = endMs === 0 ? 0 : endMs + configuredRun.suspicionMs;
  const faultPeriodMs = Math.max(base.faultPeriodMs, minFaultPeriodMs);
  const hasFounder = configuredRun.hasFounder && configuredRun.shape === "all";
  const run = { ...GOSSIP_KNOBS.apply({ ...configuredRun, faultPeriodMs }, options), hasFounder };
  return bug === null ? run : { ...run, makeNode: bug.makeNode };
}

/**
 * Checks a run. Rumors aren't required to reach every node without anti-entropy, or if the only
 * node on their path may evict them.
 */
export function checkGossipRun(
  run: GossipSimulationOptions,
  { history, defect }: GossipSimulationResult,
): SimulationVerdict {
  // A defect cuts the run short, so only safety can be checked.
  const settledAt = defect === null ? history.settledAt : Infinity;
  const allViolations: FoundViolation[] = checkGossip({ ...history, settledAt });
  const reachesAll = run.antiEntropyMs !== null && (run.shape === "all" || !mayDropRumors(run));
  const isGuaranteed = ({ property }: FoundViolation) => property !== "everywhere" || reachesAll;
  return {
    violations: [...allViolations.filter(isGuaranteed), ...findSimulatorViolations({ defect })],
    optionalViolations: allViolations.filter((violation) => !isGuaranteed(violation)),
  };
}

export function buildGossipRunReport(
  { options, result, verdict }: CheckedRun,
  campaign: SimulatedRunInput["campaign"],
): GossipSwarmReport {
  return gossipSwarmReport({
    history: result.history,
    spans: result.spans,
    healedAt: options.faultPeriodMs,
    violations: verdict.violations,
    notPromised: verdict.optionalViolations,
    campaign,
  });
}
