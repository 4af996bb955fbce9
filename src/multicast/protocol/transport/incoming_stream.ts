/**
 * The receiving end of one sender's stream: it reorders segments, drops duplicates, and requests
 * missing segments with negative acknowledgements (NACKs).
 *
 * A gap is requested once it is slightly older than the recently observed reordering, as in RACK
 * (RFC 8985); the variance of the round trip says little about reordering. Each gap has its own
 * timer, so it isn't requested again before the retransmission can have arrived.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import { BUFFER_COVERAGE, TRANSPORT_COVERAGE } from "../coverage.ts";
import type { GroupLimits } from "../limits.ts";
import { DUPLICATE_DELAY_MS, isWorthDuplicating } from "./recent_repairs.ts";
import type { RttEstimator } from "./rtt_estimator.ts";
import { SegmentBuffer } from "./segment_buffer.ts";

/** Receives each sender's segments in FIFO order, exactly once. */
export interface SegmentHandler {
  /**
   * Whether the sender's next segment can be accepted. While this is false, the sender gets no
   * acknowledgement, and its window fills up.
   */
  hasRoom(sender: ProcessId): boolean;
  accept(sender: ProcessId, seq: number, time: number, kind: number, payload: Uint8Array): void;
}

/** A `SegmentHandler` for a single sender. */
export interface SegmentConsumer {
  hasRoom(): boolean;
  accept(seq: number, time: number, kind: number, payload: Uint8Array): void;
}

/**
 * The maximum number of buffered segments passed to the consumer in one turn. The socket isn't read
 * during that time.
 */
const MAX_SEGMENTS_PER_TURN = 512;

/**
 * A gap that blocks this many segments is requested without backoff while new ones arrive. So fast
 * a stream has many gaps, some repairs are always lost, and the whole group waits for the last one.
 */
const FAST_STREAM_SEGMENTS = 512;

/**
 * A range of segments that were missing when a later segment was found to exist. Some of them may
 * have arrived since.
 */
interface Gap {
  readonly first: number;
  last: number;
  readonly detectedAt: Millis;
  /** When to request the segments that are still missing. */
  nackAt: Millis;
  /** When the gap was last requested, and how many segments its first request named. */
  nackedAt: Millis;
  nackedCount: number;
  /** Whether the next request is a duplicate of the first one, rather than a retry. */
  isDuplicateDue: boolean;
}

/**
 * Reorders one sender's segments. A gap is requested only after a short delay, since its segments
 * may merely have been reordered. The request is repeated if nothing arrives within a round trip.
 */
export class IncomingStream {
  readonly #reorderLimit: number;
  readonly #maxGaps: number;
  readonly #consumer: SegmentConsumer;
  readonly #roundTrip: RttEstimator;
  readonly #duplicatesNacks: boolean;
  /** Segments that arrived out of order. */
  readonly #reorderBuffer: SegmentBuffer;
  #lastInOrderSeq = 0;
  /** The highest segment known to exist. Every segment up to it has arrived or is in a gap. */
  #highestSeq = 0;
  /** The gaps, in sequence order. */
  #gaps: Gap[] = [];
  /** Whether the consumer had no room for the next segment, so that segments have been dropped. */
  #isConsumerFull = false;
  /** Whether more buffered segments are ready than can be passed to the consumer in one turn. */
  #hasBacklog = false;
  /** The number of repeated requests since a new segment arrived. */
  #nackRetries = 0;
  /** The number of distinct segments that have entered the reorder buffer. */
  #earlyArrivalCount = 0;

  /**
   * @param duplicatesNacks Whether to send a gap's first request twice if `isWorthDuplicating` says
   * so.
   */
  constructor(
    { reorderLimit, gapLimit }: GroupLimits,
    roundTrip: RttEstimator,
    consumer: SegmentConsumer,
    duplicatesNacks = false,
  ) {
    this.#reorderLimit = reorderLimit;
    this.#maxGaps = gapLimit;
    this.#roundTrip = roundTrip;
    this.#consumer = consumer;
    this.#duplicatesNacks = duplicatesNacks;
    this.#reorderBuffer = new SegmentBuffer(reorderLimit);
  }

