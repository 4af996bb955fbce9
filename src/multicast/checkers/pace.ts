/**
 * Pace: messages are delivered as soon as their network allows.
 *
 * While something goes wrong, luck decides how long a delivery takes. But once nothing does, all
 * repairs have to succeed within a bound, which depends on the network alone. Whoever made the run
 * knows both: when it was calm, and the bound.
 *
 * @module
 */

import type { Run } from "../../core/history/run.ts";
import { DELIVER, type JournalColumns, MULTICAST } from "../../core/history/journal.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Sighting } from "../history/message_index.ts";
import type { Calm, PaceBounds } from "../history/pace_bounds.ts";

/** A start, a delivery or an end that took too long. */
export interface PaceViolation {
  readonly sentence: string;
  /** The late delivery; empty for a late start or end. */
  readonly sightings: Sighting[];
}

/** Returns the sentence of {@linkcode checkPace}. */
export function findLate(run: Run, bounds: PaceBounds, isReliable: boolean): string | null {
  return checkPace(run, bounds, isReliable)?.sentence ?? null;
}

/** Returns the first violation of the bounds, or null.
 *
 * @param isReliable Whether every message has to be delivered. */
export function checkPace(run: Run, bounds: PaceBounds, isReliable: boolean): PaceViolation | null {
  if (bounds.calms.every(({ from, to }) => to - from <= bounds.longestMs)) return null;
  const columns = [...run.journals].map(([process, journal]) => ({
    process,
    columns: journal.columns(),
  }));
  const multicasts = new Map(columns.map((each) => [each.process, multicastTimes(each.columns)]));
  // Whoever comes later begins later.
  const isFirst = (process: ProcessId) => (run.journals.get(process)!.views[0]?.number ?? 1) === 1;
  const first = new Map([...multicasts].filter(([process]) => isFirst(process)));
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
        const dueAt = findDue(multicastAt, bounds.calms, bounds.longestMs);
        // What came with the state has no time.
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

/** When a process multicast its messages, by their numbers. */
function multicastTimes({ kind, seq, at }: JournalColumns): Millis[] {
  const times: Millis[] = [];
  for (let i = 0; i < kind.length; i++) if (kind[i] === MULTICAST) times[seq[i]!] = at[i]!;
  return times;
}

/** When something that began at `since` must have happened; Infinity if it was never calm for long
 * enough. */
function findDue(since: Millis, calms: readonly Calm[], longestMs: Millis): Millis {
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

/** Processes multicast as soon as all have found each other. */
function findLateStart(
  multicasts: ReadonlyMap<ProcessId, readonly Millis[]>,
  { calms, startMs }: PaceBounds,
): string | null {
  const dueAt = findDue(0, calms, startMs);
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
  // If some never finish, liveness is violated.
  if (incomplete.size > 0) return null;
  const since = Math.max(from, ...multicasts.map((times) => times.at(-1) ?? 0));
  if (to - since <= endMs) return null;
  return `the last process finished ${seconds(to - since)} after the last multicast, although ` +
    `nothing went wrong in that time, and ${seconds(endMs)} are enough in this network`;
}

function seconds(ms: Millis): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
