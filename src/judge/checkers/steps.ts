/**
 * Translates the operations on one key into numeric steps, the form in which they are checked.
 *
 * Each value gets a number, and each operation becomes one of five kinds of step. Failed operations
 * and unanswered reads constrain nothing, and get no step.
 */

import { canonicalJson } from "../../base/json_text.ts";
import type { Operation } from "../history/operation.ts";

/** Observes the value `a`. */
export const READ = 0;
/** Observes a value other than `a`: a failed `cas`. */
export const MISS = 1;
/** Writes `b`. */
export const PUT = 2;
/** Observes `a`, and writes `b`. */
export const SWAP = 3;
/** Adds `amount`, and then observes `b`, unless that is {@linkcode ANY}. */
export const ADD = 4;

/** Stands for no value, or any value. */
export const ANY = -1;

export interface Step {
  readonly operation: Operation;
  readonly kind: typeof READ | typeof MISS | typeof PUT | typeof SWAP | typeof ADD;
  readonly a: number;
  readonly b: number;
  readonly amount: number;
  /** The interval in which the step took effect. With an infinite end, it may never have. */
  readonly start: number;
  readonly end: number;
}

/** The operations on one key. */
export interface Steps {
  /** Sorted by start. */
  readonly steps: readonly Step[];
  readonly values: ValueTable;
  readonly initial: number;
  /** Operations that failed. They matter only if one seems to have taken effect. */
  readonly failed: readonly Operation[];
  /** Whether the history has additions, which can produce values that no operation names. */
  readonly hasAdds: boolean;
}

/** Interns a key's values as numbers. */
export class ValueTable {
  readonly #simple = new Map<unknown, number>();
  /** The numbers of objects and arrays, by their canonical text. */
  #composed: Map<string, number> | null = null;
  readonly #values: unknown[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** Returns the number of a value. Equal values have the same number. */
  numberOf(value: unknown): number {
    if (typeof value !== "object" || value === null) {
      return this.#number(this.#simple, value, value);
    }
    this.#composed ??= new Map();
    return this.#number(this.#composed, canonicalJson(value), value);
  }

  /** Returns a value's numeric amount, or NaN if nothing can be added to it. */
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

/** An integer as a string, as it comes out of an HTTP response. */
const INTEGER_PATTERN = /^-?(0|[1-9]\d{0,15})$/;

export function toSteps(operations: readonly Operation[]): Steps {
  let hasAdds = false;
  let isRegister = false;
  for (const { op } of operations) {
    if (op === "add") hasAdds = true;
    else if (op !== "get") isRegister = true;
  }
  const values = new ValueTable();
  const numberOf = (value: unknown = null) => {
    if (isRegister && !hasAdds) return values.numberOf(value);
    // An untouched counter reads as 0 in some stores, and as absent in others.
    if (value === null && !isRegister) return values.numberOf(0);
    return values.numberOf(
      typeof value === "string" && INTEGER_PATTERN.test(value) ? Number(value) : value,
    );
  };
  const initial = numberOf(null);
  const steps: Step[] = [];
  const failed: Operation[] = [];
  for (const operation of operations) {
    if (operation.failed) failed.push(operation);
    else {
      const step = toStep(operation, numberOf);
      if (step !== null) steps.push(step);
    }
  }
  steps.sort((one, other) => one.start - other.start);
  return { steps, values, initial, failed, hasAdds };
}

/** Returns an operation's step, or null if it neither changes nor observes anything. */
function toStep(operation: Operation, numberOf: (value: unknown) => number): Step | null {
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
      // Swapping a value for itself is a read.
      if (!isAnswered) return null;
      kind = READ;
      b = ANY;
  }
  return { operation, kind, a, b, amount, start, end };
}
