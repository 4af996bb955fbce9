/** Measures how long a repeatedly observed condition has held without interruption. */

import type { Millis } from "../../../base/process.ts";

/**
 * A streak ends when it isn't observed for this long. The messages behind it repeat at least once a
 * second, so a few may be lost.
 */
const MAX_GAP_MS: Millis = 5000;

const MAX_STREAKS = 1000;

/** Streaks are keyed by a process ID or a group number. */
export class Streaks {
  readonly #streaks = new Map<number, { readonly since: Millis; readonly lastAt: Millis }>();

  /** Records an observation, and returns how long the streak has lasted. */
  observe(key: number, now: Millis): Millis {
    if (this.#streaks.size > MAX_STREAKS) this.#streaks.clear();
    const streak = this.#streaks.get(key);
    const since = streak !== undefined && now - streak.lastAt <= MAX_GAP_MS ? streak.since : now;
    this.#streaks.set(key, { since, lastAt: now });
    return now - since;
  }

  /** Whether any condition has been observed recently. */
  isAnyRunning(now: Millis): boolean {
    return this.#streaks.values().some(({ lastAt }) => now - lastAt <= MAX_GAP_MS);
  }

  /** Records that the condition no longer holds. */
  end(key: number): void {
    this.#streaks.delete(key);
  }
}
