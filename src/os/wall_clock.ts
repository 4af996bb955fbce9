/**
 * Wall-clock time for protocols and logs. It follows the system clock, but never runs backwards.
 *
 * `performance.now()` doesn't advance while the machine sleeps and ignores changes to the system
 * clock, so `performance.timeOrigin + performance.now()` would fall behind. `Date.now()` sees both,
 * but has only whole milliseconds and may go back.
 *
 * ```ts
 * import { WallClock } from "./wall_clock.ts";
 *
 * const clock = new WallClock();
 * const sentAt = clock.now();
 * console.assert(clock.now() >= sentAt);
 * if (clock.forwardJumpsMs > 0) console.log("the machine slept, or its clock was set");
 * ```
 *
 * After the system clock is set back, this clock runs slow until the system clock has caught up.
 * Stopping it would delay every deadline.
 */

import type { Millis } from "../base/process.ts";

/** The system clocks that a wall clock reads. */
export interface MachineClocks {
  /** The monotonic clock. It doesn't advance while the machine sleeps. */
  monotonic(): Millis;
  /** Whole milliseconds since the epoch; cheap. */
  coarse(): Millis;
  /** Fractional milliseconds since the epoch. */
  exact(): Millis;
}

const SYSTEM_CLOCKS: MachineClocks = {
  monotonic: () => performance.now(),
  coarse: () => Date.now(),
  exact: () => Number(Temporal.Now.instant().epochNanoseconds) / 1e6,
};

/**
 * How often to measure the exact offset between the system clock and the monotonic clock. Where the
 * system slews only one of them (macOS, Windows), they drift apart by less than 0.5 ms in that
 * time.
 */
const RESYNC_INTERVAL_MS: Millis = 1000;

/** If the coarse clock deviates by more than this, the offset is measured again immediately. */
const COARSE_TOLERANCE_MS: Millis = 2;

/** Smaller corrections don't count as jumps. */
const MIN_JUMP_MS: Millis = 10;

/**
 * Corrections below this fraction of the time since the last resync count as drift, not as jumps.
 */
const MAX_DRIFT_RATE = 0.001;

/**
 * After the system clock is set back, this clock runs 10% slower until the system clock has caught
 * up. That takes 10 s for a correction of 1 s, and ten hours for a correction of one hour. Time
 * keeps advancing, and intervals measured meanwhile are off by at most 10%.
 */
const SLOWDOWN = 0.1;

/** A slow measurement of the offset is inexact, so it is repeated, up to this many times. */
const MAX_MEASUREMENTS = 10;
const TARGET_UNCERTAINTY_MS: Millis = 0.002;

/**
 * A clock that starts at the system time. Clocks in different processes of one machine agree to
 * within microseconds, unless the system clock was set back between their starts.
 */
export class WallClock {
  readonly #clocks: MachineClocks;
  /** The system time minus the monotonic time. */
  #offsetMs: Millis;
  /** How far this clock is ahead of the system clock, after the system clock was set back. */
  #leadMs: Millis = 0;
  /** The monotonic time of the last reading. */
  #readAt: Millis;
  /** The last reading. Rounding in sums of such large numbers must not make the clock go back. */
  #lastReading: Millis = 0;
  #resyncedAt: Millis;
  #forwardJumpsMs: Millis = 0;
  #backwardJumpsMs: Millis = 0;

  constructor(clocks: MachineClocks = SYSTEM_CLOCKS) {
    this.#clocks = clocks;
    this.#offsetMs = this.#measureOffset().offset;
    this.#readAt = this.#resyncedAt = clocks.monotonic();
  }

  /**
   * The total of the system clock's forward jumps since construction, as noticed by `now` and `at`.
   * A clock change, a sleep and a suspended virtual machine all look the same. So a lease holder
   * must count a jump as elapsed time, and a node that granted a lease must not.
   */
  get forwardJumpsMs(): Millis {
    return this.#forwardJumpsMs;
  }

  /** The total of the system clock's backward jumps since construction. */
  get backwardJumpsMs(): Millis {
    return this.#backwardJumpsMs;
  }

  /** Milliseconds since the epoch, with fractions. */
  now(): Millis {
    return this.at(this.#clocks.monotonic());
  }

  /** Like {@linkcode now}, for callers that have just read `performance.now()`. */
  at(monotonicMs: Millis): Millis {
    const readAt = Math.max(monotonicMs, this.#readAt);
    if (
      readAt - this.#resyncedAt >= RESYNC_INTERVAL_MS ||
      Math.abs(this.#clocks.coarse() - this.#offsetMs - readAt) > COARSE_TOLERANCE_MS
    ) this.#resync();
    if (this.#leadMs > 0) {
      this.#leadMs = Math.max(0, this.#leadMs - (readAt - this.#readAt) * SLOWDOWN);
    }
    this.#readAt = readAt;
    return this.#lastReading = Math.max(this.#lastReading, this.#offsetMs + readAt + this.#leadMs);
  }

  #resync(): void {
    const { offset, uncertainty } = this.#measureOffset();
    const resyncedAt = this.#clocks.monotonic();
    const elapsedMs = resyncedAt - this.#resyncedAt;
    this.#resyncedAt = resyncedAt;
    const jumpMs = offset - this.#offsetMs;
    if (Math.abs(jumpMs) <= uncertainty) return;
    this.#offsetMs = offset;
    this.#leadMs = Math.max(0, this.#leadMs - jumpMs);
    if (Math.abs(jumpMs) < MIN_JUMP_MS + elapsedMs * MAX_DRIFT_RATE) return;
    if (jumpMs > 0) this.#forwardJumpsMs += jumpMs;
    else this.#backwardJumpsMs -= jumpMs;
  }

  /**
   * Measures the offset several times and keeps the fastest measurement, because the process may be
   * preempted during one.
   */
  #measureOffset(): { readonly offset: Millis; readonly uncertainty: Millis } {
    let offset = 0;
    let uncertainty = Infinity;
    for (let i = 0; i < MAX_MEASUREMENTS && uncertainty > TARGET_UNCERTAINTY_MS; i++) {
      const before = this.#clocks.monotonic();
      const exact = this.#clocks.exact();
      const durationMs = this.#clocks.monotonic() - before;
      if (durationMs < uncertainty) {
        uncertainty = durationMs;
        offset = exact - before - durationMs / 2;
      }
    }
    return { offset, uncertainty };
  }
}
