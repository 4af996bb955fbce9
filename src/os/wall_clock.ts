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
 * console.assert(clock.aheadMs === 0, "the machine has slept, or its clock was set");
 * ```
 */

import type { Millis } from "../base/process.ts";

/** The system clocks that a wall clock reads. */
export interface MachineClocks {
  /** The monotonic clock. It doesn't advance while the machine sleeps. */
  steady(): Millis;
  /** Whole milliseconds since the epoch; cheap. */
  millis(): Millis;
  /** Fractional milliseconds since the epoch. */
  exact(): Millis;
}

const MACHINE: MachineClocks = {
  steady: () => performance.now(),
  millis: () => Date.now(),
  exact: () => Number(Temporal.Now.instant().epochNanoseconds) / 1e6,
};

/**
 * How often to compare the clocks exactly. Where the system slews only one of them (macOS,
 * Windows), they drift apart by less than 0.5 ms in that time.
 */
const COMPARE_MS: Millis = 1000;

/** `millis` may deviate by this much before an exact comparison is triggered. */
const COARSE_MS: Millis = 2;

/** Smaller corrections don't count as jumps. */
const JUMP_MS: Millis = 10;

/**
 * Corrections below this fraction of the time since the last comparison count as drift, not as
 * jumps.
 */
const DRIFT = 0.001;

/**
 * After the system clock is set back, this clock runs a tenth slower until the system clock has
 * caught up: 10 s after a correction of 1 s, ten hours after one of an hour. Time keeps advancing,
 * and intervals measured meanwhile are off by at most a tenth.
 */
const SLOWDOWN = 0.1;

/** A slow comparison is inexact, so it is repeated, up to this many times. */
const MAX_COMPARISONS = 10;
const QUICK_MS: Millis = 0.002;

/**
 * A clock that starts at the system time. Clocks in different processes of one machine agree to
 * within microseconds, unless the system clock was set back between their starts.
 */
export class WallClock {
  readonly #machine: MachineClocks;
  /** The system time minus the monotonic time. */
  #offset: Millis;
  /** How far this clock is ahead of the system clock, after that was set back. */
  #lead: Millis = 0;
  /** The monotonic time of the last reading. */
  #readAt: Millis;
  /** The last reading. Rounding in sums of such large numbers must not make the clock go back. */
  #lastReading: Millis = 0;
  #comparedAt: Millis;
  #aheadMs: Millis = 0;
  #backMs: Millis = 0;

  constructor(machine: MachineClocks = MACHINE) {
    this.#machine = machine;
    this.#offset = this.#compare().offset;
    this.#readAt = this.#comparedAt = machine.steady();
  }

  /**
   * The total of the system clock's forward jumps since construction, as noticed by `now` and `at`.
   * A clock change, a sleep and a suspended virtual machine all look the same. So a lease holder
   * must count a jump as elapsed time, and a node that granted a lease must not.
   */
  get aheadMs(): Millis {
    return this.#aheadMs;
  }

  /** The total of the system clock's backward jumps since construction. */
  get backMs(): Millis {
    return this.#backMs;
  }

  /** Milliseconds since the epoch, with fractions. */
  now(): Millis {
    return this.at(this.#machine.steady());
  }

  /** Like {@linkcode now}, for callers that have just read `performance.now()`. */
  at(steady: Millis): Millis {
    const readAt = Math.max(steady, this.#readAt);
    if (
      readAt - this.#comparedAt >= COMPARE_MS ||
      Math.abs(this.#machine.millis() - this.#offset - readAt) > COARSE_MS
    ) this.#resync();
    if (this.#lead > 0) {
      this.#lead = Math.max(0, this.#lead - (readAt - this.#readAt) * SLOWDOWN);
    }
    this.#readAt = readAt;
    return this.#lastReading = Math.max(this.#lastReading, this.#offset + readAt + this.#lead);
  }

  #resync(): void {
    const { offset, uncertainty } = this.#compare();
    const comparedAt = this.#machine.steady();
    const sinceMs = comparedAt - this.#comparedAt;
    this.#comparedAt = comparedAt;
    const jumpMs = offset - this.#offset;
    if (Math.abs(jumpMs) <= uncertainty) return;
    this.#offset = offset;
    this.#lead = Math.max(0, this.#lead - jumpMs);
    if (Math.abs(jumpMs) < JUMP_MS + sinceMs * DRIFT) return;
    if (jumpMs > 0) this.#aheadMs += jumpMs;
    else this.#backMs -= jumpMs;
  }

  /**
   * Measures the offset several times and keeps the quickest, because the process may be preempted
   * during a measurement.
   */
  #compare(): { readonly offset: Millis; readonly uncertainty: Millis } {
    let offset = 0;
    let uncertainty = Infinity;
    for (let i = 0; i < MAX_COMPARISONS && uncertainty > QUICK_MS; i++) {
      const before = this.#machine.steady();
      const exact = this.#machine.exact();
      const tookMs = this.#machine.steady() - before;
      if (tookMs < uncertainty) {
        uncertainty = tookMs;
        offset = exact - before - tookMs / 2;
      }
    }
    return { offset, uncertainty };
  }
}
