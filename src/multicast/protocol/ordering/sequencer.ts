/**
 * Total order by a fixed sequencer (Birman, Schiper and Stephenson 1991, section 6.2; Kaashoek et
 * al. 1989, method BB). The sequencer is process 0, until it appoints another process; see
 * `sequencer_placement.ts`.
 *
 * The sequencer's stream defines the order. It carries the sequencer's own messages, and between
 * them positions that order the others' messages: ⟨p, n⟩ means "next come p's segments up to n".
 *
 * ```text
 * sequencer:
 *   to multicast m:       send m to all on FIFO links
 *   on receipt of m of p: hold m back
 *   at the end of a turn: for each p with unsequenced segments, up to segment n:
 *                         send ⟨p, n⟩ to all
 * every member, for the next entry of the sequencer's stream:
 *     a message m:        deliver m
 *     ⟨p, n⟩:             deliver p's held-back segments up to n, once all have been received
 * ```
 *
 * Positions refer to sequence numbers, so a duplicate isn't sequenced twice, and a lost
 * acknowledgement can't change the order.
 *
 * If members may fail, including the sequencer, a message is delivered only once it and its
 * position are safe: every quorum contains a member that has them. The survivors then deliver it
 * too, so delivery is uniform. That costs one more hop in groups of more than four. With fixed
 * membership no process waits for this, so a process that crashes may have delivered messages that
 * no other will.
 *
 * Sending each message through the sequencer (method PB) would make all of the group's bytes leave
 * one process N - 1 times, and need point-to-point streams. A position takes 8 bytes, and covers
 * everything that arrived in one turn. Separate sequence-number messages would need a second set of
 * gaps, timeouts and acknowledgements.
 */

import { assert } from "../../../base/assert.ts";
import type { ProcessId } from "../../../base/process.ts";
import { ORDER_COVERAGE } from "../coverage.ts";
import { SegmentKind } from "../frame.ts";
import { positionCount, processAt, seqAt, writePositions } from "../positions.ts";
import { type HeldSegment, SegmentQueue } from "./holdback_queue.ts";
import type { Ordering, OrderingContext, WaitReason } from "./ordering.ts";
import type { SequencerPlacement } from "./sequencer_placement.ts";

/** Delivers in the order in which the sequencer received the segments. */
export class SequencerOrdering implements Ordering {
  readonly #context: OrderingContext;
  readonly #placement: SequencerPlacement;
  readonly #holdback: readonly SegmentQueue[];
  /** At the sequencer: the last sequenced segment of each process. */
  readonly #lastSequencedSeqs: number[];
  /** For each process, a cached lower bound of its last safe segment. */
  readonly #lastSafeSeqs: number[];

  readonly time = NaN;
  readonly isUniform: boolean;

  constructor(context: OrderingContext, placement: SequencerPlacement) {
    const { size, holdbackLimit, hasViewChanges } = context;
    this.#context = context;
    this.#placement = placement;
    this.#holdback = Array.from({ length: size }, () => new SegmentQueue(holdbackLimit));
    this.#lastSequencedSeqs = new Array(size).fill(0);
    this.#lastSafeSeqs = new Array(size).fill(hasViewChanges ? 0 : Infinity);
    this.isUniform = hasViewChanges;
  }

  get isWritable(): boolean {
    // Half of the queue is reserved for the fragments of the next message.
    return this.freeSlots > this.#context.holdbackLimit / 2;
  }

  get freeSlots(): number {
    return this.#holdback[this.#context.self]!.freeSlots;
  }

  multicast(kind: number, payload: Uint8Array): void {
    const { self, transport } = this.#context;
    this.#holdback[self]!.push(transport.multicast(0, kind, payload), 0, kind, payload);
  }

  hasRoom(sender: ProcessId): boolean {
    return this.#holdback[sender]!.freeSlots > 0;
  }

