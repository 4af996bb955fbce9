/**
 * A clock that excludes the time in which its process was paused (SIGSTOP, a closed laptop) or
 * starved of CPU. A lagging process must not suspect other nodes, whose replies may be waiting
 * unread. (This is "local health" in Dadgar, Phillips and Currey, Lifeguard: Local Health Awareness
 * for More Accurate Failure Detection, 2018.)
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";

/** A margin that far exceeds the floating-point rounding error of any uptime in milliseconds. */
const MICROSECOND: Millis = 0.001;

/** Converts the host's time to time without this process's lag. */
export class LagFreeClock {
  readonly #toleranceMs: Millis;
  readonly #catchUpMs: Millis;
  #totalLagMs: Millis = 0;
  #lastCallAt: Millis;
  #expectedCallAt: Millis = Infinity;
  #catchUpUntil: Millis = -Infinity;

  /**
   * @param toleranceMs Delays up to this length don't count as lag.
   * @param catchUpMs How long a process reads pending messages after a lag, before it acts on
   * timeouts.
   */
  constructor(toleranceMs: Millis, catchUpMs: Millis, now: Millis) {
    this.#toleranceMs = toleranceMs;
    this.#catchUpMs = catchUpMs;
    this.#lastCallAt = now;
  }

  /**
   * Returns the lag-free time for the host's time `now`, which must never decrease. Also records
   * that the host called at `now`, which is how lag is measured.
   */
  toLagFreeTime(now: Millis): Millis {
    const lagMs = now - Math.max(this.#expectedCallAt, this.#lastCallAt);
    this.#lastCallAt = now;
    if (lagMs > this.#toleranceMs) {
      GOSSIP_COVERAGE_POINTS.pauseDetected.hit();
      this.#totalLagMs += lagMs;
      // Don't extend the catch-up period after another lag, or timeouts might never be handled.
      if (this.#expectedCallAt !== this.#catchUpUntil) this.#catchUpUntil = now + this.#catchUpMs;
    }
    return now - this.#totalLagMs;
  }

  /** Returns whether the process is still reading pending messages after a lag. */
  isCatchingUp(now: Millis): boolean {
    return now < this.#catchUpUntil;
  }

  /** Converts a lag-free deadline to the host's time. */
  toHostTime(lagFreeAt: Millis): Millis {
    const hostTime = lagFreeAt + this.#totalLagMs;
    // Rounding must not make the deadline too early, or the host would be asked to call again
    // immediately.
    const isRoundedDown = hostTime - this.#totalLagMs < lagFreeAt;
    return Math.max(
      isRoundedDown ? hostTime + MICROSECOND : hostTime,
      this.#catchUpUntil,
    );
  }

  /** Records when the host is expected to call next, on its own clock. */
  expectCallAt(hostTime: Millis): void {
    this.#expectedCallAt = hostTime;
  }
}
