/** Reports a fault only if it persists for a given time. */

import type { Millis } from "../../base/process.ts";

const DEFAULT_DELAY_MS = 5000;

export class DelayedFaultReporter {
  readonly #report: (reason: string) => void;
  readonly #delayMs: number;
  #reason = "";
  #deadline: Millis = Infinity;

  /** `report` is called once for each reason that persists for `delayMs`. */
  constructor(report: (reason: string) => void, delayMs = DEFAULT_DELAY_MS) {
    this.#report = report;
    this.#delayMs = delayMs;
  }

  /** When to call `set` again at the latest. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Sets the current fault; an empty reason clears it. */
  set(reason: string, now: Millis): void {
    if (reason !== this.#reason) {
      this.#reason = reason;
      this.#deadline = reason === "" ? Infinity : now + this.#delayMs;
    } else if (now >= this.#deadline) {
      this.#deadline = Infinity;
      this.#report(reason);
    }
  }
}
