/**
 * Finds the simplest violations of a register: a read returns a value that had been overwritten, or
 * that hadn't been written yet.
 *
 * A read is stale if some operation reads or writes another value, started after all writes of the
 * read's value had ended, and ended before the read started. Any linearization must put that
 * operation between those writes and the read, and then no write can restore the value.
 *
 * Most faulty stores produce a stale read sooner or later, and it takes only three operations to
 * explain. Not all violations are of this kind. O(n log n) for n operations.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { Operation } from "../history/operation.ts";
import type { Conflict } from "./conflict.ts";
import {
  describeEarlierOperation,
  describeTimedOperation,
  formatClient,
  formatKey,
  formatTime,
  formatValue,
} from "./describe_operation.ts";
import { narrowIntervals } from "./narrow_intervals.ts";
import { ANY, type KeyHistory, MISS, type Step } from "./steps.ts";

/**
 * Returns the first operation with an impossible result, and an explanation; null if there is no
 * violation of this kind.
 */
export function findRegisterConflict(history: KeyHistory): Conflict | null {
  // If narrowing finds an impossible step, the original intervals contain the same violation.
  const steps = narrowIntervals(history) ?? history.steps;
  const writes = new Map<number, ValueWrites>();
  for (const step of steps) {
    if (step.newValue === ANY) continue;
    if (!writes.has(step.newValue)) writes.set(step.newValue, new ValueWrites());
    writes.get(step.newValue)!.add(step);
  }
  const otherValues = new OtherValueIndex(steps);
  let firstViolation: Step | null = null;
  for (const step of steps) {
    if (step.expectedValue === ANY || step.kind === MISS || step.end === Infinity) continue;
    if (firstViolation !== null && firstViolation.end <= step.end) continue;
    const lastWriteEnd = writes.get(step.expectedValue)?.lastEnd(step.end) ?? -Infinity;
    const isWritten = lastWriteEnd > -Infinity || step.expectedValue === history.initial;
    if (!isWritten || otherValues.firstEnd(step.expectedValue, lastWriteEnd) < step.start) {
      firstViolation = step;
    }
  }
  if (firstViolation === null) return null;
  const valueWrites = writes.get(firstViolation.expectedValue);
  return explainStaleRead(
    firstViolation,
    steps,
    valueWrites,
    valueWrites?.lastEnd(firstViolation.end) ?? -Infinity,
  ) ??
    explainUnwrittenRead(firstViolation, history, valueWrites);
}

/** The writes of one value, sorted by start. */
class ValueWrites {
  readonly steps: Step[] = [];
  /** The running maximum of the writes' end times. */
  readonly #maxEnds: number[] = [];

  add(step: Step): void {
    this.steps.push(step);
    this.#maxEnds.push(Math.max(step.end, this.#maxEnds.at(-1) ?? -Infinity));
  }

  /** Returns the latest end among the writes that started by this time, or -Infinity. */
  lastEnd(time: number): number {
    const count = countStartedBy(this.steps, time);
    return count === 0 ? -Infinity : this.#maxEnds[count - 1]!;
  }
}

/** Finds the steps that read or write a value other than a given one. */
class OtherValueIndex {
  readonly #steps: readonly Step[];
  /**
   * For each suffix of the steps: the step that ends first, and the first step to end among those
   * with a different value.
   */
  readonly #earliest: (Step | null)[];
  readonly #earliestOfOtherValue: (Step | null)[];

  constructor(steps: readonly Step[]) {
    this.#steps = steps;
    this.#earliest = new Array(steps.length + 1).fill(null);
    this.#earliestOfOtherValue = new Array(steps.length + 1).fill(null);
    for (let i = steps.length - 1; i >= 0; i--) {
      const step = steps[i]!;
      let first = this.#earliest[i + 1]!;
      let second = this.#earliestOfOtherValue[i + 1]!;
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
      this.#earliest[i] = first;
      this.#earliestOfOtherValue[i] = second;
    }
  }

