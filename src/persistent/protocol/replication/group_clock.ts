/**
 * The clock that the td rule uses in a replicated store: the leader's clock, which the next leader
 * continues. The coordinators' system clocks therefore needn't agree.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * One coordinator's estimate of the group time. Until it hears from a leader, it uses its own
 * clock.
 */
export class GroupClock {
  /** The group time minus the host's time. */
  #offsetMs: Millis = 0;
  /** The round-trip time and arrival time of the sample that determined the offset. */
  #roundTripMs: Millis = Infinity;
  #sampledAt: Millis = 0;
  #latest: Millis = 0;

  /** Returns the group time for the host time `now`. It never goes back during a term. */
  read(now: Millis): Millis {
    return this.#latest = Math.max(this.#latest, now + this.#offsetMs);
  }

  /**
   * Adds a sample: the leader's clock showed `time` between the host times `askedAt` and `now`. If
   * the sample allows the clocks to be equal, they are assumed to be. The error is at most one
   * round trip.
   */
  addSample(time: Millis, askedAt: Millis, now: Millis): void {
    const minOffsetMs = time - now;
    const maxOffsetMs = time - askedAt;
    // Ignore a slow sample unless it contradicts the current estimate.
    const hasBetterSample = this.#roundTripMs + DRIFT * (now - this.#sampledAt) < now - askedAt;
    if (hasBetterSample && minOffsetMs <= this.#offsetMs && this.#offsetMs <= maxOffsetMs) return;
    this.#offsetMs = Math.min(Math.max(0, minOffsetMs), maxOffsetMs);
    this.#roundTripMs = now - askedAt;
    this.#sampledAt = now;
  }

  /** Starts a term in a store whose latest timestamp is `latest`. */
  startTerm(latest: Millis, now: Millis): void {
    this.#offsetMs = Math.max(this.#offsetMs, latest - now);
    this.#latest = latest;
  }

  /** Compensates for the system clock being set ahead by `ms`. */
  setAhead(ms: Millis): void {
    this.#offsetMs -= ms;
  }
}

/** The maximum relative drift between the clocks of two machines. */
const DRIFT = 0.001;
