/**
 * The queue of the messages that this process sends. A message is *waiting* until it is handed to
 * the layer below, then *in flight* until the group is known to have it, and then *settled*. When a
 * view or a group ends, the messages in flight go back to waiting, so that they are multicast again
 * in the next view or group.
 */

import { assert } from "../../base/assert.ts";

/** Replaces a settled payload, so that its memory is freed before the array is compacted. */
const SETTLED_PLACEHOLDER = new Uint8Array(0);

/** Messages are numbered from 1. Invariant: `#removedCount <= settledCount <= #takenCount <= count`. */
export class SendQueue {
  /**
   * The messages starting at number `#removedCount + 1`. Settled messages are removed in batches,
   * because each removal shifts all remaining elements.
   */
  #payloads: Uint8Array[] = [];
  #removedCount = 0;
  #settledCount = 0;
  #takenCount = 0;
  #waitingBytes = 0;

  /** The number of the latest message. */
  get count(): number {
    return this.#removedCount + this.#payloads.length;
  }

  get settledCount(): number {
    return this.#settledCount;
  }

  /** The number of messages that are waiting or in flight. */
  get unsettledCount(): number {
    return this.count - this.#settledCount;
  }

  get waitingCount(): number {
    return this.count - this.#takenCount;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Appends a waiting message and returns its number. */
  push(payload: Uint8Array): number {
    this.#waitingBytes += payload.length;
    return this.#removedCount + this.#payloads.push(payload);
  }

  /** Returns the oldest waiting message, which is now in flight. */
  take(): Uint8Array {
    assert(this.waitingCount > 0, "only a waiting message is taken");
    const payload = this.#payloads[this.#takenCount++ - this.#removedCount]!;
    this.#waitingBytes -= payload.length;
    return payload;
  }

  /** Removes the latest message, which was taken but rejected by the layer below. */
  dropRejected(): void {
    this.#payloads.pop();
    this.#takenCount--;
  }

  /** Settles the messages up to `lastSeq`. If that is beyond `count`, the numbering skips ahead. */
  settle(lastSeq: number): void {
    if (lastSeq <= this.#settledCount) return;
    const lastQueuedSeq = Math.min(lastSeq, this.count);
    while (this.#takenCount < lastQueuedSeq) this.take();
    for (let i = this.#settledCount; i < lastQueuedSeq; i++) {
      this.#payloads[i - this.#removedCount] = SETTLED_PLACEHOLDER;
    }
    this.#settledCount = lastSeq;
    this.#takenCount = Math.max(this.#takenCount, lastSeq);
    const removableCount = lastSeq - this.#removedCount;
    if (2 * removableCount < this.#payloads.length) return;
    this.#payloads.splice(0, removableCount);
    this.#removedCount = lastSeq;
  }

  /** Moves the messages in flight back to waiting. */
  rewind(): void {
    while (this.#takenCount > this.#settledCount) {
      this.#waitingBytes += this.#payloads[--this.#takenCount - this.#removedCount]!.length;
    }
  }

  /** Puts the latest settled messages back in the queue, for a group that doesn't have them. */
  requeue(payloads: readonly Uint8Array[]): void {
    if (payloads.length === 0) return;
    this.rewind();
    const unsettledPayloads = this.#payloads.slice(this.#settledCount - this.#removedCount);
    this.#payloads = [...payloads, ...unsettledPayloads];
    this.#settledCount -= payloads.length;
    this.#removedCount = this.#takenCount = this.#settledCount;
    for (const payload of payloads) this.#waitingBytes += payload.length;
  }
}
