/**
 * A campaign of gossip networks: its runs, how they are judged, and what is reported of them.
 *
 * @module
 */

import type { FoundViolation } from "../../report/simulated_run.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import { datagramRows } from "../../simulation/cli/campaign_printer.ts";
import {
  type FinishedRun,
  hiddenViolations,
  type SimulationVerdict,
} from "../../simulation/cli/finished_run.ts";
import { serveRuns } from "../../simulation/cli/run_server.ts";
import { reportCampaign, type RunDocument } from "../../simulation/cli/simulation_document.ts";
import { judgeGossip } from "../checkers/judge_gossip.ts";
import { gossipSwarmReport } from "../report/gossip_swarm_report.ts";
import { GOSSIP_LANDMARKS } from "../protocol/landmarks.ts";
import { GOSSIP_BUGS } from "../simulator/gossip_bugs.ts";
import { GOSSIP_COSTS } from "../simulator/gossip_costs.ts";
import { type GossipFaultCounts, noGossipFaultCounts } from "../simulator/gossip_faults.ts";
import type { GossipSimulationOptions } from "../simulator/gossip_simulation_options.ts";
import { GossipSimulation, type GossipSimulationResult } from "../simulator/gossip_simulation.ts";
import { drawGossipRun } from "../simulator/gossip_swarm.ts";
import {
  checkProbes,
  GOSSIP_KNOBS,
  GOSSIP_SIZES,
  type GossipSwarmOptions,
  plainGossipRun,
  withBounds,
} from "./gossip_knobs.ts";

/** A finished run of a gossip network. */
type GossipRun = FinishedRun<GossipSimulationOptions, GossipSimulationResult>;

/** Plans a campaign as the command line asks for it. */
export function planNetworks(options: GossipSwarmOptions): CampaignPlan<GossipRun> {
  const bug = GOSSIP_BUGS.get(options.bug ?? "") ?? null;
  const { plain, feedback, blind } = options;
  const wanted = feedback ? "feedback" : blind ? "blind" : null;
  return {
    protocol: "gossip",
    mode: "--swarm",
    worlds: "gossip networks",
    bug,
    isSwarm: !plain,
    settings: [
      ...(plain ? ["--plain"] : []),
      ...(wanted === null ? [] : [`--${wanted}`]),
      ...GOSSIP_KNOBS.formatTurned(options),
    ],
    spelling: {
      knobs: GOSSIP_KNOBS,
      sizes: GOSSIP_SIZES,
      describe: ({ nodes }) => `${nodes} nodes`,
      check: checkProbes,
      others: ({ reaction }) => ({ swarm: true, plain: true, [reaction]: true }),
      plan(turned) {
        const nothing = { ...GOSSIP_KNOBS.none(), feedback: false, blind: false };
        return planNetworks({ ...options, plain: true, ...nothing, ...turned });
      },
    },
    isDefault: !plain && wanted === null && !GOSSIP_KNOBS.isAnyTurned(options),
    costs: GOSSIP_COSTS,
    source: { module: import.meta.url, data: options },
    run(seed) {
      const base = plain ? plainGossipRun(seed) : drawGossipRun(seed);
      const turned = GOSSIP_KNOBS.turn(base, options);
      const run = withBounds({ ...turned, reaction: wanted ?? turned.reaction });
      return {
        ...run,
        recoveryMs: options["--recovery"] ?? run.recoveryMs,
        livenessMs: options["--liveness"] ?? run.livenessMs,
        ...(bug === null ? {} : { makeNode: bug.makeNode }),
      };
    },
    simulate: (run) => new GossipSimulation(run),
    judge(run, result) {
      const verdict = judgeGossipRun(run, result);
      // Where the swarm has turned anti-entropy off by itself, a residue is no news to the user.
      return options["--anti-entropy"] === undefined ? { ...verdict, notDemanded: [] } : verdict;
    },
    keep: (kept, terminal) => reportCampaign(kept, GOSSIP_DOCUMENT, terminal),
    landmarks: Object.values(GOSSIP_LANDMARKS),
    noCounts: noGossipFaultCounts(),
    rows,
    fields: ({ faults, notPromised }) => ({
      residue: residueOf(faults),
      notPromised: Object.fromEntries(notPromised),
    }),
    isUneventful: ({ lost, cut, crashed, paused, left, duplicated }) =>
      lost + cut + crashed + paused + left + duplicated === 0,
    eventfulOptions: "it without --plain",
  };
}

serveRuns(planNetworks);

function rows(happened: GossipFaultCounts): [string, number][] {
  const residue = residueOf(happened);
  return [
    ["rumors said", happened.said],
    ["  heard by others", happened.heard],
    ["    by anti-entropy", happened.supplied],
    ["  times sent", happened.told],
    ...(residue === null
      ? []
      : [["residue of mongering, percent", Math.round(1e4 * residue) / 100] as [string, number]]),
    ...datagramRows(happened),
    ["messages sent over TCP", happened.overTcp],
    ["  lost", happened.overTcpLost],
    ["partitions and cut links", happened.partitions],
    ["crashes", happened.crashed],
    ["nodes that left", happened.left],
    ["nodes displaced by a namesake", happened.displaced],
    ["drills after the faults", happened.drilled],
    ["splits after the faults", happened.split],
    ["long-lived firewalls", happened.firewalls],
    ["restarts at a new address", happened.moved],
    ["pauses", happened.paused],
    ["connections refused", happened.refused],
    ["false failure reports", happened.falseAlarms],
  ];
}

/** The share of nodes that mongering alone missed while there were no faults; null if nothing was said. */
function residueOf({ toReach, unreached }: GossipFaultCounts): number | null {
  return toReach === 0 ? null : unreached / toReach;
}

/** Judges a run. Without anti-entropy, it is not promised that every node has every rumor. */
export function judgeGossipRun(
  { antiEntropyMs }: GossipSimulationOptions,
  { history, defect }: GossipSimulationResult,
): SimulationVerdict {
  const found: FoundViolation[] = judgeGossip(history);
  const isDemanded = ({ property }: FoundViolation) =>
    property !== "everywhere" || antiEntropyMs !== null;
  return {
    violations: [...found.filter(isDemanded), ...hiddenViolations({ defect })],
    notDemanded: found.filter((violation) => !isDemanded(violation)),
  };
}

/** What a report shows of a run. */
export const GOSSIP_DOCUMENT: RunDocument<GossipRun> = {
  title: ({ options: { nodes, seed } }) => `A gossip network of ${nodes} nodes, seed ${seed}`,
  part: ({ options, result, verdict }, campaign) => ({
    gossip: {
      epidemic: null,
      swarm: gossipSwarmReport({
        history: result.history,
        spans: result.spans,
        healedAt: options.faultPeriodMs,
        violations: verdict.violations,
        notPromised: verdict.notDemanded,
        campaign,
      }),
    },
  }),
};
