/**
 * The operations that clients performed on a replicated store, with their results.
 *
 * ```ts
 * import type { Operation } from "./operation.ts";
 *
 * const read: Operation = { client: "c2", op: "get", key: "x", value: 1, start: 12.01, end: 12.012 };
 * ```
 */

import type { MicroOp } from "./transaction.ts";

export const OPERATION_KINDS = [
  "get",
  "put",
  "delete",
  "cas",
  "add",
  "append",
  "acquire",
  "release",
  "txn",
] as const;

/**
 * Read, write, remove, compare and swap, add to a number, append to a string, acquire or release a
 * lock, or run a transaction.
 */
export type OperationKind = typeof OPERATION_KINDS[number];

/** The operations whose `result` says whether they had an effect. */
export const CONDITIONAL_KINDS: readonly OperationKind[] = ["cas", "acquire", "release"];

/** The value of a lock that is held. A free lock has the value null. */
export const HELD = "held";

/** Stands for the client where a history doesn't name it. */
export const UNKNOWN_CLIENT = "someone";

/** One request on one key. A key that was never written has the value null. */
export interface Operation {
  readonly client: string;
  readonly op: OperationKind;
  /** Empty for a transaction, whose steps name their keys. */
  readonly key: string;
  /**
   * The JSON value that a `get` returned, a `put` or `cas` wrote, or an `add` or `append` added; or
   * the steps of a transaction.
   */
  readonly value?: unknown;
  /** The value that a `cas` expects. */
  readonly old?: unknown;
  /** Whether a `cas` or an operation on a lock succeeded, or the total after an `add`. */
  readonly result?: unknown;
  /** The time of the request, in any unit, on a clock that all clients share. */
  readonly start: number;
  /**
   * The time of the response. Infinity means no response: the operation may have taken effect at
   * any time after its start, or never.
   */
  readonly end: number;
  /** Whether the operation certainly had no effect. */
  readonly failed?: boolean;
}

/** Returns the steps of an operation that is a transaction. */
export function stepsOf({ value }: Operation): readonly MicroOp[] {
  return value as readonly MicroOp[];
}

/** Returns the keys that an operation reads or writes. */
export function keysOf(operation: Operation): string[] {
  if (operation.op !== "txn") return [operation.key];
  return [...new Set(stepsOf(operation).map(([, key]) => String(key)))];
}

/** Whether an operation has a response that constrains the history. */
export function isAnswered({ end, failed }: Operation): boolean {
  return end < Infinity && !failed;
}

/** Whether an operation may have changed a value. */
export function isWrite(operation: Operation): boolean {
  const { op, result, end, failed } = operation;
  if (failed || op === "get") return false;
  if (op === "txn") return stepsOf(operation).some(([kind]) => kind !== "r");
  return !CONDITIONAL_KINDS.includes(op) || result !== false || end === Infinity;
}
