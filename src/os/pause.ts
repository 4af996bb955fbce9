/** Sleeps and deadlines. */

import { clearImmediate, setImmediate } from "node:timers";
import type { Millis } from "../base/process.ts";

/**
 * Resolves after at least `ms` milliseconds, or earlier if the signal is aborted. A plain
 * `setTimeout` drops the fraction of a millisecond, so it can't wait for a lease to expire.
 */
export async function pause(ms: Millis, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const wake = () => resolve();
  const timer = setTimeout(wake, Math.max(0, Math.ceil(ms)));
  signal?.addEventListener("abort", wake);
  await promise;
  clearTimeout(timer);
  signal?.removeEventListener("abort", wake);
}

/** Waits for `work`, but at most `ms` milliseconds. Returns its result, if there is one by then. */
export async function waitAtMost<T>(ms: Millis, work: Promise<T>): Promise<T | void> {
  const timerController = new AbortController();
  try {
    return await Promise.race([work, pause(ms, timerController.signal)]);
  } finally {
    timerController.abort();
  }
}

/**
 * A deadline is extended by 1 ms each time this many bytes are transferred, so a link of 64 kbit/s
 * never times out.
 */
const BYTES_PER_MS = 8;

/**
 * A timeout for the other end of a connection. Traffic extends the timeout, to allow for slow
 * links. Data that arrived while this process was suspended is read before the timeout fires.
 */
export class TransferDeadline {
  readonly #onTimeout: () => void;
  #expiresAt: Millis;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #expiryImmediate: ReturnType<typeof setImmediate> | undefined;

  /** Starts the timer. `ms` may be Infinity. */
  constructor(ms: Millis, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.#expiresAt = performance.now() + ms;
    if (ms < Infinity) this.#startTimer(ms);
  }

  /** Extends the deadline in proportion to the number of bytes transferred. */
  extend(bytes: number): void {
    this.#expiresAt += bytes / BYTES_PER_MS;
  }

  stop(): void {
    clearTimeout(this.#timer);
    clearImmediate(this.#expiryImmediate);
  }

  #startTimer(ms: Millis): void {
    this.#timer = setTimeout(() => {
      const remainingMs = this.#expiresAt - performance.now();
      if (remainingMs > 0) this.#startTimer(remainingMs);
      else this.#expiryImmediate = setImmediate(this.#onTimeout);
    }, ms);
  }
}

/** Waits without running the event loop. */
export function blockThread(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
