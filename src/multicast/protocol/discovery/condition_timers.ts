/** Measures how long a repeatedly observed condition has held without interruption. */

import type { Millis } from "../../../base/process.ts";

/**
 * A timer restarts when its condition isn't observed for this long. The messages that show a
 * condition repeat at least once a second, so this tolerates a few losses.
 */
const MAX_GAP_MS: Millis = 5000;

const MAX_TIMERS = 1000;

/** One timer per condition, keyed by a process ID. */
export class ConditionTimers {
  readonly #timers = new Map<
    number,
    { readonly heldMs: Millis; readonly lastObservedAt: Millis }
  >();

  /**
   * Records an observation, and returns how long the condition has held.
   *
   * @param maxStepMs How much of the time since the previous observation counts.
   */
  observe(key: number, now: Millis, maxStepMs: Millis = Infinity): Millis {
    if (this.#timers.size > MAX_TIMERS) this.#timers.clear();
    const timer = this.#timers.get(key);
    const heldMs = timer !== undefined && now - timer.lastObservedAt <= MAX_GAP_MS
      ? timer.heldMs + Math.min(now - timer.lastObservedAt, maxStepMs)
      : 0;
    this.#timers.set(key, { heldMs, lastObservedAt: now });
    return heldMs;
  }

  /** Whether any condition has been observed recently. */
  isAnyRunning(now: Millis): boolean {
    return this.#timers.values().some(({ lastObservedAt }) => now - lastObservedAt <= MAX_GAP_MS);
  }

  /** Records that the condition no longer holds. */
  reset(key: number): void {
    this.#timers.delete(key);
  }
}
