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
  readonly #timers = new Map<number, { readonly since: Millis; readonly lastObservedAt: Millis }>();

  /** Records an observation, and returns how long the condition has held. */
  observe(key: number, now: Millis): Millis {
    if (this.#timers.size > MAX_TIMERS) this.#timers.clear();
    const timer = this.#timers.get(key);
    const since = timer !== undefined && now - timer.lastObservedAt <= MAX_GAP_MS
      ? timer.since
      : now;
    this.#timers.set(key, { since, lastObservedAt: now });
    return now - since;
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
