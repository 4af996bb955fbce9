/**
 * Builds a run from logs of opaque entries, by giving each message an ID for the checkers.
 *
 * **Equal entries.** Two messages may have the same text, so the n-th occurrence of a text is the
 * same message in every log. An occurrence is a duplicate only if no other log has as many. If the
 * entries have their messages' numbers, every repetition is a duplicate.
 *
 * **IDs.** Senders are numbered after the processes, because a sender's name needn't be that of its
 * log. Entries without a sender share one. Users never see these IDs.
 */

import type { ProcessId } from "../../base/process.ts";
import { type Entry, type EntryLog, MAX_ENTRIES } from "../../history/entry_log.ts";
import type { EntryPattern } from "../../base/entry_pattern.ts";
import { displayEntry, quoteEntry } from "../../history/entry_text.ts";
import { Journal } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";

/** An entry, and how often the logs have it. */
export interface EntryTally {
  readonly entry: Entry;
  /** The number of logs that have the entry. */
  logCount: number;
  /** The highest and the second-highest number of occurrences in a log. */
  maxCount: number;
  secondCount: number;
  /** The lowest number of occurrences in a log that has the entry and isn't a prefix. */
  minCount: number;
  /** The same, among the logs that aren't damaged either. */
  minCompleteCount: number;
  /** The ID of the first occurrence. Further occurrences have the following numbers. */
  sender: ProcessId;
  firstSeq: number;
}

export interface EntryRun {
  /** Process p wrote `logs[p]`, and its n-th delivery is that log's n-th entry. */
  readonly run: Run;
  readonly logs: readonly EntryLog[];
  readonly pattern: EntryPattern | undefined;
  /** Whether equal entries are certainly one message. */
  readonly hasIds: boolean;
  readonly damaged: ReadonlySet<ProcessId>;
  /** The printable names of the processes, followed by those of the senders. */
  readonly names: readonly string[];
  /** The distinct entries. */
  readonly tallies: readonly EntryTally[];
  /** The tally of each delivery, by process. */
  readonly deliveries: readonly (readonly EntryTally[])[];
  /** Each sender's messages in order. The one at index i has the sequence number i + 1. */
  readonly messages: ReadonlyMap<ProcessId, readonly EntryTally[]>;
}

/** Builds the run of logs that were read with `pattern`, one log for each process. */
export function buildEntryRun(logs: readonly EntryLog[], pattern?: EntryPattern): EntryRun {
  const hasIds = logs.every(({ identifiesMessages }) => identifiesMessages);
  const talliesByText = new Map<string, EntryTally>();
  const deliveries = logs.map((log) => tallyLog(log, talliesByText));
  const tallies = [...talliesByText.values()];
  const names = logs.map(({ name }) => displayEntry(name));
  const messages = new Map<ProcessId, EntryTally[]>();
  for (const [name, senderTallies] of Map.groupBy(tallies, ({ entry }) => entry.sender ?? "")) {
    const sender = names.push(displayEntry(name)) - 1;
    if (pattern?.hasMessageIds) senderTallies.sort((a, b) => a.entry.seq! - b.entry.seq!);
    messages.set(sender, assignIds(sender, senderTallies, hasIds));
  }
  const processesWhere = (matches: (log: EntryLog) => boolean): Set<ProcessId> =>
    new Set(logs.keys().filter((process) => matches(logs[process]!)));
  const run: Run = {
    processes: logs.length,
    journals: new Map(deliveries.map((log, process) => [process, toJournal(process, log, hasIds)])),
    incomplete: processesWhere((log) => !isComplete(log)),
    textOf: (sender, seq) => messages.get(sender)![seq - 1]!.entry.text,
  };
  const damaged = processesWhere(({ problemCount }) => problemCount > 0);
  return { run, logs, pattern, hasIds, damaged, names, tallies, deliveries, messages };
}

function isComplete({ isPrefix, problemCount }: EntryLog): boolean {
  return !isPrefix && problemCount === 0;
}

