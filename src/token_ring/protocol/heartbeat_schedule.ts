/**
 * Schedules the owner's heartbeats and lease requests. Without heartbeats the other nodes elect a
 * new owner; without a lease the lock can't be granted.
 */

import type { Millis } from "../../base/process.ts";
import type { RingTiming } from "./ring_options.ts";

export class HeartbeatSchedule {
  readonly #timing: RingTiming;
  #dueAt: Millis = Infinity;
  #leaseRequestedAt: Millis = -Infinity;
  /** Whether the lock has been needed here ever since the last lease request. */
  #isRenewing = false;
  #renewingSince: Millis = Infinity;
  /** When this node last sent a heartbeat or received one. */
  #lastHeartbeatAt: Millis = -Infinity;

  constructor(timing: RingTiming) {
    this.#timing = timing;
  }

  /** When the next heartbeat is due, if the token is still here. */
  get dueAt(): Millis {
    return this.#dueAt;
  }

  /**
   * Schedules the first heartbeat after the token arrives. The ring's heartbeat rate stays the same
   * however fast the token circulates.
   */
  tokenArrived(now: Millis): void {
    const dueAt = Math.max(now, this.#lastHeartbeatAt + this.#timing.heartbeatIntervalMs);
    this.#dueAt = Math.min(now + this.#timing.firstHeartbeatMs, dueAt);
  }

  /** Makes a heartbeat due immediately, to announce a change. */
  makeDue(now: Millis): void {
    this.#dueAt = now;
  }

  /**
   * Schedules a lease request, because the lock is requested or in use here.
   *
   * @param mayDefer Whether the first renewal can wait for a heartbeat interval. That saves most
   * requests while the lock changes hands quickly.
   */
  scheduleLeaseRequest(now: Millis, mayDefer = false): void {
    const { heartbeatIntervalMs, leaseRetryMs } = this.#timing;
    const retryMs = this.#renewingSince === Infinity ? 0 : leaseRetryMs;
    const intervalMs = mayDefer && !this.#isRenewing ? heartbeatIntervalMs : retryMs;
    this.#dueAt = Math.min(this.#dueAt, Math.max(now, this.#leaseRequestedAt + intervalMs));
  }

  /** Called when the lock is neither requested nor in use here. */
  stopRenewing(): void {
    this.#isRenewing = false;
  }

  /** Returns since when the lease has been requested without a gap; Infinity during a gap. */
  renewingSince(now: Millis): Millis {
    const isRecent = now <= this.#leaseRequestedAt + this.#timing.leaseGapMs;
    return this.#isRenewing || isRecent ? this.#renewingSince : Infinity;
  }

  /** Records a heartbeat sent by this node. */
  recordSent(requestsLease: boolean, now: Millis): void {
    this.#dueAt = now + this.#timing.heartbeatIntervalMs;
    this.#lastHeartbeatAt = now;
    this.#renewingSince = requestsLease ? Math.min(this.renewingSince(now), now) : Infinity;
    this.#isRenewing = requestsLease;
    if (requestsLease) this.#leaseRequestedAt = now;
  }

  /** Records a heartbeat from another node. */
  recordReceived(now: Millis): void {
    this.#lastHeartbeatAt = now;
  }
}
