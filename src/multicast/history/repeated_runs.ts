/**
 * Splits logs that hold several runs without marks, as `peer --log` wrote them up to version 0.1. A
 * new run shows as a process whose sequence numbers and clock both restart. Without a clock, runs
 * can't be distinguished from duplicated messages.
 */

import { DELIVER, Journal, MULTICAST } from "../../history/journal.ts";

/**
 * Splits the journals of a folder into runs.
 *
 * @returns One list of journals per run; or, if the boundaries can't be found, a journal that seems
 * to hold several runs.
 */
export function splitRuns(journals: readonly Journal[]): Journal[][] | Journal {
  // Versions that record views also mark their runs.
  if (journals.some(({ views }) => views.length > 0)) return [[...journals]];
  const repeated = journals.find((journal) => !isIncreasing(journal) && isRepeated(journal)) ??
    findRepeatedDeliveries(journals);
  if (repeated === undefined) return [[...journals]];
  const parts = journals.map(splitAtRestarts);
  const runs = parts[0]!.length;
  if (runs > 1 && parts.every((own) => own.length === runs && !own.some(isRepeated))) {
    return Array.from({ length: runs }, (_, run) => parts.map((own) => own[run]!));
  }
  return repeated;
}

/** Returns whether a process's own sequence numbers strictly increase. */
function isIncreasing(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const highest = [-1, -1, -1];
  for (let i = 0; i < kind.length; i++) {
    if (sender[i] !== journal.process) continue;
    if (seq[i]! <= highest[kind[i]!]!) return false;
    highest[kind[i]!] = seq[i]!;
  }
  return true;
}

/** Returns whether the process both multicast and delivered one of its own messages twice. */
function isRepeated(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const done = [new Set<number>(), new Set<number>()];
  const hasRepeat = [false, false];
  for (let i = 0; i < kind.length; i++) {
    if (sender[i] !== journal.process || (kind[i] !== MULTICAST && kind[i] !== DELIVER)) continue;
    const which = kind[i] === MULTICAST ? 0 : 1;
    if (done[which]!.has(seq[i]!)) hasRepeat[which] = true;
    done[which]!.add(seq[i]!);
  }
  return hasRepeat[0]! && hasRepeat[1]!;
}

/**
 * Finds a journal that may hold several runs, in logs that have only deliveries. A duplicate at
 * only one process, or an immediate duplicate, is a fault rather than another run.
 */
function findRepeatedDeliveries(journals: readonly Journal[]): Journal | undefined {
  if (journals.some((journal) => journal.columns().kind.includes(MULTICAST))) return undefined;
  const counts = journals.map(countRuns);
  const isAlike = counts.every((count) => count > 1 && count === counts[0]);
  return isAlike ? journals[0] : undefined;
}

/**
 * Returns the number of duplicate-free runs into which a process's deliveries split, or 1 if they
 * don't.
 */
function countRuns(journal: Journal): number {
  const { kind, sender, seq } = journal.columns();
  const times = new Map<number, number>();
  let delivered = new Set<number>();
  let runs = 1;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] !== DELIVER) continue;
    const message = sender[i]! * 2 ** 32 + seq[i]!;
    times.set(message, (times.get(message) ?? 0) + 1);
    if (delivered.has(message)) {
      runs++;
      delivered = new Set();
    }
    delivered.add(message);
  }
  const most = times.values().reduce((a, b) => Math.max(a, b), 0);
  return runs === most ? runs : 1;
}

/** Splits a journal wherever its logical clock fails to advance. */
function splitAtRestarts(journal: Journal): Journal[] {
  const columns = journal.columns();
  const { kind, time } = columns;
  const starts = [0];
  let last = -1;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER || Number.isNaN(time[i]!)) continue;
    if (time[i]! <= last) starts.push(i);
    last = time[i]!;
  }
  return starts.map((start, part) => {
    const end = starts[part + 1] ?? kind.length;
    return new Journal(journal.process, {
      kind: columns.kind.subarray(start, end),
      sender: columns.sender.subarray(start, end),
      seq: columns.seq.subarray(start, end),
      time: columns.time.subarray(start, end),
      at: columns.at.subarray(start, end),
      size: columns.size.subarray(start, end),
    });
  });
}
