/**
 * The clock that the td rule uses in a replicated store. It is the leader's clock, and each new
 * leader continues from its predecessor's time. The coordinators' system clocks therefore needn't
 * agree.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * One coordinator's estimate of the group time. Until a leader replies to a ping, the coordinator
 * uses its own clock.
 */
export class GroupClock {
  /** The group time minus the host's time. */
  #offsetMs: Millis = 0;
  /** The round-trip time and arrival time of the sample that determined the offset. */
  #roundTripMs: Millis = Infinity;
  #sampledAt: Millis = 0;
  #latestTime: Millis = 0;

  /** Returns the group time for the host time `now`. It never goes back during a term. */
  read(now: Millis): Millis {
    return this.#latestTime = Math.max(this.#latestTime, now + this.#offsetMs);
  }

  /**
   * Adds a sample: the leader's clock showed `time` between the host times `sentAt` and `now`. If
   * the sample is consistent with an offset of zero, the offset is set to zero. The error is at
   * most one round trip.
   */
  addSample(time: Millis, sentAt: Millis, now: Millis): void {
    const minOffsetMs = time - now;
    const maxOffsetMs = time - sentAt;
    // Ignore a slow sample unless it contradicts the current estimate.
    const hasBetterSample =
      this.#roundTripMs + MAX_CLOCK_DRIFT * (now - this.#sampledAt) < now - sentAt;
    if (hasBetterSample && minOffsetMs <= this.#offsetMs && this.#offsetMs <= maxOffsetMs) return;
    this.#offsetMs = Math.min(Math.max(0, minOffsetMs), maxOffsetMs);
    this.#roundTripMs = now - sentAt;
    this.#sampledAt = now;
  }

  /** Starts a term in a store whose latest timestamp is `latestTime`. */
  startTerm(latestTime: Millis, now: Millis): void {
    this.#offsetMs = Math.max(this.#offsetMs, latestTime - now);
    this.#latestTime = latestTime;
  }

  /** Compensates for the system clock being set ahead by `ms`. */
  setAhead(ms: Millis): void {
    this.#offsetMs -= ms;
  }
}

/** The maximum relative drift between the clocks of two machines. */
const MAX_CLOCK_DRIFT = 0.001;
