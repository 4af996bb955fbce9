/**
 * Troubles of which nobody needs to know if they are soon over.
 *
 * @module
 */

/** By default it is told after this time, in milliseconds. */
const TOLD_AFTER_MS = 5000;

/** One kind of trouble, and when to tell of it. */
export class LastingTrouble {
  readonly #tell: (reason: string) => void;
  readonly #afterMs: number;
  #reason = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `tell` is called once for each reason that lasts. */
  constructor(tell: (reason: string) => void, afterMs = TOLD_AFTER_MS) {
    this.#tell = tell;
    this.#afterMs = afterMs;
  }

  /** This is wrong now; nothing is if the reason is empty. */
  note(reason: string): void {
    if (reason === this.#reason) return;
    this.#reason = reason;
    clearTimeout(this.#timer);
    if (reason !== "") this.#timer = setTimeout(() => this.#tell(reason), this.#afterMs);
  }
}