  /**
   * Returns the earliest end of a step that started after `time`, and reads or writes a value other
   * than `value`.
   */
  firstEnd(value: number, time: number): number {
    const startIndex = countStartedBy(this.#steps, time);
    const first = this.#earliest[startIndex]!;
    const other = first !== null && valueAfter(first) === value
      ? this.#earliestOfOtherValue[startIndex]!
      : first;
    return other?.end ?? Infinity;
  }
}

/** Returns the register's value after a step, or ANY if the step doesn't determine it. */
function valueAfter({ kind, expectedValue, newValue }: Step): number {
  return newValue !== ANY ? newValue : kind === MISS ? ANY : expectedValue;
}

/** Returns the number of steps that started by this time. */
function countStartedBy(steps: readonly Step[], time: number): number {
  return findFirstTrue(steps.length, (i) => steps[i]!.start > time);
}

/** Returns the value that an operation observed. */
function observedValue({ op, value = null, old = null }: Operation): unknown {
  return op === "cas" ? old : value;
}

/** Explains a stale read. Returns null if the value had never been written. */
function explainStaleRead(
  staleRead: Step,
  steps: readonly Step[],
  writes: ValueWrites | undefined,
  lastWriteEnd: number,
): Conflict | null {
  const { operation } = staleRead;
  const observed = observedValue(operation);
  const laterWrite = writes?.steps.find(({ start }) => start > staleRead.end)?.operation;
  const writer = writes?.steps.findLast(({ start }) => start <= lastWriteEnd)?.operation;
  const interveningSteps = steps.filter((step) =>
    step.start > lastWriteEnd && step.end < staleRead.start &&
    ![ANY, staleRead.expectedValue].includes(valueAfter(step))
  );
  if (interveningSteps.length === 0 || (writer === undefined && observed !== null)) return null;
  // Cite the latest step, and prefer a write to a read.
  const interveningWrites = interveningSteps.filter(({ newValue }) => newValue !== ANY);
  const lastStep = (interveningWrites.length > 0 ? interveningWrites : interveningSteps).reduce((
    one,
    other,
  ) => other.end > one.end ? other : one);
  const period = laterWrite === undefined ? "after that" : "in between";
  const restoringAction = observed === null
    ? `deleted ${formatKey(operation.key)}`
    : `wrote ${formatValue(observed)}`;
  return {
    sentence: `${describeTimedOperation(operation)}, but ` +
      `${describeEarlierOperation(lastStep.operation)} by ${formatTime(lastStep.end)}, ` +
      `and nobody ${restoringAction} ${period}`,
    operations: [...writer ? [writer] : [], lastStep.operation, operation],
  };
}

/** Explains a read of a value that hadn't been written yet. */
function explainUnwrittenRead(
  { operation, end }: Step,
  { steps, failed }: KeyHistory,
  writes: ValueWrites | undefined,
): Conflict {
  const observed = observedValue(operation);
  const valueText = formatValue(observed);
  const writesSameText = (candidate: Operation) =>
    candidate.op !== "get" && formatValue(candidate.value) === valueText;
  const failedWrite = failed.find(writesSameText);
  const laterWrite = writes?.steps.find(({ start }) => start > end)?.operation;
  // A number and the string of its digits are formatted alike.
  const lookalikeWrite = steps.find((step) => writesSameText(step.operation))?.operation;
  const relatedWrite = failedWrite ?? laterWrite ?? lookalikeWrite;
  const reason = relatedWrite === undefined
    ? `nobody ever wrote ${valueText}`
    : relatedWrite === failedWrite
    ? `${formatClient(relatedWrite.client)}'s attempt to write ${valueText} failed`
    : relatedWrite === laterWrite
    ? `nobody wrote ${valueText} until ${formatClient(relatedWrite.client)} did, starting at ` +
      formatTime(relatedWrite.start)
    : `${formatClient(relatedWrite.client)} wrote ${valueText} as a ${typeof relatedWrite
      .value}, not as a ${typeof observed}`;
  return {
    sentence: `${describeTimedOperation(operation)}, but ${reason}`,
    operations: [...relatedWrite === undefined ? [] : [relatedWrite], operation]
      .sort((one, another) => one.start - another.start),
  };
}
