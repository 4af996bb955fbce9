/**
 * A model of a TCP connection's data in one direction. It has CUBIC's window, unlimited SACK,
 * time-based loss detection as in RACK (RFC 8985), retransmission timeouts (RFC 6298), and a slow
 * start that ends when the round trip grows, as in Linux. It has no pacing.
 */

import type { Millis } from "../../base/process.ts";
import { CubicWindow } from "./cubic_window.ts";
import { DeadlineTimer, type VirtualTime } from "./virtual_time.ts";

/** The size of a full segment, and of the headers within it, for Ethernet and IPv6. */
export const SEGMENT_BYTES = 1500;
export const IP_TCP_HEADER_BYTES = 72;

/** The minimum retransmission timeout, as in Linux. */
const MIN_RTO_MS: Millis = 200;
const MAX_RTO_MS: Millis = 120_000;

/**
 * Slow start ends when `MIN_RTT_SAMPLES` samples show that the round-trip time has grown by an
 * eighth. The required growth is clamped to the bounds below (HyStart; Ha and Rhee 2011).
 */
const RTT_GROWTH_RATIO = 1 / 8;
const MIN_RTT_GROWTH_MS: Millis = 4;
const MAX_RTT_GROWTH_MS: Millis = 16;
const MIN_RTT_SAMPLES = 8;

/** Sends a packet to the other end, and calls `arrive` when it gets there. */
export type SendPacket = (bytes: number, arrive: () => void) => void;

/** A received copy of a segment. */
interface Arrival {
  readonly segment: number;
  readonly sentAt: Millis;
}

export interface TcpFlowOptions {
  readonly time: VirtualTime;
  readonly send: SendPacket;
  readonly sendAck: SendPacket;
  /** Called when a segment arrives for the first time. Segments are numbered from 0. */
  readonly onSegment: (segment: number) => void;
  /**
   * Returns a segment's size with its headers; undefined if it hasn't been written yet. By default,
   * there is always a full segment to send.
   */
  readonly sizeOf?: (segment: number) => number | undefined;
}

/** Both ends of a connection. */
export class TcpFlow {
  readonly #time: VirtualTime;
  readonly #send: SendPacket;
  readonly #sendAck: SendPacket;
  readonly #onSegment: (segment: number) => void;
  readonly #sizeOf: (segment: number) => number | undefined;
  readonly #timer: DeadlineTimer;
  #isAborted = false;
  readonly #window = new CubicWindow();

  // The receiver's state: the segments received.
  readonly #receivedSegments = new Set<number>();
  /** All copies in order of arrival. An acknowledgement carries the length of this list. */
  readonly #arrivals: Arrival[] = [];

  // The sender's state: the number of arrivals acknowledged, and the next new segment.
  #ackedCount = 0;
  #nextSegment = 0;
  /** The send time of each segment in flight, in the order of sending. */
  readonly #inFlight = new Map<number, Millis>();
  readonly #lostSegments = new Set<number>();
  /** The send time of the most recently sent segment that has been acknowledged. */
  #latestAckedSentAt: Millis = -Infinity;
  /**
   * When the window was last reduced. Losses of segments sent before then belong to the same
   * congestion event.
   */
  #reducedAt: Millis = -Infinity;
  #minRttMs: Millis = Infinity;
  /**
   * In slow start: when the current round started, and the number and minimum of its RTT samples.
   */
  #roundStartedAt: Millis = 0;
  #samplesInRound = 0;
  #minRttInRoundMs: Millis = Infinity;
  #smoothedRttMs: Millis = 0;
  #rttVariationMs: Millis = 0;
  #timeoutMs: Millis = 1000;
  #timeoutAt: Millis = Infinity;

  /** Starts sending immediately. */
  constructor({ time, send, sendAck, onSegment, sizeOf = () => SEGMENT_BYTES }: TcpFlowOptions) {
    this.#time = time;
    this.#send = send;
    this.#sendAck = sendAck;
    this.#onSegment = onSegment;
    this.#sizeOf = sizeOf;
    this.#timer = new DeadlineTimer(time, () => this.#onTimer());
    this.fillWindow();
  }

  /** Stops all transmissions. */
  abort(): void {
    this.#isAborted = true;
  }

