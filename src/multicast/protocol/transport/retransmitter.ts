/**
 * Retransmission of the segments that a member has requested (repairs), and of its first
 * unacknowledged segments after a timeout.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { TRANSPORT_COVERAGE } from "../coverage.ts";
import { type Frame, FrameFlag } from "../frame.ts";
import type { GroupLimits } from "../limits.ts";
import type { MemberLink } from "./member_link.ts";
import type { OutgoingStream } from "./outgoing_stream.ts";
import { isWorthDuplicating } from "./recent_repairs.ts";

/**
 * A member's queue of requested ranges holds at most this many times `gapLimit` array elements. The
 * member requests any dropped ranges again.
 */
const REQUEST_QUEUE_FACTOR = 8;

/** After a timeout, only enough is resent to trigger a reply that reports the remaining gaps. */
const MAX_TIMEOUT_RESEND_BYTES = 1024;

/** The minimum interval between two batches of repairs. */
const MIN_REPAIR_INTERVAL_MS: Millis = 2;

/** A repair is presumed lost after this many round trips, even if no later hello is answered. */
const MAX_QUEUED_ROUND_TRIPS = 2;

export interface RepairOutbox {
  /** Returns a frame with this process's acknowledgements and clock, and no segments. */
  emptyFrame(flags?: number): Frame;
  send(to: ProcessId, frame: Frame): void;
}

export class Retransmitter {
  readonly #outgoing: OutgoingStream;
  readonly #maxRequestQueueLength: number;
  readonly #outbox: RepairOutbox;
  readonly #delaysAcks: boolean;
  readonly #duplicatesRepairs: boolean;

  /** The arguments of the current `tick` call, kept for the private methods. */
  #ackedSeq = 0;
  #now: Millis = 0;

  /** The latest `retransmitAt` of all members' rate limits. */
  #latestRetransmitAt: Millis = -Infinity;

  retransmittedCount = 0;

  /**
   * @param delaysAcks Whether receivers may delay their acknowledgements.
   * @param duplicatesRepairs Whether requested segments are sent twice when that is worthwhile.
   */
  constructor(
    outgoing: OutgoingStream,
    { gapLimit }: GroupLimits,
    outbox: RepairOutbox,
    delaysAcks: boolean,
    duplicatesRepairs: boolean,
  ) {
    this.#outgoing = outgoing;
    this.#maxRequestQueueLength = REQUEST_QUEUE_FACTOR * gapLimit;
    this.#outbox = outbox;
    this.#delaysAcks = delaysAcks;
    this.#duplicatesRepairs = duplicatesRepairs;
  }

