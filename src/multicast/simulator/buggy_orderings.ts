/** Faulty ordering components, for the planted bugs in `order_bugs.ts`. */

import type { ProcessId } from "../../base/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { AckMatrix } from "../protocol/ack_matrix.ts";
import { SegmentKind } from "../protocol/frame.ts";
import { CausalOrdering } from "../protocol/ordering/causal.ts";
import { HoldbackQueue } from "../protocol/ordering/holdback_queue.ts";
import { LamportClock } from "../protocol/ordering/logical_clocks.ts";
import type { Ordering, OrderingContext } from "../protocol/ordering/ordering.ts";

/** Breaks ties between equal timestamps by arrival order. */
export class ArrivalOrderQueue extends HoldbackQueue {
  readonly #groupSize: number;
  /** For each sender, the arrival index of each held-back segment. */
  readonly #arrivalIndexes: number[][];
  #arrivalCount = 0;

  constructor(size: number, limit: number) {
    super(size, limit);
    this.#groupSize = size;
    this.#arrivalIndexes = Array.from({ length: size }, () => []);
  }

  override push(...segment: Parameters<HoldbackQueue["push"]>): void {
    super.push(...segment);
    const [sender] = segment;
    this.#arrivalIndexes[sender]!.push(++this.#arrivalCount);
  }

  override pop(sender: ProcessId): void {
    super.pop(sender);
    this.#arrivalIndexes[sender]!.shift();
  }

  override head(): ProcessId {
    let head = super.head();
    if (head === -1) return head;
    for (let p = 0; p < this.#groupSize; p++) {
      const isTie = this.headTime(p) === this.headTime(head);
      if (isTie && this.#arrivalIndexes[p]![0]! < this.#arrivalIndexes[head]![0]!) head = p;
    }
    return head;
  }
}

/** Never merges the clocks of other processes. */
export class UnmergedClock extends LamportClock {
  override merge(): number {
    return this.time;
  }
}

/** Reports that every member has acknowledged everything. */
export class AllAckedMatrix extends AckMatrix {
  override minCompleteTime(): number {
    return Infinity;
  }

  override lastStableSeq(): number {
    return Infinity;
  }

  override isCompleteUpTo(): boolean {
    return true;
  }

  override has(): boolean {
    return true;
  }
}

/** Applies an acknowledgement without waiting for the segments that its sender sent before it. */
export class OutOfOrderAckMatrix extends AckMatrix {
  override merge(from: ProcessId, acks: Uint32Array, _lastSentSeq: number, clock: number): boolean {
    return super.merge(from, acks, 0, clock);
  }
}

const EMPTY = new Uint8Array(0);

/** Sends vector clocks, but ignores the clocks that it receives. */
export class NoDependencyOrdering extends CausalOrdering {
  override accept(...segment: Parameters<Ordering["accept"]>): void {
    const [sender, seq, time, kind, payload] = segment;
    const isClock = kind === SegmentKind.order;
    super.accept(sender, seq, time, kind, isClock ? EMPTY : payload);
  }
}

/** Returns a context that truncates each multi-segment vector clock to its first segment. */
export function withTruncatedClocks(context: OrderingContext): OrderingContext {
  const { transport } = context;
  let lastSeq = 0;
  let lastKind = -1;
  const multicast = (time: number, kind: number, payload: Uint8Array) => {
    if (kind === SegmentKind.order && lastKind === kind) return lastSeq;
    lastSeq = transport.multicast(time, kind, payload);
    lastKind = kind;
    return lastSeq;
  };
  return { ...context, transport: withOverrides(transport, { multicast }) };
}

interface LogEntry {
  readonly sender: ProcessId;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** Delivers in arrival order, as a program does that sorts only its final log by timestamp. */
export class SortAtEndOrdering implements Ordering {
  readonly #context: OrderingContext;
  readonly #clock = new LamportClock();
  readonly #log: LogEntry[] = [];
  #deliveredCount = 0;

  readonly isUniform = true;
  readonly isWritable = true;
  readonly freeSlots = Infinity;

  constructor(context: OrderingContext) {
    this.#context = context;
  }

  get time(): number {
    return this.#clock.time;
  }

  multicast(kind: number, payload: Uint8Array): void {
    const { self, transport } = this.#context;
    transport.multicast(this.#clock.tick(), kind, payload);
    this.#log.push({ sender: self, kind, payload });
  }

  hasRoom(): boolean {
    return true; // Nothing is ever held back.
  }

  accept(sender: ProcessId, _seq: number, time: number, kind: number, payload: Uint8Array): void {
    this.#clock.merge(time);
    this.#log.push({ sender, kind, payload });
  }

  advance(): void {
    for (; this.#deliveredCount < this.#log.length; this.#deliveredCount++) {
      const { sender, kind, payload } = this.#log[this.#deliveredCount]!;
      this.#context.sink.deliverSegment(sender, kind, payload);
    }
  }

  flush(): void {
    this.advance();
  }

  listHeld(): never[] {
    return [];
  }

  collectAwaited(): void {
    // Delivery never waits for another process.
  }
}
