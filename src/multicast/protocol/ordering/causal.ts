/**
 * Causal order by vector clocks (CBCAST: Birman, Schiper and Stephenson 1991, "Lightweight Causal
 * and Atomic Group Multicast", section 5). A message is delivered after all messages that its
 * sender had delivered or multicast before it.
 *
 * ```text
 * V[p]:                    the last segment of p that this process has delivered
 * to multicast m:          send the entries of V that changed since they were last sent, then m,
 *                          to all on FIFO links; deliver m; V[self] := seq(m)
 * on receipt of V' from p: deliver nothing more from p until V[q] >= V'[q] for all q in V'
 * on receipt of m from p:  deliver m; V[p] := seq(m)
 * ```
 *
 * The vector is sent as a separate segment with only the changed entries, and applies to all later
 * segments of the stream. FIFO links make that sufficient (Singhal and Kshemkalyani 1992). So
 * messages that are multicast with no delivery in between share one vector.
 *
 * The paper puts a full vector in each message, which in a group of twenty is longer than a short
 * message. A delta in each message would add a length field to every segment of every order.
 */

import type { ProcessId } from "../../../base/process.ts";
import { ORDER_COVERAGE } from "../coverage.ts";
import { SegmentKind } from "../frame.ts";
import { positionCount, processAt, seqAt, writePositions } from "../positions.ts";
import { type HeldSegment, SegmentQueue } from "./holdback_queue.ts";
import { VectorClock } from "./logical_clocks.ts";
import type { Ordering, OrderingContext, WaitReason } from "./ordering.ts";

export class CausalOrdering implements Ordering {
  readonly #context: OrderingContext;
  readonly #clock: VectorClock;
  /** The clock as last sent to the others. */
  readonly #sentClock: VectorClock;
  readonly #holdback: readonly SegmentQueue[];

  readonly time = NaN;
  readonly isUniform = false;
  readonly isWritable = true;
  readonly freeSlots = Infinity;

  constructor(context: OrderingContext) {
    const { size, holdbackLimit } = context;
    this.#context = context;
    this.#clock = new VectorClock(size);
    this.#sentClock = new VectorClock(size);
    this.#holdback = Array.from({ length: size }, () => new SegmentQueue(holdbackLimit));
  }

  multicast(kind: number, payload: Uint8Array): void {
    const { self, transport, sink } = this.#context;
    this.#sendClock();
    this.#clock.advance(self, transport.multicast(0, kind, payload));
    sink.deliverSegment(self, kind, payload);
  }

  hasRoom(sender: ProcessId): boolean {
    return this.#holdback[sender]!.freeSlots > 0;
  }

  accept(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void {
    this.#holdback[sender]!.push(seq, time, kind, payload);
  }

  advance(): void {
    // A segment may depend on one from a process later in the loop, so repeat until nothing
    // changes.
    for (let hasProgressed = true; hasProgressed;) {
      hasProgressed = false;
      for (let p = 0; p < this.#holdback.length; p++) {
        if (this.#deliverFrom(p)) hasProgressed = true;
      }
    }
  }

  /** Segments that remain held back depend on a message that no survivor has, and are dropped. */
  flush(): void {
    this.advance();
  }

  listHeld(): HeldSegment[] {
    return this.#holdback.flatMap((queue, sender) => queue.list(sender));
  }

  collectAwaited(awaited: ProcessId[], reasons?: WaitReason[]): void {
    for (const queue of this.#holdback) {
      if (queue.count === 0 || queue.kind !== SegmentKind.order) continue;
      for (let i = 0; i < positionCount(queue.payload); i++) {
        const q = processAt(queue.payload, i);
        if (q === this.#context.self || this.#isPositionDelivered(queue.payload, i)) continue;
        // If segments from q are held back too, then q's stream is itself blocked by another
        // process.
        if (this.#holdback[q]!.count > 0 || awaited.includes(q)) continue;
        awaited.push(q);
        reasons?.push("message");
      }
    }
  }

  /** Sends the clock entries that have changed since they were last sent. */
  #sendClock(): void {
    const { self, size, transport, positionLimit } = this.#context;
    const changedEntries: [ProcessId, number][] = [];
    for (let q = 0; q < size; q++) {
      const seq = this.#clock.at(q);
      if (q === self || this.#sentClock.covers(q, seq)) continue;
      changedEntries.push([q, seq]);
      this.#sentClock.advance(q, seq);
    }
    if (changedEntries.length > positionLimit) ORDER_COVERAGE.causal.clockSplit.hit();
    for (let i = 0; i < changedEntries.length; i += positionLimit) {
      const payload = writePositions(changedEntries.slice(i, i + positionLimit));
      this.#clock.advance(self, transport.multicast(0, SegmentKind.order, payload));
    }
  }

  /**
   * Delivers p's segments, stopping at the first one that has a missing causal predecessor. Returns
   * whether any segment was delivered.
   */
  #deliverFrom(p: ProcessId): boolean {
    const queue = this.#holdback[p]!;
    const countBefore = queue.count;
    while (queue.count > 0 && !this.#context.sink.isBudgetSpent) {
      const { seq, kind, payload } = queue;
      if (kind === SegmentKind.order && !this.#areAllPositionsDelivered(payload)) {
        ORDER_COVERAGE.causal.waitedForPredecessor.hit();
        break;
      }
      queue.pop();
      this.#clock.advance(p, seq);
      if (kind !== SegmentKind.order) this.#context.sink.deliverSegment(p, kind, payload);
    }
    return queue.count < countBefore;
  }

  #areAllPositionsDelivered(payload: Uint8Array): boolean {
    for (let i = 0; i < positionCount(payload); i++) {
      if (!this.#isPositionDelivered(payload, i)) return false;
    }
    return true;
  }

  #isPositionDelivered(payload: Uint8Array, i: number): boolean {
    return this.#clock.covers(processAt(payload, i), seqAt(payload, i));
  }
}
