/**
 * Forward error correction (FEC). On long paths with random loss, a sender adds parity datagrams
 * ("parities") to each stripe of data datagrams, so that a receiver can reconstruct lost datagrams
 * without waiting for a retransmission. Parities go only to receivers that report losses, and only
 * while the stream isn't a bulk transfer.
 *
 * Without parities, each loss blocks the whole group, for two more round trips in Lamport's order.
 * They add about a third to the bytes at 1 % loss; sending everything twice costs more, and leaves
 * far more gaps. A parity arrives a fifth of a round trip after its data and looks like reordering,
 * so gap requests wait for it without a special rule.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { FEC_COVERAGE } from "../coverage.ts";
import { Frame, FrameKind, type FrameOutbox, MAX_STRIPE_DATAGRAMS } from "../frame.ts";

/** The minimum round-trip time for FEC. On shorter paths, retransmissions are fast enough. */
const MIN_RTT_MS: Millis = 20;

/** Loss rates below this aren't reported. */
const MIN_LOSS_RATE = 1 / 5000;

/**
 * Keeps the first few losses from inflating the estimate: it is computed as if this many more
 * datagrams had arrived.
 */
const PRIOR_DATAGRAMS = 50;

/** Caps the count of received datagrams while none is lost. */
const MAX_LOSSLESS_DATAGRAMS = 5000;

/**
 * How often losses are reported, how long a report is valid, and the fraction by which the counts
 * decay with each report.
 */
const REPORT_INTERVAL_MS: Millis = 500;
const REPORT_TTL_MS: Millis = 2000;
const DECAY_FRACTION = 1 / 4;

/** The part of an `IncomingStream` that the loss reporter reads. */
export interface ReceivedSegments {
  isMissing(seq: number): boolean;
}

/** Estimates the loss rate from each sender, and reports it to that sender. */
export class LossReporter {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  readonly #receivedCounts: Float64Array;
  readonly #lostCounts: Float64Array;
  /** The datagrams recovered by FEC in the current report interval, and in the previous one. */
  readonly #recoveredCounts: Float64Array;
  readonly #previousRecoveredCounts: Float64Array;
  readonly #reportedAt: Float64Array;
  readonly #hasTraffic: Uint8Array;

  constructor(self: ProcessId, groupSize: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.lossReport;
    this.#frame.from = self;
    this.#receivedCounts = new Float64Array(groupSize);
    this.#lostCounts = new Float64Array(groupSize);
    this.#recoveredCounts = new Float64Array(groupSize);
    this.#previousRecoveredCounts = new Float64Array(groupSize);
    this.#reportedAt = new Float64Array(groupSize).fill(-Infinity);
    this.#hasTraffic = new Uint8Array(groupSize);
  }

  /** Counts a frame. Call it before the stream receives the frame's segments. */
  add(
    { kind, from: q, firstSeq, timestamps, recoveredDatagramCount: datagramCount }: Frame,
    incoming: ReceivedSegments,
  ): void {
    this.#hasTraffic[q] = 1;
    if (this.#lostCounts[q]! > 0 || this.#receivedCounts[q]! < MAX_LOSSLESS_DATAGRAMS) {
      this.#receivedCounts[q]!++;
    }
    if (kind === FrameKind.data && !this.#hasLosses(q)) return;
    const missingCount = timestamps.filter((_, i) => incoming.isMissing(firstSeq + i)).length;
    // A recovered datagram may only be late, so it counts as lost only after another report
    // interval.
    if (kind === FrameKind.parity) {
      if (missingCount > 0) FEC_COVERAGE.recovered.hit();
      this.#recoveredCounts[q]! += Math.ceil(datagramCount * missingCount / timestamps.length);
    } else if (missingCount === 0) this.#undoLoss(q);
  }

  onLoss(q: ProcessId, datagramCount: number): void {
    this.#lostCounts[q]! += datagramCount;
  }

  /**
   * Sends q a report if one is due and q has sent anything since the previous report.
   *
   * @param roundTripMs The minimum round-trip time to q.
   */
  tick(q: ProcessId, roundTripMs: Millis, now: Millis): void {
    const lostCount = this.#lostCounts[q]! + this.#previousRecoveredCounts[q]!;
    const receivedCount = this.#receivedCounts[q]!;
    if (
      !this.#hasLosses(q) || this.#hasTraffic[q] === 0 ||
      now < this.#reportedAt[q]! + REPORT_INTERVAL_MS
    ) return;
    this.#reportedAt[q] = now;
    this.#hasTraffic[q] = 0;
    const recoveredCount = this.#recoveredCounts[q]!;
    this.#lostCounts[q] = (1 - DECAY_FRACTION) * lostCount;
    this.#receivedCounts[q] = (1 - DECAY_FRACTION) * receivedCount;
    this.#previousRecoveredCounts[q] = recoveredCount;
    this.#recoveredCounts[q] = 0;
    if (lostCount < MIN_LOSS_RATE * (receivedCount + PRIOR_DATAGRAMS)) this.#lostCounts[q] = 0;
    else if (roundTripMs >= MIN_RTT_MS) {
      this.#frame.lossRate = (lostCount + recoveredCount) /
        (lostCount + recoveredCount + receivedCount + PRIOR_DATAGRAMS);
      this.#outbox.send(q, this.#frame);
    }
  }

  /** Whether any of q's datagrams currently count as lost. */
  #hasLosses(q: ProcessId): boolean {
    return this.#lostCounts[q]! + this.#previousRecoveredCounts[q]! + this.#recoveredCounts[q]! > 0;
  }

  /** Removes a datagram from the loss counts, because it has arrived late. */
  #undoLoss(q: ProcessId): void {
    const counts = [this.#recoveredCounts, this.#previousRecoveredCounts, this.#lostCounts].find((
      counts,
    ) => counts[q]! > 0)!;
    counts[q] = Math.max(0, counts[q]! - 1);
  }
}

