/** Bounds for loops in virtual time, which would spin forever if a protocol made no progress. */

import assert from "node:assert/strict";

/** Far more steps than a scene takes, and few enough to fail within seconds. */
const MAX_STEPS = 100_000;

/** Repeats `step` until the condition holds. The error quotes the condition. */
export function stepUntil(isDone: () => unknown, step: () => unknown): void {
  for (let steps = 0; !isDone(); steps++) {
    if (steps === MAX_STEPS) assert.fail(`Still false after ${steps} steps: ${isDone}`);
    step();
  }
}

/** Fails an event loop whose clock stalls, as when `tick` leaves a deadline in the past. */
export class LivelockDetector {
  #now = NaN;
  #turns = 0;

  /** Counts a turn of the loop. */
  turn(now: number): void {
    this.#turns = now === this.#now ? this.#turns + 1 : 0;
    this.#now = now;
    if (this.#turns === MAX_STEPS) assert.fail(`Livelock: ${MAX_STEPS} turns at ${now} ms`);
  }
}
