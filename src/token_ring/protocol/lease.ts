/**
 * The holder's view of a lease: the time until which a majority votes for no other epoch.
 *
 * Each reply to `renew` echoes the request's send time, on the holder's clock. The support starts
 * when the request arrives, which is later, so with equal clock rates the lease expires before the
 * support. A fifth is subtracted to allow for clock drift.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { majoritySize, safeLeaseMs } from "./ring_options.ts";

/** The lease on at most one epoch's token. */
export class Lease {
  readonly #durationMs: Millis;
  readonly #majority: number;
  /** For each node, the send time of the last request it answered; -Infinity before the first. */
  readonly #supportedAt: Float64Array;
  #epoch = 0;
  #expiresAt: Millis = -Infinity;
  /** Replies to requests sent before this time don't count. */
  #notBefore: Millis = -Infinity;

  constructor(leaseMs: Millis, nodes: number) {
    this.#durationMs = safeLeaseMs(leaseMs);
    this.#majority = majoritySize(nodes);
    this.#supportedAt = new Float64Array(nodes).fill(-Infinity);
  }

  /** Returns when the lease on this epoch's token expires. */
  expiresAt(epoch: number): Millis {
    return epoch === this.#epoch ? this.#expiresAt : -Infinity;
  }

  release(): void {
    this.#epoch = 0;
  }

  /** Shortens the lease by a suspension that the clock didn't count. */
  subtractSleep(sleptMs: Millis, now: Millis): void {
    this.#notBefore = now;
    this.#expiresAt -= sleptMs;
    for (const [node, at] of this.#supportedAt.entries()) this.#supportedAt[node] = at - sleptMs;
  }

  /**
   * Records a node's support, in reply to a request sent at `sentAt`.
   *
   * @returns whether this extends the lease.
   */
  recordSupport(epoch: number, node: ProcessId, sentAt: Millis): boolean {
    if (epoch !== this.#epoch) {
      this.#epoch = epoch;
      this.#supportedAt.fill(-Infinity);
      this.#expiresAt = -Infinity;
    }
    if (sentAt < this.#notBefore) {
      RING_COVERAGE_POINTS.answerFromBeforeSleep.hit();
      return false;
    }
    if (sentAt <= this.#supportedAt[node]!) return false;
    this.#supportedAt[node] = sentAt;
    const sortedTimes = this.#supportedAt.toSorted();
    const expiresAt = sortedTimes[sortedTimes.length - this.#majority]! + this.#durationMs;
    if (expiresAt <= this.#expiresAt) return false;
    this.#expiresAt = expiresAt;
    return true;
  }
}
