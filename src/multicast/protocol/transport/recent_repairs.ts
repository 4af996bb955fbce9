/**
 * The retransmissions that a member has requested within the last round trip.
 *
 * They serve two purposes. A request for segments that are already in flight is ignored. And in a
 * group without forward error correction (`fec.ts`), each request and each retransmission is sent
 * twice: if either is lost, all later messages wait for a timeout and another round trip.
 */

import type { Millis } from "../../../base/process.ts";
import type { RttEstimator } from "./rtt_estimator.ts";

/** The duplicate follows this much later, because datagrams are often lost in bursts. */
export const DUPLICATE_DELAY_MS: Millis = 4;

/** Below this round trip, a timeout costs too little to justify a duplicate. */
const MIN_ROUND_TRIP_MS: Millis = 20;

/** A gap with fewer segments behind it blocks too little to justify a duplicate. */
const MIN_BLOCKED_SEGMENTS = 8;

/** Whether to send a request or a retransmission twice, given the segments that follow its gap. */
export function isWorthDuplicating(blockedSegments: number, roundTrip: RttEstimator): boolean {
  return blockedSegments >= MIN_BLOCKED_SEGMENTS && roundTrip.minMs >= MIN_ROUND_TRIP_MS;
}

/** Consecutive segments that were retransmitted together. */
export interface Repair {
  readonly first: number;
  readonly last: number;
  readonly sentAt: Millis;
}

export class RecentRepairs {
  readonly #roundTrip: RttEstimator;
  #inFlight: Repair[] = [];
  /** The retransmissions that may be duplicated, oldest first. */
  readonly #awaitingDuplicate: Repair[] = [];

  constructor(roundTrip: RttEstimator) {
    this.#roundTrip = roundTrip;
  }

  /** When the next duplicate is due; Infinity if none is. */
  get deadline(): Millis {
    return (this.#awaitingDuplicate[0]?.sentAt ?? Infinity) + DUPLICATE_DELAY_MS;
  }

  /** Records a retransmission, and schedules its duplicate if `isDuplicated`. */
  add(repair: Repair, isDuplicated: boolean): void {
    this.#inFlight.push(repair);
    if (isDuplicated) this.#awaitingDuplicate.push(repair);
  }

  /**
   * Whether these segments were retransmitted so recently that the request was sent before they
   * could arrive.
   */
  isInFlight(first: number, last: number, now: Millis): boolean {
    if (this.#inFlight.length === 0) return false;
    this.#inFlight = this.#inFlight.filter(({ sentAt }) =>
      this.#roundTrip.isTooEarly(now - sentAt)
    );
    return this.#inFlight.some((repair) => repair.first <= first && last <= repair.last);
  }

  /** Removes and returns the retransmissions whose duplicate is due. */
  takeDue(now: Millis): Repair[] {
    const due: Repair[] = [];
    while (now >= this.deadline) due.push(this.#awaitingDuplicate.shift()!);
    return due;
  }
}
