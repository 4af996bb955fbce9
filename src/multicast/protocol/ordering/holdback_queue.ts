/**
 * Hold-back queues for segments that are received but not yet delivered: a FIFO queue per sender,
 * and a queue that merges them by Lamport timestamp.
 *
 * Each sender's segments arrive in FIFO order with increasing timestamps. So the merged queue needs
 * no heap: its head is the earliest of the per-sender heads, and an insertion takes constant time.
 */

import { assert } from "../../../base/assert.ts";
import type { ProcessId } from "../../../base/process.ts";
import { SegmentBuffer } from "../transport/segment_buffer.ts";

/** A segment that has been received, but not delivered. */
export interface HeldSegment {
  readonly sender: ProcessId;
  readonly seq: number;
  readonly time: number;
  readonly kind: number;
}

/** Segments ordered by ⟨timestamp, sender⟩. */
export class HoldbackQueue {
  readonly #queues: SegmentQueue[];
  /** The timestamp of each process's first segment; Infinity if its queue is empty. */
  readonly #headTimes: Float64Array;

  /** @param limit The capacity per sender, in segments. A power of two. */
  constructor(groupSize: number, limit: number) {
    this.#queues = Array.from({ length: groupSize }, () => new SegmentQueue(limit));
    this.#headTimes = new Float64Array(groupSize).fill(Infinity);
  }

  /** A read-only view of `sender`'s queue. */
  queueOf(sender: ProcessId): Omit<SegmentQueue, "push" | "pop"> {
    return this.#queues[sender]!;
  }

  /** Appends `sender`'s next segment: `seq` is one more than the previous one's. */
  push(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void {
    const queue = this.#queues[sender]!;
    if (queue.count === 0) this.#headTimes[sender] = time;
    queue.push(seq, time, kind, payload);
  }

  /**
   * Returns the sender of the first segment, or -1 if the queue is empty. Process numbers break
   * ties.
   */
  head(): ProcessId {
    let headSender = -1;
    let lowestTime = Infinity;
    for (let p = 0; p < this.#headTimes.length; p++) {
      if (this.#headTimes[p]! < lowestTime) {
        lowestTime = this.#headTimes[p]!;
        headSender = p;
      }
    }
    return headSender;
  }

  /** Returns the timestamp of `sender`'s first segment, or Infinity if its queue is empty. */
  headTime(sender: ProcessId): number {
    return this.#headTimes[sender]!;
  }

  /** Lists the segments by timestamp, starting with the head. */
  list(): HeldSegment[] {
    const head = this.head();
    const segments = this.#queues.flatMap((queue, sender) => queue.list(sender));
    const headIndex = segments.findIndex(({ sender }) => sender === head);
    return [...segments.splice(headIndex, 1), ...segments.sort((a, b) => a.time - b.time)];
  }

  /** Removes `sender`'s first segment. */
  pop(sender: ProcessId): void {
    const queue = this.#queues[sender]!;
    queue.pop();
    this.#headTimes[sender] = queue.count === 0 ? Infinity : queue.time;
  }
}

/**
 * The capacity of the underlying buffer. It is never reached, even when a flush adds a view's last
 * segments in one batch.
 */
const MAX_HELD_SEGMENTS = 2 ** 20;

/**
 * A FIFO queue that doesn't allocate an object per segment. The getters that describe the head
 * require a non-empty queue.
 */
export class SegmentQueue {
  readonly #limit: number;
  readonly #buffer: SegmentBuffer;
  /** The queue holds the segments `#firstSeq` to `#firstSeq + #count - 1`. */
  #firstSeq = 1;
  #count = 0;

  /** @param limit The capacity, in segments. */
  constructor(limit: number) {
    this.#limit = limit;
    this.#buffer = new SegmentBuffer(MAX_HELD_SEGMENTS);
  }

  get count(): number {
    return this.#count;
  }

  get freeSlots(): number {
    return this.#limit - this.#count;
  }

  /** The head's sequence number. */
  get seq(): number {
    return this.#firstSeq;
  }

  get lastSeq(): number {
    return this.#firstSeq + this.#count - 1;
  }

  /** The head's Lamport timestamp. */
  get time(): number {
    return this.#buffer.timeAt(this.#firstSeq);
  }

  get kind(): number {
    return this.#buffer.kindAt(this.#firstSeq);
  }

  get payload(): Uint8Array {
    return this.#buffer.payloadAt(this.#firstSeq);
  }

  /** Lists the segments, which are those of `sender`. */
  list(sender: ProcessId): HeldSegment[] {
    return Array.from({ length: this.#count }, (_, i) => {
      const seq = this.#firstSeq + i;
      return { sender, seq, time: this.#buffer.timeAt(seq), kind: this.#buffer.kindAt(seq) };
    });
  }

  /** Appends a segment: `seq` is one more than the previous one's. The queue must not be full. */
  push(seq: number, time: number, kind: number, payload: Uint8Array): void {
    if (this.#count === 0) this.#firstSeq = seq;
    assert(seq === this.lastSeq + 1, "a sender's held-back segments are consecutive");
    this.#buffer.put(this.#firstSeq, seq, time, kind, payload);
    this.#count++;
  }

  pop(): void {
    assert(this.#count > 0, "only a held-back segment is delivered");
    this.#buffer.drop(this.#firstSeq);
    this.#firstSeq++;
    this.#count--;
  }
}
