/** The progress of a run, on one line. */

import type { RunProgress } from "../host/comparison.ts";

/**
 * The line names the awaited processes only after this long without progress, because short waits
 * are normal.
 */
const STALL_MS = 1000;

const MAX_NAMED_PROCESSES = 5;

export class ProgressLine {
  readonly #title: string;
  readonly #totalMulticasts: number;
  readonly #totalDeliveries: number;
  readonly #now: () => number;
  #lastDeliveredCount = -1;
  #lastProgressAt: number;

  /**
   * @param multicastCount The total number of multicasts in the run.
   * @param now A clock in milliseconds.
   */
  constructor(
    title: string,
    processCount: number,
    multicastCount: number,
    now: () => number = () => performance.now(),
  ) {
    this.#title = title;
    this.#totalMulticasts = multicastCount;
    this.#totalDeliveries = processCount * multicastCount;
    this.#now = now;
    this.#lastProgressAt = now();
  }

  describe(
    { multicast, delivered, waiterCounts, slowest }: Omit<RunProgress, "processes">,
  ): string {
    if (delivered !== this.#lastDeliveredCount) {
      this.#lastDeliveredCount = delivered;
      this.#lastProgressAt = this.#now();
    }
    const line =
      `${this.#title}: ${multicast} of ${this.#totalMulticasts} multicast, ${delivered} of ` +
      `${this.#totalDeliveries} delivered`;
    if (this.#now() - this.#lastProgressAt < STALL_MS || waiterCounts.size === 0) {
      return slowest === null ? line : `${line}, slowest: process ${slowest}`;
    }
    const mostAwaited = [...waiterCounts].sort((a, b) => b[1] - a[1] || a[0] - b[0]).slice(
      0,
      MAX_NAMED_PROCESSES,
    );
    return `${line}, waiting for process ${mostAwaited.map(([process]) => process).join(", ")}`;
  }
}
