/** Configures, checks and reports a simulated run, for `simulate persistent` and the playground. */

import type { Millis } from "../../base/process.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import type { FoundViolation, SimulatedRunInput } from "../../report/simulated_run.ts";
import { checkFaultPeriod, checkPlannedEvents } from "../../simulation/cli/check_plan.ts";
import { findSimulatorViolations } from "../../simulation/cli/finished_run.ts";
import { KnobSet, type OptionValues } from "../../simulation/cli/knobs.ts";
import { defaultFaultPeriodMs } from "../../simulation/simulator/faults.ts";
import { settingDefaults } from "../../simulation/simulator/knob.ts";
import { planEndMs, resolvePlan } from "../../simulation/simulator/planned_events.ts";
import { checkPersistent } from "../checkers/check_persistent.ts";
import { type PersistentReport, persistentReport } from "../report/persistent_report.ts";
import type { PersistentSimulationResult } from "../simulator/persistent_simulation.ts";
import {
  MAX_MESSAGES,
  NO_PERSISTENT_FAULTS,
  PERSISTENT_FAULT_KNOBS,
  PERSISTENT_LOAD_KNOBS,
  PERSISTENT_PLAN_KNOBS,
  type PersistentFaultCounts,
  type PersistentSimulationOptions,
} from "../simulator/persistent_simulation_options.ts";
import type { PersistentBug } from "../simulator/planted_bug.ts";
import { REPLICATION_KNOBS } from "../simulator/replication/replication_options.ts";

/** The report doesn't show waits shorter than this as delays. */
const MIN_REPORTED_DELAY_MS = 100;
/** An exponential delay rarely exceeds this multiple of its mean. */
const TAIL_FACTOR = 5;

/** By default, the load and the fault period outlast the plan by this much. */
const PLAN_MARGIN_MS: Millis = 1000;

export const PERSISTENT_KNOBS = new KnobSet<PersistentSimulationOptions>(
  PERSISTENT_LOAD_KNOBS,
  PERSISTENT_FAULT_KNOBS,
  PERSISTENT_PLAN_KNOBS,
  REPLICATION_KNOBS,
);

/** Returns the simulation options in which every knob has its default value. */
export function defaultPersistentRun(seed: number): PersistentSimulationOptions {
  return {
    seed,
    ...settingDefaults(PERSISTENT_LOAD_KNOBS),
    ...settingDefaults(PERSISTENT_FAULT_KNOBS),
    faults: NO_PERSISTENT_FAULTS,
  };
}

/** Returns `base` with the given knobs and the planted bug. */
export function configurePersistentRun(
  base: PersistentSimulationOptions,
  options: OptionValues,
  bug: PersistentBug | null,
): PersistentSimulationOptions {
  const run = PERSISTENT_KNOBS.apply(base, options);
  return bug === null ? run : { ...run, makers: bug.makers };
}

/** Makes the load and the fault period outlast the plan, unless the options set them. */
export function withDerivedDefaults(
  run: PersistentSimulationOptions,
  options: OptionValues,
  isSwarm: boolean,
): PersistentSimulationOptions {
  const endMs = lastPlannedTimeMs(run);
  const minPeriodMs = endMs === 0 ? 0 : endMs + PLAN_MARGIN_MS;
  const intervalMs = (run.intervalMinMs + run.intervalMaxMs) / 2;
  const messages = isSwarm || options["--messages"] !== undefined || intervalMs === 0
    ? run.messages
    : Math.min(MAX_MESSAGES, Math.max(run.messages, Math.floor(minPeriodMs / intervalMs)));
  if (options["--fault-period"] !== undefined) return { ...run, messages };
  const periodMs = isSwarm ? run.faultPeriodMs : defaultFaultPeriodMs(run);
  return { ...run, messages, faultPeriodMs: Math.max(periodMs, minPeriodMs) };
}

function lastPlannedTimeMs(run: PersistentSimulationOptions): Millis {
  return Math.max(planEndMs(run), ...(run.offlinePlan ?? []).map(({ untilMs }) => untilMs));
}

/** Returns the flags of `PERSISTENT_PLAN_KNOBS` that the options set. */
export function listPlanFlags(options: OptionValues): string[] {
  const flags = Object.values(PERSISTENT_PLAN_KNOBS).map(({ flag }) => flag);
  return flags.filter((flag) => options[flag] !== undefined);
}

