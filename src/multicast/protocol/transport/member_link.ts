/** The transport's state for one other member. */

import type { Millis } from "../../../base/process.ts";
import type { IncomingStream } from "./incoming_stream.ts";
import { RecentRepairs } from "./recent_repairs.ts";
import type { RttEstimator } from "./rtt_estimator.ts";

/** If the first round-trip sample is above this, the round trip is measured again. */
const SLOW_FIRST_SAMPLE_MS: Millis = 1000;

/** Caps such a sample, since it sets the timeouts until another hello is answered. */
const MAX_UNCONFIRMED_MS: Millis = 2000;

/** The number of hellos in a handshake. */
const HANDSHAKE_SAMPLES = 4;

/**
 * The timers and counters of the link to one member. Each unsuccessful attempt doubles the delay
 * before the next attempt. So if a member replies without the needed data, its reply doesn't
 * immediately trigger another request.
 */
export class MemberLink {
  readonly roundTrip: RttEstimator;
  /** The stream of segments from the member. */
  readonly incoming: IncomingStream;

  /** When the member's latest data frame or echo of a hello arrived. */
  heardAt: Millis = -Infinity;
  /** Whether the member has requested an acknowledgement. */
  isReplyOwed = false;
  /** Whether the member has sent segments that haven't been acknowledged to it. */
  isAckPending = false;
  /** The segments that the member has requested, as ascending pairs of first and last numbers. */
  requestedRanges: number[] = [];

  /** The highest segment that the member has ever requested. */
  highestRequestedSeq = 0;
  /** When to send the next batch of requested segments. */
  repairAt: Millis = Infinity;
  /**
   * The last segment retransmitted to the member, when it was sent, and the bytes retransmitted
   * since the member last caught up.
   */
  lastRepairedSeq = 0;
  repairedAt: Millis = -Infinity;
  repairedBytes = 0;
  /** The number of segments retransmitted to the member. */
  repairCount = 0;
  readonly recentRepairs: RecentRepairs;

  /** When the retransmission timer expires. */
  resendAt: Millis = Infinity;
  /** Since when the member has owed an acknowledgement. */
  ackOwedSince: Millis = Infinity;
  /** The number of timeouts since the member's acknowledgement last advanced. */
  timeoutCount = 0;
  /**
   * Whether the acknowledgement of the timed segment will be a valid sample. It is valid if nothing
   * has been retransmitted to the member since that segment was sent (Karn's rule).
   */
  isTimed = false;
  /**
   * Whether the timed segment is unacknowledged, and a retransmission has made its sample
   * ambiguous.
   */
  isSampleAmbiguous = false;
  /** The number of consecutive samples that were both ambiguous and late. */
  ambiguousSampleCount = 0;

  /** Whether the latest reply was so late that the round trip has to be measured again. */
  needsRemeasuring = false;

  /** The send time of the latest hello that the member has replied to. */
  helloSentAt: Millis = -Infinity;

  /**
   * When an unusually slow reply to a hello arrived; Infinity if there was none, or once a later
   * hello has checked the measurement.
   */
  slowSampleAt: Millis = Infinity;

  #sampleCount = 0;
  #sampledAt: Millis = -Infinity;

  /** When to probe the member for its acknowledgements, if a delivery waits for them. */
  probeAt: Millis = Infinity;
  /** The number of probes since the member last sent new information. */
  probeCount = 0;

  constructor(roundTrip: RttEstimator, incoming: IncomingStream) {
    this.roundTrip = roundTrip;
    this.incoming = incoming;
    this.recentRepairs = new RecentRepairs(roundTrip);
  }

