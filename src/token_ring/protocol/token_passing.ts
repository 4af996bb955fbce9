/**
 * Mutual exclusion on a token ring (Le Lann, Distributed Systems: Towards a Formal Approach, 1977).
 * One token travels from each node to its successor, and only the node that has it grants the lock.
 *
 * ```text
 * to lock:                  append the request to the queue; tell the others that this node waits
 * on receipt of the token:  keep it; the requests in the queue are now due
 * to unlock:                free the lock
 * while the token is here:
 *   admit  later requests as due, when the lock is free, none is due, and no other node waits
 *   grant  the lock to the first due request, when the lock is free
 *   pass   the token to the successor, when the lock is free and no request is due,
 *          and another node waits, or the token has been idle for a while, or this node leaves
 * ```
 *
 * Safety: there is one token, and it stays while the lock is held. Fairness: a request made after
 * the token's arrival becomes due only if no other node waits, so no node can keep the token from
 * the others. The idle time only keeps an unwanted token from spinning.
 *
 * After each input, and at `holdUntil`, the caller asks for `nextStep`, and takes it with `grant`
 * or `pass`. The algorithm assumes that nothing fails. `token_ring.ts` sends the messages, creates
 * the first token, and adds layers for failures. There, `LeaseLayer.grantAndRenew` calls `grant`.
 */

import { assert } from "../../base/assert.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import { RING_COVERAGE_POINTS } from "./coverage.ts";
import type { RingMember, Token } from "./messages.ts";
import type { LockRequest, LockRequestId } from "./outbox.ts";
import { findSuccessor } from "./ring_view.ts";

export type RingStep = "grant" | "hold" | "pass";

export class TokenPassing {
  readonly #self: ProcessId;
  readonly #idleHoldMs: Millis;
  /** Null while the token is elsewhere. */
  #token: Token | null = null;
  /** The requests that wait at this node, in FIFO order. The first `#dueCount` of them are due. */
  #queue: LockRequest[] = [];
  #dueCount = 0;
  /** The request that holds the lock at this node; null if none does. */
  #holder: LockRequest | null = null;
  /** When the token has been idle for long enough, and is passed on even if no other node waits. */
  #holdUntil: Millis = Infinity;
  #isLeaving = false;

  constructor(self: ProcessId, idleHoldMs: Millis) {
    this.#self = self;
    this.#idleHoldMs = idleHoldMs;
  }

  lock(request: LockRequest): void {
    this.#queue.push(request);
  }

  /** Takes the token. If no node wants it, it stays for `idleHoldMs`. */
  receive(token: Token, now: Millis, idleHoldMs = this.#idleHoldMs): void {
    this.#token = token;
    this.#dueCount = this.#queue.length;
    this.#holdUntil = now + idleHoldMs;
  }

  /** Frees the lock, or withdraws a waiting request. Returns whether the request held the lock. */
  unlock(id: LockRequestId, now: Millis): boolean {
    if (this.#holder?.id === id) {
      this.#holder = null;
      this.#holdUntil = now + this.#idleHoldMs;
      return true;
    }
    const index = this.#queue.findIndex((request) => request.id === id);
    if (index < 0) return false;
    this.#queue.splice(index, 1);
    if (index < this.#dueCount) {
      RING_COVERAGE_POINTS.withdrawnWhenDue.hit();
      this.#dueCount--;
    }
    return false;
  }

  /** Admits later requests if it may, and decides what to do with the token, which must be here. */
  nextStep(areOthersWaiting: boolean, now: Millis): RingStep {
    // Later requests needn't wait for the token's next visit if no other node wants it.
    if (!this.needsToken && !areOthersWaiting) this.#dueCount = this.#queue.length;
    if (this.#holder === null && this.#dueCount > 0) return "grant";
    const hasIdled = now >= this.#holdUntil;
    const mustPass = !this.needsToken && (areOthersWaiting || hasIdled || this.#isLeaving);
    return mustPass ? "pass" : "hold";
  }

  /** Gives the lock to the first due request, and returns it. The token counts the grants. */
  grant(): LockRequest {
    assert(this.#token !== null, "only the node that has the token grants the lock");
    assert(this.#holder === null, "a node grants the lock to one request at a time");
    this.#token = { ...this.#token, fence: this.#token.fence + 1 };
    this.#dueCount--;
    return this.#holder = this.#queue.shift()!;
  }

  /** The next node in the ring order that the token carries; null if this node is alone. */
  get successor(): RingMember | null {
    return findSuccessor(this.#token!.view, this.#self);
  }

  /** Gives up the token, and returns it for sending to the successor. `sequence` counts hops. */
  pass(): Token {
    assert(this.#token !== null, "only the node that has the token passes it on");
    assert(this.#holder === null, "the token stays while the lock is held");
    const token = { ...this.#token, sequence: this.#token.sequence + 1 };
    this.#token = null;
    return token;
  }

  /** Whether the lock is held or a request is due, so that the token must stay. */
  get needsToken(): boolean {
    return this.#holder !== null || this.#dueCount > 0;
  }

  /** Drops all requests, including the holder's. The lock's user must already have stopped. */
  leave(): void {
    this.#isLeaving = true;
    this.#queue = [];
    this.#dueCount = 0;
    this.#holder = null;
  }

  // --- for the layers around the algorithm

  /** Takes the lock from a holder whose lease has expired, and which must have stopped by then. */
  revoke(): void {
    this.#holder = null;
  }

  /** Updates the token that is here, or discards it. */
  replaceToken(token: Token | null): void {
    this.#token = token;
  }

  get token(): Token | null {
    return this.#token;
  }

  get queue(): readonly LockRequest[] {
    return this.#queue;
  }

  get holder(): LockRequest | null {
    return this.#holder;
  }

  get holdUntil(): Millis {
    return this.#holdUntil;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }
}
