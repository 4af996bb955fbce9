/**
 * What the operations on one key do to its value, in numbers: the form in which they are judged.
 *
 * Each value has a number, and each operation is one of five steps. Operations that say nothing have
 * none: those that failed, and reads without an answer.
 *
 * @module
 */

import { sortedText } from "../../../core/protocol/json_text.ts";
import type { Operation } from "../../history/operation.ts";

/** Finds the value `a`. */
export const READ = 0;
/** Finds another value than `a`: a `cas` that replaced nothing. */
export const MISS = 1;
/** Writes `b`. */
export const PUT = 2;
/** Finds `a`, and writes `b`. */
export const SWAP = 3;
/** Adds `amount`, and finds `b` afterwards, unless that is {@linkcode ANY}. */
export const ADD = 4;

/** In place of a value: none, or whichever. */
export const ANY = -1;

/** One operation, seen from its key. */
export interface Step {
  readonly operation: Operation;
  readonly kind: typeof READ | typeof MISS | typeof PUT | typeof SWAP | typeof ADD;
  readonly a: number;
  readonly b: number;
  readonly amount: number;
  /** Between these times it happened. An infinite end: or never. */
  readonly start: number;
  readonly end: number;
}

/** The operations on one key. */
export interface Steps {
  /** In the order of their starts. */
  readonly steps: readonly Step[];
  readonly values: Values;
  /** The value at the beginning. */
  readonly initial: number;
  /** Operations that didn't happen. They only matter where one seems to have. */
  readonly failed: readonly Operation[];
  /** Whether values are added to, so that more of them may come about than the operations name. */
  readonly hasAdds: boolean;
}

/** The numbers of a key's values. */
export class Values {
  readonly #simple = new Map<unknown, number>();
  /** Those of objects and lists, by their text. */
  #composed: Map<string, number> | null = null;
  readonly #values: unknown[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** The number of a value; equal values have the same one. */
  numberOf(value: unknown): number {
    if (typeof value !== "object" || value === null) {
      return this.#number(this.#simple, value, value);
    }
    this.#composed ??= new Map();
    return this.#number(this.#composed, sortedText(value), value);
  }

  /** The value to calculate with; NaN if nothing can be added to it. */
  amountOf(number: number): number {
    const value = this.#values[number];
    return value === null ? 0 : typeof value === "number" ? value : NaN;
  }

  #number<Key>(numbers: Map<Key, number>, key: Key, value: unknown): number {
    let number = numbers.get(key);
    if (number === undefined) {
      number = this.#values.length;
      numbers.set(key, number);
      this.#values.push(value);
    }
    return number;
  }
}

/** A whole number as a text, as it comes out of an HTTP response. */
const WHOLE = /^-?(0|[1-9]\d{0,15})$/;

/** The steps of the operations on one key. */
export function stepsOf(operations: readonly Operation[]): Steps {
  let hasAdds = false;
  let isRegister = false;
  for (const { op } of operations) {
    if (op === "add") hasAdds = true;
    else if (op !== "get") isRegister = true;
  }
  const values = new Values();
  const numberOf = (value: unknown = null) => {
    if (isRegister && !hasAdds) return values.numberOf(value);
    // What nobody has added to yet is 0 for some counters, and nothing for others.
    if (value === null && !isRegister) return values.numberOf(0);
    return values.numberOf(typeof value === "string" && WHOLE.test(value) ? Number(value) : value);
  };
  const initial = numberOf(null);
  const steps: Step[] = [];
  const failed: Operation[] = [];
  for (const operation of operations) {
    if (operation.failed) failed.push(operation);
    else {
      const step = stepOf(operation, numberOf);
      if (step !== null) steps.push(step);
    }
  }
  steps.sort((one, other) => one.start - other.start);
  return { steps, values, initial, failed, hasAdds };
}

/** The step of an operation; null if it neither does nor says anything. */
function stepOf(operation: Operation, numberOf: (value: unknown) => number): Step | null {
  const { op, start, end } = operation;
  const isAnswered = end < Infinity;
  let kind: Step["kind"] = PUT;
  let a = ANY;
  let b = ANY;
  let amount = 0;
  switch (op) {
    case "get":
      if (!isAnswered) return null;
      kind = READ;
      a = numberOf(operation.value);
      break;
    case "put":
      b = numberOf(operation.value);
      break;
    case "delete":
      b = numberOf(null);
      break;
    case "add": {
      const { value, result } = operation;
      kind = ADD;
      amount = Number(value);
      if (isAnswered && result !== undefined && result !== null) b = numberOf(result);
      break;
    }
    case "cas":
      a = numberOf(operation.old);
      if (isAnswered && operation.result !== true) {
        kind = MISS;
        break;
      }
      kind = SWAP;
      b = numberOf(operation.value);
      if (a !== b) break;
      // To replace a value by itself is to find it.
      if (!isAnswered) return null;
      kind = READ;
      b = ANY;
  }
  return { operation, kind, a, b, amount, start, end };
}
