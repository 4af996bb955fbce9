/**
 * Measures this machine's timer lateness. A time limit under test can't be met more precisely than
 * that.
 */

const PAUSE_MS = 10;

/** Other processes may be later than this one, especially those that spawn children. */
const FACTOR = 10;

/** Monitors its own timer until it is disposed of. */
export class Lateness implements Disposable {
  readonly #timer: ReturnType<typeof setInterval>;
  #at = performance.now();
  #worstMs = 0;

  constructor() {
    this.#timer = setInterval(() => this.#look(), PAUSE_MS);
  }

  /** The delay to tolerate, in milliseconds; only a few on an idle machine. */
  get toleratedMs(): number {
    this.#look();
    return FACTOR * this.#worstMs;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #look(): void {
    const now = performance.now();
    this.#worstMs = Math.max(this.#worstMs, now - this.#at - PAUSE_MS);
    this.#at = now;
  }
}
