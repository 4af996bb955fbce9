/** Virtual time: instead of waiting, the clock jumps to the time of the next scheduled action. */

import { DueQueue } from "../../base/due_queue.ts";
import type { Millis } from "../../base/process.ts";
import { TraceHash } from "./trace_hash.ts";

/** Integer microseconds of virtual time. */
export type Micros = number;

/** A clock with scheduled actions. */
export class VirtualTime {
  readonly #queue = new DueQueue<() => void>();
  /** Actions that run once nothing else is due at the current time. */
  readonly #deferredActions: (() => void)[] = [];
  readonly #hash = new TraceHash();
  #now: Micros = 0;
  #eventCount = 0;

  /** The time since the start. */
  get nowMs(): Millis {
    return this.#now / 1000;
  }

  get now(): Micros {
    return this.#now;
  }

  /** When the next action runs; Infinity if none is scheduled. */
  get nextDue(): Micros {
    return this.#deferredActions.length > 0 ? this.#now : this.#queue.nextDueAt;
  }

  /** The number of actions run so far. */
  get events(): number {
    return this.#eventCount;
  }

  /** The hash of the times of all actions run so far, and of the values passed to `addToTrace`. */
  get traceHash(): string {
    return this.#hash.hex;
  }

  /** Runs an action after a delay, rounded to microseconds. */
  after(delayMs: Millis, action: () => void): void {
    this.#queue.push(this.#now + Math.max(0, Math.round(delayMs * 1000)), action);
  }

  /** Runs an action at `timeMs`, or now if that is in the past. */
  at(timeMs: Millis, action: () => void): void {
    this.after(timeMs - this.nowMs, action);
  }

  /** Runs an action at an exact time, which must not be in the past. */
  atMicros(at: Micros, action: () => void): void {
    this.#queue.push(at, action);
  }

  /** Runs an action after everything else that is due now, like `setImmediate`. */
  defer(action: () => void): void {
    this.#deferredActions.push(action);
  }

  /** Adds a number to the trace hash. */
  addToTrace(value: number): void {
    this.#hash.add(value);
  }

  /** Runs the next action. Returns false if no action is scheduled. */
  step(): boolean {
    const { nextDueAt } = this.#queue;
    const isDeferred = this.#deferredActions.length > 0 && nextDueAt > this.#now;
    const action = isDeferred ? this.#deferredActions.shift() : this.#queue.pop();
    if (action === undefined) return false;
    if (!isDeferred) this.#now = nextDueAt;
    this.#eventCount++;
    this.#hash.add(this.#now);
    action();
    return true;
  }
}

/**
 * A timer that can only be moved to an earlier time. After it fires, its owner must set it again.
 */
export class DeadlineTimer {
  readonly #time: VirtualTime;
  readonly #onFire: () => void;
  #atMs: Millis = Infinity;

  constructor(time: VirtualTime, onFire: () => void) {
    this.#time = time;
    this.#onFire = onFire;
  }

  /** Makes sure that the timer fires at `atMs` or earlier. */
  fireBy(atMs: Millis): void {
    if (atMs >= this.#atMs) return;
    this.#atMs = atMs;
    this.#time.at(atMs, () => {
      if (this.#atMs !== atMs) return; // An earlier deadline replaced this one.
      this.#atMs = Infinity;
      this.#onFire();
    });
  }
}