/** A stripe ends after this many datagrams, or after a fraction of the slowest round trip. */
const STRIPE_DATAGRAMS = 20;
const STRIPE_RTT_FRACTION = 1 / 5;
const MAX_STRIPE_MS: Millis = 40;

/** The parities of a stripe are spread over at least this long, even if its data was one burst. */
const MIN_STRIPE_MS: Millis = 4;

/** The acceptable probability that a stripe can't be recovered. */
const MAX_FAILURE_PROBABILITY = 5e-5;

/** Returns the number of parities that a stripe needs at this loss rate. */
export function parityCount(datagramCount: number, lossRate: number): number {
  for (let count = 1; count < datagramCount; count++) {
    // Compute the probability that more than `count` datagrams are lost.
    const totalCount = datagramCount + count;
    let probability = (1 - lossRate) ** totalCount;
    let failureProbability = 1 - probability;
    for (let lostCount = 1; lostCount <= count; lostCount++) {
      probability *= (totalCount - lostCount + 1) / lostCount * lossRate / (1 - lossRate);
      failureProbability -= probability;
    }
    if (failureProbability <= MAX_FAILURE_PROBABILITY) return count;
  }
  return datagramCount;
}

/**
 * Schedules the parities of this process's stream. A stripe's parities are spread evenly among the
 * next stripe's datagrams, because a burst could overflow a receive buffer.
 */
export class FecSender {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  /** Each receiver's reported loss rate, and when the report expires. */
  readonly #lossRates: Float64Array;
  readonly #reportExpiresAt: Float64Array;
  #isFecNeeded = false;

  /**
   * The current stripe: its number, its datagrams so far, when it started, and when it has to end.
   */
  #stripeNumber = 0;
  #stripeDatagramCount = 0;
  #stripeStartedAt: Millis = 0;
  #stripeEndsAt: Millis = Infinity;

  /** The unsent parities of the previous stripe, their spacing, and when the next is due. */
  #unsentParityCount = 0;
  #paritySpacingMs: Millis = 0;
  #nextParityAt: Millis = Infinity;

  constructor(self: ProcessId, groupSize: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.parity;
    this.#frame.from = self;
    this.#lossRates = new Float64Array(groupSize);
    this.#reportExpiresAt = new Float64Array(groupSize).fill(-Infinity);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return Math.min(this.#stripeEndsAt, this.#nextParityAt);
  }

  /** Records q's loss report. */
  receiveLossReport(q: ProcessId, lossRate: number, now: Millis): void {
    this.#lossRates[q] = lossRate;
    this.#reportExpiresAt[q] = now + REPORT_TTL_MS;
    this.#isFecNeeded = true;
  }

  /** Returns the loss rate that q last reported. */
  lossRate(q: ProcessId): number {
    return this.#lossRates[q]!;
  }

  /**
   * Adds datagrams that are about to be sent to the current stripe. Returns the stripe's number, or
   * 0 if no receiver needs parities.
   */
  addToStripe(datagramCount: number, roundTripMs: Millis, now: Millis): number {
    if (!this.#isFecNeeded) return 0;
    this.#isFecNeeded = this.#reportExpiresAt.some((expiresAt) => now < expiresAt);
    if (!this.#isFecNeeded) return 0;
    if (this.#stripeEndsAt === Infinity) {
      this.#stripeNumber++;
      this.#stripeDatagramCount = 0;
      this.#stripeStartedAt = now;
      this.#stripeEndsAt = now + Math.min(STRIPE_RTT_FRACTION * roundTripMs, MAX_STRIPE_MS);
    }
    this.#stripeDatagramCount += Math.ceil(datagramCount);
    if (this.#stripeDatagramCount >= STRIPE_DATAGRAMS) this.#stripeEndsAt = -Infinity;
    return this.#stripeNumber;
  }

  /** Drops the current stripe without parities, because the stream is a bulk transfer. */
  abandonStripe(): void {
    this.#stripeEndsAt = Infinity;
  }

  /** Sends the parities that are due. `clock` is the logical time that frames announce now. */
  tick(clock: number, now: Millis): void {
    this.#frame.clock = clock;
    const receivers = [...this.#reportExpiresAt.keys()].filter((q) =>
      now < this.#reportExpiresAt[q]!
    );
    const isStripeOver = now >= this.#stripeEndsAt;
    // When a stripe ends, the previous stripe's remaining parities are sent first.
    while (this.#unsentParityCount > 0 && (isStripeOver || now >= this.#nextParityAt)) {
      this.#sendParity(receivers);
    }
    if (isStripeOver) {
      const lossRate = Math.max(0, ...receivers.map((q) => this.#lossRates[q]!));
      this.#unsentParityCount = parityCount(
        Math.min(this.#stripeDatagramCount, MAX_STRIPE_DATAGRAMS),
        lossRate,
      );
      this.#paritySpacingMs = Math.max(now - this.#stripeStartedAt, MIN_STRIPE_MS) /
        this.#unsentParityCount;
      this.#nextParityAt = now;
      this.#stripeEndsAt = Infinity;
      this.#frame.stripe = this.#stripeNumber;
      this.#frame.parityIndex = 0;
      this.#sendParity(receivers);
    }
    if (this.#unsentParityCount === 0) this.#nextParityAt = Infinity;
  }

  #sendParity(receivers: readonly ProcessId[]): void {
    for (const q of receivers) this.#outbox.send(q, this.#frame);
    if (receivers.length > 0) FEC_COVERAGE.paritySent.hit();
    this.#frame.parityIndex++;
    this.#unsentParityCount--;
    this.#nextParityAt += this.#paritySpacingMs;
  }
}
