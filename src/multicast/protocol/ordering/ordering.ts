/** The interface of a delivery order, which decides when a received segment may be delivered. */

import type { ProcessId } from "../../../base/process.ts";
import type { AckMatrix } from "../ack_matrix.ts";
import type { WaitReason } from "../frame.ts";
import type { SegmentHandler } from "../transport/incoming_stream.ts";
import type { ReliableMulticast } from "../transport/reliable_multicast.ts";
import type { HeldSegment } from "./holdback_queue.ts";
import type { SequencerPlacement } from "./sequencer_placement.ts";

export type { WaitReason };

/** Receives segments in delivery order. */
export interface SegmentSink {
  /**
   * Whether this turn's delivery budget is used up. The remaining segments wait for the next
   * `advance`.
   */
  readonly isBudgetSpent: boolean;
  deliverSegment(sender: ProcessId, kind: number, payload: Uint8Array, stamp?: number): void;
}

/** An ordering's environment: the transport below it, and the sink above it. */
export interface OrderingContext {
  readonly self: ProcessId;
  readonly size: number;
  /**
   * The maximum number of held-back segments per sender; a power of two. Beyond the limit, the
   * sender gets no acknowledgements and stops sending. This can't deadlock: the next segment to
   * deliver is the oldest one from its sender, so that segment always has a slot.
   */
  readonly holdbackLimit: number;
  /** The maximum number of positions in one `order` segment. */
  readonly positionLimit: number;
  /** Whether the group may continue without some of its members. */
  readonly hasViewChanges: boolean;
  /** The initial logical time. */
  readonly initialTime: number;
  readonly ackMatrix: AckMatrix;
  readonly transport: ReliableMulticast;
  readonly sink: SegmentSink;
  /** Decides which process is the sequencer; null in the other orders. */
  readonly placement: SequencerPlacement | null;
}

/** One process's part of a delivery order, one of {@linkcode ORDERS}. */
export interface Ordering extends SegmentHandler {
  /** The logical clock, NaN for an order without one. */
  readonly time: number;
  /** Whether the application may multicast now. */
  readonly isWritable: boolean;
  /**
   * Whether every survivor delivers each message that any process has delivered, even if that
   * process then fails.
   */
  readonly isUniform: boolean;
  /** The number of free slots for this process's segments in the hold-back queue. */
  readonly freeSlots: number;
  /**
   * Multicasts a segment. Requires a free slot. An order without a clock may deliver the segment
   * immediately.
   */
  multicast(kind: number, payload: Uint8Array): void;
  /** Delivers the deliverable segments, until the sink's budget is spent. */
  advance(): void;
  /**
   * Ends a view: delivers each process's remaining segments up to `cut`. All of those segments have
   * been received. No method is called afterwards.
   */
  flush(cut: readonly number[]): void;
  /**
   * Appends to `awaited` the processes that block the head of the hold-back queue, and to
   * `reasons` why each of them does.
   */
  collectAwaited(awaited: ProcessId[], reasons?: WaitReason[]): void;
  /** Lists the held-back segments, in delivery order as far as that is known. */
  listHeld(): HeldSegment[];
}
