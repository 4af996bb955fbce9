/**
 * What an order adds to the links: when a message may be delivered.
 *
 * @module
 */

import type { Knowledge } from "../knowledge.ts";
import type { ProcessId } from "../../../core/protocol/process.ts";
import type { SegmentHandler } from "../links/incoming_stream.ts";
import type { ReliableMulticast } from "../links/reliable_multicast.ts";

/** Takes segments in the order in which the application gets them. */
export interface SegmentSink {
  /** Has it got enough for this turn? Then the rest waits for the next `advance`. */
  readonly isSated: boolean;
  deliverSegment(sender: ProcessId, kind: number, payload: Uint8Array): void;
}

/** One process as its order sees it: the links below, the application above. */
export interface OrderingContext {
  readonly self: ProcessId;
  readonly size: number;
  /** At most this many segments of one process are held back, a power of two. Beyond it the origin
   * gets no acknowledgement and so stops. The next one to deliver always has room: it is its
   * origin's oldest. */
  readonly limit: number;
  /** The most positions in one segment about the order. */
  readonly positionLimit: number;
  /** Whether the others may go on without some process. */
  readonly isLasting: boolean;
  /** Where the logical clock begins. */
  readonly time: number;
  readonly knowledge: Knowledge;
  readonly link: ReliableMulticast;
  readonly sink: SegmentSink;
}

/** An order of delivery, one of {@linkcode ORDERS}. */
export interface Ordering extends SegmentHandler {
  /** The logical clock, NaN for an order without one. */
  readonly time: number;
  /** May the application multicast now? */
  readonly writable: boolean;
  /** Is what one process delivers delivered by all who go on, even if that process doesn't? */
  readonly isUniform: boolean;
  /** How many segments may be multicast before one is delivered. */
  readonly room: number;
  /** Multicasts a segment; there must be room. An order without a clock may deliver it here. */
  multicast(kind: number, payload: Uint8Array): void;
  /** Delivers what may be delivered, until the sink is sated. */
  advance(): void;
  /** Delivers, of each process, what is left up to this segment, all of which is here. Nothing else
   * is called afterwards. */
  conclude(cut: readonly number[]): void;
  /** Adds to `to` the processes that hold up the head of the hold-back queue. */
  collectAwaited(to: ProcessId[]): void;
}
