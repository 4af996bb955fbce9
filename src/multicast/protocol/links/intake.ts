/**
 * How fast others may send to a busy process. Whoever sends most leaves it no time to take in what the rest
 * sends, or to send anything itself. So it finds out how long datagrams wait in its receive buffer, by one
 * to itself, and if that takes long, tells the others a limit, the same for all.
 *
 * @module
 */

import { sum } from "../../../core/protocol/sum.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { SEGMENT_OVERHEAD_BYTES } from "./datagram_filling.ts";
import { Frame, FrameKind, type FrameOutbox } from "../frame.ts";

/** How often to measure, if so much comes in between; and when to give up waiting for an answer. */
const MEASURE_EVERY_MS: Millis = 25;
const MUCH_BYTES = 20_000;
const LOST_MS: Millis = 500;

/** Long enough for what a probe says. */
const PROBE_BYTES = 64;

/** Processes wait for a processor now and then. As long as datagrams wait for less than this, everybody may
 * send what they can; */
const USUAL_WAIT_MS: Millis = 4;

/** otherwise nobody may send more than so many times what a sender sends on average. */
const MOST = 1.5;

/** Nobody is asked to be slower than this, in bytes a millisecond: there would be nothing to measure. */
export const SLOWEST = 100;

/** Whoever sends less than this share of what the fastest does isn't counted. */
const SENDER = 1 / 10;

/** Measurements are averaged over about so many. */
const AVERAGED = 8;

/** A limit is told this often, and counts for so long. */
const TELL_EVERY_MS: Millis = 50;
export const TOLD_MS: Millis = 400;

/** What one process takes in, and from whom. */
export class Intake {
  readonly #outbox: FrameOutbox;
  readonly #frame = new Frame(0);
  /** For each process, the bytes since the latest measurement, and in a millisecond on average. */
  readonly #bytes: Float64Array;
  readonly #rates: Float64Array;
  #totalBytes = 0;
  #measuredAt: Millis = 0;
  #askedAt: Millis | null = null;
  #waitMs: Millis = 0;
  #toldAt: Millis = -Infinity;

  /** How many bytes a millisecond each of the others may send; Infinity for as many as they can. */
  #limit = Infinity;

  constructor(self: ProcessId, size: number, outbox: FrameOutbox) {
    this.#outbox = outbox;
    this.#frame.from = this.#frame.probed = self;
    this.#bytes = new Float64Array(size);
    this.#rates = new Float64Array(size);
  }

  /** These payloads have come from q. */
  add(q: ProcessId, payloads: readonly Uint8Array[]): void {
    let bytes = 0;
    for (let i = 0; i < payloads.length; i++) bytes += payloads[i]!.length + SEGMENT_OVERHEAD_BYTES;
    this.#bytes[q]! += bytes;
    this.#totalBytes += bytes;
  }

  /** Measures, and tells the others, if it is time for that. */
  tick(now: Millis): void {
    const isMuch = this.#totalBytes >= MUCH_BYTES && now >= this.#measuredAt + MEASURE_EVERY_MS;
    const isWaiting = this.#askedAt !== null && now < this.#askedAt + LOST_MS;
    if (isMuch && !isWaiting) {
      this.#askedAt = now;
      this.#frame.kind = FrameKind.size;
      this.#frame.probedBytes = PROBE_BYTES;
      this.#outbox.send(this.#frame.from, this.#frame);
    }
    if (now > this.#measuredAt + TOLD_MS) this.#limit = Infinity;
    if (this.#limit === Infinity || now < this.#toldAt + TELL_EVERY_MS) return;
    this.#toldAt = now;
    this.#frame.kind = FrameKind.pace;
    this.#frame.bytesPerSecond = Math.ceil(1000 * this.#limit);
    this.#outbox.multicast(this.#frame);
  }

  /** The datagram to itself has come back: it had to wait twice for all that came before it. */
  hear(now: Millis): void {
    if (this.#askedAt === null) return;
    this.#waitMs += ((now - this.#askedAt) / 2 - this.#waitMs) / AVERAGED;
    this.#askedAt = null;
    const ms = now - this.#measuredAt;
    const average = this.#averageRate(ms);
    this.#measuredAt = now;
    this.#totalBytes = 0;
    this.#bytes.fill(0);
    // After a pause, less has come than would have.
    const isBusy = this.#waitMs >= USUAL_WAIT_MS && ms <= TOLD_MS;
    this.#limit = isBusy ? Math.max(SLOWEST, MOST * average) : Infinity;
  }

  /** Takes in what came in so many milliseconds; returns what a sender sends on average. */
  #averageRate(ms: Millis): number {
    const rates = this.#rates;
    for (let q = 0; q < rates.length; q++) {
      rates[q]! += (this.#bytes[q]! / Math.max(1, ms) - rates[q]!) / AVERAGED;
    }
    const fastest = Math.max(...rates);
    const senders = rates.filter((rate) => rate >= SENDER * fastest);
    return sum(senders) / senders.length;
  }
}
