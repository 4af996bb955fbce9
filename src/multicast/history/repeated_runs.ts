/**
 * Splits logs that hold several runs without start and end markers, as written by `peer --log` up
 * to version 0.1. (A journal is one process's parsed log.)
 *
 * A new run starts where a process's sequence numbers and clock both restart. Without a clock, runs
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
  // Versions that record views also write run markers.
  if (journals.some(({ views }) => views.length > 0)) return [[...journals]];
  const repeatingJournal =
    journals.find((journal) => !hasIncreasingSeqs(journal) && repeatsOwnMessage(journal)) ??
      findRepeatedDeliveries(journals);
  if (repeatingJournal === undefined) return [[...journals]];
  const parts = journals.map(splitAtRestarts);
  const runCount = parts[0]!.length;
  if (
    runCount > 1 &&
    parts.every((journalParts) =>
      journalParts.length === runCount && !journalParts.some(repeatsOwnMessage)
    )
  ) {
    return Array.from(
      { length: runCount },
      (_, run) => parts.map((journalParts) => journalParts[run]!),
    );
  }
  return repeatingJournal;
}

/**
 * Returns whether the sequence numbers of the messages that a process sent strictly increase in its
 * journal.
 */
function hasIncreasingSeqs(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const highestSeqByKind = [-1, -1, -1];
  for (let i = 0; i < kind.length; i++) {
    if (sender[i] !== journal.process) continue;
    if (seq[i]! <= highestSeqByKind[kind[i]!]!) return false;
    highestSeqByKind[kind[i]!] = seq[i]!;
  }
  return true;
}

/**
 * Returns whether the process multicast one of its messages twice, and also delivered one of its
 * messages twice.
 */
function repeatsOwnMessage(journal: Journal): boolean {
  const { kind, sender, seq } = journal.columns();
  const seenSeqs = [new Set<number>(), new Set<number>()];
  const hasRepeat = [false, false];
  for (let i = 0; i < kind.length; i++) {
    if (sender[i] !== journal.process || (kind[i] !== MULTICAST && kind[i] !== DELIVER)) continue;
    const kindIndex = kind[i] === MULTICAST ? 0 : 1;
    if (seenSeqs[kindIndex]!.has(seq[i]!)) hasRepeat[kindIndex] = true;
    seenSeqs[kindIndex]!.add(seq[i]!);
  }
  return hasRepeat[0]! && hasRepeat[1]!;
}

/**
 * Finds a journal that may hold several runs, in logs that have only deliveries. A duplicate at
 * only one process, of only some senders' messages, or right after the original, is a fault rather
 * than another run.
 */
function findRepeatedDeliveries(journals: readonly Journal[]): Journal | undefined {
  if (journals.some((journal) => journal.columns().kind.includes(MULTICAST))) return undefined;
  const runCounts = journals.map(countRuns);
  const haveSameRunCount = runCounts.every((count) => count > 1 && count === runCounts[0]);
  return haveSameRunCount ? journals[0] : undefined;
}

/**
 * Returns the number of duplicate-free runs into which a process's deliveries can be split, or 1 if
 * they can't be split.
 */
function countRuns(journal: Journal): number {
  const { kind, sender, seq } = journal.columns();
  const deliveryCounts = new Map<number, number>();
  let delivered = new Set<number>();
  let runCount = 1;
  const repeatedSenders = new Set<number>();
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] !== DELIVER) continue;
    const message = sender[i]! * 2 ** 32 + seq[i]!;
    if (deliveryCounts.has(message)) repeatedSenders.add(sender[i]!);
    deliveryCounts.set(message, (deliveryCounts.get(message) ?? 0) + 1);
    if (delivered.has(message)) {
      runCount++;
      delivered = new Set();
    }
    delivered.add(message);
  }
  if (!sender.every((process) => repeatedSenders.has(process))) return 1;
  const maxDeliveryCount = deliveryCounts.values().reduce((a, b) => Math.max(a, b), 0);
  return runCount === maxDeliveryCount ? runCount : 1;
}

/** Splits a journal wherever its logical clock fails to advance. */
function splitAtRestarts(journal: Journal): Journal[] {
  const columns = journal.columns();
  const { kind, time } = columns;
  const starts = [0];
  let lastTime = -1;
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER || Number.isNaN(time[i]!)) continue;
    if (time[i]! <= lastTime) starts.push(i);
    lastTime = time[i]!;
  }
  return starts.map((start, partIndex) => {
    const end = starts[partIndex + 1] ?? kind.length;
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