  /** Sends what the window allows. Call this after more segments have been written. */
  fillWindow(): void {
    while (!this.#isAborted && this.#inFlight.size < this.#window.segments) {
      const [lostSegment] = this.#lostSegments;
      const segment = lostSegment ?? this.#nextSegment;
      const bytes = this.#sizeOf(segment);
      if (bytes === undefined) break;
      if (lostSegment === undefined) this.#nextSegment++;
      this.#lostSegments.delete(segment);
      const sentAt = this.#time.nowMs;
      this.#inFlight.set(segment, sentAt);
      this.#send(bytes, () => this.#receive({ segment, sentAt }));
    }
    if (this.#inFlight.size === 0) this.#timeoutAt = Infinity;
    else if (this.#timeoutAt === Infinity) this.#restartTimer();
  }

  #receive(arrival: Arrival): void {
    if (!this.#receivedSegments.has(arrival.segment)) this.#onSegment(arrival.segment);
    this.#receivedSegments.add(arrival.segment);
    const count = this.#arrivals.push(arrival);
    this.#sendAck(IP_TCP_HEADER_BYTES, () => this.#onAcknowledgement(count));
  }

  /** Handles an acknowledgement of `count` arrivals. */
  #onAcknowledgement(count: number): void {
    if (count <= this.#ackedCount) return; // A later acknowledgement overtook this one.
    const now = this.#time.nowMs;
    const { sentAt } = this.#arrivals[count - 1]!;
    this.#sampleRtt(now - sentAt);
    if (this.#window.isInSlowStart) this.#maybeExitSlowStart(sentAt);
    for (; this.#ackedCount < count; this.#ackedCount++) {
      this.#markAcked(this.#arrivals[this.#ackedCount]!, now);
    }
    this.#restartTimer();
    this.#markLostSegments();
    this.fillWindow();
  }

  #markAcked({ segment, sentAt }: Arrival, now: Millis): void {
    this.#latestAckedSentAt = Math.max(this.#latestAckedSentAt, sentAt);
    this.#lostSegments.delete(segment);
    if (!this.#inFlight.delete(segment) || sentAt <= this.#reducedAt) return;
    this.#window.onAck(now / 1000, this.#smoothedRttMs / 1000);
  }

  /**
   * Marks a segment as lost if an acknowledged segment was sent after it, by more than the
   * reordering window.
   */
  #markLostSegments(): void {
    const reorderWindowMs = this.#minRttMs / 4;
    for (const [segment, sentAt] of this.#inFlight) {
      if (sentAt + reorderWindowMs >= this.#latestAckedSentAt) return;
      this.#inFlight.delete(segment);
      this.#lostSegments.add(segment);
      if (sentAt <= this.#reducedAt) continue;
      this.#reducedAt = this.#time.nowMs;
      this.#window.onLoss();
    }
  }

  #sampleRtt(rttMs: Millis): void {
    this.#minRttMs = Math.min(this.#minRttMs, rttMs);
    const isFirst = this.#smoothedRttMs === 0;
    this.#rttVariationMs = isFirst
      ? rttMs / 2
      : this.#rttVariationMs * 3 / 4 + Math.abs(this.#smoothedRttMs - rttMs) / 4;
    this.#smoothedRttMs = isFirst ? rttMs : this.#smoothedRttMs * 7 / 8 + rttMs / 8;
    this.#timeoutMs = Math.max(MIN_RTO_MS, this.#smoothedRttMs + 4 * this.#rttVariationMs);
  }

  /** Ends slow start when a queue builds up. */
  #maybeExitSlowStart(sentAt: Millis): void {
    const now = this.#time.nowMs;
    if (sentAt >= this.#roundStartedAt) {
      this.#roundStartedAt = now;
      this.#samplesInRound = 0;
      this.#minRttInRoundMs = Infinity;
    }
    this.#minRttInRoundMs = Math.min(this.#minRttInRoundMs, now - sentAt);
    const growthThresholdMs = Math.min(
      Math.max(MIN_RTT_GROWTH_MS, this.#minRttMs * RTT_GROWTH_RATIO),
      MAX_RTT_GROWTH_MS,
    );
    const hasGrown = this.#minRttInRoundMs > this.#minRttMs + growthThresholdMs;
    if (++this.#samplesInRound >= MIN_RTT_SAMPLES && hasGrown) this.#window.exitSlowStart();
  }

  #restartTimer(): void {
    this.#timeoutAt = this.#time.nowMs + this.#timeoutMs;
    this.#setTimer();
  }

  #setTimer(): void {
    // Virtual time is in whole microseconds, and the timer mustn't fire early.
    this.#timer.fireBy(this.#timeoutAt + 0.001);
  }

  #onTimer(): void {
    if (this.#time.nowMs < this.#timeoutAt) return this.#setTimer();
    this.#timeoutAt = Infinity;
    this.#timeoutMs = Math.min(MAX_RTO_MS, 2 * this.#timeoutMs);
    for (const segment of this.#inFlight.keys()) this.#lostSegments.add(segment);
    this.#inFlight.clear();
    this.#reducedAt = this.#time.nowMs;
    this.#window.onTimeout();
    this.fillWindow();
  }
}