  /**
   * Records a round-trip time measured by a hello, unless the reply to a later hello has already
   * arrived. Delayed hellos and their replies can be reordered.
   */
  sample(roundTripMs: Millis, now: Millis): void {
    if (now - roundTripMs < this.helloSentAt) return;
    this.helloSentAt = now - roundTripMs;
    const { roundTrip } = this;
    const { isMeasured } = roundTrip;
    const isSlow = roundTripMs > (isMeasured ? roundTrip.timeoutMs() : SLOW_FIRST_SAMPLE_MS);
    // A slow reply may be caused by a paused process. Only a new hello shows whether the path is
    // really that slow; hellos already in flight don't.
    const isUnconfirmed = isSlow && this.helloSentAt < this.slowSampleAt;
    this.needsRemeasuring = isUnconfirmed && this.slowSampleAt === Infinity;
    this.slowSampleAt = isUnconfirmed ? Math.min(this.slowSampleAt, now) : Infinity;
    if (isUnconfirmed && isMeasured) return;
    // The estimator expects one sample per round trip, but the handshake's samples are all used.
    if (this.#sampleCount >= HANDSHAKE_SAMPLES && this.helloSentAt < this.#sampledAt) return;
    this.#sampleCount++;
    this.#sampledAt = now;
    roundTrip.sample(isUnconfirmed ? Math.min(roundTripMs, MAX_UNCONFIRMED_MS) : roundTripMs);
    if (isUnconfirmed) roundTrip.minMs = roundTripMs; // The minimum never rises, so don't cap it.
  }

  /**
   * Adds a range to `requestedRanges`, and merges it with those that it overlaps. Returns how many of
   * its segments weren't scheduled yet.
   */
  scheduleRepair(first: number, last: number): number {
    const ranges = this.requestedRanges;
    let start = 0;
    while (start < ranges.length && ranges[start + 1]! < first) start += 2;
    let end = start;
    let mergedCount = 0;
    for (; end < ranges.length && ranges[end]! <= last; end += 2) {
      mergedCount += ranges[end + 1]! - ranges[end]! + 1;
      first = Math.min(first, ranges[end]!);
      last = Math.max(last, ranges[end + 1]!);
    }
    ranges.splice(start, end - start, first, last);
    return last - first + 1 - mergedCount;
  }

  /** Whether a segment has been requested, and still waits for its batch of retransmissions. */
  isRepairScheduled(seq: number): boolean {
    if (seq > this.highestRequestedSeq) return false;
    const ranges = this.requestedRanges;
    for (let i = 0; i + 1 < ranges.length; i += 2) {
      if (ranges[i]! <= seq && seq <= ranges[i + 1]!) return true;
    }
    return false;
  }

  /** Records the retransmission of `count` segments, up to `lastSeq`. */
  recordRepair(lastSeq: number, count: number, bytes: number, now: Millis): void {
    this.lastRepairedSeq = lastSeq;
    this.repairedAt = now;
    this.repairedBytes += bytes;
    this.repairCount += count;
  }

  /**
   * Returns and clears `needsRemeasuring`. A late reply can mean a longer round trip, a lost
   * earlier reply or a paused process, and another hello distinguishes these cases.
   */
  takeRemeasureRequest(): boolean {
    const { needsRemeasuring } = this;
    this.needsRemeasuring = false;
    return needsRemeasuring;
  }

  /** The earliest of the link's timers; Infinity if none is set. */
  get deadline(): Millis {
    const { incoming, recentRepairs, repairAt, resendAt, probeAt } = this;
    return Math.min(incoming.deadline, recentRepairs.deadline, repairAt, resendAt, probeAt);
  }

  /** Forgets the requested repairs, because their segments will be sent again anyway. */
  cancelRepairs(): void {
    this.requestedRanges = [];
    this.repairAt = Infinity;
    this.recentRepairs.cancelDuplicates();
  }

  /** Call this when the member has sent new information, or is no longer awaited. */
  stopProbing(): void {
    this.probeAt = Infinity;
    this.probeCount = 0;
  }

  /** Call this when another frame has already requested a reply. */
  postponeProbe(now: Millis): void {
    if (this.probeAt !== Infinity) this.probeAt = now + this.roundTrip.timeoutMs(this.probeCount);
  }
}
