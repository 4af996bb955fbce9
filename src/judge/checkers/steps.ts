/**
 * Translates the operations on one key into numeric steps, the form in which they are checked.
 *
 * Each value gets a numeric ID, and each operation becomes one of five kinds of step. Failed
 * operations and reads without a response constrain nothing, and get no step.
 */

import { canonicalJson } from "../../base/json_text.ts";
import type { Operation } from "../history/operation.ts";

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

/** The value ID that means "not applicable" or "any value". */
export const ANY = -1;

export interface Step {
  readonly operation: Operation;
  readonly kind: typeof READ | typeof MISS | typeof PUT | typeof SWAP | typeof ADD;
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
    let id = ids.get(key);
    if (id === undefined) {
      id = this.#values.length;
      ids.set(key, id);
      this.#values.push(value);
    }
    return id;
  }
}

/** An integer as a string, as it comes out of an HTTP response. */
const INTEGER_PATTERN = /^-?(0|[1-9]\d{0,15})$/;

export function toKeyHistory(operations: readonly Operation[]): KeyHistory {
  let hasAdds = false;
  let isRegister = false;
  for (const { op } of operations) {
    if (op === "add") hasAdds = true;
    else if (op !== "get") isRegister = true;
  }
  const values = new ValueTable();
  const idOf = (value: unknown = null) => {
    if (isRegister && !hasAdds) return values.intern(value);
    // An untouched counter reads as 0 in some stores, and as absent in others.
    if (value === null && !isRegister) return values.intern(0);
    return values.intern(
      typeof value === "string" && INTEGER_PATTERN.test(value) ? Number(value) : value,
    );
  };
  const initial = idOf(null);
  const steps: Step[] = [];
  const failed: Operation[] = [];
  for (const operation of operations) {
    if (operation.failed) failed.push(operation);
    else {
      const step = toStep(operation, idOf);
      if (step !== null) steps.push(step);
    }
  }
  steps.sort((one, other) => one.start - other.start);
  return { steps, values, initial, failed, hasAdds };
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
