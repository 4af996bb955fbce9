/**
 * Finds the simplest violations of a counter: a read returns less than the completed additions,
 * more than all additions that had started, or less than an earlier read.
 *
 * Additions that completed before a read started must count, and those that started before the read
 * ended may count. So the sum lies between two bounds, whatever the order. O(n log n) for n
 * operations.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import type { Operation } from "../history/operation.ts";
import type { Conflict } from "./conflict.ts";
import {
  describeEarlierOperation,
  describeTimedOperation,
  formatClient,
  formatTime,
  formatValue,
} from "./describe_operation.ts";
import { ADD, ANY, type KeyHistory, MISS, PUT, READ, type Step, SWAP } from "./steps.ts";

/** Up to this many additions are listed individually. For more, only their sum is given. */
const MAX_LISTED_ADDS = 3;
/** The maximum number of additions attached to a conflict as examples. */
const MAX_EXAMPLES = 10;

/**
 * Returns the first operation with an impossible result, and an explanation; null if there is no
 * violation of this kind.
 */
export function findCounterConflict(history: KeyHistory): Conflict | null {
  const { steps, values } = history;
  if (steps.some(({ kind }) => kind === MISS || kind === PUT || kind === SWAP)) return null;
  const initialSum = values.numericValue(history.initial);
  const adds = steps.filter(({ kind }) => kind === ADD);
  const sumsByStart = new PrefixSums(adds, ({ start }) => start);
  const sumsByEnd = new PrefixSums(adds.filter(({ end }) => end < Infinity), ({ end }) => end);
  const reads = steps.filter((step) => step.end < Infinity && observedSum(step) !== ANY)
    .sort((one, other) => one.end - other.end);
  for (const read of reads) {
    const sum = values.numericValue(observedSum(read));
    // If this step is an addition that returned the sum, its own amount is part of that sum.
    const ownIncrement = Math.max(read.amount, 0);
    const ownDecrement = Math.min(read.amount, 0);
    const certainSums = sumsByEnd.sumBefore(read.start);
    const possibleSums = sumsByStart.sumUpTo(read.end);
    const lowerBound = initialSum + certainSums.positive + ownIncrement + possibleSums.negative;
    const upperBound = initialSum + possibleSums.positive + certainSums.negative + ownDecrement;
    if (sum >= lowerBound && sum <= upperBound) continue;
    const { operation } = read;
    if (Number.isNaN(sum)) {
      const sentence = `${describeTimedOperation(operation)}, but no client wrote a ` +
        "value there: clients only added to it";
      return { sentence, operations: [operation] };
    }
    const isTooLow = sum < lowerBound;
    const otherAdds = adds.filter((step) => step !== read);
    const relevantAdds = (isTooLow
      ? selectNeededAdds(
        otherAdds.filter(({ end }) => end < read.start),
        lowerBound - sum,
      )
      : otherAdds.filter(({ start }) => start <= read.end)).map((step) => step.operation);
    const examples = relevantAdds.length > MAX_EXAMPLES
      ? relevantAdds.slice(-MAX_EXAMPLES)
      : relevantAdds;
    return {
      sentence: `${describeTimedOperation(operation)}, but ${
        isTooLow
          ? describeTooLow(relevantAdds, lowerBound, operation)
          : describeTooHigh(relevantAdds, upperBound, operation)
      }`,
      operations: [...examples, operation],
    };
  }
  return adds.every(({ amount }) => amount >= 0) ? findDecrease(reads, history) : null;
}

/** Drops the completed additions without which a sum would still fall short, the earliest first. */
function selectNeededAdds(completed: readonly Step[], shortfall: number): Step[] {
  return completed.filter(({ amount }) => {
    if (amount >= shortfall) return true;
    shortfall -= Math.max(amount, 0);
    return false;
  });
}

function observedSum({ kind, expectedValue, newValue }: Step): number {
  return kind === READ ? expectedValue : newValue;
}

function describeTooLow(adds: readonly Operation[], lowerBound: number, read: Operation): string {
  if (adds.length <= MAX_LISTED_ADDS && adds.length > 0) {
    return `${adds.map(describeEarlierOperation).join(" and ")} by ${
      formatTime(Math.max(...adds.map(({ end }) => end)))
    }`;
  }
  return `the additions completed by ${formatTime(read.start)} sum to at least ${lowerBound}`;
}

function describeTooHigh(adds: readonly Operation[], upperBound: number, read: Operation): string {
  if (adds.length === 0) return "no other client had added anything";
  const boundText = `it can't have been more than ${upperBound} by ${formatTime(read.end)}`;
  if (adds.length > MAX_LISTED_ADDS) return boundText;
  return `${boundText}: ${
    adds.map(({ client, value }) => `${formatClient(client)} added ${formatValue(value)}`).join(
      ", ",
    )
  }`;
}

/**
 * Finds a sum that is lower than an earlier one although nothing was subtracted, or two additions
 * that returned the same sum.
 */
function findDecrease(reads: readonly Step[], { values }: KeyHistory): Conflict | null {
  const sumOf = (step: Step) => values.numericValue(observedSum(step));
  const readsByStart = [...reads].sort((one, other) => one.start - other.start);
  let highestRead: Step | null = null;
  let endedCount = 0;
  for (const read of readsByStart) {
    for (; endedCount < reads.length && reads[endedCount]!.end < read.start; endedCount++) {
      if (highestRead === null || sumOf(reads[endedCount]!) > sumOf(highestRead)) {
        highestRead = reads[endedCount]!;
      }
    }
    if (highestRead === null || sumOf(read) - read.amount >= sumOf(highestRead)) continue;
    const { operation } = read;
    const earlier = highestRead.operation;
    const earlierText = earlier.op === "get"
      ? describeEarlierOperation(earlier)
      : `${describeEarlierOperation(earlier)} and got ${sumOf(highestRead)}`;
    return {
      sentence: `${describeTimedOperation(operation)}, but ${earlierText} by ${
        formatTime(earlier.end)
      }`,
      operations: [earlier, operation],
    };
  }
  const addsBySum = new Map<number, Step>();
  for (const read of reads) {
    if (read.kind !== ADD || read.amount === 0) continue;
    const duplicate = addsBySum.get(read.newValue);
    addsBySum.set(read.newValue, read);
    if (duplicate === undefined) continue;
    const one = duplicate.operation;
    const other = read.operation;
    return {
      sentence: `${describeTimedOperation(one)}, and ${
        describeTimedOperation(other)
      }: one of them was lost`,
      operations: [one, other],
    };
  }
  return null;
}

/** Prefix sums over time, of the positive and of the negative amounts. */
class PrefixSums {
  readonly #times: number[];
  readonly #sums: { readonly positive: number; readonly negative: number }[] = [{
    positive: 0,
    negative: 0,
  }];

  constructor(adds: readonly Step[], getTime: (step: Step) => number) {
    const sorted = [...adds].sort((one, other) => getTime(one) - getTime(other));
    this.#times = sorted.map(getTime);
    let positive = 0;
    let negative = 0;
    for (const { amount } of sorted) {
      if (amount > 0) positive += amount;
      else negative += amount;
      this.#sums.push({ positive, negative });
    }
  }

  sumBefore(time: number) {
    return this.#sums[findFirstTrue(this.#times.length, (i) => this.#times[i]! >= time)]!;
  }

  sumUpTo(time: number) {
    return this.#sums[findFirstTrue(this.#times.length, (i) => this.#times[i]! > time)]!;
  }
}