  accept(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void {
    this.#holdback[sender]!.push(seq, time, kind, payload);
    if (kind === SegmentKind.order) this.#placement.receive(sender, payload);
  }

  advance(): void {
    const { isSequencing: wasSequencing, isPending } = this.#placement;
    if (wasSequencing) this.#assignPositions();
    if (isPending) this.#multicastPlacement();
    this.#deliverSequenced();
    if (!wasSequencing && this.#placement.isSequencing) this.advance();
  }

  listHeld(): HeldSegment[] {
    return this.#holdback.flatMap((queue, sender) => queue.list(sender));
  }

  collectAwaited(awaited: ProcessId[], reasons?: WaitReason[]): void {
    const { sequencer } = this.#placement;
    const sequencerQueue = this.#holdback[sequencer]!;
    if (sequencerQueue.count === 0) {
      if (this.#holdback.some(({ count }) => count > 0)) {
        awaited.push(sequencer);
        reasons?.push("position");
      }
      return;
    }
    this.#collectUnacknowledged(sequencer, sequencerQueue.seq, awaited, reasons);
    if (sequencerQueue.kind !== SegmentKind.order) return;
    for (let i = 0; i < positionCount(sequencerQueue.payload); i++) {
      const p = processAt(sequencerQueue.payload, i);
      if (p === sequencer) continue; // A code of the placement, not a position.
      const seq = seqAt(sequencerQueue.payload, i);
      const isReceived = this.#holdback[p]!.lastSeq >= seq;
      if (isReceived) this.#collectUnacknowledged(p, seq, awaited, reasons);
      else if (p !== this.#context.self) {
        awaited.push(p);
        reasons?.push("message");
      }
    }
  }

  /**
   * All survivors have the same segments at this point, so they deliver the same sequence: first
   * the sequenced segments, stopping at the first one that no survivor has, and then the rest,
   * sender by sender.
   */
  flush(): void {
    this.#lastSafeSeqs.fill(Infinity);
    this.#deliverSequenced();
    for (const [p, queue] of this.#holdback.entries()) {
      if (p !== this.#placement.sequencer) this.#deliverUpTo(p, queue.lastSeq);
    }
  }

  /** At the sequencer: assigns positions to all received segments. */
  #assignPositions(): void {
    const { transport, positionLimit } = this.#context;
    for (let positions = this.#unsequencedPositions(); positions.length > 0;) {
      const batch = positions.slice(0, positionLimit);
      if (transport.freeSlots <= 0) return; // The send queue is full, because a member isn't sending acknowledgements.
      this.multicast(SegmentKind.order, writePositions(batch));
      for (const [p, seq] of batch) {
        assert(seq > this.#lastSequencedSeqs[p]!, "a segment is sequenced only once");
        this.#lastSequencedSeqs[p] = seq;
      }
      positions = positions.slice(positionLimit);
    }
  }

  /** Multicasts this process's report, or its appointment, as far as the queues have room. */
  #multicastPlacement(): void {
    // If the send queue has room, `#assignPositions` has left nothing unsequenced.
    while (this.#context.transport.freeSlots > 0 && this.freeSlots > 0) {
      assert(
        !this.#placement.isSequencing || this.#unsequencedPositions().length === 0,
        "the sequencer orders all that it holds before it hands over",
      );
      const payload = this.#placement.takeSegment(this.isUniform);
      if (payload === null) return;
      this.multicast(SegmentKind.order, payload);
    }
  }

  /** Returns the last segment of each process that has unsequenced segments. */
  #unsequencedPositions(): [ProcessId, number][] {
    const { self, size } = this.#context;
    const positions: [ProcessId, number][] = [];
    for (let p = 0; p < size; p++) {
      const { count, lastSeq } = this.#holdback[p]!;
      if (p !== self && count > 0 && lastSeq !== this.#lastSequencedSeqs[p]) {
        positions.push([p, lastSeq]);
      }
    }
    return positions;
  }

  /** Follows the sequencer's stream, as far as its segments have been received and are safe. */
  #deliverSequenced(): void {
    const { sink } = this.#context;
    while (!sink.isBudgetSpent) {
      const { sequencer } = this.#placement;
      const sequencerQueue = this.#holdback[sequencer]!;
      if (sequencerQueue.count === 0 || !this.#isSafe(sequencer, sequencerQueue.seq)) return;
      const { kind, payload } = sequencerQueue;
      if (kind === SegmentKind.order) {
        if (!this.#deliverPositions(payload)) {
          ORDER_COVERAGE.sequencer.waitedForMessage.hit();
          return;
        }
        sequencerQueue.pop();
        this.#placement.follow(payload);
      } else {
        sequencerQueue.pop();
        sink.deliverSegment(sequencer, kind, payload);
      }
    }
  }

  /**
   * Delivers the segments that the positions refer to, in order. Returns whether all of them were
   * delivered.
   */
  #deliverPositions(payload: Uint8Array): boolean {
    for (let i = 0; i < positionCount(payload); i++) {
      const p = processAt(payload, i);
      // The sequencer's own messages need no position, so that is a code of the placement.
      if (p === this.#placement.sequencer) continue;
      if (!this.#deliverUpTo(p, seqAt(payload, i))) return false;
    }
    return true;
  }

  /** Delivers p's held-back segments up to `seq`. Returns whether all of them were delivered. */
  #deliverUpTo(p: ProcessId, seq: number): boolean {
    const queue = this.#holdback[p]!;
    while (queue.count > 0 && queue.seq <= seq) {
      if (this.#context.sink.isBudgetSpent || !this.#isSafe(p, queue.seq)) return false;
      const { kind, payload } = queue;
      queue.pop();
      // An `order` segment from any process but the sequencer is part of a report.
      if (kind !== SegmentKind.order) this.#context.sink.deliverSegment(p, kind, payload);
    }
    return queue.lastSeq >= seq;
  }

  /** Whether the survivors of any failure will have this segment of p. */
  #isSafe(p: ProcessId, seq: number): boolean {
    if (seq > this.#lastSafeSeqs[p]!) {
      this.#lastSafeSeqs[p] = this.#context.ackMatrix.lastSafeSeq(p);
    }
    return seq <= this.#lastSafeSeqs[p]!;
  }

  /** If the segment isn't safe yet, appends to `awaited` the members that may be missing it. */
  #collectUnacknowledged(
    p: ProcessId,
    seq: number,
    awaited: ProcessId[],
    reasons?: WaitReason[],
  ): void {
    if (this.#isSafe(p, seq)) return;
    const { self, size, ackMatrix } = this.#context;
    for (let q = 0; q < size; q++) {
      if (q === self || ackMatrix.has(q, p, seq)) continue;
      awaited.push(q);
      reasons?.push("ack");
    }
  }
}
