/**
 * Faults that matter only if they persist.
 *
 * @module
 */

/** The default delay, in milliseconds. */
const REPORT_AFTER_MS = 5000;

/** Reports one kind of fault once it has persisted for a while. */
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

  /** This is wrong now; nothing is if the reason is empty. */
  note(reason: string): void {
    if (reason === this.#reason) return;
    this.#reason = reason;
    clearTimeout(this.#timer);
    if (reason !== "") this.#timer = setTimeout(() => this.#report(reason), this.#afterMs);
  }
}
