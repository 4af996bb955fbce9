/** The event loop that all simulators share. */

import { BrokenInvariant } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import { VirtualTime } from "./virtual_time.ts";

/** A discrete-event simulation that can be interrupted between two events. A defect ends it. */
export abstract class Simulation {
  readonly time = new VirtualTime();
  /** Whether the run has ended. It is read before every event, so it must be cheap. */
  protected abstract readonly isOver: boolean;
  #defect: string | null = null;

  /** The first invariant violation that the checkers can't detect from the history, if any. */
  get defect(): string | null {
    return this.#defect;
  }

  get virtualMs(): Millis {
    return this.time.nowMs;
  }

  /** The hash of all events so far. */
  get traceHash(): string {
    return this.time.traceHash;
  }

  /**
   * Runs at most `maxEvents` events, and returns whether the run is over. The outcome doesn't
   * depend on how the run is split into calls.
   */
  advance(maxEvents: number): boolean {
    for (let i = 0; i < maxEvents && this.#isRunning; i++) this.#step();
    return !this.#isRunning;
  }

  /** Runs all events up to and including `timeMs`, or until the run is over. */
  advanceTo(timeMs: Millis): void {
    const until = Math.round(timeMs * 1000);
    while (this.#isRunning && this.time.nextDue <= until) this.#step();
  }

  /** Ends the run after the current event. Only the first defect is kept. */
  reportDefect(description: string): void {
    this.#defect ??= description;
  }

  protected runNextEvent(): void {
    this.time.step();
  }

  get #isRunning(): boolean {
    return this.#defect === null && !this.isOver;
  }

  #step(): void {
    try {
      this.runNextEvent();
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error;
      this.reportDefect(`invariant violated: ${error.message}`);
    }
  }
}
