/**
 * A clock that excludes the time in which its process was paused (SIGSTOP, a closed laptop) or
 * starved of CPU. A lagging process must not suspect other nodes, whose answers may be waiting
 * unread. (Local health, as in Dadgar, Phillips and Currey, Lifeguard: Local Health Awareness for
 * More Accurate Failure Detection, 2018.)
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";

/** Far above the floating-point rounding error of any uptime in milliseconds. */
const MICROSECOND: Millis = 0.001;

/** Converts the host's time to time without this process's lag. */
export class LagFreeClock {
  readonly #toleranceMs: Millis;
  readonly #readMs: Millis;
  #lagMs: Millis = 0;
  #calledAt: Millis;
  #expectedAt: Millis = Infinity;
  #readUntil: Millis = -Infinity;

  /**
   * @param toleranceMs Delays up to this don't count as lag.
   * @param readMs How long a process reads pending messages after a lag, before it acts on
   * timeouts.
   */
  constructor(toleranceMs: Millis, readMs: Millis, now: Millis) {
    this.#toleranceMs = toleranceMs;
    this.#readMs = readMs;
    this.#calledAt = now;
  }

  /**
   * Returns the lag-free time for the host's time `now`, which must never decrease. Each call
   * counts as a call from the host.
   */
  at(now: Millis): Millis {
    const lagMs = now - Math.max(this.#expectedAt, this.#calledAt);
    this.#calledAt = now;
    if (lagMs > this.#toleranceMs) {
      GOSSIP_COVERAGE_POINTS.late.hit();
      this.#lagMs += lagMs;
      // Don't extend the reading period after another lag, or the process might only ever read.
      if (this.#expectedAt !== this.#readUntil) this.#readUntil = now + this.#readMs;
    }
    return now - this.#lagMs;
  }

  /** Returns whether the process is still reading pending messages after a lag. */
  isReading(now: Millis): boolean {
    return now < this.#readUntil;
  }

  /** Returns the host time at which to call for something that is due at this lag-free time. */
  toHostTime(lagFreeAt: Millis): Millis {
    const at = lagFreeAt + this.#lagMs;
    // Rounding must not make this too early, or the host would be asked to call again immediately.
    const isRoundedDown = at - this.#lagMs < lagFreeAt;
    return Math.max(isRoundedDown ? at + MICROSECOND : at, this.#readUntil);
  }

  /** Records when the host is expected to call next, on its own clock. */
  expect(at: Millis): void {
    this.#expectedAt = at;
  }
}
