/**
 * Forward error correction (FEC). On long paths with random loss, a sender adds parity datagrams to
 * each stripe of data datagrams, so that a receiver can reconstruct lost ones without waiting for a
 * retransmission. Parities go only to receivers that report losses, and only while the stream
 * doesn't saturate a path.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { Frame, FrameKind, type FrameOutbox, MAX_STRIPE_DATAGRAMS } from "../frame.ts";

/** On shorter paths, retransmissions are good enough. */
const MIN_RTT_MS: Millis = 20;

/** Lower loss rates aren't reported. */
const MIN_LOSS_RATE = 1 / 5000;

/** Damps the estimate from the first losses, as if this many more datagrams had arrived. */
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
  readonly #received: Float64Array;
  readonly #lost: Float64Array;
  /** The datagrams recovered by FEC in the current report interval, and in the previous one. */
  readonly #recovered: Float64Array;
  readonly #recoveredBefore: Float64Array;
  readonly #reportedAt: Float64Array;
  readonly #hasTraffic: Uint8Array;

  constructor(self: ProcessId, size: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.lost;
    this.#frame.from = self;
    this.#received = new Float64Array(size);
    this.#lost = new Float64Array(size);
    this.#recovered = new Float64Array(size);
    this.#recoveredBefore = new Float64Array(size);
    this.#reportedAt = new Float64Array(size).fill(-Infinity);
    this.#hasTraffic = new Uint8Array(size);
  }

  /** Counts a frame. Call it before the stream receives the frame's segments. */
  add({ kind, from: q, firstSeq, times, datagrams }: Frame, incoming: ReceivedSegments): void {
    this.#hasTraffic[q] = 1;
    if (this.#lost[q]! > 0 || this.#received[q]! < MAX_LOSSLESS_DATAGRAMS) this.#received[q]!++;
    if (kind === FrameKind.data && !this.#hasLosses(q)) return;
    const missing = times.filter((_, i) => incoming.isMissing(firstSeq + i)).length;
    // A recovered datagram may only be late, so it counts as lost only after another report
    // interval.
    if (kind === FrameKind.parity) {
      this.#recovered[q]! += Math.ceil(datagrams * missing / times.length);
    } else if (missing === 0) this.#undoLoss(q);
  }

  onLoss(q: ProcessId, datagrams: number): void {
    this.#lost[q]! += datagrams;
  }

  /**
   * Sends q a report if one is due and q has sent anything since the last one.
   *
   * @param roundTripMs The minimum round-trip time to q.
   */
  tick(q: ProcessId, roundTripMs: Millis, now: Millis): void {
    const lost = this.#lost[q]! + this.#recoveredBefore[q]!;
    const received = this.#received[q]!;
    if (
      !this.#hasLosses(q) || this.#hasTraffic[q] === 0 ||
      now < this.#reportedAt[q]! + REPORT_INTERVAL_MS
    ) return;
    this.#reportedAt[q] = now;
    this.#hasTraffic[q] = 0;
    const recovered = this.#recovered[q]!;
    this.#lost[q] = (1 - DECAY_FRACTION) * lost;
    this.#received[q] = (1 - DECAY_FRACTION) * received;
    this.#recoveredBefore[q] = recovered;
    this.#recovered[q] = 0;
    if (lost < MIN_LOSS_RATE * (received + PRIOR_DATAGRAMS)) this.#lost[q] = 0;
    else if (roundTripMs >= MIN_RTT_MS) {
      this.#frame.lostRate = (lost + recovered) / (lost + recovered + received + PRIOR_DATAGRAMS);
      this.#outbox.send(q, this.#frame);
    }
  }

  /** Whether any of q's datagrams currently count as lost. */
  #hasLosses(q: ProcessId): boolean {
    return this.#lost[q]! + this.#recoveredBefore[q]! + this.#recovered[q]! > 0;
  }

  /** Takes back the loss of a datagram that has arrived late. */
  #undoLoss(q: ProcessId): void {
    const counts = [this.#recovered, this.#recoveredBefore, this.#lost].find((counts) =>
      counts[q]! > 0
    )!;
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

/** Returns the number of parities that a stripe of `datagrams` needs at this loss rate. */
export function parityCount(datagrams: number, lostRate: number): number {
  for (let count = 1; count < datagrams; count++) {
    // The probability that more than `count` datagrams are lost.
    const all = datagrams + count;
    let probability = (1 - lostRate) ** all;
    let failureProbability = 1 - probability;
    for (let lost = 1; lost <= count; lost++) {
      probability *= (all - lost + 1) / lost * lostRate / (1 - lostRate);
      failureProbability -= probability;
    }
    if (failureProbability <= MAX_FAILURE_PROBABILITY) return count;
  }
  return datagrams;
}

/**
 * Schedules the parities of this process's stream. They are spread evenly among the next stripe's
 * datagrams, because a burst could overflow a receive buffer.
 */
export class FecSender {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  /** Each receiver's reported loss rate, and when the report expires. */
  readonly #lostRates: Float64Array;
  readonly #until: Float64Array;
  #isWanted = false;

  /**
   * The current stripe: its number, its datagrams so far, when it started, and when it has to end.
   */
  #stripe = 0;
  #datagrams = 0;
  #since: Millis = 0;
  #endAt: Millis = Infinity;

  /** The unsent parities of the previous stripe, their spacing, and when the next is due. */
  #unsentParities = 0;
  #gapMs: Millis = 0;
  #dueAt: Millis = Infinity;

  constructor(self: ProcessId, size: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.kind = FrameKind.parity;
    this.#frame.from = self;
    this.#lostRates = new Float64Array(size);
    this.#until = new Float64Array(size).fill(-Infinity);
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return Math.min(this.#endAt, this.#dueAt);
  }

  /** Records q's loss report. */
  receiveLossReport(q: ProcessId, lostRate: number, now: Millis): void {
    this.#lostRates[q] = lostRate;
    this.#until[q] = now + REPORT_TTL_MS;
    this.#isWanted = true;
  }

  /** Returns the loss rate that q last reported. */
  lostRate(q: ProcessId): number {
    return this.#lostRates[q]!;
  }

  /**
   * Adds datagrams that are about to be sent to the current stripe. Returns the stripe's number, or
   * 0 if no receiver needs parities.
   */
  addToStripe(datagrams: number, roundTripMs: Millis, now: Millis): number {
    if (!this.#isWanted) return 0;
    this.#isWanted = this.#until.some((until) => now < until);
    if (!this.#isWanted) return 0;
    if (this.#endAt === Infinity) {
      this.#stripe++;
      this.#datagrams = 0;
      this.#since = now;
      this.#endAt = now + Math.min(STRIPE_RTT_FRACTION * roundTripMs, MAX_STRIPE_MS);
    }
    this.#datagrams += Math.ceil(datagrams);
    if (this.#datagrams >= STRIPE_DATAGRAMS) this.#endAt = -Infinity;
    return this.#stripe;
  }

  /** Drops the current stripe without parities, because the stream saturates a path. */
  abandonStripe(): void {
    this.#endAt = Infinity;
  }

  /** Sends the parities that are due. `clock` is the logical time that frames announce now. */
  tick(clock: number, now: Millis): void {
    this.#frame.clock = clock;
    const receivers = [...this.#until.keys()].filter((q) => now < this.#until[q]!);
    const isStripeOver = now >= this.#endAt;
    // When a stripe ends, the previous stripe's remaining parities are sent first.
    while (this.#unsentParities > 0 && (isStripeOver || now >= this.#dueAt)) this.#send(receivers);
    if (isStripeOver) {
      const lostRate = Math.max(0, ...receivers.map((q) => this.#lostRates[q]!));
      this.#unsentParities = parityCount(Math.min(this.#datagrams, MAX_STRIPE_DATAGRAMS), lostRate);
      this.#gapMs = Math.max(now - this.#since, MIN_STRIPE_MS) / this.#unsentParities;
      this.#dueAt = now;
      this.#endAt = Infinity;
      this.#frame.stripe = this.#stripe;
      this.#frame.parity = 0;
      this.#send(receivers);
    }
    if (this.#unsentParities === 0) this.#dueAt = Infinity;
  }

  #send(receivers: readonly ProcessId[]): void {
    for (const q of receivers) this.#outbox.send(q, this.#frame);
    this.#frame.parity++;
    this.#unsentParities--;
    this.#dueAt += this.#gapMs;
  }
}
