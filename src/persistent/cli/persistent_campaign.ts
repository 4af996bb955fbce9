/**
 * A campaign of persistent multicasts: its runs, how they are judged, and what is reported of them.
 *
 * @module
 */

import { counted } from "../../report/model/formats.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import { type FinishedRun, hiddenViolations } from "../../simulation/cli/finished_run.ts";
import { serveRuns } from "../../simulation/cli/run_server.ts";
import { faultPeriodOf } from "../../simulation/simulator/faults.ts";
import { reportCampaign, type RunDocument } from "../../simulation/cli/simulation_document.ts";
import { judgePersistent } from "../checkers/judge_persistent.ts";
import { persistentReport } from "../report/persistent_report.ts";
import { PERSISTENT_LANDMARKS, REPLICATION_LANDMARKS } from "../protocol/landmarks.ts";
import { PERSISTENT_BUGS, type PersistentBug } from "../simulator/persistent_bugs.ts";
import {
  noPersistentFaultCounts,
  type PersistentSimulationOptions,
} from "../simulator/persistent_simulation_options.ts";
import {
  PersistentSimulation,
  type PersistentSimulationResult,
} from "../simulator/persistent_simulation.ts";
import { drawPersistentRun } from "../simulator/persistent_swarm.ts";
import {
  drawReplicatedRun,
  isDrawnReplicated,
} from "../simulator/replication/replication_swarm.ts";
import {
  PERSISTENT_KNOBS,
  PERSISTENT_SIZES,
  plainPersistentRun,
  type SimulatePersistentOptions,
} from "./persistent_knobs.ts";

/** A shorter time doesn't count as a delay. */
const MOMENT_MIN_MS = 100;
/** Delays with an exponential tail hardly ever exceed the mean this many times. */
const MEANS = 5;

/** How many servers there are, unless an option or a swarm says. */
const USUAL_SERVERS = 3;

const TIMES = "times, divided by what a message takes on average in that run";

/** What the costs of a run are. */
const PERSISTENT_COSTS = {
  delivery: `from the store into a member's log, if nothing is wrong (${TIMES})`,
  slowDelivery: `the same for the slowest 5 % (${TIMES})`,
  return: `from a member's return until it has caught up (${TIMES})`,
  restart: `from a restart of the coordinator to the next delivery (${TIMES})`,
  copies: "messages sent for each delivery",
  connections: "attempts to connect for each delivery",
} as const;

/** A finished run of persistent multicast. */
type PersistentRun = FinishedRun<PersistentSimulationOptions, PersistentSimulationResult>;

