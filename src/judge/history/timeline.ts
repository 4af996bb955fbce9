/** The part of a history that a report draws, with its order. */

/** An excerpt of the operations on one key, or of the transactions. */
export interface Timeline {
  /** Null for transactions, which span keys. */
  readonly key: string | null;
  /** The violation, as a full sentence; null if there is none. */
  readonly explanation: string | null;
  /** Sorted by start. At most a few hundred. */
  readonly operations: readonly TimelineOperation[];
  /** How many of the key's operations aren't in the excerpt. */
  readonly omittedCount: number;
  /**
   * The part of the longest valid order that lies in the excerpt. Empty if no order was searched
   * for, as with isolation levels.
   */
  readonly order: readonly OrderedOperation[];
  /** The state before the first entry of `order`; null if there is no order. */
  readonly initialState: string | null;
  /** The index of the operation that can't follow `order`, or null. */
  readonly blocked: number | null;
  /** The indices of the operations that the explanation names. */
  readonly witness: readonly number[];
}

export interface TimelineOperation {
  readonly client: string;
  /** A short label: "read 1", "cas 1 → 2", "T1". */
  readonly label: string;
  /** A full description: "c2 read x = 1 from 5 to 6". */
  readonly description: string;
  readonly start: number;
  /** Null if there was no response: the operation may have taken effect later, or never. */
  readonly end: number | null;
  /** Whether the operation certainly had no effect. */
  readonly failed: boolean;
}

export interface OrderedOperation {
  /** An index into the timeline's operations. */
  readonly operation: number;
  /** The state after the operation, formatted: "2", "held", "x = 1, y = 2". */
  readonly state: string;
}
