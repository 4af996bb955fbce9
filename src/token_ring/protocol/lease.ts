/**
 * The holder's side of a lease: the time until which a majority has promised not to vote for
 * another epoch. A node's promise is called its support.
 *
 * Each reply to a lease request (`renew`) echoes the request's send time, on the holder's clock.
 * The support starts when the request arrives, which is later, so with equal clock rates the lease
 * expires before the support. The lease is shortened by a fifth to allow for clock drift.
 *
 * Supporters make no such allowance, so they can be of any release. Time that a machine spends
 * asleep counts against a lease that it holds, but not against one that it supports.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { majoritySize, safeLeaseMs } from "./ring_options.ts";

/** Tracks the lease for one epoch, and one block of fencing numbers, at a time. */
export class Lease {
  readonly #durationMs: Millis;
  readonly #majority: number;
  /**
   * For each node, the send time of the latest request that it replied to; -Infinity before its
   * first reply.
   */
  readonly #ackedRequestSentAt: Float64Array;
  #epoch = 0;
  #expiresAt: Millis = -Infinity;
  /** Replies to requests sent before this time don't count. */
  #minRequestSentAt: Millis = -Infinity;

  constructor(leaseMs: Millis, nodeCount: number) {
    this.#durationMs = safeLeaseMs(leaseMs);
    this.#majority = majoritySize(nodeCount);
    this.#ackedRequestSentAt = new Float64Array(nodeCount).fill(-Infinity);
  }

  /** Returns when the lease on this epoch's token expires. */
  expiresAt(epoch: number): Millis {
    return epoch === this.#epoch ? this.#expiresAt : -Infinity;
  }

  /** Returns whether a majority has replied to a request that was sent at `since` or later. */
  isRenewedSince(since: Millis): boolean {
    return this.#expiresAt >= since + this.#durationMs;
  }

  release(): void {
    this.#epoch = 0;
    this.#expiresAt = -Infinity;
  }

  /**
   * Shortens the lease by the time that the machine was suspended, which the clock didn't count.
   */
  subtractSleep(sleptMs: Millis, now: Millis): void {
    this.#minRequestSentAt = now;
    this.#expiresAt -= sleptMs;
    for (const [node, at] of this.#ackedRequestSentAt.entries()) {
      this.#ackedRequestSentAt[node] = at - sleptMs;
    }
  }

  /**
   * Records a node's support, in reply to a request sent at `sentAt`.
   *
   * @returns whether this extends the lease.
   */
  recordSupport(epoch: number, node: ProcessId, sentAt: Millis): boolean {
    if (epoch !== this.#epoch) {
      this.#epoch = epoch;
      this.#ackedRequestSentAt.fill(-Infinity);
      this.#expiresAt = -Infinity;
    }
    if (sentAt < this.#minRequestSentAt) {
      RING_COVERAGE_POINTS.answerFromBeforeSleep.hit();
      return false;
    }
    if (sentAt <= this.#ackedRequestSentAt[node]!) return false;
    this.#ackedRequestSentAt[node] = sentAt;
    const sortedTimes = this.#ackedRequestSentAt.toSorted();
    const expiresAt = sortedTimes[sortedTimes.length - this.#majority]! + this.#durationMs;
    if (expiresAt <= this.#expiresAt) return false;
    this.#expiresAt = expiresAt;
    return true;
  }
}
