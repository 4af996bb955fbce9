/** The clock of a test run. */

import type { Millis } from "../../base/process.ts";

/** How often processes are inspected and progress is reported. */
export const INSPECTION_INTERVAL_MS = 250;

/**
 * Measures the time since the start of a run, excluding periods in which mpcomm itself is suspended
 * or running its checkers. No messages are forwarded in those periods, so that time must not count
 * against the program.
 */
export class RunClock {
  isPaused = false;
  #origin = performance.now();
  #lastReading: Millis = 0;

  /** Returns the current time. Must be called at least once per inspection. */
  now(): Millis {
    const gapMs = performance.now() - this.#origin - this.#lastReading;
    const countedMs = this.isPaused ? 0 : Math.min(gapMs, 2 * INSPECTION_INTERVAL_MS);
    this.#origin += gapMs - countedMs;
    return this.#lastReading += countedMs;
  }

  /** Runs `work` with the clock paused. */
  whilePaused<T>(work: () => T): T {
    const start = performance.now();
    const result = work();
    this.#origin += performance.now() - start;
    return result;
  }
}
