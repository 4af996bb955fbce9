/** The clock of a test run. */

import type { Millis } from "../../base/process.ts";

/** How often processes are inspected and progress is reported. */
const INSPECTION_INTERVAL_MS = 250;

/**
 * Measures the time since the start of a run, excluding periods in which mpcomm itself is suspended
 * or running its checkers. No messages are forwarded in those periods, so that time must not count
 * against the program.
 */
export class RunClock {
  isPaused = false;
  #origin = performance.now();
  #lastReading: Millis = 0;

  /** Calls `inspect` at regular intervals, until the result is disposed. */
  scheduleInspections(inspect: () => void): Disposable {
    const timer = setInterval(() => {
      this.now(); // Otherwise an idle run would look like a stall.
      inspect();
    }, INSPECTION_INTERVAL_MS);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  /** Returns the current time. */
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
