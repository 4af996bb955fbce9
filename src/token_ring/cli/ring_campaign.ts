/**
 * A campaign of token rings: its runs, how they are judged, and what is reported of them.
 *
 * @module
 */

import { counted } from "../../report/model/formats.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import { datagramRows } from "../../simulation/cli/campaign_printer.ts";
import { type FinishedRun, hiddenViolations } from "../../simulation/cli/finished_run.ts";
import { serveRuns } from "../../simulation/cli/run_server.ts";
import { reportCampaign, type RunDocument } from "../../simulation/cli/simulation_document.ts";
import { judgeRing } from "../checkers/judge_ring.ts";
import { ringReport } from "../report/ring_report.ts";
import { RING_BUGS } from "../simulator/ring_bugs.ts";
import { RING_LANDMARKS } from "../protocol/landmarks.ts";
import { RING_COSTS } from "../simulator/ring_costs.ts";
import { noRingFaultCounts } from "../simulator/ring_faults.ts";
import type { RingSimulationOptions } from "../simulator/ring_simulation_options.ts";
import { RingSimulation, type RingSimulationResult } from "../simulator/ring_simulation.ts";
import { RECOVERY_LEASES } from "../simulator/ring_simulation_options.ts";
import { drawRingRun } from "../simulator/ring_swarm.ts";
import {
  plainRingRun,
  RING_KNOBS,
  RING_SIZES,
  type SimulateTokenringOptions,
} from "./ring_knobs.ts";

/** A finished run of a token ring. */
type RingRun = FinishedRun<RingSimulationOptions, RingSimulationResult>;

/** Plans a campaign as the command line asks for it. */
export function planRings(options: SimulateTokenringOptions): CampaignPlan<RingRun> {
  const bug = RING_BUGS.get(options.bug ?? "") ?? null;
  const isDefault = !RING_KNOBS.isAnyTurned(options);
  const isSwarm = options.swarm || isDefault;
  return {
    protocol: "tokenring",
    worlds: "token rings",
    bug,
    isSwarm,
    isDefault,
    settings: [...(isSwarm ? ["--swarm"] : []), ...RING_KNOBS.formatTurned(options)],
    spelling: {
      knobs: RING_KNOBS,
      sizes: RING_SIZES,
      describe: ({ nodes }) => counted(nodes, "node"),
      plan: (turned) => planRings({ ...options, swarm: false, ...RING_KNOBS.none(), ...turned }),
    },
    landmarks: Object.values(RING_LANDMARKS),
    costs: RING_COSTS,
    source: { module: import.meta.url, data: options },
    run(seed) {
      const base = isSwarm ? drawRingRun(seed) : plainRingRun(seed);
      const run = RING_KNOBS.turn(base, options);
      return {
        ...run,
        recoveryMs: options["--recovery"] ?? RECOVERY_LEASES * run.leaseMs,
        ...(bug === null ? {} : { makeRing: bug.makeRing }),
      };
    },
    simulate: (run) => new RingSimulation(run),
    judge: (_, result) => ({ violations: findRingViolations(result), notDemanded: [] }),
    keep: (kept, terminal) => reportCampaign(kept, RING_DOCUMENT, terminal),
    noCounts: noRingFaultCounts(),
    rows: (happened) => [
      ["grants of the lock", happened.grants],
      ["  ended by a lost lease", happened.leasesLost],
      ["  received after the lease", happened.late],
      ["requests withdrawn", happened.withdrawn],
      ["token hops", happened.hops],
      ["epochs with a token", happened.epochs],
      ...datagramRows(happened),
      ["partitions", happened.partitions],
      ["  lasting, of a minority", happened.lastingFaults],
      ["datagrams rejected", happened.rejected],
      ["nodes back at a new address", happened.moved],
      ["changes of the machines file", happened.listChanges],
      ["crashes", happened.crashed],
      ["  while using the lock", happened.crashedHolding],
      ["pauses", happened.paused],
      ["  while using it, beyond the lease", happened.pausedHolding],
      ["crashes and pauses mid-turn", happened.struckInTurn],
      ["nodes struck at a chosen moment", happened.ambushed],
      ["machines that slept", happened.slept],
      ["nodes that left", happened.left],
      ["nodes back within a lease", happened.quarantined],
    ],
    isUneventful: ({ grants: _, hops: __, epochs: ___, withdrawn: ____, ...faults }) =>
      Object.values(faults).every((times) => times === 0),
    eventfulOptions: "--swarm or --loss 10%",
  };
}

serveRuns(planRings);

/** Everything that was wrong with a run; empty if nothing was. */
export function findRingViolations(result: RingSimulationResult): readonly FoundViolation[] {
  return [...judgeRing(result.history), ...hiddenViolations(result)];
}

/** What a report shows of a run. */
export const RING_DOCUMENT: RunDocument<RingRun> = {
  title: ({ options: { nodes, seed } }) =>
    `A token ring of ${counted(nodes, "node")}, seed ${seed}`,
  part: ({ options, result, verdict: { violations } }, campaign) => ({
    ring: ringReport({
      history: result.history,
      spans: result.spans,
      healedAt: options.faultPeriodMs,
      violations,
      campaign,
    }),
  }),
};
