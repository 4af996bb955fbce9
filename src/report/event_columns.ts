/** The events of a whole run in a single list, stored as columns. */

/**
 * The events of all processes in a linear order: each event comes after everything that could have
 * caused it, and the events of each process keep their original order. All columns have the same
 * length.
 */
export interface EventColumns {
  readonly kind: Uint8Array;
  readonly process: Uint32Array;
  /** The process that multicast the message. */
  readonly sender: Uint32Array;
  readonly seq: Uint32Array;
  /** The logical clock; NaN if there is none. */
  readonly time: Float64Array;
  /** Milliseconds since the run's first event; NaN if unknown. */
  readonly at: Float64Array;
}

/** What one process delivered, round by round. */
export interface DeliveredRounds {
  readonly sender: Uint32Array;
  readonly seq: Uint32Array;
}
