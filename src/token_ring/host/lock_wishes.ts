/**
 * The lock requests at one node: who made them, and what they are told.
 *
 * @module
 */

import type { NewsQueue } from "../../core/host/news_queue.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { LockRequest } from "../protocol/outbox.ts";
import type { LockListener } from "./ring_lock.ts";

/** A lock request. */
interface Wish {
  readonly listener: LockListener;
  readonly since: Millis;
  /** The fencing number, once granted. */
  fence: number | null;
}

/** All that wait for the lock or have it. */
export class LockWishes {
  readonly #news: NewsQueue;
  readonly #wishes = new Map<LockRequest, Wish>();
  #last: LockRequest = 0;

  /** How many have got the lock, and how long they had waited in all. */
  readonly counts = { grants: 0, waitedMs: 0 };

  /** @param news Tells them, in its own time. */
  constructor(news: NewsQueue) {
    this.#news = news;
  }

  /** Whether nobody waits or has the lock. */
  get isEmpty(): boolean {
    return this.#wishes.size === 0;
  }

  /** How many wait. */
  get waiting(): number {
    return [...this.#wishes.values()].filter(({ fence }) => fence === null).length;
  }

  /** Whether somebody has the lock. */
  get isGranted(): boolean {
    return this.#wishes.values().some(({ fence }) => fence !== null);
  }

  /** Somebody asks for the lock. */
  add(listener: LockListener): LockRequest {
    this.#wishes.set(++this.#last, { listener, since: performance.now(), fence: null });
    return this.#last;
  }

  /** Whether somebody still waits by this request. */
  isWaiting(request: LockRequest): boolean {
    return this.#wishes.get(request)?.fence === null;
  }

  /** It is over. Returns whether it had the lock; null if it was over already. */
  end(request: LockRequest): boolean | null {
    const wish = this.#wishes.get(request);
    this.#wishes.delete(request);
    return wish === undefined ? null : wish.fence !== null;
  }

  /** All are over: the node ends. */
  endAll(): void {
    for (const request of this.#wishes.keys()) this.lost(request, "the node is stopping");
  }

  granted(request: LockRequest, fence: number, until: Millis, node: string): void {
    const wish = this.#wishes.get(request);
    if (wish === undefined) return;
    wish.fence = fence;
    this.counts.grants++;
    this.counts.waitedMs += performance.now() - wish.since;
    this.#news.add(() => wish.listener.granted(fence, until));
    this.busy(node, fence);
  }

  extended(request: LockRequest, until: Millis): void {
    const wish = this.#wishes.get(request);
    if (wish !== undefined) this.#news.add(() => wish.listener.extended(until));
  }

  lost(request: LockRequest, reason: string): void {
    const listener = this.#wishes.get(request)?.listener;
    this.#wishes.delete(request);
    if (listener) this.#news.add(() => listener.lost(reason));
  }

  /** Tells those who wait that somebody else has the lock. */
  busy(holder: string, fence: number): void {
    for (const wish of this.#wishes.values()) {
      if (wish.fence === null) this.#news.add(() => wish.listener.busy(holder, fence));
    }
  }

  quorum(hasQuorum: boolean, reached: number, machines: number, waitsFor?: string): void {
    for (const { listener } of this.#wishes.values()) {
      this.#news.add(() => listener.quorum(hasQuorum, reached, machines, waitsFor));
    }
  }
}
