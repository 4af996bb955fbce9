/** Transactions: sequences of reads and writes that a client submits as one request. */

/**
 * One step of a transaction. A read's value is its result: null for an empty key, and also if the
 * transaction had no response.
 */
export type MicroOp = readonly [kind: "r" | "w" | "append", key: string | number, value: unknown];

export interface Transaction {
  readonly client: string;
  readonly steps: readonly MicroOp[];
  /** The time of the request, in any unit, on a clock that all clients share. */
  readonly start: number;
  /** The time of the response. Infinity means no response: it may or may not have committed. */
  readonly end: number;
  /** Whether the transaction certainly aborted. */
  readonly failed?: boolean;
}
