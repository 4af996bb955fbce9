/**
 * Finds the simplest violations of a register: a read returns a value that had been overwritten, or
 * that hadn't been written yet.
 *
 * A read is stale if all writes of its value ended before some operation started that shows another
 * value, and that operation ended before the read started. A correct store would order them that
 * way, with no write that restores the value.
 *
 * Most faulty stores produce a stale read sooner or later, and it takes only three operations to
 * explain. Not all violations are of this kind. O(n log n) for n operations.
 */

import type { Operation } from "../history/operation.ts";
import {
  describeEarlier,
  describeOperation,
  formatInterval,
  formatTime,
  formatValue,
} from "./describe_operation.ts";
import { findFirstTrue } from "./lower_bound.ts";
import { narrow } from "./narrow.ts";
import { ANY, MISS, type Step, type Steps } from "./steps.ts";

/** Operations that no linearization explains. */
export interface Conflict {
  /** A human-readable explanation, without a full stop. */
  readonly sentence: string;
  /** Sorted by start. */
  readonly operations: readonly Operation[];
}

/**
 * Returns the first operation with an impossible result, and an explanation; null if there is no
 * violation of this kind.
 */
export function findRegisterConflict(history: Steps): Conflict | null {
  // If narrowing finds an impossible step, the recorded intervals show it too.
  const steps = narrow(history) ?? history.steps;
  const writes = new Map<number, Writes>();
  for (const step of steps) {
    if (step.b === ANY) continue;
    if (!writes.has(step.b)) writes.set(step.b, new Writes());
    writes.get(step.b)!.add(step);
  }
  const others = new OtherValueIndex(steps);
  let first: Step | null = null;
  for (const step of steps) {
    if (step.a === ANY || step.kind === MISS || step.end === Infinity) continue;
    if (first !== null && first.end <= step.end) continue;
    const last = writes.get(step.a)?.lastEnd(step.end) ?? -Infinity;
    const isWritten = last > -Infinity || step.a === history.initial;
    if (!isWritten || others.firstEnd(step.a, last) < step.start) first = step;
  }
  if (first === null) return null;
  const written = writes.get(first.a);
  return explainStale(first, steps, written, written?.lastEnd(first.end) ?? -Infinity) ??
    explainUnwritten(first, history, written);
}

/** The writes of one value, sorted by start. */
class Writes {
  readonly steps: Step[] = [];
  /** The running maximum of their ends. */
  readonly #ends: number[] = [];

  add(step: Step): void {
    this.steps.push(step);
    this.#ends.push(Math.max(step.end, this.#ends.at(-1) ?? -Infinity));
  }

  /** Returns the latest end among the writes that started by this time, or -Infinity. */
  lastEnd(time: number): number {
    const count = countUntil(this.steps, time);
    return count === 0 ? -Infinity : this.#ends[count - 1]!;
  }
}

/** Finds the steps that show a value other than a given one. */
class OtherValueIndex {
  readonly #steps: readonly Step[];
  /**
   * For each suffix of the steps: the one that ends first, and the first to end that shows a
   * different value.
   */
  readonly #first: (Step | null)[];
  readonly #second: (Step | null)[];

  constructor(steps: readonly Step[]) {
    this.#steps = steps;
    this.#first = new Array(steps.length + 1).fill(null);
    this.#second = new Array(steps.length + 1).fill(null);
    for (let i = steps.length - 1; i >= 0; i--) {
      const step = steps[i]!;
      let first = this.#first[i + 1]!;
      let second = this.#second[i + 1]!;
      if (valueAfter(step) !== ANY) {
        if (first === null || step.end < first.end) {
          if (first !== null && valueAfter(first) !== valueAfter(step)) second = first;
          first = step;
        } else if (
          valueAfter(first) !== valueAfter(step) && (second === null || step.end < second.end)
        ) {
          second = step;
        }
      }
      this.#first[i] = first;
      this.#second[i] = second;
    }
  }

  /** Returns the earliest end of a step that started after this time and shows another value. */
  firstEnd(value: number, time: number): number {
    const from = countUntil(this.#steps, time);
    const first = this.#first[from]!;
    const other = first !== null && valueAfter(first) === value ? this.#second[from]! : first;
    return other?.end ?? Infinity;
  }
}

/** Returns the register's value after a step, or ANY if the step doesn't determine it. */
function valueAfter({ kind, a, b }: Step): number {
  return b !== ANY ? b : kind === MISS ? ANY : a;
}

/** Returns the number of steps that started by this time. */
function countUntil(steps: readonly Step[], time: number): number {
  return findFirstTrue(steps.length, (i) => steps[i]!.start > time);
}

/** Returns the value that an operation observed. */
function observedValue({ op, value = null, old = null }: Operation): unknown {
  return op === "cas" ? old : value;
}

/** Explains a stale read. Returns null if the value had never been written. */
function explainStale(
  staleRead: Step,
  steps: readonly Step[],
  writes: Writes | undefined,
  lastEnd: number,
): Conflict | null {
  const { operation } = staleRead;
  const found = observedValue(operation);
  const later = writes?.steps.find(({ start }) => start > staleRead.end)?.operation;
  const writer = writes?.steps.findLast(({ start }) => start <= lastEnd)?.operation;
  const replaced = steps.filter((step) =>
    step.start > lastEnd && step.end < staleRead.start &&
    ![ANY, staleRead.a].includes(valueAfter(step))
  );
  if (replaced.length === 0 || (writer === undefined && found !== null)) return null;
  // The latest step says most about the expected value, and a write says more than a read.
  const written = replaced.filter(({ b }) => b !== ANY);
  const last = (written.length > 0 ? written : replaced).reduce((one, other) =>
    other.end > one.end ? other : one
  );
  const when = later === undefined ? "after that" : "in between";
  const back = found === null
    ? `deleted ${formatValue(operation.key)}`
    : `wrote ${formatValue(found)}`;
  return {
    sentence:
      `${describeOperation(operation)} ${formatInterval(operation)}, but ${
        describeEarlier(last.operation)
      } by ${formatTime(last.end)}, ` +
      `and nobody ${back} ${when}`,
    operations: [...writer ? [writer] : [], last.operation, operation],
  };
}

/** Explains a read of a value that hadn't been written yet. */
function explainUnwritten(
  { operation, end }: Step,
  { steps, failed }: Steps,
  writes: Writes | undefined,
): Conflict {
  const found = observedValue(operation);
  const value = formatValue(found);
  const isAlike = (other: Operation) => other.op !== "get" && formatValue(other.value) === value;
  const refused = failed.find(isAlike);
  const later = writes?.steps.find(({ start }) => start > end)?.operation;
  // A number and the string of its digits are formatted alike.
  const alike = steps.find((step) => isAlike(step.operation))?.operation;
  const other = refused ?? later ?? alike;
  const why = other === undefined
    ? `nobody ever wrote ${value}`
    : other === refused
    ? `when ${formatValue(other.client)} tried to write ${value}, that failed`
    : other === later
    ? `nobody wrote ${value} before ${formatValue(other.client)} did, from ${
      formatTime(other.start)
    } on`
    : `${formatValue(other.client)} wrote ${value} as a ${typeof other
      .value}, not as a ${typeof found}`;
  return {
    sentence: `${describeOperation(operation)} ${formatInterval(operation)}, but ${why}`,
    operations: [...other === undefined ? [] : [other], operation]
      .sort((one, another) => one.start - another.start),
  };
}
