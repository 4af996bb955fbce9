/**
 * Hold-back queues for segments that are received but not yet delivered: a FIFO queue per sender,
 * and their merge by Lamport timestamp.
 *
 * Each sender's segments arrive in FIFO order with increasing timestamps. So the merged queue needs
 * no heap: its head is the lowest of the senders' heads, and an insertion takes constant time.
 */

import type { ProcessId } from "../../../base/process.ts";
import { SegmentBuffer } from "../transport/segment_buffer.ts";

/** Segments in the order ⟨time, process⟩. */
export class HoldbackQueue {
  readonly #queues: SegmentQueue[];
  /** The timestamp of each process's first segment; Infinity if its queue is empty. */
  readonly #headTime: Float64Array;

  /** @param limit The capacity for each of the `size` processes, in segments. A power of two. */
  constructor(size: number, limit: number) {
    this.#queues = Array.from({ length: size }, () => new SegmentQueue(limit));
    this.#headTime = new Float64Array(size).fill(Infinity);
  }

  /** A read-only view of `sender`'s queue. */
  of(sender: ProcessId): Omit<SegmentQueue, "push" | "pop"> {
    return this.#queues[sender]!;
  }

  /** Appends `sender`'s next segment: `seq` is one more than the previous one's. */
  push(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void {
    const queue = this.#queues[sender]!;
    if (queue.count === 0) this.#headTime[sender] = time;
    queue.push(seq, time, kind, payload);
  }

  /**
   * Returns the sender of the first segment, or -1 if the queue is empty. Process numbers break
   * ties.
   */
  head(): ProcessId {
    let head = -1;
    let lowest = Infinity;
    for (let p = 0; p < this.#headTime.length; p++) {
      if (this.#headTime[p]! < lowest) {
        lowest = this.#headTime[p]!;
        head = p;
      }
    }
    return head;
  }

  /** Returns the timestamp of `sender`'s first segment, or Infinity if its queue is empty. */
  headTime(sender: ProcessId): number {
    return this.#headTime[sender]!;
  }

  /** Removes `sender`'s first segment. */
  pop(sender: ProcessId): void {
    const queue = this.#queues[sender]!;
    queue.pop();
    this.#headTime[sender] = queue.count === 0 ? Infinity : queue.time;
  }
}

/**
 * The hard capacity. It is never reached, even when a flush adds a view's last segments in one
 * batch.
 */
const MAX_HELD = 2 ** 20;

/**
 * A FIFO queue that allocates no object per segment. The head's getters require a non-empty queue.
 */
export class SegmentQueue {
  readonly #limit: number;
  readonly #ring: SegmentBuffer;
  /** The queue holds the segments `#first` to `#first + #count - 1`. */
  #first = 1;
  #count = 0;

  /** @param limit The capacity, in segments. */
  constructor(limit: number) {
    this.#limit = limit;
    this.#ring = new SegmentBuffer(MAX_HELD);
  }

  get count(): number {
    return this.#count;
  }

  /** The number of free slots. */
  get room(): number {
    return this.#limit - this.#count;
  }

  /** The head's sequence number. */
  get seq(): number {
    return this.#first;
  }

  get lastSeq(): number {
    return this.#first + this.#count - 1;
  }

  /** The head's Lamport timestamp. */
  get time(): number {
    return this.#ring.timeAt(this.#first);
  }

  get kind(): number {
    return this.#ring.kindAt(this.#first);
  }

  get payload(): Uint8Array {
    return this.#ring.payloadAt(this.#first);
  }

  /** Appends a segment: `seq` is one more than the previous one's. There must be room. */
  push(seq: number, time: number, kind: number, payload: Uint8Array): void {
    if (this.#count === 0) this.#first = seq;
    this.#ring.put(this.#first, seq, time, kind, payload);
    this.#count++;
  }

  pop(): void {
    this.#ring.drop(this.#first);
    this.#first++;
    this.#count--;
  }
}
