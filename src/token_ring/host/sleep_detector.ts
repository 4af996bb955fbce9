/**
 * Detects that the machine was suspended. `performance.now()` and timers don't count the time spent
 * asleep, but the other nodes' clocks do, so a lease may have expired meanwhile.
 *
 * ```ts
 * import { SleepDetector } from "./sleep_detector.ts";
 *
 * const detector = new SleepDetector();
 * console.assert(detector.sleptMs() === 0);
 * ```
 */

import type { Millis } from "../../base/process.ts";
import { WallClock } from "../../os/wall_clock.ts";

/**
 * The uptime has a resolution of one second, so only a jump of at least this length can be
 * attributed to someone setting the wall clock. A shorter jump counts as sleep.
 */
const MIN_CLOCK_STEP_MS: Millis = 2000;

/** The clocks to compare. Tests replace them. */
export interface SleepClocks {
  /** Jumps ahead of `performance.now()` when the machine sleeps or the clock is set. */
  readonly wall: Pick<WallClock, "now" | "forwardJumpsMs">;
  /** Seconds since boot, including sleep. */
  readonly uptime: () => number;
  readonly monotonic: () => Millis;
}

/** Compares the machine's clocks on each call, which takes less than a microsecond. */
export class SleepDetector {
  readonly #clocks: SleepClocks;
  #seenForwardJumpsMs: Millis = 0;
  #uptimeAheadMs: Millis;

  constructor(clocks: Partial<SleepClocks> = {}) {
    this.#clocks = {
      wall: clocks.wall ?? new WallClock(),
      uptime: clocks.uptime ?? Deno.osUptime,
      monotonic: clocks.monotonic ?? (() => performance.now()),
    };
    this.#uptimeAheadMs = this.#measureUptimeAheadMs();
  }

  /** Returns how long the machine has slept since the last call. */
  sleptMs(): Millis {
    const { wall } = this.#clocks;
    wall.now();
    const jumpMs = wall.forwardJumpsMs - this.#seenForwardJumpsMs;
    if (jumpMs <= 0) return 0;
    this.#seenForwardJumpsMs = wall.forwardJumpsMs;
    const uptimeAheadMs = this.#measureUptimeAheadMs();
    const uptimeJumpMs = uptimeAheadMs - this.#uptimeAheadMs;
    this.#uptimeAheadMs = uptimeAheadMs;
    return jumpMs >= MIN_CLOCK_STEP_MS && uptimeJumpMs < jumpMs / 2 ? 0 : jumpMs;
  }

  #measureUptimeAheadMs(): Millis {
    return 1000 * this.#clocks.uptime() - this.#clocks.monotonic();
  }
}
