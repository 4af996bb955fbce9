/**
 * The retransmissions that a member has requested within the last round trip.
 *
 * Tracking them serves two purposes. First, a request for segments that are already in flight is
 * ignored. Second, in a group without forward error correction (`fec.ts`), each request and each
 * retransmission is sent twice, because losing either delays all later messages by a timeout and
 * another round trip.
 */

import type { Millis } from "../../../base/process.ts";
import type { RttEstimator } from "./rtt_estimator.ts";

/** The delay between an original and its duplicate, because datagrams are often lost in bursts. */
export const DUPLICATE_DELAY_MS: Millis = 4;

/** Below this round trip, a timeout costs too little to justify a duplicate. */
const MIN_ROUND_TRIP_MS: Millis = 20;

/** A gap that blocks fewer segments than this doesn't justify a duplicate. */
const MIN_BLOCKED_SEGMENTS = 8;

/**
 * Whether to send a request or a retransmission twice, given the number of segments that the gap
 * blocks.
 */
export function isWorthDuplicating(blockedSegmentCount: number, roundTrip: RttEstimator): boolean {
  return blockedSegmentCount >= MIN_BLOCKED_SEGMENTS && roundTrip.minMs >= MIN_ROUND_TRIP_MS;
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

  /** When the next duplicate is due; Infinity if none is scheduled. */
  get deadline(): Millis {
    return (this.#awaitingDuplicate[0]?.sentAt ?? Infinity) + DUPLICATE_DELAY_MS;
  }

  /** Records a retransmission, and schedules its duplicate if `shouldDuplicate`. */
  add(repair: Repair, shouldDuplicate: boolean): void {
    this.#inFlight.push(repair);
    if (shouldDuplicate) this.#awaitingDuplicate.push(repair);
  }

  /**
   * Returns the first segment from `first` on that is not in flight. A segment is in flight if it
   * was retransmitted so recently that the member must have sent its request before it could arrive.
   *
   * @param queuedSince Retransmissions after this time may still wait in a queue.
   */
  firstNotInFlight(first: number, queuedSince: Millis, now: Millis): number {
    if (this.#inFlight.length === 0) return first;
    this.#inFlight = this.#inFlight.filter(({ sentAt }) =>
      sentAt > queuedSince || this.#roundTrip.isTooEarly(now - sentAt)
    );
    // A long range is retransmitted in several batches, in ascending order.
    let next = first;
    for (const repair of this.#inFlight) {
      if (repair.first <= next && next <= repair.last) next = repair.last + 1;
    }
    return next;
  }

  /** Removes and returns the retransmissions whose duplicate is due. */
  takeDue(now: Millis): Repair[] {
    const due: Repair[] = [];
    while (now >= this.deadline) due.push(this.#awaitingDuplicate.shift()!);
    return due;
  }

  cancelDuplicates(): void {
    this.#awaitingDuplicate.length = 0;
  }
}