/** Plans a campaign as the command line asks for it. */
export function planMulticasts(options: SimulatePersistentOptions): CampaignPlan<PersistentRun> {
  const bug = PERSISTENT_BUGS.get(options.bug ?? "") ?? null;
  const isDefault = !PERSISTENT_KNOBS.isAnyTurned(options);
  const isSwarm = options.swarm || isDefault;
  return {
    protocol: "persistent",
    worlds: "persistent multicast",
    bug,
    isSwarm,
    isDefault,
    settings: [...(isSwarm ? ["--swarm"] : []), ...PERSISTENT_KNOBS.formatTurned(options)],
    spelling: {
      knobs: PERSISTENT_KNOBS,
      sizes: PERSISTENT_SIZES,
      describe: ({ participants, messages }) =>
        `${counted(participants, "participant")}, ${counted(messages, "message")} each`,
      plan: (turned) =>
        planMulticasts({ ...options, swarm: false, ...PERSISTENT_KNOBS.none(), ...turned }),
    },
    landmarks: [...Object.values(PERSISTENT_LANDMARKS), ...Object.values(REPLICATION_LANDMARKS)],
    source: { module: import.meta.url, data: options },
    run(seed) {
      const base = baseRun(
        seed,
        isSwarm,
        hasServers(options, bug) ?? (isSwarm && isDrawnReplicated(seed)),
      );
      const turned = PERSISTENT_KNOBS.turn(base, options);
      const run = bug === null ? turned : { ...turned, makers: bug.makers };
      if (isSwarm || options["--fault-period"] !== undefined) return run;
      return { ...run, faultPeriodMs: faultPeriodOf(run) };
    },
    simulate: (run) => new PersistentSimulation(run),
    judge: (_, result) => ({ violations: findPersistentViolations(result), notDemanded: [] }),
    keep: (kept, terminal) => reportCampaign(kept, PERSISTENT_DOCUMENT, terminal),
    costs: PERSISTENT_COSTS,
    noCounts: noPersistentFaultCounts(),
    rows: (faults) => [
      ["connections broken", faults.broken],
      ["  with neither side being told", faults.halfOpen],
      ["cuts between coordinator and participant", faults.cuts],
      ["firewalls", faults.firewalls],
      ["  that rejected connections", faults.rejectingFirewalls],
      ["  that blocked one direction", faults.oneWayFirewalls],
      ["changes of address", faults.addressChanges],
      ["requests repeated", faults.repeated],
      ["requests that arrived late", faults.lateRequests],
      ["restores of the store", faults.restores],
      ["  recorded at the next start", faults.recordedRestores],
      ["deletions of messages", faults.deletions],
      ["crashes of the coordinator", faults.coordinatorCrashes],
      ["  with the clock changed meanwhile", faults.clockSteps],
      ["sleeps of the coordinator", faults.coordinatorSleeps],
      ["crashes of participants", faults.participantCrashes],
      ["pauses of participants", faults.paused],
      ["failed commits", faults.failedCommits],
      ["failures of participants' disks", faults.diskFailures],
      ["second processes with the same ID", faults.twins],
      ["returns after exactly td", faults.returnsAtTd],
      ["changes of leader", faults.takeOvers],
      ["  while the old one still acted", faults.deposed],
      ["coordinators cut off", faults.isolations],
      ["crashes of servers", faults.serverCrashes],
      ["servers stopped or cut off", faults.serverCuts],
      ["power cuts of all servers", faults.powerCuts],
      ["elections among servers", faults.elections],
      ["calls to servers that failed", faults.failedCalls],
      ["  appends that were stored later", faults.lateAppends],
      ["appends refused for one that then failed", faults.vainRefusals],
      ["reads from a server that lagged", faults.staleReads],
      ["pings that missed a living coordinator", faults.missedPings],
      ["purges and deletions of the stream", faults.purges],
      ["trims and damaged entries", faults.trims],
      ["losses of the bucket", faults.bucketLosses],
      ["restores from snapshots", faults.snapshotRestores],
      ["size limits of the stream", faults.sizeLimits],
    ],
    isUneventful: ({ returnsAtTd: _, ...faults }) =>
      Object.values(faults).every((times) => times === 0),
    eventfulOptions: "--swarm or --breaks 5%",
  };
}

serveRuns(planMulticasts);

/** Whether the store is on servers; undefined if nothing says so. */
function hasServers(
  { "--coordinators": coordinators, "--servers": servers }: SimulatePersistentOptions,
  bug: PersistentBug | null,
): boolean | undefined {
  if (servers !== undefined || bug?.needsServers) return true;
  if (coordinators !== undefined) return coordinators > 1;
  return bug === null ? undefined : false;
}

/** The run of a seed, before knobs are turned. */
function baseRun(
  seed: number,
  isSwarm: boolean,
  isReplicated: boolean,
): PersistentSimulationOptions {
  if (isSwarm) return isReplicated ? drawReplicatedRun(seed) : drawPersistentRun(seed);
  return { ...plainPersistentRun(seed), ...(isReplicated ? { servers: USUAL_SERVERS } : {}) };
}

/** Everything that was wrong with a run; empty if nothing was. */
export function findPersistentViolations(
  result: PersistentSimulationResult,
): readonly FoundViolation[] {
  return [...judgePersistent(result.history), ...hiddenViolations(result)];
}

/** What a report shows of a run. */
export const PERSISTENT_DOCUMENT: RunDocument<PersistentRun> = {
  title: ({ options: { participants, seed } }) =>
    `Persistent multicast among ${counted(participants, "participant")}, seed ${seed}`,
  part: ({ options, result, verdict: { violations } }, campaign) => ({
    persistent: persistentReport({
      history: result.history,
      seenAt: result.seenAt,
      endAt: result.virtualMs,
      spans: result.spans,
      healedAt: options.faultPeriodMs,
      momentMs: momentOf(options),
      violations,
      campaign,
    }),
  }),
};

/** A participant that is online and suffers no fault has a message within this time. */
function momentOf(
  { faults: { delayMinMs, delayMeanMs }, syncMaxMs }: PersistentSimulationOptions,
): number {
  const wayMs = delayMinMs + MEANS * (delayMeanMs - delayMinMs);
  return Math.max(MOMENT_MIN_MS, Math.ceil(wayMs + syncMaxMs));
}
