/**
 * The operations that clients performed on a replicated store, with their results.
 *
 * ```ts
 * import type { Operation } from "./operation.ts";
 *
 * const read: Operation = { client: "c2", op: "get", key: "x", value: 1, start: 12.01, end: 12.012 };
 * ```
 */

export const OPERATION_KINDS = ["get", "put", "delete", "cas", "add"] as const;

/** Read, write, remove, compare and swap, or add to a number. */
export type OperationKind = typeof OPERATION_KINDS[number];

/** One request on one key. A key that was never written has the value null. */
export interface Operation {
  readonly client: string;
  readonly op: OperationKind;
  readonly key: string;
  /** The JSON value that a `get` returned, a `put` or `cas` wrote, or an `add` added. */
  readonly value?: unknown;
  /** The value that a `cas` expects. */
  readonly old?: unknown;
  /** Whether a `cas` succeeded, or the new total after an `add`, if known. */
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