  /**
   * Handles a NACK from q, which has received all segments up to `ackedSeq`. `gaps` holds pairs of
   * first and last sequence numbers.
   */
  receiveNack(
    q: ProcessId,
    link: MemberLink,
    ackedSeq: number,
    gaps: readonly number[],
    now: Millis,
  ): void {
    const queuedSince = this.#queuedSince(q, link, now);
    const { rateLimit } = this.#outgoing.windowTo(q);
    for (let i = 0; i + 1 < gaps.length; i += 2) {
      const first = Math.max(gaps[i]!, ackedSeq + 1);
      const last = Math.min(gaps[i + 1]!, this.#outgoing.lastSentSeq);
      if (first > last) continue; // The range has since arrived.
      const firstLost = link.recentRepairs.firstNotInFlight(first, queuedSince, now);
      if (firstLost > last) continue;
      // At a limited rate, the start of a long range may be lost again before its end is sent.
      if (link.isRepairScheduled(last) && !rateLimit.isActive) continue;
      if (last > link.highestRequestedSeq) this.#outgoing.onLoss(q, first, last, now);
      link.highestRequestedSeq = Math.max(link.highestRequestedSeq, last);
      this.#outgoing.onAckedOrLost(q, last, now);
      const lostCount = link.scheduleRepair(firstLost, last);
      rateLimit.onLoss(lostCount * this.#outgoing.meanSegmentBytes(firstLost, last));
    }
    link.requestedRanges.splice(this.#maxRequestQueueLength);
    link.repairAt = -Infinity;
  }

  /**
   * Returns the time since which datagrams to q may still be in a long queue; Infinity without one.
   * The member's timers lag behind a growing queue, so it repeats its requests too early.
   */
  #queuedSince(q: ProcessId, link: MemberLink, now: Millis): Millis {
    const { hasLongQueue, latestRoundTripMs, rateLimit } = this.#outgoing.windowTo(q);
    // Repairs also queue up behind the rate limit, and then cross the repeated requests.
    if (!hasLongQueue) return rateLimit.isActive ? now - link.roundTrip.timeoutMs() : Infinity;
    // The latest round trip may have measured a pause of the member instead of a queue.
    const maxQueuedMs = Math.min(
      MAX_QUEUED_ROUND_TRIPS * latestRoundTripMs,
      link.roundTrip.maxTimeoutMs,
    );
    // Whatever was sent before an answered hello has left the queue.
    return Math.max(link.helloSentAt, now - maxQueuedMs);
  }

  /** Sends the due retransmissions to q, which has acknowledged all segments up to `ackedSeq`. */
  tick(q: ProcessId, link: MemberLink, ackedSeq: number, now: Millis): void {
    this.#ackedSeq = ackedSeq;
    this.#now = now;
    if (Math.min(link.repairAt, link.resendAt) < this.#latestRetransmitAt) {
      const { retransmitAt } = this.#outgoing.windowTo(q).rateLimit;
      link.repairAt = Math.max(link.repairAt, retransmitAt);
      link.resendAt = Math.max(link.resendAt, retransmitAt);
    }
    if (now >= link.repairAt) this.#sendRepairs(q, link);
    if (now >= link.recentRepairs.deadline) this.#sendDuplicateRepairs(q, link);
    if (now >= link.resendAt) this.#resendUnacknowledged(q, link);
  }

  /** Sends one paced batch of the segments that a member has requested. */
  #sendRepairs(q: ProcessId, link: MemberLink): void {
    const { requestedRanges } = link;
    const repairedBytesBefore = link.repairedBytes;
    let budgetBytes = this.#outgoing.repairBatchBytes(q);
    let i = 0;
    for (; i + 1 < requestedRanges.length && budgetBytes > 0; i += 2) {
      const first = Math.max(requestedRanges[i]!, this.#ackedSeq + 1);
      const last = requestedRanges[i + 1]!;
      if (first > last) continue; // The range has since arrived.
      // Closing a gap can acknowledge many segments, so request the acknowledgement immediately.
      const flags = this.#delaysAcks ? FrameFlag.replyRequested : 0;
      budgetBytes -= this.#resend(q, link, first, last, budgetBytes, flags);
      link.recentRepairs.add(
        { first, last: link.lastRepairedSeq, sentAt: this.#now },
        this.#duplicatesRepairs,
      );
      if (link.lastRepairedSeq >= last) continue;
      requestedRanges[i] = link.lastRepairedSeq + 1;
      break;
    }
    link.requestedRanges = requestedRanges.slice(i);
    const bytes = link.repairedBytes - repairedBytesBefore;
    const pauseMs = Math.max(MIN_REPAIR_INTERVAL_MS, this.#outgoing.chargeRepair(bytes));
    this.#chargeRateLimit(q, bytes);
    link.repairAt = link.requestedRanges.length > 0 ? this.#now + pauseMs : Infinity;
    if (link.resendAt !== Infinity) {
      link.resendAt = this.#now + link.roundTrip.timeoutMs(link.timeoutCount);
    }
  }

  /** Repeats recent repairs, unless the network path is busy and they would lengthen its queue. */
  #sendDuplicateRepairs(q: ProcessId, link: MemberLink): void {
    for (const repair of link.recentRepairs.takeDue(this.#now)) {
      const first = Math.max(repair.first, this.#ackedSeq + 1);
      if (first > repair.last || this.#outgoing.windowTo(q).isPathLimited) continue;
      if (!isWorthDuplicating(this.#outgoing.lastSentSeq - repair.last, link.roundTrip)) {
        continue;
      }
      TRANSPORT_COVERAGE.repairedTwice.hit();
      const frame = this.#outbox.emptyFrame();
      this.#outgoing.chargeRepair(this.#outgoing.fillFrame(frame, first, repair.last, Infinity));
      this.#outbox.send(q, frame);
    }
  }

  #resendUnacknowledged(q: ProcessId, link: MemberLink): void {
    const first = this.#ackedSeq + 1;
    const { lastSentSeq } = this.#outgoing;
    if (this.#outgoing.isInTcp(first)) {
      // TCP repeats the segment itself, but the acknowledgement may have been lost.
      this.#outbox.send(q, this.#outbox.emptyFrame(FrameFlag.replyRequested));
    } else {
      const bytes = this.#resend(
        q,
        link,
        first,
        lastSentSeq,
        MAX_TIMEOUT_RESEND_BYTES,
        FrameFlag.replyRequested,
      );
      TRANSPORT_COVERAGE.resentOnTimeout.hit();
      const window = this.#outgoing.windowTo(q);
      if (link.timeoutCount > 0) window.onRepeatedTimeout();
      // Repeated timeouts alone set no limit, since the member may only be paused.
      if (link.timeoutCount === 0 || window.rateLimit.isActive) {
        window.rateLimit.onLoss(bytes);
        this.#chargeRateLimit(q, bytes);
      }
      link.roundTrip.onTimeout();
    }
    link.resendAt = this.#now + link.roundTrip.timeoutMs(++link.timeoutCount);
    link.postponeProbe(this.#now);
  }

  #chargeRateLimit(q: ProcessId, bytes: number): void {
    this.#outgoing.onRetransmitted(q, bytes, this.#now);
    const { retransmitAt } = this.#outgoing.windowTo(q).rateLimit;
    this.#latestRetransmitAt = Math.max(this.#latestRetransmitAt, retransmitAt);
  }

  #resend(
    q: ProcessId,
    link: MemberLink,
    first: number,
    last: number,
    maxBytes: number,
    flags: number,
  ): number {
    link.isSampleAmbiguous ||= link.isTimed;
    link.isTimed = false;
    const frame = this.#outbox.emptyFrame(flags);
    const bytes = this.#outgoing.fillFrame(frame, first, last, maxBytes);
    link.recordRepair(
      first + frame.timestamps.length - 1,
      frame.timestamps.length,
      bytes,
      this.#now,
    );
    this.retransmittedCount += frame.timestamps.length;
    this.#outbox.send(q, frame);
    return bytes;
  }
}
