/** Reports a fault only if it persists for a given time. */

const DEFAULT_DELAY_MS = 5000;

export class DelayedFaultReporter {
  readonly #report: (reason: string) => void;
  readonly #delayMs: number;
  #reason = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `report` is called once for each reason that persists for `delayMs`. */
  constructor(report: (reason: string) => void, delayMs = DEFAULT_DELAY_MS) {
    this.#report = report;
    this.#delayMs = delayMs;
  }

  /** Sets the current fault; an empty reason clears it. */
  set(reason: string): void {
    if (reason === this.#reason) return;
    this.#reason = reason;
    clearTimeout(this.#timer);
    if (reason !== "") this.#timer = setTimeout(() => this.#report(reason), this.#delayMs);
  }
}
