/**
 * Narrows the time intervals of a key's steps so that the search is easier, without changing
 * whether the steps are linearizable. This matters most for unanswered operations (those without a
 * response), each of which may otherwise have taken effect at any time after its start.
 *
 * - **A value that only one operation writes** was written before it was first read. So the write
 *   certainly happened, it ended no later than the first such read, and each such read took effect
 *   after the write started.
 * - **An unanswered write whose value is never read** can be omitted. No step lies between it and
 *   the next write, or that step would have read its value. This doesn't hold if a `cas` failed,
 *   since this write may be the reason.
 * - **Values that are never read or expected** are interchangeable, so they become one value.
 *
 * None of this holds for keys with additions or appends, whose values can arise in many ways.
 */

import { ANY, computesValues, type KeyHistory, MISS, type Step } from "./steps.ts";

/**
 * Each pass may show that another unanswered `cas` did or didn't happen. The result is correct
 * after any number of passes.
 */
const MAX_PASSES = 8;

/**
 * Returns the steps with narrowed intervals, sorted by start, or null if one of them is impossible.
 */
export function narrowIntervals(history: KeyHistory): readonly Step[] | null {
  let { steps } = history;
  if (computesValues(history)) return steps;
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const narrowed = narrowOnce(steps, history);
    if (narrowed === null) return null;
    const isDone = narrowed.length === steps.length &&
      countUnanswered(narrowed) === countUnanswered(steps);
    steps = narrowed;
    if (isDone) break;
  }
  return mergeUnobservedValues(steps, history).sort((one, other) => one.start - other.start);
}

function countUnanswered(steps: readonly Step[]): number {
  return steps.reduce((count, { end }) => end === Infinity ? count + 1 : count, 0);
}

function narrowOnce(steps: readonly Step[], { values, initial }: KeyHistory): Step[] | null {
  const { size } = values;
  /**
   * For each value, the number of its writers, and when the last one started. The initial value
   * counts as written.
   */
  const writerCounts = new Uint32Array(size);
  const lastWriteStart = new Float64Array(size).fill(-Infinity);
  writerCounts[initial] = 1;
  /** For each value, whether any step reads it, and when the first such step ended. */
  const isRead = new Uint8Array(size);
  const firstReadEnd = new Float64Array(size).fill(Infinity);
  let hasFailedCas = false;
  for (const { kind, expectedValue, newValue, start, end } of steps) {
    if (newValue !== ANY) {
      writerCounts[newValue]!++;
      lastWriteStart[newValue] = start;
    }
    if (kind === MISS) hasFailedCas = true;
    else if (expectedValue !== ANY) {
      isRead[expectedValue] = 1;
      firstReadEnd[expectedValue] = Math.min(firstReadEnd[expectedValue]!, end);
    }
  }
  const narrowed: Step[] = [];
  for (const step of steps) {
    const { kind, expectedValue, newValue } = step;
    let { start, end } = step;
    if (newValue !== ANY) {
      if (end === Infinity && !isRead[newValue] && !hasFailedCas) continue;
      if (writerCounts[newValue] === 1) end = Math.min(end, firstReadEnd[newValue]!);
    }
    if (expectedValue !== ANY && kind !== MISS) {
      if (writerCounts[expectedValue] === 0) {
        if (end < Infinity) return null;
        continue;
      }
      if (writerCounts[expectedValue] === 1) {
        start = Math.max(start, lastWriteStart[expectedValue]!);
      }
    }
    if (start > end) return null;
    narrowed.push(start === step.start && end === step.end ? step : { ...step, start, end });
  }
  return narrowed;
}

function mergeUnobservedValues(steps: readonly Step[], { values }: KeyHistory): Step[] {
  const isExpected = new Uint8Array(values.size);
  for (const { expectedValue } of steps) if (expectedValue !== ANY) isExpected[expectedValue] = 1;
  return steps.map((step) =>
    step.newValue === ANY || isExpected[step.newValue] ? step : { ...step, newValue: values.size }
  );
}
