/**
 * A model of a bulk TCP connection, as competing traffic. It has CUBIC's window, unlimited SACK,
 * time-based loss detection as in RACK (RFC 8985), retransmission timeouts (RFC 6298), and a slow
 * start that ends when the round trip grows, as in Linux. It doesn't pace.
 */

import type { Millis } from "../../base/process.ts";
import { CubicWindow } from "./cubic_window.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** The sizes of a segment and of an acknowledgement with all headers, for Ethernet and IPv6. */
export const SEGMENT_BYTES = 1500;
const ACKNOWLEDGEMENT_BYTES = 72;

/** The shortest timeout, as in Linux. */
const TIMEOUT_MIN_MS: Millis = 200;
const TIMEOUT_MAX_MS: Millis = 120_000;

/**
 * Slow start ends when this many samples show that the round trip has grown by an eighth, within
 * these bounds (HyStart; Ha and Rhee 2011).
 */
const GROWTH = 1 / 8;
const GROWTH_MIN_MS: Millis = 4;
const GROWTH_MAX_MS: Millis = 16;
const RTT_SAMPLES_MIN = 8;

/** Sends a packet to the other end, and calls `arrive` when it gets there. */
export type Send = (bytes: number, arrive: () => void) => void;

/** A received copy of a segment. */
interface Arrival {
  readonly segment: number;
  readonly sentAt: Millis;
}

/** Both ends of a connection. */
export class TcpFlow {
  readonly #time: VirtualTime;
  readonly #send: Send;
  readonly #answer: Send;
  /** Called when a segment arrives for the first time. */
  readonly #onSegment: () => void;
  readonly #window = new CubicWindow();

  // The receiver's state: the segments received.
  readonly #received = new Set<number>();
  /** All copies in order of arrival. An acknowledgement carries their number. */
  readonly #arrivals: Arrival[] = [];

  // The sender's state: the number of arrivals acknowledged, and the next new segment.
  #acknowledged = 0;
  #next = 0;
  /** The send time of each segment in flight, in the order of sending. */
  readonly #inFlight = new Map<number, Millis>();
  readonly #lost = new Set<number>();
  /** The send time of the most recently sent segment that has been acknowledged. */
  #latestSentAt: Millis = -Infinity;
  /**
   * When the window was last reduced. Losses of segments sent before then are the same congestion
   * event.
   */
  #reducedAt: Millis = -Infinity;
  #minRttMs: Millis = Infinity;
  /** In slow start: when the current round began, and the number and minimum of its RTT samples. */
  #roundAt: Millis = 0;
  #samplesInRound = 0;
  #minRttInRoundMs: Millis = Infinity;
  #smoothedMs: Millis = 0;
  #variationMs: Millis = 0;
  #timeoutMs: Millis = 1000;
  #timeoutAt: Millis = Infinity;

  /** Starts sending immediately. */
  constructor(
    { time, send, answer, onSegment }: {
      readonly time: VirtualTime;
      readonly send: Send;
      readonly answer: Send;
      readonly onSegment: () => void;
    },
  ) {
    this.#time = time;
    this.#send = send;
    this.#answer = answer;
    this.#onSegment = onSegment;
    this.#fillWindow();
  }

  #fillWindow(): void {
    while (this.#inFlight.size < this.#window.segments) {
      const [lost] = this.#lost;
      const segment = lost ?? this.#next++;
      this.#lost.delete(segment);
      const sentAt = this.#time.nowMs;
      this.#inFlight.set(segment, sentAt);
      this.#send(SEGMENT_BYTES, () => this.#receive({ segment, sentAt }));
    }
    if (this.#timeoutAt === Infinity) this.#restartTimer();
  }

  #receive(arrival: Arrival): void {
    if (!this.#received.has(arrival.segment)) this.#onSegment();
    this.#received.add(arrival.segment);
    const count = this.#arrivals.push(arrival);
    this.#answer(ACKNOWLEDGEMENT_BYTES, () => this.#onAcknowledgement(count));
  }