/**
 * Returns whether the store is on replicated servers; undefined if neither the options nor the
 * injected bug determine that.
 */
export function usesServers(options: OptionValues, bug: PersistentBug | null): boolean | undefined {
  const { "--coordinators": coordinators, "--servers": servers } = options;
  if (servers !== undefined || bug?.needsServers) return true;
  if (coordinators !== undefined) return coordinators !== 1;
  return bug === null && listPlanFlags(options).length === 0 ? undefined : false;
}

/**
 * Checks that the planned events are possible with these options.
 *
 * @throws {UsageError} naming the option, if an event is impossible.
 */
export function checkPersistentPlan(options: OptionValues, bug: PersistentBug | null): void {
  const [flag] = listPlanFlags(options);
  if (flag === undefined) return;
  if (usesServers(options, bug)) {
    const remedy = bug?.needsServers
      ? `the bug ${bug.name} needs one`
      : "omit --coordinators and --servers";
    throw new UsageError(`${flag} can't be used with a replicated store: ${remedy}`);
  }
  const run = PERSISTENT_KNOBS.apply(defaultPersistentRun(0), options);
  checkRoles(run);
  checkPlannedEvents(run, run.participants + 1);
  checkFaultPeriod(options, lastPlannedTimeMs(run));
}

/** Checks that only participants send and go offline, and that links lead to the coordinator. */
function checkRoles(run: PersistentSimulationOptions): void {
  const { participants: coordinator, offlinePlan = [] } = run;
  const { sendPlan, cutPlan, slowLinkPlan, dropPlan } = resolvePlan(run);
  for (const [flag, events] of Object.entries({ "--send": sendPlan, "--offline": offlinePlan })) {
    const event = events.find(({ process }) => process >= coordinator);
    if (event === undefined) continue;
    throw new UsageError(
      `${flag}: there is no participant ${event.process}, only 0 to ${coordinator - 1}`,
    );
  }
  const linkFaults = {
    "--cut": cutPlan.map(({ parts }) => parts.flat()),
    "--slow-link": slowLinkPlan.map(({ parts }) => parts.flat()),
    "--drop": dropPlan.map(({ from, to }) => [from, to]),
  };
  for (const [flag, faults] of Object.entries(linkFaults)) {
    if (faults.every((processes) => processes.includes(coordinator))) continue;
    throw new UsageError(
      `${flag}: all links lead to the coordinator, so one side must be process ${coordinator}`,
    );
  }
}

/** Returns the violations of a run: those in its history, and those that the simulator detected. */
export function findPersistentViolations(
  result: PersistentSimulationResult,
): readonly FoundViolation[] {
  return [...checkPersistent(result.history), ...findSimulatorViolations(result)];
}

export function buildPersistentReport(
  options: PersistentSimulationOptions,
  result: PersistentSimulationResult,
  violations: readonly FoundViolation[],
  campaign: SimulatedRunInput["campaign"],
): PersistentReport {
  return persistentReport({
    history: result.history,
    eventTimes: result.eventTimes,
    endAt: result.virtualMs,
    spans: result.spans,
    healedAt: options.faultPeriodMs,
    immediateMs: normalDelayMs(options),
    violations,
    campaign,
  });
}

/** Returns the time within which an online participant receives a message, if there is no fault. */
function normalDelayMs(
  { faults: { delayMinMs, delayMeanMs }, syncMaxMs, regions }: PersistentSimulationOptions,
): number {
  const regionDelaysMs = regions?.links.flat().map((link) => link.delayMs + link.jitterMs) ?? [];
  const delayMs = Math.max(0, ...regionDelaysMs) + delayMinMs +
    TAIL_FACTOR * (delayMeanMs - delayMinMs);
  return Math.max(MIN_REPORTED_DELAY_MS, Math.ceil(delayMs + syncMaxMs));
}

/** Returns the counts as table rows. An indented row is a part of the row above it. */
export function listCountRows(counts: PersistentFaultCounts): [name: string, count: number][] {
  return [
    ["connections broken", counts.broken],
    ["  with neither side being told", counts.halfOpen],
    ["partitions between coordinator and participant", counts.cuts],
    ["slow links", counts.slowLinks],
    ["transmissions lost", counts.lost],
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
