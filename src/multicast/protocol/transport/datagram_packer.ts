/**
 * Datagram packing: a large message that doesn't fit into a datagram's free space is split to fill
 * the datagram. Otherwise, with messages of 1000 bytes, a third of each Ethernet datagram would stay
 * empty, and a datagram costs the same however full it is.
 *
 * Without pacing, a full window must open by a quarter before sending resumes, since one message
 * per acknowledgement would swamp a slow neighbour.
 */

import { SEGMENT_OVERHEAD_BYTES } from "../frame.ts";

/** A message is split only if it takes more than this fraction of a datagram. */
const MIN_SPLIT_FRACTION = 1 / 8;

/** Predicts how a sequence of segments is distributed over datagrams. */
export class DatagramPacker {
  /** The bytes available for segments in one datagram. */
  readonly capacityBytes: number;
  #usedBytes = 0;

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
  }

  startDatagram(): void {
    this.#usedBytes = 0;
  }

  /** Appends a segment, in a new datagram if it doesn't fit into the current one. */
  add(payloadBytes: number): void {
    const bytes = payloadBytes + SEGMENT_OVERHEAD_BYTES;
    this.#usedBytes = this.#usedBytes + bytes > this.capacityBytes
      ? bytes
      : this.#usedBytes + bytes;
  }

  /** Whether a segment fits into the current, non-empty datagram. */
  fits(payloadBytes: number): boolean {
    return this.#usedBytes > 0 &&
      this.#usedBytes + payloadBytes + SEGMENT_OVERHEAD_BYTES <= this.capacityBytes;
  }

  /**
   * Returns how many of a message's remaining bytes go into the next segment: all of them, or
   * enough to fill the datagram.
   */
  nextFragmentBytes(payloadBytes: number): number {
    const freeBytes = this.capacityBytes - this.#usedBytes - SEGMENT_OVERHEAD_BYTES;
    const isWorthFilling = this.#usedBytes > 0 && freeBytes > 0 &&
      payloadBytes > MIN_SPLIT_FRACTION * this.capacityBytes;
    return isWorthFilling ? Math.min(payloadBytes, freeBytes) : payloadBytes;
  }
}
