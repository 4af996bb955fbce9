/**
 * Pacing: spreads a stream's datagrams over time, so that bursts don't overflow a buffer on the
 * path.
 */

import type { Millis } from "../../../base/process.ts";

/**
 * Bytes are sent in quanta of this duration, because timers have no finer resolution, and a quantum
 * is large enough to fill whole datagrams.
 */
export const QUANTUM_MS: Millis = 2;

/** A backlog of this size fills the largest datagram, so it isn't held back for coalescing. */
const FULL_DATAGRAM_BYTES = 16_000;

/** If the timer fires late, the sender may make up for at most this much lost time. */
const MAX_CATCH_UP_MS: Millis = 6;

/** Retransmissions delay new data by at most this long, even if the rate has dropped since. */
const MAX_DEBT_MS: Millis = 200;

/** A token bucket, with credit in bytes. */
export class Pacer {
  readonly #burstBytes: number;
  #rate = Infinity;
  #creditBytes = 0;
  #refilledAt: Millis = -Infinity;

  /** Whether the sender had a backlog. Only an idle sender may send a burst. */
  hasBacklog = false;

  /** When bytes were last sent. Later bytes are held back for `coalesceMs` to be coalesced. */
  #sentAt: Millis = -Infinity;
  coalesceMs: Millis = 0;
  /** Whether the queued bytes are only held back to be coalesced. */
  isCoalescing = false;

  /** @param burstBytes The size of a burst after an idle period. */
  constructor(burstBytes: number) {
    this.#burstBytes = burstBytes;
  }

  get quantumBytes(): number {
    return QUANTUM_MS * this.#rate;
  }

  /**
   * Sets the rate in bytes per millisecond, and returns how many bytes may be sent now. Returns 0
   * until the credit covers a quantum, or all of `waitingBytes`.
   */
  refill(rate: number, waitingBytes: number, now: Millis): number {
    this.#rate = rate;
    if (rate === Infinity) return Infinity;
    const maxCreditBytes = Math.max(this.hasBacklog ? 0 : this.#burstBytes, MAX_CATCH_UP_MS * rate);
    const maxDebtBytes = Math.max(FULL_DATAGRAM_BYTES, MAX_DEBT_MS * rate);
    this.#creditBytes = Math.min(
      Math.max(this.#creditBytes, -maxDebtBytes) + (now - this.#refilledAt) * rate,
      maxCreditBytes,
    );
    this.#refilledAt = now;
    this.isCoalescing = now < this.#sentAt + this.coalesceMs && waitingBytes < FULL_DATAGRAM_BYTES;
    if (this.isCoalescing) return 0;
    // Allow one byte of slack, because the clock may be too coarse to ever credit the last byte.
    return this.#creditBytes + 1 >= this.#nextQuantumBytes(waitingBytes)
      ? this.#creditBytes + 1
      : 0;
  }

  spend(bytes: number): void {
    if (this.#rate === Infinity) return;
    this.#creditBytes -= bytes;
    this.#sentAt = this.#refilledAt;
  }

  /** Returns when the next quantum of `waitingBytes` may be sent. */
  readyAt(waitingBytes: number): Millis {
    if (this.#rate === Infinity) return -Infinity;
    const readyAt = this.#refilledAt +
      Math.max(0, this.#nextQuantumBytes(waitingBytes) - this.#creditBytes) / this.#rate;
    return waitingBytes < FULL_DATAGRAM_BYTES
      ? Math.max(readyAt, this.#sentAt + this.coalesceMs)
      : readyAt;
  }

  #nextQuantumBytes(waitingBytes: number): number {
    return Math.min(waitingBytes, this.quantumBytes);
  }
}
