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
 * A datagram that is overtaken by more datagrams than this counts as a replay. On the lab's
 * emulated 300 ms links, at 20,000 datagrams per second, up to 6,000 can overtake one.
 */
const WINDOW_BITS = 32_768;

/** One 32-bit word of the ring is only partly filled: the one that holds the highest number. */
const USABLE_BITS = WINDOW_BITS - 32;

/** The window for one sender. */
export class ReplayWindow {
  readonly #bits = new Uint32Array(WINDOW_BITS / 32);
  readonly #floor: number;
  /** Invariant: the bits of higher numbers in its word are 0. */
  #highest: number;

  /** @param floor Only higher numbers are accepted. */
  constructor(floor: number) {
    this.#floor = floor;
    this.#highest = floor;
  }

  /** Returns whether the number is new, and marks it as seen. */
  accept(seq: number): boolean {
    if (seq <= this.#floor || seq <= this.#highest - USABLE_BITS) return false;
    if (seq > this.#highest) this.#slideTo(seq);
    const word = Math.floor(seq / 32) % this.#bits.length;
    const bit = 1 << (seq % 32);
    if ((this.#bits[word]! & bit) !== 0) return false;
    this.#bits[word]! |= bit;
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
