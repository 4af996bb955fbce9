/** Delays a report until its cause has persisted for a while. */

const REPORT_AFTER_MS = 5000;

export class PersistentFault {
  readonly #report: (reason: string) => void;
  readonly #afterMs: number;
  #reason = "";
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `report` is called once for each reason that persists for `afterMs`. */
  constructor(report: (reason: string) => void, afterMs = REPORT_AFTER_MS) {
    this.#report = report;
    this.#afterMs = afterMs;
  }

  /** Sets the current fault; an empty reason clears it. */
  set(reason: string): void {
    if (reason === this.#reason) return;
    this.#reason = reason;
    clearTimeout(this.#timer);
    if (reason !== "") this.#timer = setTimeout(() => this.#report(reason), this.#afterMs);
  }
}
