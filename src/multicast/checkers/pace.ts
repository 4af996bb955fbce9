/**
 * Checks pace, a bounded liveness property: messages are delivered as soon as the network allows.
 *
 * While faults are active, a delivery may take any time. Once they stop, all repairs must succeed
 * within a bound that depends only on the network. The simulator supplies both the fault-free
 * periods and the bound.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { DELIVER, type JournalColumns, MULTICAST } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import type { Sighting } from "../history/message_index.ts";
import type { FaultFreePeriod, PaceBounds } from "../history/pace_bounds.ts";

/** A start, a delivery or an end that took too long. */
export interface PaceViolation {
  readonly sentence: string;
  /** The late delivery; empty for a late start or end. */
  readonly sightings: Sighting[];
}

/**
 * Returns the first violation of the bounds, or null.
 *
 * @param isReliable Whether every message has to be delivered.
 */
export function checkPace(run: Run, bounds: PaceBounds, isReliable: boolean): PaceViolation | null {
  if (bounds.calms.every(({ from, to }) => to - from <= bounds.longestMs)) return null;
  const columns = [...run.journals].map(([process, journal]) => ({
    process,
    columns: journal.columns(),
  }));
  const multicasts = new Map(columns.map((each) => [each.process, multicastTimes(each.columns)]));
  // Joiners start later, so only the first view's members are checked.
  const isFounder = (process: ProcessId) =>
    (run.journals.get(process)!.views[0]?.number ?? 1) === 1;
  const first = new Map([...multicasts].filter(([process]) => isFounder(process)));
  const lateStart = findLateStart(first, bounds);
  if (lateStart !== null) return { sentence: lateStart, sightings: [] };
  if (isReliable) {
    for (const { process, columns: { kind, sender, seq, at } } of columns) {
      let position = -1;
      for (let i = 0; i < kind.length; i++) {
        if (kind[i] !== DELIVER) continue;
        position++;
        const multicastAt = multicasts.get(sender[i]!)?.[seq[i]!];
        if (multicastAt === undefined) continue;
        const dueAt = findDeadline(multicastAt, bounds.calms, bounds.longestMs);
        // Messages received through a state transfer have no time.
        if (!(at[i]! > dueAt)) continue;
        const message = `${sender[i]}:${seq[i]}`;
        const sentence = describe(process, message, at[i]! - multicastAt, bounds);
        return { sentence, sightings: [{ process, position, message }] };
      }
    }
  }
  const lateEnd = findLateEnd(run, [...multicasts.values()], bounds);
  return lateEnd === null ? null : { sentence: lateEnd, sightings: [] };
}

/** Returns the times of a process's multicasts, indexed by message number. */
function multicastTimes({ kind, seq, at }: JournalColumns): Millis[] {
  const times: Millis[] = [];
  for (let i = 0; i < kind.length; i++) if (kind[i] === MULTICAST) times[seq[i]!] = at[i]!;
  return times;
}

/**
 * Returns the deadline for something that started at `since`, or Infinity if no fault-free period
 * was long enough.
 */
function findDeadline(since: Millis, calms: readonly FaultFreePeriod[], longestMs: Millis): Millis {
  for (const { from, to } of calms) {
    const dueAt = Math.max(since, from) + longestMs;
    if (dueAt < to) return dueAt;
  }
  return Infinity;
}

function describe(
  process: ProcessId,
  message: string,
  tookMs: Millis,
  { longestMs }: PaceBounds,
): string {
  return `process ${process} delivered ${message} ${
    seconds(tookMs)
  } after its multicast, although ` +
    `nothing had gone wrong for more than ${
      seconds(longestMs)
    }, and that is enough in this network`;
}

/** Processes must start multicasting as soon as the handshake is done. */
function findLateStart(
  multicasts: ReadonlyMap<ProcessId, readonly Millis[]>,
  { calms, startMs }: PaceBounds,
): string | null {
  const dueAt = findDeadline(0, calms, startMs);
  for (const [process, times] of multicasts) {
    const first = times[1];
    if (first === undefined || first <= dueAt) continue;
    return `process ${process} didn't multicast before ${seconds(first)}, although nothing had ` +
      `gone wrong for more than ${seconds(startMs)}, and that is enough in this network`;
  }
  return null;
}

function findLateEnd(
  { incomplete }: Run,
  multicasts: readonly Millis[][],
  { calms, endMs }: PaceBounds,
): string | null {
  const { from, to } = calms.at(-1)!;
  // A process that never finishes is a liveness violation, which is reported separately.
  if (incomplete.size > 0) return null;
  const since = Math.max(from, ...multicasts.map((times) => times.at(-1) ?? 0));
  if (to - since <= endMs) return null;
  return `the last process finished ${seconds(to - since)} after the last multicast, although ` +
    `nothing went wrong in that time, and ${seconds(endMs)} are enough in this network`;
}

function seconds(ms: Millis): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
