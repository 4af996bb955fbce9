/** The progress of a run, on one line. */

import type { RunProgress } from "../host/comparison.ts";

/**
 * Short waits are normal, so the line names awaited processes only after this long without
 * progress.
 */
const STALL_MS = 1000;

const MAX_NAMED = 5;

export class ProgressLine {
  readonly #order: string;
  readonly #multicasts: number;
  readonly #deliveries: number;
  readonly #now: () => number;
  #delivered = -1;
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
    this.#multicasts = messages;
    this.#deliveries = processes * messages;
    this.#now = now;
    this.#lastProgressAt = now();
  }

  /** Returns the line for the current state. */
  describe({ multicast, delivered, awaited, slowest }: Omit<RunProgress, "processes">): string {
    if (delivered !== this.#delivered) {
      this.#delivered = delivered;
      this.#lastProgressAt = this.#now();
    }
    const line = `${this.#order}: ${multicast} of ${this.#multicasts} multicast, ${delivered} of ` +
      `${this.#deliveries} delivered`;
    if (this.#now() - this.#lastProgressAt < STALL_MS || awaited.size === 0) {
      return slowest === null ? line : `${line}, slowest: process ${slowest}`;
    }
    const most = [...awaited].sort((a, b) => b[1] - a[1] || a[0] - b[0]).slice(0, MAX_NAMED);
    return `${line}, waiting for process ${most.map(([process]) => process).join(", ")}`;
  }
}
