/**
 * Translates the operations on a string that is appended to into steps.
 *
 * A read of such a string shows the last overwrite and the order of all appends since. If each
 * value that was read can be split into those parts in only one way, the string is a register in
 * disguise: an append that was seen is a swap of the value before it for the value after it, and
 * one that wasn't seen writes a value that nobody reads. The search is fastest on registers.
 *
 * Otherwise the search has to try the appends' orders. All strings that aren't a prefix of an
 * observed value are then one value, since only an overwrite can make them readable again.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { Operation } from "../history/operation.ts";
import type { Budget } from "./search.ts";
import {
  ANY,
  APPEND,
  type KeyHistory,
  MISS,
  PUT,
  READ,
  type Step,
  SWAP,
  toSteps,
  ValueTable,
} from "./steps.ts";

/** A missing value counts as the empty string. */
export function toAppendHistory(
  operations: readonly Operation[],
  initial: unknown,
  budget: Budget,
): KeyHistory {
  return toRegisterHistory(operations, toText(initial), budget) ??
    toPrefixHistory(operations, toText(initial));
}

function toText(value: unknown): string {
  return (value ?? "") as string;
}

/** Returns the equivalent history of a register, or null if the reads are ambiguous. */
function toRegisterHistory(
  operations: readonly Operation[],
  initialText: string,
  budget: Budget,
): KeyHistory | null {
  const values = new ValueTable();
  const steps = toSteps(operations, (value) => values.intern(toText(value)));
  if (steps.some(({ kind }) => kind === MISS || kind === SWAP)) return null;
  const initial = values.intern(initialText);
  const splitter = new TextSplitter(steps, initialText);
  /** For each append that was seen, the values before and after it. */
  const swaps = new Map<Step, { readonly before: number; readonly after: number }>();
  /** Maps the ID of a string that was read to the value that its parts produce. */
  const producedValues = new Map<number, number>();
  for (const { kind, expectedValue, operation } of steps) {
    if (kind !== READ || producedValues.has(expectedValue)) continue;
    const parts = splitter.split(toText(operation.value), budget);
    if (parts === "ambiguous") return null;
    let value = values.intern(parts?.base ?? Symbol("never written"));
    for (const append of parts?.appends ?? []) {
      const before = value;
      const swap = swaps.getOrInsertComputed(
        append,
        () => ({ before, after: values.intern(Symbol("appended")) }),
      );
      value = swap.before === before ? swap.after : values.intern(Symbol("appended twice"));
    }
    producedValues.set(expectedValue, value);
  }
  const unread = values.intern(Symbol("unread"));
  const registerSteps = steps.map((step): Step => {
    if (step.kind === READ) {
      return { ...step, expectedValue: producedValues.get(step.expectedValue)! };
    }
    if (step.kind !== APPEND) return step;
    const swap = swaps.get(step);
    if (swap === undefined) return { ...step, kind: PUT, newValue: unread };
    return { ...step, kind: SWAP, expectedValue: swap.before, newValue: swap.after };
  });
  return {
    steps: registerSteps,
    values,
    initial,
    failed: [],
    hasAdds: false,
    valueAfterAppend: null,
  };
}

/** The value of an overwrite, and the appends that followed it. */
interface Parts {
  readonly base: string;
  readonly appends: readonly Step[];
}

/** How a prefix of a string is produced. */
interface PrefixOrigin {
  /** The last append, or null if the prefix is the value of an overwrite. */
  readonly append: Step | null;
  isAmbiguous: boolean;
}

/** Splits strings into the parts that a history wrote. */
class TextSplitter {
  readonly #bases = new Set<string>();
  /** For each appended text, its first append and the number of its appends. */
  readonly #appends = new Map<string, { readonly step: Step; count: number }>();
  readonly #baseLengths: readonly number[];
  readonly #appendLengths: readonly number[];

  constructor(steps: readonly Step[], initial: string) {
    this.#bases.add(initial);
    for (const step of steps) {
      const { op, value } = step.operation;
      if (step.kind === PUT) this.#bases.add(op === "delete" ? "" : toText(value));
      if (step.kind !== APPEND) continue;
      this.#appends.getOrInsert(toText(value), { step, count: 0 }).count++;
    }
    this.#baseLengths = distinctLengths(this.#bases);
    this.#appendLengths = distinctLengths(this.#appends.keys());
  }

