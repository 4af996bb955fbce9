/**
 * The summary of deliveries that a process reports if it keeps no journal. The field names are part
 * of the wire format.
 */

import type { Millis, ProcessId } from "./process.ts";

/** A delivery that a digest records individually. */
export interface DigestDelivery {
  readonly sender: ProcessId;
  readonly seq: number;
  /** Index among the deliveries, duplicates included. */
  readonly position: number;
}

/** The deliveries of one sender's messages. */
export interface SenderSummary {
  /** Includes duplicates. */
  readonly delivered: number;
  /** The highest sequence number delivered; 0 if none. */
  readonly highest: number;
  /** Deliveries that skipped over undelivered numbers. Each violated FIFO order. */
  readonly skips: number;
  /** Duplicate deliveries. */
  readonly repeated: number;
  /** Deliveries so far behind `highest` that the digest can't tell late from duplicate. */
  readonly unplaced: number;
}

export interface DigestSummary {
  /** How many messages the process multicast, numbered from 1. */
  readonly multicast: number;
  /** Indexed by process number. */
  readonly senders: readonly SenderSummary[];
  /** The order-dependent hash of the deliveries, without duplicates. */
  readonly sequenceHash: string;
  /** The order-independent hash of the same deliveries. */
  readonly setHash: string;
  /** Times of the first and last delivery; null if none. */
  readonly firstAt: Millis | null;
  readonly lastAt: Millis | null;
  /**
   * The first delivery that skipped numbers, the first duplicate, and the first delivery of an own
   * message before it was multicast; null if none.
   */
  readonly firstSkip: DigestDelivery | null;
  readonly firstRepeat: DigestDelivery | null;
  readonly firstEarly: DigestDelivery | null;
}
