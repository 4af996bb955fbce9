/** The campaign plan of `simulate persistent`. */

import { plural } from "../../base/plural.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { CampaignPlan } from "../../simulation/cli/campaign_plan.ts";
import { findSimulatorViolations, type FinishedRun } from "../../simulation/cli/finished_run.ts";
import { serveRuns } from "../../simulation/cli/run_worker.ts";
import { reportCampaign, type RunReporter } from "../../simulation/cli/simulation_report.ts";
import { defaultFaultPeriodMs } from "../../simulation/simulator/faults.ts";
import { checkPersistent } from "../checkers/check_persistent.ts";
import { PERSISTENT_COVERAGE_POINTS, REPLICATION_COVERAGE_POINTS } from "../protocol/coverage.ts";
import { persistentReport } from "../report/persistent_report.ts";
import { PERSISTENT_BUGS, type PersistentBug } from "../simulator/persistent_bugs.ts";
import {
  PersistentSimulation,
  type PersistentSimulationResult,
} from "../simulator/persistent_simulation.ts";
import {
  noPersistentFaultCounts,
  type PersistentFaultCounts,
  type PersistentSimulationOptions,
} from "../simulator/persistent_simulation_options.ts";
import { drawPersistentRun } from "../simulator/persistent_swarm.ts";
import { drawIsReplicated, drawReplicatedRun } from "../simulator/replication/replication_swarm.ts";
import {
  defaultPersistentRun,
  PERSISTENT_KNOBS,
  PERSISTENT_SHRINK_MINIMUMS,
  type SimulatePersistentOptions,
} from "./persistent_knobs.ts";

/** The report doesn't show waits shorter than this as delays. */
const MIN_REPORTED_DELAY_MS = 100;
/** An exponential delay rarely exceeds this multiple of its mean. */
const TAIL_FACTOR = 5;

/** The number of servers, unless an option or a swarm sets it. */
const DEFAULT_SERVER_COUNT = 3;

const TIME_COSTS_HEADING = "times, in units of the run's mean message delay";

const COST_DESCRIPTIONS = {
  delivery: `from the store into a member's log, without faults (${TIME_COSTS_HEADING})`,
  slowDelivery: `the same for the slowest 5 % (${TIME_COSTS_HEADING})`,
  return: `from a member's reconnection until it has caught up (${TIME_COSTS_HEADING})`,
  restart: `from a restart of the coordinator to the next delivery (${TIME_COSTS_HEADING})`,
  copies: "messages sent per delivery",
  connections: "connection attempts per delivery",
} as const;

type PersistentRun = FinishedRun<PersistentSimulationOptions, PersistentSimulationResult>;

/** Returns the plan for these command-line options. */
export function planPersistentCampaign(
  options: SimulatePersistentOptions,
): CampaignPlan<PersistentRun> {
  const bug = PERSISTENT_BUGS.get(options.bug ?? "") ?? null;
  const isDefaultSwarm = !PERSISTENT_KNOBS.isAnySet(options);
  const isSwarm = options.swarm || isDefaultSwarm;
  return {
    protocol: "persistent",
    subject: "persistent multicast",
    bug,
    isSwarm,
    isDefaultSwarm,
    settings: [...(isSwarm ? ["--swarm"] : []), ...PERSISTENT_KNOBS.toArgs(options)],
    commandLine: {
      knobs: PERSISTENT_KNOBS,
      shrinkMinimums: PERSISTENT_SHRINK_MINIMUMS,
      peersField: "participants",
      describe: ({ participants, messages }) =>
        `${plural(participants, "participant")}, ${plural(messages, "message")} each`,
      plan: (overrides) =>
        planPersistentCampaign({
          ...options,
          swarm: false,
          ...PERSISTENT_KNOBS.unsetAll(),
          ...overrides,
        }),
    },
    coveragePoints: [
      ...Object.values(PERSISTENT_COVERAGE_POINTS),
      ...Object.values(REPLICATION_COVERAGE_POINTS),
    ],
    source: { module: import.meta.url, data: options },
    getRunOptions(seed) {
      const baseOptions = baseRunOptions(
        seed,
        isSwarm,
        usesServers(options, bug) ?? (isSwarm && drawIsReplicated(seed)),
      );
      const withOverrides = PERSISTENT_KNOBS.apply(baseOptions, options);
      const run = bug === null ? withOverrides : { ...withOverrides, makers: bug.makers };
      if (isSwarm || options["--fault-period"] !== undefined) return run;
      return { ...run, faultPeriodMs: defaultFaultPeriodMs(run) };
    },
    simulate: (run) => new PersistentSimulation(run),
    check: (_, result) => ({
      violations: findPersistentViolations(result),
      optionalViolations: [],
    }),
    writeArtifacts: (keptRuns, terminal) => reportCampaign(keptRuns, PERSISTENT_REPORTER, terminal),
    costDescriptions: COST_DESCRIPTIONS,
    zeroCounts: noPersistentFaultCounts(),
    listCountRows,
    hadNoFaults: ({ returnsAtTd: _, ...faults }) =>
      Object.values(faults).every((count) => count === 0),
    suggestedFaultOptions: "--swarm or --breaks 5%",
  };
}

