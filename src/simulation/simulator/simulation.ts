/** The event loop that all simulators share. */

import type { Millis } from "../../base/process.ts";
import { VirtualTime } from "./virtual_time.ts";

/** A discrete-event simulation that can be interrupted between two events. */
export abstract class Simulation {
  readonly time = new VirtualTime();
  /** Whether the run has ended. It is read before every event, so it must be cheap. */
  protected abstract readonly isOver: boolean;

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
    for (let i = 0; i < maxEvents && !this.isOver; i++) this.runNextEvent();
    return this.isOver;
  }

  /** Runs all events up to and including `timeMs`, or until the run is over. */
  advanceTo(timeMs: Millis): void {
    const until = Math.round(timeMs * 1000);
    while (!this.isOver && this.time.nextDue <= until) this.runNextEvent();
  }

  protected runNextEvent(): void {
    this.time.step();
  }
}
