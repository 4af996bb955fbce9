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
  const density = measureDensity(seqsBySender);
  const distinctShare = Math.max(...pairLists.map((pairs) => countDistinct(pairs) / pairs.length));
  // All processes may lose some messages, or repeat some. Amounts have gaps and repetitions at once.
  if (distinctShare === 1 && density > 0.5) return true;
  if (pairLists.some(mostlyReusesPairs)) return false;
  return (density === 1 && distinctShare > 0.5) || pairLists.some(mostlyCountsUp);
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
  if (senders.isSubsetOf(owners)) return true;
  // Either a sender's log is missing, or the sender comes second, after a timestamp.
  const secondValues = new Set(seqsBySender.values().flatMap((seqs) => seqs));
  const startsWithTimestamp = senders.size > 2 * logs.length ||
    logs.some(({ pairs }) =>
      pairs.length > 1 && isSorted(pairs.map(({ sender }) => Number(sender)))
    );
  return !(startsWithTimestamp && secondValues.size > 1 && secondValues.size <= logs.length);
}

/** Returns the share of the numbers that occur, from 0 or 1 up to each sender's highest. */
function measureDensity(seqsBySender: SeqsBySender): number {
  const groups = [...seqsBySender.values()];
  const firstSeq = groups.some((seqs) => seqs.has(0)) ? 0 : 1;
  const highestSeqs = groups.map((seqs) => seqs.values().reduce((a, b) => Math.max(a, b)));
  return sumBy(groups, ({ size }) => size) / sumBy(highestSeqs, (seq) => seq - firstSeq + 1);
}

function countDistinct(pairs: readonly Pair[]): number {
  return new Set(pairs.map(messageKey)).size;
}

/** Returns whether most numbers are their sender's next one, apart from repetitions. */
function mostlyCountsUp(pairs: readonly Pair[]): boolean {
  const isNext = [...groupSeqs(pairs).values()].flatMap(([...seqs]) =>
    seqs.map((seq, i) => i === 0 ? seq <= 1 : seq === seqs[i - 1]! + 1)
  );
  return 2 * isNext.filter(Boolean).length > isNext.length;
}

/** Returns whether a pair starts two or more different tuples, on average. */
function mostlyReusesPairs(pairs: readonly Pair[]): boolean {
  const tuples = new Set(pairs.map((pair) => `${messageKey(pair)} ${pair.rest}`));
  return 2 * countDistinct(pairs) <= tuples.size;
}

function isSorted(numbers: readonly number[]): boolean {
  return numbers.every((number, i) => i === 0 || number >= numbers[i - 1]!);
}