  /** Returns null if no sequence of the history's writes produces the text. */
  split(text: string, budget: Budget): Parts | "ambiguous" | null {
    const origins = new Map<number, PrefixOrigin>();
    for (const length of this.#baseLengths) {
      if (length > text.length) break;
      if (!this.#bases.has(text.slice(0, length))) continue;
      origins.set(length, { append: null, isAmbiguous: false });
    }
    for (let offset = 0; offset < text.length; offset++) {
      const origin = origins.get(offset);
      if (origin === undefined) continue;
      budget.remaining--;
      for (const length of this.#appendLengths) {
        const end = offset + length;
        if (end > text.length) break;
        const append = this.#appends.get(text.slice(offset, end));
        if (append === undefined) continue;
        const isAmbiguous = origin.isAmbiguous || append.count > 1 || origins.has(end);
        origins.set(end, { append: append.step, isAmbiguous });
      }
    }
    const last = origins.get(text.length);
    if (last === undefined) return null;
    if (last.isAmbiguous) return "ambiguous";
    const appends: Step[] = [];
    let length = text.length;
    for (let { append } = last; append !== null; append = origins.get(length)!.append) {
      appends.push(append);
      length -= toText(append.operation.value).length;
    }
    return { base: text.slice(0, length), appends: appends.reverse() };
  }
}

function distinctLengths(texts: Iterable<string>): number[] {
  return [...new Set(Array.from(texts, ({ length }) => length))].sort((a, b) => a - b);
}

/** Returns a history whose values are the prefixes of the observed strings. */
function toPrefixHistory(operations: readonly Operation[], initialText: string): KeyHistory {
  const prefixes = new ObservedPrefixes(
    operations.flatMap(({ op, value, old }) =>
      op === "get" ? [toText(value)] : op === "cas" ? [toText(old)] : []
    ),
  );
  const idOf = (value: unknown) => prefixes.append(ObservedPrefixes.EMPTY, toText(value));
  const steps = toSteps(operations, idOf);
  const nextReads = findNextReads(steps);
  return {
    steps,
    values: new ValueTable(),
    initial: idOf(initialText),
    failed: [],
    hasAdds: false,
    valueAfterAppend(value, step) {
      const result = prefixes.append(value, toText(step.operation.value));
      const nextRead = nextReads.get(step);
      return nextRead === undefined || prefixes.isPrefix(result, nextRead) ? result : ANY;
    },
  };
}

/**
 * Maps each append to the value of a read that certainly sees it: one that started after the append
 * had ended, with no overwrite that can lie between them.
 */
function findNextReads(steps: readonly Step[]): Map<Step, number> {
  const reads = steps.filter(({ kind }) => kind === READ);
  /** For each suffix of the reads, the one that ends first. */
  const earliestReads = [...reads];
  for (let i = reads.length - 2; i >= 0; i--) {
    if (earliestReads[i + 1]!.end < reads[i]!.end) earliestReads[i] = earliestReads[i + 1]!;
  }
  const overwrites = steps.filter(({ kind }) => kind === PUT || kind === SWAP);
  let lastEnd = -Infinity;
  const lastEnds = overwrites.map(({ end }) => lastEnd = Math.max(lastEnd, end));
  const nextReads = new Map<Step, number>();
  for (const step of steps) {
    if (step.kind !== APPEND) continue;
    const read = earliestReads[findFirstTrue(reads.length, (i) => reads[i]!.start > step.end)];
    if (read === undefined) continue;
    const startedCount = findFirstTrue(overwrites.length, (i) => overwrites[i]!.start > read.end);
    if (startedCount > 0 && lastEnds[startedCount - 1]! >= step.start) continue;
    nextReads.set(step, read.expectedValue);
  }
  return nextReads;
}

/** A prefix, as its length and the range of the sorted strings that start with it. */
interface Prefix {
  readonly first: number;
  readonly end: number;
  readonly length: number;
}

/** Gives IDs to the prefixes of some strings, without building the prefixes. */
class ObservedPrefixes {
  static readonly EMPTY = 0;
  /** The ID of every string that isn't a prefix. */
  static readonly OTHER = 1;

  readonly #texts: readonly string[];
  readonly #prefixes: Prefix[];
  readonly #ids = new Map<string, number>();

  constructor(texts: readonly string[]) {
    this.#texts = [...new Set(texts)].sort();
    this.#prefixes = [
      { first: 0, end: this.#texts.length, length: 0 },
      { first: 0, end: 0, length: Infinity },
    ];
  }

  append(id: number, suffix: string): number {
    if (suffix === "") return id;
    const prefix = this.#prefixes[id]!;
    const length = prefix.length + suffix.length;
    const partAt = (i: number) => this.#texts[prefix.first + i]!.slice(prefix.length, length);
    const count = prefix.end - prefix.first;
    const first = prefix.first + findFirstTrue(count, (i) => partAt(i) >= suffix);
    const end = prefix.first + findFirstTrue(count, (i) => partAt(i) > suffix);
    if (first === end) return ObservedPrefixes.OTHER;
    return this.#ids.getOrInsertComputed(
      `${first} ${length}`,
      () => this.#prefixes.push({ first, end, length }) - 1,
    );
  }

  /** Whether the first string is a prefix of the second, which must be an observed one. */
  isPrefix(id: number, otherId: number): boolean {
    const { first, end, length } = this.#prefixes[id]!;
    const other = this.#prefixes[otherId]!;
    return length <= other.length && first <= other.first && other.first < end;
  }
}
