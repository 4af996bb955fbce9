/**
 * Translates the operations on one key into numeric steps, the form in which they are checked.
 *
 * Each value gets a numeric ID, and each operation becomes one of six kinds of step. Failed
 * operations and reads without a response constrain nothing, and get no step.
 */

import { canonicalJson } from "../../base/json_text.ts";
import { HELD, type Operation } from "../history/operation.ts";

/** Observes `expectedValue`. */
export const READ = 0;
/** Observes a value other than `expectedValue`: a failed `cas`. */
export const MISS = 1;
/** Writes `newValue`. */
export const PUT = 2;
/** Observes `expectedValue`, and writes `newValue`. */
export const SWAP = 3;
/** Adds `amount`, and then observes `newValue`, unless that is {@linkcode ANY}. */
export const ADD = 4;
/** Appends the operation's value to a string. */
export const APPEND = 5;

/** The value ID that means "not applicable" or "any value". */
export const ANY = -1;

export interface Step {
  readonly operation: Operation;
  readonly kind: typeof READ | typeof MISS | typeof PUT | typeof SWAP | typeof ADD | typeof APPEND;
  readonly expectedValue: number;
  readonly newValue: number;
  readonly amount: number;
  /**
   * The interval in which the step took effect. If `end` is infinite, it may have had no effect.
   */
  readonly start: number;
  readonly end: number;
}

/** The operations on one key. */
export interface KeyHistory {
  /** Sorted by start. */
  readonly steps: readonly Step[];
  readonly values: ValueTable;
  readonly initial: number;
  /**
   * Operations that failed. They are used only to explain a read of a value that a failed operation
   * tried to write.
   */
  readonly failed: readonly Operation[];
  /** Whether the history has additions, which can produce values that no operation names. */
  readonly hasAdds: boolean;
  /**
   * Returns the value after an APPEND step, or ANY if the step can't follow that value. Null if
   * there are no such steps.
   */
  readonly valueAfterAppend: ((value: number, step: Step) => number) | null;
}

/** Whether steps compute values from earlier ones, instead of naming all values that they write. */
export function computesValues({ hasAdds, valueAfterAppend }: KeyHistory): boolean {
  return hasAdds || valueAfterAppend !== null;
}

/** Interns a key's values as numeric IDs. */
export class ValueTable {
  readonly #primitiveIds = new Map<unknown, number>();
  /** The IDs of objects and arrays, by their canonical JSON text. */
  #objectIds: Map<string, number> | null = null;
  readonly #values: unknown[] = [];

  get size(): number {
    return this.#values.length;
  }

  /** Returns the ID of a value. Equal values have the same ID. */
  intern(value: unknown): number {
    if (typeof value !== "object" || value === null) {
      return this.#getOrAddId(this.#primitiveIds, value, value);
    }
    this.#objectIds ??= new Map();
    return this.#getOrAddId(this.#objectIds, canonicalJson(value), value);
  }

  /** Returns the value with this ID as a number: 0 for null, and NaN if the value isn't numeric. */
  numericValue(id: number): number {
    const value = this.#values[id];
    return value === null ? 0 : typeof value === "number" ? value : NaN;
  }

  #getOrAddId<Key>(ids: Map<Key, number>, key: Key, value: unknown): number {
    const id = ids.getOrInsert(key, this.#values.length);
    if (id === this.#values.length) this.#values.push(value);
    return id;
  }
}

/** An integer as a string, as it comes out of an HTTP response. */
const INTEGER_PATTERN = /^-?(0|[1-9]\d{0,15})$/;

/**
 * What a key holds. That decides which values are equal:
 *
 * - In a `register`, only identical ones.
 * - In a `number`, which is also added to, an integer equals the string of its digits.
 * - In a `counter`, which is only added to, the missing value also equals 0.
 */
export type ScalarType = "register" | "number" | "counter";

export function toKeyHistory(
  operations: readonly Operation[],
  type: ScalarType,
  initialValue: unknown = null,
): KeyHistory {
  const values = new ValueTable();
  const idOf = (value: unknown = null) => {
    if (type === "register") return values.intern(value);
    // An untouched counter reads as 0 in some stores, and as absent in others.
    if (value === null && type === "counter") return values.intern(0);
    return values.intern(
      typeof value === "string" && INTEGER_PATTERN.test(value) ? Number(value) : value,
    );
  };
  const initial = idOf(initialValue);
  const steps = toSteps(operations, idOf);
  return {
    steps,
    values,
    initial,
    failed: operations.filter(({ failed }) => failed),
    hasAdds: steps.some(({ kind }) => kind === ADD),
    valueAfterAppend: null,
  };
}

/** Returns the steps, sorted by start. `idOf` returns the ID of a value. */
export function toSteps(
  operations: readonly Operation[],
  idOf: (value: unknown) => number,
): Step[] {
  const steps: Step[] = [];
  for (const operation of operations) {
    const step = operation.failed ? null : toStep(operation, idOf);
    if (step !== null) steps.push(step);
  }
  return steps.sort((one, other) => one.start - other.start);
}

/** Returns an operation's step, or null if it neither changes nor observes anything. */
function toStep(operation: Operation, idOf: (value: unknown) => number): Step | null {
  const { op, start, end } = operation;
  const isAnswered = end < Infinity;
  let kind: Step["kind"] = PUT;
  let expectedValue = ANY;
  let newValue = ANY;
  let amount = 0;
  switch (op) {
    case "get":
      if (!isAnswered) return null;
      kind = READ;
      expectedValue = idOf(operation.value);
      break;
    case "put":
      newValue = idOf(operation.value);
      break;
    case "delete":
      newValue = idOf(null);
      break;
    case "add": {
      const { value, result } = operation;
      kind = ADD;
      amount = Number(value);
      if (isAnswered && result !== undefined && result !== null) newValue = idOf(result);
      break;
    }
    case "append":
      if (operation.value === "") return null;
      kind = APPEND;
      break;
    case "acquire":
    case "release":
      expectedValue = idOf(op === "acquire" ? null : HELD);
      kind = isAnswered && operation.result === false ? MISS : SWAP;
      if (kind === SWAP) newValue = idOf(op === "acquire" ? HELD : null);
      break;
    case "txn":
      throw new TypeError("A transaction isn't a step on one key");
    case "cas":
      expectedValue = idOf(operation.old);
      if (isAnswered && operation.result !== true) {
        kind = MISS;
        break;
      }
      kind = SWAP;
      newValue = idOf(operation.value);
      if (expectedValue !== newValue) break;
      // Swapping a value for itself is a read.
      if (!isAnswered) return null;
      kind = READ;
      newValue = ANY;
  }
  return { operation, kind, expectedValue, newValue, amount, start, end };
}
