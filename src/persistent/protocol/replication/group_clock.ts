/**
 * The time that the td rule goes by when coordinators take turns: the leader's clock, which the next
 * leader continues. So their machines needn't agree on the time.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";

/** The group's time, as one coordinator knows it. Until it hears a leader, that is its own. */
export class GroupClock {
  /** Add this to the host's clock. */
  #offsetMs: Millis = 0;
  /** How long the answer took from which that is known, and when it came. */
  #roundTripMs: Millis = Infinity;
  #heardAt: Millis = 0;
  #latest: Millis = 0;

  /** The time when the host's clock shows `now`. It doesn't go back during a term. */
  read(now: Millis): Millis {
    return this.#latest = Math.max(this.#latest, now + this.#offsetMs);
  }

  /** The leader's clock showed `time` between two readings of the host's. If both clocks may agree,
   * they are taken to; so the time is wrong by a round trip at most. */
  heard(time: Millis, askedAt: Millis, now: Millis): void {
    const least = time - now;
const most = time - askedAt;
    // A slow answer says little, unless it contradicts what is known.
    const isKnownBetter = this.#roundTripMs + DRIFT * (now - this.#heardAt) < now - askedAt;
    if (isKnownBetter && least <= this.#offsetMs && this.#offsetMs <= most) return;
    this.#offsetMs = Math.min(Math.max(0, least), most);
    this.#roundTripMs = now - askedAt;
    this.#heardAt = now;
  }

  /** A term begins, in a store whose latest time is this. */
  begin(latest: Millis, now: Millis): void {
    this.#offsetMs = Math.max(this.#offsetMs, latest - now);
    this.#latest = latest;
  }

  /** Somebody has set the machine's clock ahead by `ms`: that much time hasn't passed. */
  setAhead(ms: Millis): void {
    this.#offsetMs -= ms;
  }
}

/** How fast the clocks of two machines may drift apart. */
const DRIFT = 0.001;
