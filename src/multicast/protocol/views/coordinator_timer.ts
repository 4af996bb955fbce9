/**
 * Decides when a member starts coordinating a view change. The first unsuspected member starts
 * immediately. Each later member waits a little longer than its predecessor, which avoids duelling
 * coordinators.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import type { FailureDetector } from "./failure_detector.ts";

/** A member waits this long, plus a round trip, for each unsuspected member that precedes it. */
const STAGGER_MS: Millis = 50;

/** If a coordinator is silent for this long, plus a few round trips, another member takes over. */
export const TAKEOVER_TIMEOUT_MS: Millis = 600;

type Detector = Pick<FailureDetector, "hasCrashed" | "isSuspected" | "isUnreachable">;

export class CoordinatorTimer {
  readonly #self: ProcessId;
  readonly #detector: Detector;
  readonly #extraDelayMs: Millis;
  /** The coordinator that this member defers to; -1 if there is none. */
  #coordinator: ProcessId = -1;
  #lastAttemptAt: Millis = -Infinity;

  /**
   * When this member will start coordinating, unless another member starts first; Infinity if no
   * view change is needed.
   */
  startAt: Millis = Infinity;

  /** @param extraDelayMs How much longer this member waits, because others had better coordinate. */
  constructor(self: ProcessId, detector: Detector, extraDelayMs: Millis = 0) {
    this.#self = self;
    this.#extraDelayMs = extraDelayMs;
    this.#detector = detector;
  }

  /** Postpones this member's attempt, because another member is coordinating. */
  deferTo(coordinator: ProcessId, roundTripMs: Millis, now: Millis): void {
    this.#coordinator = coordinator;
    this.startAt = now + TAKEOVER_TIMEOUT_MS + 4 * roundTripMs + this.#staggerMs(roundTripMs);
  }

  /** Like `deferTo`, for a coordinator that this member may not be able to reach. */
  deferToIndirect(coordinator: ProcessId, roundTripMs: Millis, now: Millis): void {
    if (this.#detector.hasCrashed(coordinator)) return;
    this.deferTo(-1, roundTripMs, now);
  }

  /**
   * Returns whether to start coordinating now, and if so records the attempt.
   *
   * @param isNeeded Whether a view change is needed, and this member isn't already coordinating.
   */
  shouldStart(isNeeded: boolean, roundTripMs: Millis, now: Millis): boolean {
    const isCoordinatorLost = this.#coordinator !== -1 &&
      this.#detector.isUnreachable(this.#coordinator);
    if (!isNeeded || isCoordinatorLost) this.startAt = Infinity;
    if (isCoordinatorLost) this.#coordinator = -1;
    if (isNeeded && this.startAt === Infinity) this.startAt = now + this.#staggerMs(roundTripMs);
    // Without this limit, members that suspect each other would preempt each other's ballots as
    // fast as the network allows.
    this.startAt = Math.max(this.startAt, this.#lastAttemptAt + STAGGER_MS);
    if (now < this.startAt) return false;
    this.#lastAttemptAt = now;
    this.startAt = Infinity;
    this.#coordinator = -1;
    return true;
  }

  /** Returns how long this member waits for the preceding members to start. */
  #staggerMs(roundTripMs: Millis): Millis {
    let precedingCount = 0;
    for (let p = 0; p < this.#self; p++) if (!this.#detector.isSuspected(p)) precedingCount++;
    return this.#extraDelayMs + precedingCount * (STAGGER_MS + roundTripMs);
  }
}