/** Adds a log to the tallies, and returns the tally of each of its entries. */
function tallyLog(log: EntryLog, talliesByText: Map<string, EntryTally>): EntryTally[] {
  const counts = new Map<EntryTally, number>();
  const deliveries = log.entries.map((entry) => {
    let tally = talliesByText.get(entry.text);
    if (tally === undefined) talliesByText.set(entry.text, tally = newTally(entry));
    counts.set(tally, (counts.get(tally) ?? 0) + 1);
    return tally;
  });
  for (const [tally, count] of counts) {
    tally.logCount++;
    tally.secondCount = Math.max(tally.secondCount, Math.min(tally.maxCount, count));
    tally.maxCount = Math.max(tally.maxCount, count);
    if (!log.isPrefix) tally.minCount = Math.min(tally.minCount, count);
    if (isComplete(log)) tally.minCompleteCount = Math.min(tally.minCompleteCount, count);
  }
  return deliveries;
}

function newTally(entry: Entry): EntryTally {
  return {
    entry,
    logCount: 0,
    maxCount: 0,
    secondCount: 0,
    minCount: MAX_ENTRIES,
    minCompleteCount: MAX_ENTRIES,
    sender: 0,
    firstSeq: 0,
  };
}

/** Returns how many messages have this text. Only a complete log shows that there were no more. */
function countMessages(tally: EntryTally, hasIds: boolean): number {
  if (hasIds) return 1;
  return tally.minCompleteCount < tally.maxCount ? tally.secondCount : tally.maxCount;
}

/** Numbers one sender's messages from 1 without gaps, and returns them in that order. */
function assignIds(
  sender: ProcessId,
  tallies: readonly EntryTally[],
  hasIds: boolean,
): EntryTally[] {
  const messages: EntryTally[] = [];
  for (const tally of tallies) {
    tally.sender = sender;
    tally.firstSeq = messages.length + 1;
    for (let i = 0; i < countMessages(tally, hasIds); i++) messages.push(tally);
  }
  return messages;
}

function toJournal(
  process: ProcessId,
  deliveries: readonly EntryTally[],
  hasIds: boolean,
): Journal {
  const journal = Journal.withCapacity(process, deliveries.length);
  const nextOccurrences = new Map<EntryTally, number>();
  for (const tally of deliveries) {
    const occurrence = nextOccurrences.get(tally) ?? 0;
    if (occurrence + 1 < countMessages(tally, hasIds)) nextOccurrences.set(tally, occurrence + 1);
    journal.deliver(tally.sender, tally.firstSeq + occurrence, NaN, NaN);
  }
  return journal;
}

export const MESSAGE_ADVICE =
  "if entries have a part that differs between processes, such as a time, " +
  "select the message with --pattern '(?<message>...)'";

/** Returns why no verdict on these logs would mean anything; null if they can be compared. */
export function findIncomparableReason(entryRun: EntryRun): string | null {
  const { logs, tallies, pattern } = entryRun;
  if (tallies.length === 0) {
    if (entryRun.damaged.size > 0) return "no entry can be read";
    const hasUnmatched = logs.some(({ unmatchedCount }) => unmatchedCount > 0);
    return hasUnmatched ? "--pattern matches no entry" : "the logs are empty";
  }
  if (logs.length < 2) return "there is only one log";
  // If the user has said which part is the message, entries that differ violate agreement.
  const outlier = pattern?.fields.size ? null : describeOutlier(entryRun);
  return outlier && `${outlier}: ${MESSAGE_ADVICE}`;
}

/** Describes a log that shares no entry with the others; null if there is none. */
export function describeOutlier({ deliveries, names }: EntryRun): string | null {
  if (deliveries.filter(({ length }) => length > 0).length < 2) return null;
  const outlier = deliveries.findIndex((log) =>
    log.length > 0 && log.every(({ logCount }) => logCount === 1)
  );
  if (outlier < 0) return null;
  const example = quoteEntry(deliveries[outlier]![0]!.entry.text);
  return `no entry of ${names[outlier]}, such as ${example}, is in another log`;
}
