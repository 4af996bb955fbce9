/**
 * Delayed acknowledgements: when a receiver sends them, and when a sender requests an immediate
 * one.
 *
 * If deliveries depend on acknowledgements, each acknowledgement goes to all members, or to the
 * senders that relay it. It is delayed by only a small fraction of the slowest round trip, so that
 * it can be batched or piggybacked on data. Otherwise acknowledgements are delayed for longer, and
 * go only to the senders that need them to open their windows.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * An acknowledgement that deliveries depend on is delayed by this fraction of the slowest round
 * trip. That adds 3 % to the latency, and saves most acknowledgements in a busy group.
 */
const DELAY_FRACTION = 1 / 32;

const MAX_DELAY_MS: Millis = 10;

/**
 * Delays shorter than this are skipped: timers have no finer resolution, and a short path needs
 * prompt replies.
 */
const MIN_DELAY_MS: Millis = 1;

/**
 * The maximum delay of an acknowledgement that no delivery depends on. Such an acknowledgement
 * waits for data to piggyback on, unless a sender requests it earlier. (QUIC's max_ack_delay, RFC
 * 9000, 18.2.)
 */
export const MAX_ACK_DELAY_MS: Millis = 25;

/**
 * After this many delayed acknowledgements, and whenever their number has doubled, the round trips
 * are measured again. A process that only receives would otherwise rely on its first samples, which
 * include start-up time.
 */
const DELAYS_BEFORE_REMEASURING = 8;

/** The receiver's acknowledgement timer. */
export class AckTimer {
  /**
   * The maximum delay of an acknowledgement, which is the same at all members; 0 if deliveries
   * depend on acknowledgements.
   */
  readonly maxAckDelayMs: Millis;
  #deadline: Millis = Infinity;
  /** How many acknowledgements were delayed by a fraction of the round trip. */
  #delayedCount = 0;
  #remeasureAtCount = DELAYS_BEFORE_REMEASURING;

  /** Whether the senders relay the acknowledgements to the other members. */
  isRelayed = false;

  constructor(maxAckDelayMs: Millis) {
    this.maxAckDelayMs = maxAckDelayMs;
  }

  /** When to send an acknowledgement; Infinity if none is pending. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Whether the acknowledgement goes only to the senders of the new segments. */
  get isForSendersOnly(): boolean {
    return (this.maxAckDelayMs > 0 || this.isRelayed) && this.#deadline !== -Infinity;
  }

  /**
   * Schedules the acknowledgement of a segment. `slowestRoundTripMs` is called only if needed, and
   * returns 0 if any round trip is unknown.
   *
   * @returns Whether the round trips should be measured again.
   */
  schedule(now: Millis, slowestRoundTripMs: () => Millis): boolean {
    if (this.#deadline !== Infinity) return false;
    this.#deadline = now +
      (this.maxAckDelayMs > 0 ? this.maxAckDelayMs : ackDelayMs(slowestRoundTripMs()));
    if (this.maxAckDelayMs > 0 || this.#deadline === now) return false;
    if (++this.#delayedCount < this.#remeasureAtCount) return false;
    this.#remeasureAtCount *= 2;
    return true;
  }

  /** Makes an acknowledgement to all members due immediately. */
  scheduleNow(): void {
    this.#deadline = -Infinity;
  }

  markSent(): void {
    this.#deadline = Infinity;
  }
}

function ackDelayMs(roundTripMs: Millis): Millis {
  const delayMs = roundTripMs * DELAY_FRACTION;
  return delayMs < MIN_DELAY_MS ? 0 : Math.min(delayMs, MAX_DELAY_MS);
}

const REQUESTS_PER_WINDOW = 4;

/**
 * Decides when a sender requests an immediate acknowledgement instead of a delayed one.
 *
 * The sender requests one when its window is nearly full, when it measures a round trip, and for
 * the first segment after an idle period, because no later segment would reveal the loss of that
 * segment. If a requested acknowledgement doesn't arrive within a round trip, a datagram was lost.
 */
export class ImmediateAckPolicy {
  readonly #idleMs: Millis;
  #lastRequestedSeq = 0;
  #lastSentAt: Millis = -Infinity;

  /** @param idleMs The sender counts as idle after this long without sending. */
  constructor(idleMs: Millis) {
    this.#idleMs = idleMs;
  }

  /**
   * Returns whether the segments up to `lastSeq`, which are being sent, should request an immediate
   * acknowledgement, and if so records the request.
   */
  shouldRequest(
    now: Millis,
    lastSeq: number,
    stableSeq: number,
    isWindowNearlyFull: boolean,
    isMeasuringRoundTrip: boolean,
  ): boolean {
    const isAfterIdle = now >= this.#lastSentAt + this.#idleMs;
    this.#lastSentAt = now;
    const isRequestDue =
      (lastSeq - this.#lastRequestedSeq) * REQUESTS_PER_WINDOW >= lastSeq - stableSeq;
    if (!isMeasuringRoundTrip && !isAfterIdle && !(isWindowNearlyFull && isRequestDue)) {
      return false;
    }
    this.#lastRequestedSeq = lastSeq;
    return true;
  }

  /**
   * Whether a member that has acknowledged up to `ackedSeq` has yet to reply to the latest request.
   */
  isPending(ackedSeq: number): boolean {
    return ackedSeq < this.#lastRequestedSeq;
  }
}
