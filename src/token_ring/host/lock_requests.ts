/** Tracks the lock requests at one node, and notifies their listeners. */

import type { Millis } from "../../base/process.ts";
import type { CallbackQueue } from "../../os/callback_queue.ts";
import type { LockRequestId } from "../protocol/outbox.ts";
import type { QuorumReport } from "../wire/ring_control_messages.ts";
import type { LockListener } from "./ring_lock.ts";

interface RequestEntry {
  readonly listener: LockListener;
  readonly requestedAt: Millis;
  /** The fencing number, once granted. */
  fence: number | null;
}

/** All requests that are waiting for the lock or holding it. */
export class LockRequests {
  readonly #callbacks: CallbackQueue;
  readonly #entries = new Map<LockRequestId, RequestEntry>();
  #lastRequestId: LockRequestId = 0;

  /** The number of grants, and their total waiting time. */
  readonly counts = { grants: 0, waitedMs: 0 };

  /** @param callbacks Defers the calls to listeners. */
  constructor(callbacks: CallbackQueue) {
    this.#callbacks = callbacks;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  get waitingCount(): number {
    return [...this.#entries.values()].filter(({ fence }) => fence === null).length;
  }

  /** Whether a request holds the lock. */
  get isGranted(): boolean {
    return this.#entries.values().some(({ fence }) => fence !== null);
  }

  add(listener: LockListener): LockRequestId {
    this.#entries.set(++this.#lastRequestId, {
      listener,
      requestedAt: performance.now(),
      fence: null,
    });
    return this.#lastRequestId;
  }

  isWaiting(request: LockRequestId): boolean {
    return this.#entries.get(request)?.fence === null;
  }

  /** Removes a request. Returns whether it held the lock, or null if it was already removed. */
  remove(request: LockRequestId): boolean | null {
    const entry = this.#entries.get(request);
    this.#entries.delete(request);
    return entry === undefined ? null : entry.fence !== null;
  }

  /** Cancels all requests, because the node is stopping. */
  cancelAll(): void {
    for (const request of this.#entries.keys()) this.notifyLost(request, "the node is stopping");
  }

  notifyGranted(request: LockRequestId, fence: number, until: Millis, nodeName: string): void {
    const entry = this.#entries.get(request);
    if (entry === undefined) return;
    entry.fence = fence;
    this.counts.grants++;
    this.counts.waitedMs += performance.now() - entry.requestedAt;
    this.#callbacks.add(() => entry.listener.granted(fence, until));
    this.notifyBusy(nodeName, fence);
  }

  notifyExtended(request: LockRequestId, until: Millis): void {
    const entry = this.#entries.get(request);
    if (entry !== undefined) this.#callbacks.add(() => entry.listener.extended(until));
  }

  notifyLost(request: LockRequestId, reason: string): void {
    const listener = this.#entries.get(request)?.listener;
    this.#entries.delete(request);
    if (listener) this.#callbacks.add(() => listener.lost(reason));
  }

  /** Notifies the waiting requests of the current holder. */
  notifyBusy(holder: string, fence: number): void {
    for (const entry of this.#entries.values()) {
      if (entry.fence === null) this.#callbacks.add(() => entry.listener.busy(holder, fence));
    }
  }

  notifyQuorum(report: QuorumReport): void {
    for (const { listener } of this.#entries.values()) {
      this.#callbacks.add(() => listener.quorum(report));
    }
  }
}
