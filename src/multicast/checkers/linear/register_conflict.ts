/**
 * Finds the plainest violations where values are read and written: somebody finds a value that had been
 * replaced, or that nobody had written yet.
 *
 * A value is out of date for whoever looks for it if all that wrote it ended before some operation began
 * that shows another value, and this one ended before the look. In the order of a correct store, they
 * would follow each other like that, with nothing to bring the value back.
 *
 * Most wrong stores do this sooner or later, and it takes three operations to explain. Not all violations
 * are of this kind. O(n log n) for n operations.
 *
 * @module
 */

import type { Operation } from "../../history/operation.ts";
import { lowest } from "./lowest.ts";
import { narrow } from "./narrow.ts";
import { did, hadDone, period, show, showTime } from "./operation_words.ts";
import { ANY, MISS, type Step, type Steps } from "./steps.ts";

/** Operations that no order explains. */
export interface Conflict {
  /** For people, without a full stop. */
  readonly sentence: string;
  /** In the order of their starts. */
  readonly operations: readonly Operation[];
}

/** The first to be answered wrongly, and why that is wrong; null if there is none of this kind. */
export function findRegisterConflict(history: Steps): Conflict | null {
  // Where a step can't have happened at all, the times that the clients noted show it too.
  const steps = narrow(history) ?? history.steps;
  const writes = new Map<number, Writes>();
  for (const step of steps) {
    if (step.b === ANY) continue;
    if (!writes.has(step.b)) writes.set(step.b, new Writes());
    writes.get(step.b)!.add(step);
  }
  const others = new Others(steps);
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
  return explain(first, steps, written, written?.lastEnd(first.end) ?? -Infinity) ??
    explainUnwritten(first, history, written);
}

/** Those who wrote one value, in the order of their starts. */
class Writes {
  readonly steps: Step[] = [];
  /** When the last of them ended, up to each one. */
  readonly #ends: number[] = [];

  add(step: Step): void {
    this.steps.push(step);
    this.#ends.push(Math.max(step.end, this.#ends.at(-1) ?? -Infinity));
  }

  /** When the last one ended of those that began by this time; -Infinity if there is none. */
  lastEnd(time: number): number {
    const count = countUntil(this.steps, time);
    return count === 0 ? -Infinity : this.#ends[count - 1]!;
  }
}

/** Finds out when another value than a given one was there. */
class Others {
  readonly #steps: readonly Step[];
  /** From each step on: which shows its value first, and which is the first to show another one. */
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
      if (shownBy(step) !== ANY) {
        if (first === null || step.end < first.end) {
          if (first !== null && shownBy(first) !== shownBy(step)) second = first;
          first = step;
        } else if (shownBy(first) !== shownBy(step) && (second === null || step.end < second.end)) {
          second = step;
        }
      }
      this.#first[i] = first;
      this.#second[i] = second;
    }
  }

  /** When the first step ended that began after this time and shows another value. */
  firstEnd(value: number, time: number): number {
    const from = countUntil(this.#steps, time);
    const first = this.#first[from]!;
    const other = first !== null && shownBy(first) === value ? this.#second[from]! : first;
    return other?.end ?? Infinity;
  }
}

/** The value that is there when a step has happened; ANY if it doesn't tell. */
function shownBy({ kind, a, b }: Step): number {
  return b !== ANY ? b : kind === MISS ? ANY : a;
}

/** How many steps started by this time. */
function countUntil(steps: readonly Step[], time: number): number {
  return lowest(steps.length, (i) => steps[i]!.start > time);
}

/** What an operation found. */
function foundBy({ op, value = null, old = null }: Operation): unknown {
  return op === "cas" ? old : value;
}

/** Explains why a value was no longer there; null if it never had been. */
function explain(
  wrong: Step,
  steps: readonly Step[],
  writes: Writes | undefined,
  lastEnd: number,
): Conflict | null {
  const { operation } = wrong;
  const found = foundBy(operation);
  const later = writes?.steps.find(({ start }) => start > wrong.end)?.operation;
  const writer = writes?.steps.findLast(({ start }) => start <= lastEnd)?.operation;
  const replaced = steps.filter((step) =>
    step.start > lastEnd && step.end < wrong.start && ![ANY, wrong.a].includes(shownBy(step))
  );
  if (replaced.length === 0 || (writer === undefined && found !== null)) return null;
  // The last one says most about what should have been found, and a write more than a read.
  const written = replaced.filter(({ b }) => b !== ANY);
  const last = (written.length > 0 ? written : replaced).reduce((one, other) =>
    other.end > one.end ? other : one
  );
  const when = later === undefined ? "after that" : "in between";
  const back = found === null ? `deleted ${show(operation.key)}` : `wrote ${show(found)}`;
  return {
    sentence:
      `${did(operation)} ${period(operation)}, but ${hadDone(last.operation)} by ${
        showTime(last.end)
      }, ` +
      `and nobody ${back} ${when}`,
    operations: [...writer ? [writer] : [], last.operation, operation],
  };
}

/** Explains why a value can't have been there yet. */
function explainUnwritten(
  { operation, end }: Step,
  { steps, failed }: Steps,
  writes: Writes | undefined,
): Conflict {
  const found = foundBy(operation);
  const value = show(found);
  const isAlike = (other: Operation) => other.op !== "get" && show(other.value) === value;
  const refused = failed.find(isAlike);
  const later = writes?.steps.find(({ start }) => start > end)?.operation;
  // A number and the text of its digits look the same.
  const alike = steps.find((step) => isAlike(step.operation))?.operation;
  const other = refused ?? later ?? alike;
  const why = other === undefined
    ? `nobody ever wrote ${value}`
    : other === refused
    ? `when ${show(other.client)} tried to write ${value}, that failed`
    : other === later
    ? `nobody wrote ${value} before ${show(other.client)} did, from ${showTime(other.start)} on`
    : `${show(other.client)} wrote ${value} as a ${typeof other.value}, not as a ${typeof found}`;
  return {
    sentence: `${did(operation)} ${period(operation)}, but ${why}`,
    operations: [...other === undefined ? [] : [other], operation]
      .sort((one, another) => one.start - another.start),
  };
}
