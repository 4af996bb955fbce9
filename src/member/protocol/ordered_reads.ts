/**
 * Linearizable reads in a group without a disk. A read multicasts a barrier, and may be answered
 * once that is delivered.
 *
 * A message that any member had delivered before the read was requested precedes the barrier,
 * because the order is total and uniform. A member that has been excluded delivers nothing, its own
 * barrier included, so no clock is involved.
 */

import { encodeBarrier } from "./program_message.ts";

/** Reads count from 1. Invariant: `#readableCount <= #sentCount <= #requestedCount`. */
export class OrderedReads {
  #requestedCount = 0;
  /** The reads that the latest barrier covers. */
  #sentCount = 0;
  #readableCount = 0;

  /** One barrier is in flight at a time, so the reads that arrive meanwhile share the next one. */
  get isDue(): boolean {
    return this.#sentCount === this.#readableCount && this.#requestedCount > this.#sentCount;
  }

  request(): void {
    this.#requestedCount++;
  }

  /** Returns a barrier for all reads so far. The caller must multicast it. */
  take(): Uint8Array {
    this.#sentCount = this.#requestedCount;
    return encodeBarrier(this.#sentCount);
  }

  /**
   * Must be called in each new view. The group may have delivered the barrier in this member's
   * absence, and a state transfer doesn't include it.
   */
  rewind(): void {
    this.#sentCount = this.#readableCount;
  }

  /** Handles the delivery of an own barrier. Returns whether it makes more reads answerable. */
  deliver(count: number): boolean {
    if (count <= this.#readableCount || count > this.#requestedCount) return false;
    this.#readableCount = count;
    this.#sentCount = Math.max(this.#sentCount, count);
    return true;
  }
}
