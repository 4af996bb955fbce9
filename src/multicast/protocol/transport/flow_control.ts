/**
 * Receiver-side flow control. A fast sender can leave a busy process no time to read the other
 * senders' datagrams, or to send its own. So the process measures the queueing delay in its receive
 * buffer by sending a probe to itself, and if the delay is long, it advertises one rate limit to
 * all senders.
 *
 * The limit is a multiple of the average rate. Lowering it for as long as datagrams are queued
 * wouldn't work, because they always are when CPU is scarce.
 */

import type { Millis, ProcessId } from "../../../base/process.ts";
import { sum } from "../../../base/sum.ts";
import { Frame, FrameKind, type FrameOutbox, SEGMENT_OVERHEAD_BYTES } from "../frame.ts";

/** The delay is measured at this interval, if enough bytes have arrived since the last probe. */
const PROBE_INTERVAL_MS: Millis = 25;
const MIN_BYTES_PER_PROBE = 20_000;
const PROBE_TIMEOUT_MS: Millis = 500;

/** The probe's size, which is large enough to hold the encoded probe. */
const PROBE_BYTES = 64;

/**
 * No limit is advertised below this queueing delay, because OS scheduling alone causes short
 * delays.
 */
const BUSY_DELAY_MS: Millis = 4;

/** The rate limit, as a multiple of the average rate per sender. */
const LIMIT_FACTOR = 1.5;

/**
 * The lowest limit, in bytes per millisecond. Below it there would be too little traffic to
 * measure.
 */
export const MIN_RATE_LIMIT = 100;

/** Senders below this fraction of the fastest sender's rate are left out of the average. */
const ACTIVE_SENDER_FRACTION = 1 / 10;

/** The approximate number of samples in the moving averages. */
const SMOOTHING_SAMPLES = 8;

/** How often a limit is advertised, and how long it stays valid. */
const ADVERTISE_INTERVAL_MS: Millis = 50;
export const RATE_LIMIT_TTL_MS: Millis = 400;

export class ReceiveRateLimiter {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  /**
   * For each sender, the bytes received since the latest measurement, and the average rate in bytes
   * per millisecond.
   */
  readonly #recentBytes: Float64Array;
  readonly #rates: Float64Array;
  #recentTotalBytes = 0;
  #measuredAt: Millis = 0;
  #probedAt: Millis | null = null;
  #queueDelayMs: Millis = 0;
  #advertisedAt: Millis = -Infinity;

  /** The limit for each sender, in bytes per millisecond; Infinity for no limit. */
  #rateLimit = Infinity;

  constructor(self: ProcessId, groupSize: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.from = this.#frame.probeTarget = self;
    this.#recentBytes = new Float64Array(groupSize);
    this.#rates = new Float64Array(groupSize);
  }

  /** Counts payloads received from q. */
  add(q: ProcessId, payloads: readonly Uint8Array[]): void {
    let bytes = 0;
    for (let i = 0; i < payloads.length; i++) bytes += payloads[i]!.length + SEGMENT_OVERHEAD_BYTES;
    this.#recentBytes[q]! += bytes;
    this.#recentTotalBytes += bytes;
  }

  /** Sends a probe and advertises the limit, if they are due. */
  tick(now: Millis): void {
    const isProbeDue = this.#recentTotalBytes >= MIN_BYTES_PER_PROBE &&
      now >= this.#measuredAt + PROBE_INTERVAL_MS;
    const isProbePending = this.#probedAt !== null && now < this.#probedAt + PROBE_TIMEOUT_MS;
    if (isProbeDue && !isProbePending) {
      this.#probedAt = now;
      this.#frame.kind = FrameKind.mtuProbe;
      this.#frame.probeBytes = PROBE_BYTES;
      this.#outbox.send(this.#frame.from, this.#frame);
    }
    if (now > this.#measuredAt + RATE_LIMIT_TTL_MS) this.#rateLimit = Infinity;
    if (this.#rateLimit === Infinity || now < this.#advertisedAt + ADVERTISE_INTERVAL_MS) return;
    this.#advertisedAt = now;
    this.#frame.kind = FrameKind.rateLimit;
    this.#frame.bytesPerSecond = Math.ceil(1000 * this.#rateLimit);
    this.#outbox.multicast(this.#frame);
  }

  /** Handles the returned probe, which has passed through the receive buffer twice. */
  receiveProbe(now: Millis): void {
    if (this.#probedAt === null) return;
    this.#queueDelayMs += ((now - this.#probedAt) / 2 - this.#queueDelayMs) / SMOOTHING_SAMPLES;
    this.#probedAt = null;
    const elapsedMs = now - this.#measuredAt;
    const averageRate = this.#updateAverageRate(elapsedMs);
    this.#measuredAt = now;
    this.#recentTotalBytes = 0;
    this.#recentBytes.fill(0);
    // After a pause, the measured rates are too low.
    const isBusy = this.#queueDelayMs >= BUSY_DELAY_MS && elapsedMs <= RATE_LIMIT_TTL_MS;
    this.#rateLimit = isBusy ? Math.max(MIN_RATE_LIMIT, LIMIT_FACTOR * averageRate) : Infinity;
  }

  /**
   * Updates the rates with the recently received bytes, and returns the average rate of the active
   * senders.
   */
  #updateAverageRate(elapsedMs: Millis): number {
    const rates = this.#rates;
    for (let q = 0; q < rates.length; q++) {
      rates[q]! += (this.#recentBytes[q]! / Math.max(1, elapsedMs) - rates[q]!) / SMOOTHING_SAMPLES;
    }
    const highestRate = Math.max(...rates);
    const activeRates = rates.filter((rate) => rate >= ACTIVE_SENDER_FRACTION * highestRate);
    return sum(activeRates) / activeRates.length;
  }
}
