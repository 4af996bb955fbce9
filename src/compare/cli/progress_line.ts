/** The progress of a run, on one line. */

import type { RunProgress } from "../host/comparison.ts";

/**
 * Short waits are normal, so the line names awaited processes only after this long without
 * progress.
 */
const STALL_MS = 1000;

const MAX_NAMED_PROCESSES = 5;

export class ProgressLine {
  readonly #order: string;
  readonly #totalMulticasts: number;
  readonly #totalDeliveries: number;
  readonly #now: () => number;
  #lastDeliveredCount = -1;
  #lastProgressAt: number;

  /**
   * @param messages The total number of multicasts in the run.
   * @param now A clock in milliseconds.
   */
  constructor(
    order: string,
    processes: number,
    messages: number,
    now: () => number = () => performance.now(),
  ) {
    this.#order = order;
    this.#totalMulticasts = messages;
    this.#totalDeliveries = processes * messages;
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
      `${this.#order}: ${multicast} of ${this.#totalMulticasts} multicast, ${delivered} of ` +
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
