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
    listCountRows: (faults) => [
      ["connections broken", faults.broken],
      ["  with neither side being told", faults.halfOpen],
      ["partitions between coordinator and participant", faults.cuts],
      ["firewalls", faults.firewalls],
      ["  that rejected connections", faults.rejectingFirewalls],
      ["  that blocked one direction", faults.oneWayFirewalls],
      ["address changes", faults.addressChanges],
      ["requests duplicated", faults.repeated],
      ["requests that arrived late", faults.lateRequests],
      ["restores of the store", faults.restores],
      ["  recorded at the next start", faults.recordedRestores],
      ["deletions of messages", faults.deletions],
      ["coordinator crashes", faults.coordinatorCrashes],
      ["  with the clock changed meanwhile", faults.clockSteps],
      ["coordinator sleeps", faults.coordinatorSleeps],
      ["participant crashes", faults.participantCrashes],
      ["participant pauses", faults.paused],
      ["failed commits", faults.failedCommits],
      ["participant disk failures", faults.diskFailures],
      ["duplicate processes with the same ID", faults.twins],
      ["reconnections after exactly td", faults.returnsAtTd],
      ["leader changes", faults.takeOvers],
      ["  while the old leader was still active", faults.deposed],
      ["coordinators isolated", faults.isolations],
      ["server crashes", faults.serverCrashes],
      ["servers paused or isolated", faults.serverCuts],
      ["power cuts of all servers", faults.powerCuts],
      ["elections among servers", faults.elections],
      ["failed calls to servers", faults.failedCalls],
      ["  appends that were stored later", faults.lateAppends],
      ["appends refused because of a competing append that failed", faults.vainRefusals],
      ["reads from a lagging server", faults.staleReads],
      ["failed pings to a live coordinator", faults.missedPings],
      ["purges and deletions of the stream", faults.purges],
      ["trims and damaged entries", faults.trims],
      ["losses of the bucket", faults.bucketLosses],
      ["restores from snapshots", faults.snapshotRestores],
      ["size limits of the stream", faults.sizeLimits],
    ],
    hadNoFaults: ({ returnsAtTd: _, ...faults }) =>
      Object.values(faults).every((count) => count === 0),
    suggestedFaultOptions: "--swarm or --breaks 5%",
  };
}

serveRuns(planPersistentCampaign);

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
