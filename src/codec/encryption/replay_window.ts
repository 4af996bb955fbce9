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
 * The window size. A datagram that is overtaken by more counts as a replay. Over the lab's emulated
 * links of 300 ms, at 20,000 datagrams per second, up to 6,000 overtake one.
 */
const BITS = 32_768;

/** The usable size of the window. The rest of the ring is the word of the highest number. */
const USABLE_BITS = BITS - 32;

/** The window for one sender. */
export class ReplayWindow {
  readonly #bits = new Uint32Array(BITS / 32);
  readonly #floor: number;
  /** Invariant: the bits of higher numbers in its word are 0. */
  #highest: number;

  /** @param floor Only higher numbers are accepted. */
  constructor(floor: number) {
    this.#floor = floor;
    this.#highest = floor;
  }

  /** Returns whether the number is new, and marks it as seen. */
  accept(number: number): boolean {
    if (number <= this.#floor || number <= this.#highest - USABLE_BITS) return false;
    if (number > this.#highest) this.#moveTo(number);
    const word = Math.floor(number / 32) % this.#bits.length;
    const bit = 1 << (number % 32);
    if ((this.#bits[word]! & bit) !== 0) return false;
    this.#bits[word]! |= bit;
    return true;
  }

  /** Slides the window, clearing the words that it reuses. */
  #moveTo(highest: number): void {
    const { length } = this.#bits;
    const from = Math.floor(this.#highest / 32) + 1;
    const to = Math.floor(highest / 32);
    for (let word = Math.max(from, to - length + 1); word <= to; word++) {
      this.#bits[word % length] = 0;
    }
    this.#highest = highest;
  }
}
