/**
 * Checks latency bounds, a bounded liveness property: messages are delivered as soon as the network
 * allows.
 *
 * While faults are active, a delivery may take arbitrarily long. Once the faults stop, recovery
 * must complete within a bound that depends only on the network. The simulator supplies both the
 * fault-free periods and the bound.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { DELIVER, type JournalColumns, MULTICAST } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import type { FaultFreePeriod, LatencyBounds } from "../history/latency_bounds.ts";
import type { WitnessEvent } from "../history/message_index.ts";

/** A process's first multicast, a delivery or the end of the run missed its deadline. */
export interface LatencyBoundViolation {
  readonly sentence: string;
  /** The late delivery; empty for a late start or end. */
  readonly witnessEvents: WitnessEvent[];
}

/**
 * Returns the first violation of the bounds, or null.
 *
 * @param isReliable Whether every message has to be delivered.
 */
export function checkLatencyBounds(
  run: Run,
  bounds: LatencyBounds,
  isReliable: boolean,
): LatencyBoundViolation | null {
  if (bounds.faultFreePeriods.every(({ since, until }) => until - since <= bounds.maxDeliveryMs)) {
    return null;
  }
  const processColumns = [...run.journals].map(([process, journal]) => ({
    process,
    columns: journal.columns(),
  }));
  const multicastTimesByProcess = new Map(
    processColumns.map((entry) => [entry.process, multicastTimes(entry.columns)]),
  );
  // Joiners start later, so only the first view's members are checked.
  const isInitialMember = (process: ProcessId) =>
    (run.journals.get(process)!.views[0]?.number ?? 1) === 1;
  const initialMembersTimes = new Map(
    [...multicastTimesByProcess].filter(([process]) => isInitialMember(process)),
  );
  const lateStart = findLateStart(initialMembersTimes, bounds);
  if (lateStart !== null) return { sentence: lateStart, witnessEvents: [] };
  if (isReliable) {
    for (const { process, columns: { kind, sender, seq, at } } of processColumns) {
      let position = -1;
      for (let i = 0; i < kind.length; i++) {
        if (kind[i] !== DELIVER) continue;
        position++;
        const multicastAt = multicastTimesByProcess.get(sender[i]!)?.[seq[i]!];
        if (multicastAt === undefined) continue;
        const dueAt = findDeadline(multicastAt, bounds.faultFreePeriods, bounds.maxDeliveryMs);
        // Messages received through a state transfer have no delivery time.
        if (!(at[i]! > dueAt)) continue;
        const message = `${sender[i]}:${seq[i]}`;
        const description = describeLateDelivery(process, message, at[i]! - multicastAt, bounds);
        return { sentence: description, witnessEvents: [{ process, position, message }] };
      }
    }
  }
  const lateFinish = findLateFinish(run, [...multicastTimesByProcess.values()], bounds);
  return lateFinish === null ? null : { sentence: lateFinish, witnessEvents: [] };
}

/** Returns the times of a process's multicasts, indexed by message number. */
function multicastTimes({ kind, seq, at }: JournalColumns): Millis[] {
  const times: Millis[] = [];
  for (let i = 0; i < kind.length; i++) if (kind[i] === MULTICAST) times[seq[i]!] = at[i]!;
  return times;
}

/**
 * Returns the deadline for an operation that started at `startedAt`, or Infinity if no fault-free
 * period was long enough.
 */
function findDeadline(
  startedAt: Millis,
  faultFreePeriods: readonly FaultFreePeriod[],
  boundMs: Millis,
): Millis {
  for (const { since, until } of faultFreePeriods) {
    const dueAt = Math.max(startedAt, since) + boundMs;
    if (dueAt < until) return dueAt;
  }
  return Infinity;
}

function describeLateDelivery(
  process: ProcessId,
  message: string,
  elapsedMs: Millis,
  { maxDeliveryMs }: LatencyBounds,
): string {
  return `process ${process} delivered ${message} ${
    formatSeconds(elapsedMs, 1)
  } after its multicast, ` +
    `although there had been no fault for more than ${
      formatSeconds(maxDeliveryMs, 1)
    }, the bound ` +
    "for this network";
}

/** Processes must start multicasting as soon as the handshake is done. */
function findLateStart(
  multicastTimesByProcess: ReadonlyMap<ProcessId, readonly Millis[]>,
  { faultFreePeriods, maxStartMs }: LatencyBounds,
): string | null {
  const dueAt = findDeadline(0, faultFreePeriods, maxStartMs);
  for (const [process, times] of multicastTimesByProcess) {
    const firstMulticastAt = times[1];
    if (firstMulticastAt === undefined || firstMulticastAt <= dueAt) continue;
    return `process ${process} didn't multicast before ${
      formatSeconds(firstMulticastAt, 1)
    }, although ` +
      `there had been no fault for more than ${formatSeconds(maxStartMs, 1)}, the bound for this ` +
      "network";
  }
  return null;
}

function findLateFinish(
  { incomplete }: Run,
  multicastTimesByProcess: readonly Millis[][],
  { faultFreePeriods, maxFinishMs }: LatencyBounds,
): string | null {
  const { since, until } = faultFreePeriods.at(-1)!;
  // A process that never finishes is a liveness violation, which is reported separately.
  if (incomplete.size > 0) return null;
  const startedAt = Math.max(since, ...multicastTimesByProcess.map((times) => times.at(-1) ?? 0));
  if (until - startedAt <= maxFinishMs) return null;
  return `the last process finished ${
    formatSeconds(until - startedAt, 1)
  } after the last multicast, ` +
    "although there was no fault in that time, and the bound for this network is " +
    `${formatSeconds(maxFinishMs, 1)}`;
}
