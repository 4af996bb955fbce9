/**
 * Decides whether logged tuples start with a sender and its message number. They may instead start
 * with a timestamp, a label or an amount, and taking that for an ID would give false verdicts.
 */

import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import { messageKey, type Pair } from "../../history/pair_list.ts";
import { type ProcessKey, toKey } from "../../history/process_numbering.ts";
import { createOwnerFinder } from "./find_runs.ts";

/** The first two values of each tuple in a log. */
export interface TupleLog {
  /** The file name without its extension. */
  readonly name: string;
  readonly pairs: readonly Pair[];
}

/** Returns whether the first values name the processes, and the second ones count messages. */
export function areMessageIds(logs: readonly TupleLog[]): boolean {
  const pairLists = logs.map(({ pairs }) => pairs.filter(({ seq }) => /^\d+$/.test(seq)))
    .filter(({ length }) => length > 0);
  const allPairs = pairLists.flat();
  // A minority of tuples without a number is damage.
  if (2 * allPairs.length <= sumBy(logs, ({ pairs }) => pairs.length)) return false;
  const seqsBySender = groupSeqs(allPairs);
  if (!startsWithSender(logs, seqsBySender)) return false;
  const { usedCount, skippedCount } = countSeqs(seqsBySender);
  const hasRepeats = pairLists.every(repeatsPair);
  if (skippedCount === 0 && !hasRepeats) return true;
  if (skippedCount > 0 && hasRepeats) return false;
  // All processes may lose or repeat a message, but then the values must still look like counters.
  return skippedCount < usedCount && !pairLists.every(reusesPair) &&
    findAscendingSenders(pairLists).size === seqsBySender.size;
}

/** The distinct second values for each first value, in order of appearance. */
type SeqsBySender = ReadonlyMap<string, ReadonlySet<number>>;

function groupSeqs(pairs: readonly Pair[]): SeqsBySender {
  const groups = new Map<string, Set<number>>();
  for (const { sender, seq } of pairs) {
    groups.set(sender, (groups.get(sender) ?? new Set<number>()).add(Number(seq)));
  }
  return groups;
}

function startsWithSender(logs: readonly TupleLog[], seqsBySender: SeqsBySender): boolean {
  if (seqsBySender.size > MAX_LOGGED_PROCESSES) return false;
  const senders = new Set<ProcessKey>(seqsBySender.keys().map((sender) => toKey(sender) ?? sender));
  const findOwner = createOwnerFinder(senders);
  const owners = new Set(logs.map(({ name }) => findOwner(name)));
  if (senders.isDisjointFrom(owners)) return false;
  const hasAllLogs = senders.isSubsetOf(owners);
  if (hasAllLogs && (senders.size === owners.size || senders.size === 1)) return true;
  const secondValues = new Set(seqsBySender.values().flatMap((seqs) => seqs));
  if (secondValues.size === logs.length && ascendsOnlyIfSwapped(logs)) return false;
  if (hasAllLogs) return true;
  // Either a sender's log is missing, or the sender comes second, after a timestamp.
  const startsWithTimestamp = senders.size > 2 * logs.length ||
    logs.some(({ pairs }) =>
      pairs.length > 1 && isSorted(pairs.map(({ sender }) => Number(sender)))
    );
  return !(startsWithTimestamp && secondValues.size > 1 && secondValues.size <= logs.length);
}

/** Returns whether the logs are in FIFO order as (number, sender), but not as (sender, number). */
function ascendsOnlyIfSwapped(logs: readonly TupleLog[]): boolean {
  const ascends = (pairs: readonly Pair[]): boolean =>
    groupSeqs(pairs).values().every((seqs) => isSorted([...seqs]));
  const swap = (pair: Pair): Pair => ({ ...pair, sender: pair.seq, seq: pair.sender });
  return !logs.some(({ pairs }) => ascends(pairs)) &&
    logs.some(({ pairs }) => ascends(pairs.map(swap)));
}

/** Counts the numbers that occur, and the lower ones that don't, from 0 or 1. */
function countSeqs(seqsBySender: SeqsBySender): { usedCount: number; skippedCount: number } {
  const groups = [...seqsBySender.values()];
  const firstSeq = groups.some((seqs) => seqs.has(0)) ? 0 : 1;
  const usedCount = sumBy(groups, ({ size }) => size);
  const highestSeqs = groups.map((seqs) => seqs.values().reduce((a, b) => Math.max(a, b)));
  return { usedCount, skippedCount: sumBy(highestSeqs, (seq) => seq - firstSeq + 1) - usedCount };
}

function repeatsPair(pairs: readonly Pair[]): boolean {
  return new Set(pairs.map(messageKey)).size < pairs.length;
}

/** Returns whether different tuples start with the same two values. */
function reusesPair(pairs: readonly Pair[]): boolean {
  const tuples = new Set(pairs.map((pair) => `${messageKey(pair)} ${pair.rest}`));
  return new Set(pairs.map(messageKey)).size < tuples.size;
}

/** Returns the senders whose numbers ascend in at least one log, apart from repetitions. */
function findAscendingSenders(pairLists: readonly (readonly Pair[])[]): Set<string> {
  const groups = pairLists.flatMap((pairs) => [...groupSeqs(pairs)]);
  return new Set(groups.filter(([, seqs]) => isSorted([...seqs])).map(([sender]) => sender));
}

function isSorted(numbers: readonly number[]): boolean {
  return numbers.every((number, i) => i === 0 || number >= numbers[i - 1]!);
}
