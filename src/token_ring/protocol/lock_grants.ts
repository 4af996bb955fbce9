/**
 * The lock at one node: its queue of requests, the current grant, and the lease that limits the
 * grant.
 *
 * A grant needs the token, and enough remaining lease to warn the lock's user before it expires.
 * After that, the grant depends only on the lease, not on the token.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import { Lease } from "./lease.ts";
import { fencingNumber, GRANTS_PER_EPOCH, type Token } from "./messages.ts";
import type { LockRequestId, TokenRingOutbox } from "./outbox.ts";
import type { TokenRingOptions } from "./ring_options.ts";

/**
 * The requests waiting at one node, in FIFO order. All requests that are waiting when the token
 * arrives are served before the token is passed on.
 */
export class LockQueue {
  #waiting: { readonly request: LockRequestId; readonly isGuarded: boolean }[] = [];
  /** How many requests must still be served before the token is passed on. */
  #dueCount = 0;

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  get size(): number {
    return this.#waiting.length;
  }

  /**
   * The next request to serve during this visit of the token; null if the token may be passed on.
   */
  get next(): LockRequestId | null {
    return this.#dueCount > 0 ? this.#waiting[0]!.request : null;
  }

  /** Whether the first request is for a command, which a guard kills before the lease expires. */
  get isNextGuarded(): boolean {
    return this.#waiting[0]?.isGuarded ?? false;
  }

  add(request: LockRequestId, isGuarded = true): void {
    this.#waiting.push({ request, isGuarded });
  }

  remove(request: LockRequestId): void {
    const index = this.#waiting.findIndex((entry) => entry.request === request);
    if (index < 0) return;
    this.#waiting.splice(index, 1);
    if (index >= this.#dueCount) return;
    RING_COVERAGE_POINTS.withdrawnWhenDue.hit();
    this.#dueCount--;
  }

  /** Schedules all waiting requests for this visit of the token. */
  scheduleAll(): void {
    this.#dueCount = this.#waiting.length;
  }

  /** Removes and returns the next request. */
  take(): LockRequestId {
    this.#dueCount--;
    return this.#waiting.shift()!.request;
  }

  clear(): void {
    this.#waiting = [];
    this.#dueCount = 0;
  }
}

interface Grant {
  readonly request: LockRequestId;
  readonly epoch: number;
  readonly fence: number;
  readonly isGuarded: boolean;
}

/** Grants the lock to one request at a time. */
export class LockGrants {
  readonly #outbox: TokenRingOutbox;
  readonly #minRemainingLeaseMs: () => Millis;
  readonly #lease: Lease;
  readonly queue = new LockQueue();
  #grant: Grant | null = null;

  /** @param minRemainingLeaseMs Returns the remaining lease that a grant needs. */
  constructor(
    { size, leaseMs }: TokenRingOptions,
    outbox: TokenRingOutbox,
    minRemainingLeaseMs: () => Millis,
  ) {
    this.#outbox = outbox;
    this.#minRemainingLeaseMs = minRemainingLeaseMs;
    this.#lease = new Lease(leaseMs, size);
  }

  /** When the current grant's lease expires; Infinity without a grant. */
  get deadline(): Millis {
    return this.#grant === null ? Infinity : this.#lease.expiresAt(this.#grant.epoch);
  }

  /** Whether the lock is held here. */
  get isInUse(): boolean {
    return this.#grant !== null;
  }

  /** Whether the lock is held here by a user who can use the lease until it expires. */
  get isHeldUnguarded(): boolean {
    return this.#grant?.isGuarded === false;
  }

  /** Whether the lock is free and a request must be granted before the token is passed on. */
  get isGrantDue(): boolean {
    return this.#grant === null && this.queue.next !== null;
  }

  /** Whether the token must stay here for now. */
  get needsToken(): boolean {
    return this.#grant !== null || this.queue.next !== null;
  }

  /** Whether a request is waiting, for this visit of the token or the next. */
  get hasWaitingRequests(): boolean {
    return !this.queue.isEmpty;
  }

  /** The current grant's fencing number; null without a grant. */
  get fence(): number | null {
    return this.#grant?.fence ?? null;
  }

  /**
   * Releases the lock if the request holds it, and otherwise cancels the request.
   *
   * @returns whether the request held the lock.
   */
  release(request: LockRequestId): boolean {
    const wasHolder = this.#grant?.request === request;
    if (wasHolder) this.#grant = null;
    else this.queue.remove(request);
    return wasHolder;
  }

  /** Returns whether enough lease is left for a grant. */
  mayGrant({ epoch }: Token, now: Millis): boolean {
    return this.#lease.expiresAt(epoch) - now >= this.#minRemainingLeaseMs();
  }

  /**
   * Returns whether the next request runs a command, and the lease is older than the current series
   * of renewals. The rest of such a lease may be too short for the command to survive an outage.
   */
  needsNewerLease(renewingSince: Millis): boolean {
    return this.queue.isNextGuarded && !this.#lease.isRenewedSince(renewingSince);
  }

  /**
   * Grants the next request. Requires `isGrantDue` and `mayGrant`.
   *
   * @returns the token with its grant count incremented.
   */
  grant(token: Token): Token {
    const { epoch } = token;
    const updatedToken = { ...token, grants: token.grants + 1 };
    assert(this.#grant === null, "a node grants the lock to one request at a time");
    assert(this.#lease.expiresAt(epoch) > -Infinity, "a grant has a lease for its token's epoch");
    assert(updatedToken.grants < GRANTS_PER_EPOCH, "a fencing number stays within its epoch");
    const isGuarded = this.queue.isNextGuarded;
    const request = this.queue.take();
    const fence = fencingNumber(updatedToken);
    this.#grant = { request, epoch, fence, isGuarded };
    this.#outbox.granted(request, fence, this.#lease.expiresAt(epoch));
    return updatedToken;
  }

  /** Records a node's support for this epoch's token, in reply to a request sent at `sentAt`. */
  recordSupport(epoch: number, node: ProcessId, sentAt: Millis): void {
    const isExtended = this.#lease.recordSupport(epoch, node, sentAt);
    if (isExtended && this.#grant?.epoch === epoch) {
      this.#outbox.extended(this.#grant.request, this.#lease.expiresAt(epoch));
    }
  }

  /**
   * Shortens the lease by the time that the machine was suspended, which the clock didn't count.
   */
  subtractSleep(sleptMs: Millis, now: Millis): void {
    this.#lease.subtractSleep(sleptMs, now);
  }

  /** Revokes the current grant if its lease has expired. */
  revokeIfExpired(now: Millis): void {
    if (this.#grant === null || now < this.deadline) return;
    RING_COVERAGE_POINTS.leaseExpired.hit();
    const { request } = this.#grant;
    this.#grant = null;
    this.#outbox.lost(request);
  }

  /** Drops all requests, the grant and the lease, because the node is leaving. */
  clear(): void {
    this.queue.clear();
    this.#grant = null;
    this.#lease.release();
  }
}