serveRuns(planPersistentCampaign);

/** Returns the counts as table rows. An indented row is a part of the row above it. */
export function listCountRows(counts: PersistentFaultCounts): [name: string, count: number][] {
  return [
    ["connections broken", counts.broken],
    ["  with neither side being told", counts.halfOpen],
    ["partitions between coordinator and participant", counts.cuts],
    ["firewalls", counts.firewalls],
    ["  that rejected connections", counts.rejectingFirewalls],
    ["  that blocked one direction", counts.oneWayFirewalls],
    ["address changes", counts.addressChanges],
    ["requests duplicated", counts.repeated],
    ["requests that arrived late", counts.lateRequests],
    ["restores of the store", counts.restores],
    ["  recorded at the next start", counts.recordedRestores],
    ["deletions of messages", counts.deletions],
    ["coordinator crashes", counts.coordinatorCrashes],
    ["  followed by a clock step", counts.clockSteps],
    ["suspensions of the coordinator's machine", counts.coordinatorSleeps],
    ["participant crashes", counts.participantCrashes],
    ["participant pauses", counts.paused],
    ["failed commits", counts.failedCommits],
    ["participant disk failures", counts.diskFailures],
    ["duplicate processes with the same ID", counts.twins],
    ["reconnections after exactly td", counts.returnsAtTd],
    ["leader changes", counts.takeOvers],
    ["  while the old leader was still active", counts.deposed],
    ["coordinators isolated", counts.isolations],
    ["server crashes", counts.serverCrashes],
    ["servers paused or isolated", counts.serverCuts],
    ["power cuts of all servers", counts.powerCuts],
    ["elections among servers", counts.elections],
    ["failed calls to servers", counts.failedCalls],
    ["  appends that took effect anyway", counts.lateAppends],
    ["appends refused by a conflict with a failed append", counts.vainRefusals],
    ["reads from a lagging server", counts.staleReads],
    ["failed pings to a live coordinator", counts.missedPings],
    ["purges and deletions of the stream", counts.purges],
    ["trims and damaged entries", counts.trims],
    ["losses of the bucket", counts.bucketLosses],
    ["restores from snapshots", counts.snapshotRestores],
    ["size limits of the stream", counts.sizeLimits],
  ];
}

/**
 * Returns whether the store is on replicated servers; undefined if neither the options nor the
 * injected bug determine that.
 */
function usesServers(
  { "--coordinators": coordinators, "--servers": servers }: SimulatePersistentOptions,
  bug: PersistentBug | null,
): boolean | undefined {
  if (servers !== undefined || bug?.needsServers) return true;
  if (coordinators !== undefined) return coordinators > 1;
  return bug === null ? undefined : false;
}

/** Returns a seed's simulation options, before command-line overrides are applied. */
function baseRunOptions(
  seed: number,
  isSwarm: boolean,
  isReplicated: boolean,
): PersistentSimulationOptions {
  if (isSwarm) return isReplicated ? drawReplicatedRun(seed) : drawPersistentRun(seed);
  return {
    ...defaultPersistentRun(seed),
    ...(isReplicated ? { servers: DEFAULT_SERVER_COUNT } : {}),
  };
}

/** Returns the violations of a run: those in its history, and those that the simulator detected. */
export function findPersistentViolations(
  result: PersistentSimulationResult,
): readonly FoundViolation[] {
  return [...checkPersistent(result.history), ...findSimulatorViolations(result)];
}

export const PERSISTENT_REPORTER: RunReporter<PersistentRun> = {
  title: ({ options: { participants, seed } }) =>
    `Persistent multicast among ${plural(participants, "participant")}, seed ${seed}`,
  createPart: ({ options, result, verdict: { violations } }, campaign) => ({
    persistent: persistentReport({
      history: result.history,
      eventTimes: result.eventTimes,
      endAt: result.virtualMs,
      spans: result.spans,
      healedAt: options.faultPeriodMs,
      immediateMs: normalDelayMs(options),
      violations,
      campaign,
    }),
  }),
};

/** Returns the time within which an online participant receives a message, if there is no fault. */
function normalDelayMs(
  { faults: { delayMinMs, delayMeanMs }, syncMaxMs }: PersistentSimulationOptions,
): number {
  const delayMs = delayMinMs + TAIL_FACTOR * (delayMeanMs - delayMinMs);
  return Math.max(MIN_REPORTED_DELAY_MS, Math.ceil(delayMs + syncMaxMs));
}
