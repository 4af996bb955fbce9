/** Sleeps and deadlines. */

import { clearImmediate, setImmediate } from "node:timers";
import type { Millis } from "../base/process.ts";

/** Resolves after `ms` milliseconds, or earlier if the signal is aborted. */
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

/** Waits for `work`, but at most `ms` milliseconds. */
export async function waitAtMost(ms: Millis, work: Promise<unknown>): Promise<void> {
  const done = new AbortController();
  try {
    await Promise.race([work, pause(ms, done.signal)]);
  } finally {
    done.abort();
  }
}

/**
 * Each transfer of this many bytes extends a deadline by 1 ms, so a link of 64 kbit/s never times
 * out.
 */
const BYTES_PER_MS = 8;

/**
 * A timeout for the other end of a connection. Traffic extends it, so that a slow link gets the
 * time that it needs. Data that arrived while this process was suspended is read before the timeout
 * fires.
 */
export class PacedDeadline {
  readonly #onTimeout: () => void;
  #endsAt: Millis;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #expiry: ReturnType<typeof setImmediate> | undefined;

  /** Starts the timer. `ms` may be Infinity. */
  constructor(ms: Millis, onTimeout: () => void) {
    this.#onTimeout = onTimeout;
    this.#endsAt = performance.now() + ms;
    if (ms < Infinity) this.#wait(ms);
  }

  /** Extends the deadline for the bytes transferred. */
  extend(bytes: number): void {
    this.#endsAt += bytes / BYTES_PER_MS;
  }

  stop(): void {
    clearTimeout(this.#timer);
    clearImmediate(this.#expiry);
  }

  #wait(ms: Millis): void {
    this.#timer = setTimeout(() => {
      const restMs = this.#endsAt - performance.now();
      if (restMs > 0) this.#wait(restMs);
      else this.#expiry = setImmediate(this.#onTimeout);
    }, ms);
  }
}
