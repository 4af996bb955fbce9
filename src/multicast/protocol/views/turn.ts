/**
 * Whose turn it is to end a view: that of the first member who is there. The others wait, each a
 * little longer than the one before, lest all try at once.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import type { MemberWatch } from "./member_watch.ts";

/** Whoever is next in line gives those before it this much time, and a round trip. */
const TURN_MS: Millis = 50;

/** If a coordinator says nothing for this long, and a few round trips, another one takes over. */
const TAKE_OVER_MS: Millis = 600;

/** When one member tries to end its view. */
export class Turn {
  readonly #self: ProcessId;
  readonly #watch: MemberWatch;
  /** Whose ballot it follows; -1 if that is nobody else's. */
  #coordinator: ProcessId = -1;
  #triedAt: Millis = -Infinity;

  /** When it is this member's turn, unless somebody else acts; Infinity while there is nothing to do. */
  at: Millis = Infinity;

  constructor(self: ProcessId, watch: MemberWatch) {
    this.#self = self;
    this.#watch = watch;
  }

  /** Another member coordinates. */
  leaveTo(coordinator: ProcessId, roundTripMs: Millis, now: Millis): void {
    this.#coordinator = coordinator;
    this.at = now + TAKE_OVER_MS + 4 * roundTripMs + this.#waitMs(roundTripMs);
  }

  /** Another member coordinates, though perhaps this one doesn't hear it. */
  yieldTo(coordinator: ProcessId, roundTripMs: Millis, now: Millis): void {
    if (this.#watch.hasEnded(coordinator)) return;
    this.leaveTo(-1, roundTripMs, now);
  }

  /** Whether to try now. If so, this call counts as it.
   *
   * @param isWanted Whether somebody has to end the view, and this member isn't at it. */
  take(isWanted: boolean, roundTripMs: Millis, now: Millis): boolean {
    const isForsaken = this.#coordinator !== -1 && this.#watch.isUnheard(this.#coordinator);
    if (!isWanted || isForsaken) this.at = Infinity;
    if (isForsaken) this.#coordinator = -1;
    if (isWanted && this.at === Infinity) this.at = now + this.#waitMs(roundTripMs);
    // Members that suspect each other would otherwise outbid each other at the speed of the network.
    this.at = Math.max(this.at, this.#triedAt + TURN_MS);
    if (now < this.at) return false;
    this.#triedAt = now;
    this.at = Infinity;
    this.#coordinator = -1;
    return true;
  }

  /** How long those before this member have. */
  #waitMs(roundTripMs: Millis): Millis {
    let before = 0;
    for (let p = 0; p < this.#self; p++) if (!this.#watch.isMissed(p)) before++;
    return before * (TURN_MS + roundTripMs);
  }
}
