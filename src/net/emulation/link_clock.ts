/**
 * Time for link emulation: a clock, a timer, and the next turn of the event loop. Tests substitute
 * virtual time.
 */

import { clearTimeout, setImmediate, setTimeout } from "node:timers";

import type { Millis } from "../../base/process.ts";

/** A clock with timers. Its methods never invoke a callback synchronously. */
export interface LinkClock {
  /** Monotonic time in milliseconds. */
  now(): Millis;
  /** Calls back once, about `delayMs` from now. System timers are off by up to a millisecond. */
  startTimer(callback: () => void, delayMs: Millis): LinkTimer;
  /** Calls back once in the next turn of the event loop, which is far sooner than any timer. */
  nextTurn(callback: () => void): void;
}

export interface LinkTimer {
  stop(): void;
}

/**
 * How late Deno's timers are on average, in milliseconds. They count whole milliseconds: a timer
 * for n ms (n ≥ 1) fires after n + 0.1 to n + 1.1 ms, depending on when between two ticks it was
 * started. Measured on Deno 2.9.6.
 */
const MEAN_TIMER_LATENESS_MS = 0.6;

/**
 * The longest delay that a JavaScript timer supports. A timer with a longer delay fires
 * immediately.
 */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** This machine's clock. A running timer keeps the program alive. */
export const SYSTEM_CLOCK: LinkClock = {
  now: () => performance.now(),
  startTimer(callback, delayMs) {
    const wholeMs = Math.round(delayMs - MEAN_TIMER_LATENESS_MS);
    const timer = setTimeout(callback, Math.min(Math.max(wholeMs, 0), MAX_TIMER_MS));
    return { stop: () => clearTimeout(timer) };
  },
  nextTurn: (callback) => void setImmediate(callback),
};
