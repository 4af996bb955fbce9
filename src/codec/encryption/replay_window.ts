/**
 * Replay protection by sequence number: the sliding window of RFC 4303 (section 3.4.3), implemented
 * as a ring of bits (RFC 6479).
 *
 * ```ts
 * import { ReplayWindow } from "./replay_window.ts";
 *
 * const window = new ReplayWindow(10);
 * console.assert(!window.accept(10)); // not above the floor
 * console.assert(window.accept(12) && window.accept(11));
 * console.assert(!window.accept(12)); // a replay
 * ```
 */

/**
 * A datagram is treated as a replay if more than this number of later datagrams overtake it. On the
 * lab's emulated 300 ms links, at 20,000 datagrams per second, a datagram can be overtaken by up to
 * 6,000 others.
 */
const WINDOW_BITS = 32_768;

/** One 32-bit word of the ring is only partly filled: the one that holds the highest number. */
const USABLE_BITS = WINDOW_BITS - 32;

/** The window for one sender. */
export class ReplayWindow {
  readonly #bits = new Uint32Array(WINDOW_BITS / 32);
  readonly #floor: number;
  /** The highest sequence number seen. Invariant: in its word, the bits of higher numbers are 0. */
  #highest: number;

  /** @param floor Only sequence numbers above this one are accepted. */
  constructor(floor: number) {
    this.#floor = floor;
    this.#highest = floor;
  }

  /** Returns whether the sequence number is new, and marks it as seen. */
  accept(seq: number): boolean {
    if (seq <= this.#floor || seq <= this.#highest - USABLE_BITS) return false;
    if (seq > this.#highest) this.#slideTo(seq);
    const wordIndex = Math.floor(seq / 32) % this.#bits.length;
    const mask = 1 << (seq % 32);
    if ((this.#bits[wordIndex]! & mask) !== 0) return false;
    this.#bits[wordIndex]! |= mask;
    return true;
  }

  /** Slides the window, clearing the words that it reuses. */
  #slideTo(highest: number): void {
    const { length } = this.#bits;
    const firstWord = Math.floor(this.#highest / 32) + 1;
    const lastWord = Math.floor(highest / 32);
    for (let word = Math.max(firstWord, lastWord - length + 1); word <= lastWord; word++) {
      this.#bits[word % length] = 0;
    }
    this.#highest = highest;
  }
}
