/**
 * The fixed scenarios whose costs are compared with the baseline. A scenario's runs differ only in
 * their seed. A swarm's costs also depend on its mix of faults, so a new fault would look like a
 * regression, and could hide one.
 *
 * `simulate order` has no entry, because a part of its swarm consists of fixed scenarios.
 */

import type { CampaignPlan } from "./campaign_plan.ts";
import type { FinishedRun } from "./finished_run.ts";
import { baselineName } from "./reference_costs.ts";

export interface CostScenario {
  /** The prefix of its costs' names. */
  readonly name: string;
  readonly description: string;
  /** Its knobs, as on the command line. All others have their defaults. */
  readonly knobs: Readonly<Record<string, string>>;
}

// Most of these faults last until the end of the fault period, from which recovery is measured.
const LONG_CRASHES = { "--crashes": "2", "--down-max": "20s", "--fault-period": "5s" };
const LONG_PARTITIONS = { "--partitions": "3", "--partition-max": "20s", "--fault-period": "5s" };

/** Gossip's detection times are measured after the fault period, and rare rumors keep runs short. */
const GOSSIP_NETWORK = { "--peers": "8", "--say-mean": "10s", "--detection-tests": "1" };

/** The scenarios, by the words after `mpcomm simulate`. Don't change one: add another. */
export const COST_SCENARIOS: Readonly<Record<string, readonly CostScenario[]>> = {
  "member": [
    {
      name: "crashes",
      description: "three members, two crashes",
      knobs: { "--peers": "3", ...LONG_CRASHES },
    },
    {
      name: "partitions",
      description: "four members, partitions and loss",
      knobs: { "--peers": "4", ...LONG_PARTITIONS, "--loss": "5%" },
    },
  ],
  "member --durable": [
    {
      name: "crashes",
      description: "three members, two crashes",
      knobs: { "--peers": "3", ...LONG_CRASHES, "--absentees": "on" },
    },
    {
      name: "partitions",
      description: "five members, partitions and loss",
      knobs: { "--peers": "5", ...LONG_PARTITIONS, "--loss": "5%" },
    },
  ],
  "persistent": [
    {
      name: "participants",
      description: "participants crash",
      knobs: { "--peers": "3", "--participant-crashes": "3" },
    },
    {
      name: "coordinator",
      description: "the coordinator crashes",
      knobs: { "--peers": "3", "--coordinator-crashes": "2" },
    },
  ],
  "tokenring": [
    {
      name: "holder",
      description: "three nodes, the token's holder crashes",
      knobs: { "--peers": "3", "--holder-crashes": "1" },
    },
    {
      name: "partitions",
      description: "five nodes, partitions and loss",
      knobs: { "--peers": "5", ...LONG_PARTITIONS, "--loss": "5%" },
    },
  ],
  "gossip": [
    {
      name: "crashes",
      description: "eight nodes, two crashes",
      knobs: { ...GOSSIP_NETWORK, ...LONG_CRASHES },
    },
    {
      name: "partitions",
      description: "eight nodes, partitions and loss",
      knobs: {
        ...GOSSIP_NETWORK,
        ...LONG_PARTITIONS,
        "--silent-crashes": "100%",
        "--residual-loss": "5%",
        "--k": "1",
      },
    },
  ],
};

/** Returns the scenarios of a campaign's simulator, each with the plan that runs it. */
export function planCostScenarios<Run extends FinishedRun>(
  swarm: CampaignPlan<Run>,
): { scenario: CostScenario; plan: CampaignPlan<Run> }[] {
  const { commandLine } = swarm;
  return (COST_SCENARIOS[baselineName(swarm)] ?? []).map((scenario) => ({
    scenario,
    plan: commandLine.plan(commandLine.knobs.parse(scenario.knobs)),
  }));
}

/** Returns the name of a kind of cost in a scenario. */
export function scenarioCostName({ name }: CostScenario, kind: string): string {
  return `${name}-${kind}`;
}

/** Returns the description of each cost of a campaign, including those of its scenarios. */
export function describeCosts<Run extends FinishedRun>(
  plan: CampaignPlan<Run>,
): Record<string, string> {
  const descriptions = { ...plan.costDescriptions };
  for (const scenario of COST_SCENARIOS[baselineName(plan)] ?? []) {
    for (const [kind, text] of Object.entries(plan.costDescriptions)) {
      descriptions[scenarioCostName(scenario, kind)] = `${text} (${scenario.description})`;
    }
  }
  return descriptions;
}