  /**
   * Handles a segment. Returns false for a duplicate, which means that the sender missed an
   * acknowledgement.
   */
  receive(seq: number, time: number, kind: number, payload: Uint8Array, now: Millis): boolean {
    if (seq <= this.#lastInOrderSeq) return false;
    if (seq > this.#highestSeq) {
      this.recordHighestSeq(seq - 1, now);
      this.#highestSeq = seq;
    } else this.#classifyLateArrival(seq, now);
    if (seq > this.#lastInOrderSeq + 1) {
      this.#bufferSegment(seq, time, kind, payload, now);
    } else if (this.#hasRoom()) {
      this.#reorderBuffer.drop(seq); // It may have been buffered while the consumer was full.
      this.#passToConsumer(seq, time, kind, payload);
      this.#drainBuffer();
    }
    return true;
  }

  /** A counter that grows with each new segment, in order or not, but not with duplicates. */
  get progress(): number {
    return this.#lastInOrderSeq + this.#earlyArrivalCount;
  }

  /** Lists the segments that wait in the reorder buffer for an earlier one. */
  listEarlySeqs(): number[] {
    const lastSeq = Math.min(this.#highestSeq, this.#lastInOrderSeq + this.#reorderLimit);
    const seqs: number[] = [];
    for (let seq = this.#lastInOrderSeq + 1; seq <= lastSeq; seq++) {
      if (this.#reorderBuffer.has(seq)) seqs.push(seq);
    }
    return seqs;
  }

  isMissing(seq: number): boolean {
    return seq > this.#lastInOrderSeq && !this.#reorderBuffer.has(seq);
  }

  /** Whether a datagram with these segments retransmits all that a gap has lacked. */
  isWholeRepair(firstSeq: number, count: number, now: Millis): boolean {
    const gap = this.#gapOf(firstSeq);
    return gap !== undefined && gap.nackedCount <= count && this.#isRepairDue(gap, now);
  }

  /** Records that the segments up to `seq` exist. */
  recordHighestSeq(seq: number, now: Millis): void {
    if (seq <= this.#highestSeq) return;
    this.#addGap(this.#highestSeq + 1, seq, now, now + this.#roundTrip.reorderingWindowMs);
    this.#highestSeq = seq;
  }

  /** Whether segments wait for `resume`. */
  get isPaused(): boolean {
    return this.#hasBacklog || this.#isConsumerFull;
  }

  /**
   * Resumes passing segments to the consumer, after the consumer was full or the per-turn limit was
   * reached. Returns whether the stream has resumed.
   */
  resume(now: Millis): boolean {
    if (this.#hasBacklog) {
      this.#drainBuffer();
      return true;
    }
    if (!this.#isConsumerFull || !this.#consumer.hasRoom()) return false;
    this.#isConsumerFull = false;
    this.#nackRetries = 0;
    BUFFER_COVERAGE.resumed.hit();
    this.#drainBuffer();
    this.#gaps = [];
    const highestSeq = this.#highestSeq;
    this.#highestSeq = this.#lastInOrderSeq;
    this.recordHighestSeq(highestSeq, now);
    return true;
  }

  /** When the next request is due; Infinity if nothing is missing. */
  get deadline(): Millis {
    if (this.#hasBacklog) return -Infinity;
    let deadline = Infinity;
    for (const { last, nackAt } of this.#gaps) {
      if (last > this.#lastInOrderSeq && nackAt < deadline) deadline = nackAt;
    }
    return deadline;
  }

  /**
   * Appends the ranges that are due to be requested to `ranges`, as pairs of first and last
   * sequence numbers. Returns how many of the ranges are requested for the first time.
   */
  collectNacks(now: Millis, ranges: number[]): number {
    let firstRequestCount = 0;
    const maxLength = 2 * this.#maxGaps;
    const remainingGaps: Gap[] = [];
    let isRepeated = false;
    for (const gap of this.#gaps) {
      if (gap.last <= this.#lastInOrderSeq) continue;
      remainingGaps.push(gap);
      if (now < gap.nackAt || ranges.length >= maxLength) continue;
      const lengthBefore = ranges.length;
      const nextSeq = this.#appendMissing(gap, ranges, maxLength);
      if (nextSeq <= gap.last && ranges.length >= maxLength) {
        // The rest is left for the next request.
        remainingGaps.push({ ...gap, first: nextSeq });
        gap.last = nextSeq - 1;
      } else if (nextSeq > gap.last && ranges.length === lengthBefore) {
        remainingGaps.pop(); // The gap has been filled.
        continue;
      }
      const isFirstRequest = gap.nackedAt === -Infinity;
      if (isFirstRequest) {
        firstRequestCount += (ranges.length - lengthBefore) / 2;
        TRANSPORT_COVERAGE.nackSent.hit();
      } else if (!gap.isDuplicateDue) isRepeated = true;
      if (!gap.isDuplicateDue) gap.nackedAt = now;
      gap.isDuplicateDue = isFirstRequest && this.#duplicatesNacks &&
        isWorthDuplicating(this.#highestSeq - gap.last, this.#roundTrip);
      const timeoutMs = this.#roundTrip.timeoutMs(isRepeated ? this.#backoffCount(gap) : 0);
      gap.nackAt = now + (gap.isDuplicateDue ? DUPLICATE_DELAY_MS : timeoutMs);
    }
    this.#gaps = remainingGaps;
    if (ranges.length >= maxLength) TRANSPORT_COVERAGE.gapLimitExceeded.hit();
    if (!isRepeated) return firstRequestCount;
    TRANSPORT_COVERAGE.nackRepeated.hit();
    this.#nackRetries++;
    return firstRequestCount;
  }

  /** Returns how often to double the timeout of a repeated request. */
  #backoffCount({ last }: Gap): number {
    return this.#nackRetries + (this.#highestSeq - last < FAST_STREAM_SEGMENTS ? 1 : 0);
  }

  /** Appends a gap's missing ranges, and returns the first segment that wasn't examined. */
  #appendMissing(gap: Gap, ranges: number[], maxLength: number): number {
    const { first, last } = gap;
    // Segments that are too far ahead would be dropped on arrival.
    const end = Math.min(last, this.#lastInOrderSeq + this.#reorderLimit);
    let seq = Math.max(first, this.#lastInOrderSeq + 1);
    for (; seq <= end && ranges.length < maxLength; seq++) {
      if (this.#reorderBuffer.has(seq)) continue;
      const start = seq;
      while (seq < end && !this.#reorderBuffer.has(seq + 1)) seq++;
      ranges.push(start, seq);
      if (gap.nackedAt === -Infinity) gap.nackedCount += seq - start + 1;
    }
    return seq;
  }

  #addGap(first: number, last: number, detectedAt: Millis, nackAt: Millis): void {
    while (this.#gaps.length > 0 && this.#gaps[0]!.last <= this.#lastInOrderSeq) this.#gaps.shift();
    this.#gaps.push({
      first,
      last,
      detectedAt,
      nackAt,
      nackedAt: -Infinity,
      nackedCount: 0,
      isDuplicateDue: false,
    });
  }

  /**
   * Decides whether a missing segment that has now arrived was reordered or retransmitted. The
   * result tunes the reordering window.
   */
  #classifyLateArrival(seq: number, now: Millis): void {
    const gap = this.#gapOf(seq);
    if (gap === undefined) return;
    const isRepair = this.#isRepairDue(gap, now);
    const isSpurious = !isRepair && gap.nackedAt !== -Infinity;
    if (isSpurious) TRANSPORT_COVERAGE.nackSpurious.hit();
    this.#roundTrip.onGapFilled(isRepair ? 0 : now - gap.detectedAt, isSpurious, now);
  }

  /** Returns the gap in which a segment is missing. */
  #gapOf(seq: number): Gap | undefined {
    if (seq > this.#highestSeq || !this.isMissing(seq)) return undefined;
    return this.#gaps.find(({ first, last }) => first <= seq && seq <= last);
  }

  /** Whether the gap was requested so long ago that a retransmission can have arrived. */
  #isRepairDue({ nackedAt }: Gap, now: Millis): boolean {
    return nackedAt !== -Infinity && !this.#roundTrip.isTooEarly(now - nackedAt);
  }

  #bufferSegment(seq: number, time: number, kind: number, payload: Uint8Array, now: Millis): void {
    if (seq > this.#lastInOrderSeq + this.#reorderLimit) {
      BUFFER_COVERAGE.reorderLimitExceeded.hit();
      // The dropped segment will be requested once it fits into the buffer.
      const gap = this.#gaps.at(-1);
      if (gap?.last === seq - 1) gap.last = seq;
      else if (gap === undefined || gap.last < seq) {
        this.#addGap(seq, seq, now, now + this.#roundTrip.timeoutMs());
      }
      return;
    }
    if (!this.#reorderBuffer.has(seq)) {
      this.#nackRetries = 0;
      this.#earlyArrivalCount++;
    }
    this.#reorderBuffer.put(this.#lastInOrderSeq + 1, seq, time, kind, payload);
  }

  /** Passes the buffered segments that are now in sequence to the consumer. */
  #drainBuffer(): void {
    const reorderBuffer = this.#reorderBuffer;
    const lastSeqOfTurn = this.#lastInOrderSeq + MAX_SEGMENTS_PER_TURN;
    this.#hasBacklog = false;
    for (let seq = this.#lastInOrderSeq + 1; reorderBuffer.has(seq) && this.#hasRoom(); seq++) {
      if (seq > lastSeqOfTurn) {
        this.#hasBacklog = true;
        return;
      }
      const payload = reorderBuffer.payloadAt(seq);
      reorderBuffer.drop(seq);
      this.#passToConsumer(seq, reorderBuffer.timeAt(seq), reorderBuffer.kindAt(seq), payload);
    }
  }

  #passToConsumer(seq: number, time: number, kind: number, payload: Uint8Array): void {
    assert(seq === this.#lastInOrderSeq + 1, "a stream is passed on without gaps or repeats");
    this.#lastInOrderSeq = seq;
    this.#nackRetries = 0;
    this.#consumer.accept(seq, time, kind, payload);
  }

  #hasRoom(): boolean {
    if (this.#consumer.hasRoom()) return true;
    this.#isConsumerFull = true;
    BUFFER_COVERAGE.bufferFull.hit();
    return false;
  }
}