  /** Handles an acknowledgement of `count` arrivals. */
  #onAcknowledgement(count: number): void {
    if (count <= this.#acknowledged) return; // A later acknowledgement overtook this one.
    const now = this.#time.nowMs;
    const { sentAt } = this.#arrivals[count - 1]!;
    this.#sampleRtt(now - sentAt);
    if (this.#window.isInSlowStart) this.#checkSlowStart(sentAt);
    for (; this.#acknowledged < count; this.#acknowledged++) {
      this.#confirm(this.#arrivals[this.#acknowledged]!, now);
    }
    this.#restartTimer();
    this.#findLosses();
    this.#fillWindow();
  }

  #confirm({ segment, sentAt }: Arrival, now: Millis): void {
    this.#latestSentAt = Math.max(this.#latestSentAt, sentAt);
    this.#lost.delete(segment);
    if (!this.#inFlight.delete(segment) || sentAt <= this.#reducedAt) return;
    this.#window.acknowledged(now / 1000, this.#smoothedMs / 1000);
  }

  /** Declares segments lost that were sent clearly before an acknowledged one. */
  #findLosses(): void {
    const reorderWindowMs = this.#minRttMs / 4;
    for (const [segment, sentAt] of this.#inFlight) {
      if (sentAt + reorderWindowMs >= this.#latestSentAt) return;
      this.#inFlight.delete(segment);
      this.#lost.add(segment);
      if (sentAt <= this.#reducedAt) continue;
      this.#reducedAt = this.#time.nowMs;
      this.#window.lost();
    }
  }

  #sampleRtt(rttMs: Millis): void {
    this.#minRttMs = Math.min(this.#minRttMs, rttMs);
    const isFirst = this.#smoothedMs === 0;
    this.#variationMs = isFirst
      ? rttMs / 2
      : this.#variationMs * 3 / 4 + Math.abs(this.#smoothedMs - rttMs) / 4;
    this.#smoothedMs = isFirst ? rttMs : this.#smoothedMs * 7 / 8 + rttMs / 8;
    this.#timeoutMs = Math.max(TIMEOUT_MIN_MS, this.#smoothedMs + 4 * this.#variationMs);
  }

  /** Ends slow start when a queue builds up. */
  #checkSlowStart(sentAt: Millis): void {
    const now = this.#time.nowMs;
    if (sentAt >= this.#roundAt) {
      this.#roundAt = now;
      this.#samplesInRound = 0;
      this.#minRttInRoundMs = Infinity;
    }
    this.#minRttInRoundMs = Math.min(this.#minRttInRoundMs, now - sentAt);
    const growthMs = Math.min(
      Math.max(GROWTH_MIN_MS, this.#minRttMs * GROWTH),
      GROWTH_MAX_MS,
    );
    const hasGrown = this.#minRttInRoundMs > this.#minRttMs + growthMs;
    if (++this.#samplesInRound >= RTT_SAMPLES_MIN && hasGrown) this.#window.exitSlowStart();
  }

  #restartTimer(): void {
    const wasSet = this.#timeoutAt !== Infinity;
    this.#timeoutAt = this.#time.nowMs + this.#timeoutMs;
    if (!wasSet) this.#setTimer();
  }

  #setTimer(): void {
    // Virtual time is in whole microseconds, and the timer mustn't fire early.
    this.#time.at(this.#timeoutAt + 0.001, () => this.#onTimer());
  }

  #onTimer(): void {
    if (this.#time.nowMs < this.#timeoutAt) return this.#setTimer();
    this.#timeoutAt = Infinity;
    this.#timeoutMs = Math.min(TIMEOUT_MAX_MS, 2 * this.#timeoutMs);
    for (const segment of this.#inFlight.keys()) this.#lost.add(segment);
    this.#inFlight.clear();
    this.#reducedAt = this.#time.nowMs;
    this.#window.timedOut();
    this.#fillWindow();
  }
}
