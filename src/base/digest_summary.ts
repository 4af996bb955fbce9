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
  /** The number of deliveries, including duplicates. */
  readonly delivered: number;
  /** The highest sequence number delivered; 0 if none. */
  readonly highest: number;
  /** The number of deliveries that skipped a sequence number. Each one is a FIFO violation. */
  readonly skips: number;
  /** The number of duplicate deliveries. */
  readonly repeated: number;
  /**
   * The number of deliveries outside the deduplication window: too far behind `highest` to classify
   * as either late or duplicate.
   */
  readonly unplaced: number;
}

export interface DigestSummary {
  /** The number of messages that the process multicast. Their sequence numbers start at 1. */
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
   * The first delivery that skipped a sequence number, the first duplicate, and the first time that
   * the process delivered one of its own messages before multicasting it. Each is null if there was
   * none.
   */
  readonly firstSkip: DigestDelivery | null;
  readonly firstRepeat: DigestDelivery | null;
  readonly firstEarly: DigestDelivery | null;
}
