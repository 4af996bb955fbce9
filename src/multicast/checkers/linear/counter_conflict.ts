/**
 * Finds the plainest violations of a counter: somebody finds less than had been added, or more than can
 * have been, or less than somebody else had found before.
 *
 * What was answered before somebody looked counts. What began before that look was answered may count.
 * So the sum lies between two bounds, whatever the order. O(n log n) for n operations.
 *
 * @module
 */

import type { Operation } from "../../history/operation.ts";
import { lowest } from "./lowest.ts";
import { did, hadDone, period, show, showTime } from "./operation_words.ts";
import type { Conflict } from "./register_conflict.ts";
import { ADD, ANY, MISS, PUT, READ, type Step, type Steps, SWAP } from "./steps.ts";

/** So many additions are named one by one; of more, there is only the sum. */
const NAMED = 3;
/** So many of them are given as examples. */
const GIVEN = 10;

/** The first to be answered wrongly, and why that is wrong; null if there is none of this kind. */
export function findCounterConflict(history: Steps): Conflict | null {
  const { steps, values } = history;
  if (steps.some(({ kind }) => kind === MISS || kind === PUT || kind === SWAP)) return null;
  const adds = steps.filter(({ kind }) => kind === ADD);
  const begun = new Sums(adds, ({ start }) => start);
  const ended = new Sums(adds.filter(({ end }) => end < Infinity), ({ end }) => end);
  const looks = steps.filter((step) => step.end < Infinity && sumIn(step) !== ANY)
    .sort((one, other) => one.end - other.end);
  for (const look of looks) {
    const sum = values.amountOf(sumIn(look));
    // An addition that was answered with its sum counts in that.
    const more = Math.max(look.amount, 0);
    const less = Math.min(look.amount, 0);
    const sure = ended.before(look.start);
    const maybe = begun.until(look.end);
    const least = sure.more + more + maybe.less;
    const most = maybe.more + sure.less + less;
    if (sum >= least && sum <= most) continue;
    const { operation } = look;
    if (Number.isNaN(sum)) {
      const sentence = `${did(operation)} ${period(operation)}, but nobody wrote anything there: ` +
        "they only added to it";
      return { sentence, operations: [operation] };
    }
    const isLow = sum < least;
    const known = adds.filter((step) =>
      step !== look && (isLow ? step.end < look.start : step.start <= look.end)
    ).map((step) => step.operation);
    const others = known.length > GIVEN ? known.slice(-GIVEN) : known;
    return {
      sentence: `${did(operation)} ${period(operation)}, but ${
        isLow ? tooLow(known, least, operation) : tooHigh(known, most, operation)
      }`,
      operations: [...others, operation],
    };
  }
  return adds.every(({ amount }) => amount >= 0) ? findFall(looks, history) : null;
}

function sumIn({ kind, a, b }: Step): number {
  return kind === READ ? a : b;
}

function tooLow(adds: readonly Operation[], least: number, look: Operation): string {
  if (adds.length <= NAMED && adds.length > 0) {
    return `${adds.map(hadDone).join(" and ")} by ${
      showTime(Math.max(...adds.map(({ end }) => end)))
    }`;
  }
  return `what had been added by ${showTime(look.start)} came to at least ${least}`;
}

function tooHigh(adds: readonly Operation[], most: number, look: Operation): string {
  if (adds.length === 0) return "nobody else had added anything";
  const sum = `it can't have been more than ${most} by ${showTime(look.end)}`;
  if (adds.length > NAMED) return sum;
  return `${sum}: ${
    adds.map(({ client, value }) => `${show(client)} added ${show(value)}`).join(", ")
  }`;
}

/** Finds a sum that is lower than one found before, though nothing was ever taken away; or that is the same
 * after something was added to it. */
function findFall(looks: readonly Step[], { values }: Steps): Conflict | null {
  const amount = (step: Step) => values.amountOf(sumIn(step));
  const byStart = [...looks].sort((one, other) => one.start - other.start);
  let highest: Step | null = null;
  let ended = 0;
  for (const look of byStart) {
    for (; ended < looks.length && looks[ended]!.end < look.start; ended++) {
      if (highest === null || amount(looks[ended]!) > amount(highest)) highest = looks[ended]!;
    }
    if (highest === null || amount(look) - look.amount >= amount(highest)) continue;
    const { operation } = look;
    const earlier = highest.operation;
    const had = earlier.op === "get"
      ? hadDone(earlier)
      : `${hadDone(earlier)} and got ${amount(highest)}`;
    return {
      sentence: `${did(operation)} ${period(operation)}, but ${had} by ${showTime(earlier.end)}`,
      operations: [earlier, operation],
    };
  }
  const bySum = new Map<number, Step>();
  for (const look of looks) {
    if (look.kind !== ADD || look.amount === 0) continue;
    const same = bySum.get(look.b);
    bySum.set(look.b, look);
    if (same === undefined) continue;
    const one = same.operation;
    const other = look.operation;
    return {
      sentence: `${did(one)} ${period(one)}, and ${did(other)} ${
        period(other)
      }: one of them was lost`,
      operations: [one, other],
    };
  }
  return null;
}

/** What is added up to a time, and what is taken away. */
class Sums {
  readonly #times: number[];
  readonly #sums: { readonly more: number; readonly less: number }[] = [{ more: 0, less: 0 }];

  constructor(adds: readonly Step[], timeOf: (step: Step) => number) {
    const sorted = [...adds].sort((one, other) => timeOf(one) - timeOf(other));
    this.#times = sorted.map(timeOf);
    let more = 0;
    let less = 0;
    for (const { amount } of sorted) {
      if (amount > 0) more += amount;
      else less += amount;
      this.#sums.push({ more, less });
    }
  }

  before(time: number) {
    return this.#sums[lowest(this.#times.length, (i) => this.#times[i]! >= time)]!;
  }

  until(time: number) {
    return this.#sums[lowest(this.#times.length, (i) => this.#times[i]! > time)]!;
  }
}
