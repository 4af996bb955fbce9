/**
 * A member's requests for snapshots of its program. One is pending at a time. An unusable answer
 * suspends them, so that a broken program isn't asked in a loop, and the snapshot stays owed.
 *
 * `logBytes` is any count that grows with the size of the delivered messages.
 */

import { assert } from "../../base/assert.ts";

export class SnapshotRequests<Request extends object> {
  readonly #overdueBytes: number;
  #pending: Request | null = null;
  #isSuspended = false;
  /** `logBytes` when the owed snapshot was first requested; Infinity if none is owed. */
  #firstRequestBytes = Infinity;

  /** @param overdueBytes How much the log may grow while a snapshot is owed. */
  constructor(overdueBytes: number) {
    this.#overdueBytes = overdueBytes;
  }

  /** The request that the program has yet to answer. */
  get pending(): Request | null {
    return this.#pending;
  }

  get mayRequest(): boolean {
    return this.#pending === null && !this.#isSuspended;
  }

  /** Whether a request has had no usable answer yet. */
  get isOwed(): boolean {
    return this.#firstRequestBytes < Infinity;
  }

  isOverdue(logBytes: number): boolean {
    return logBytes - this.#firstRequestBytes >= this.#overdueBytes;
  }

  add(request: Request, logBytes: number): void {
    // An answer doesn't name its request, so it would be stored under the wrong position.
    assert(this.#pending === null, "at most one snapshot request is pending");
    this.#pending = request;
    this.#firstRequestBytes = Math.min(this.#firstRequestBytes, logBytes);
  }

  /**
   * Records a usable answer, and returns its request.
   *
   * @throws {Error} No snapshot was requested.
   */
  accept(): Request {
    const request = this.#pending;
    if (request === null) throw new Error("no snapshot was wanted");
    this.#pending = null;
    this.#firstRequestBytes = Infinity;
    return request;
  }

  /** Records an unusable answer. Returns whether a snapshot had been requested. */
  reject(): boolean {
    if (this.#pending === null) return false;
    this.#pending = null;
    this.#isSuspended = true;
    return true;
  }

  resume(): void {
    this.#isSuspended = false;
  }

  /** Must be called when `logBytes` may have fallen, because another log has replaced this one. */
  rebase(logBytes: number): void {
    if (!this.isOwed) return;
    this.#firstRequestBytes = Math.min(this.#firstRequestBytes, logBytes);
  }
}
