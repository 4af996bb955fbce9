/** Decides when a joiner stops waiting for the state of the group that has admitted it. */

import type { Millis } from "../../../base/process.ts";
import type { ViewSyncGroup } from "../views/view_sync_group.ts";

/**
 * A joiner abandons its view if the state providers have been unreachable for this long. Any joiner
 * that has received the state has become a provider by then.
 */
const PROVIDER_TIMEOUT_MS: Millis = 3000;

export class TransferTimeout {
  readonly #stateTimeoutMs: Millis;
  /**
   * When the state transfer last made progress. Updated on every tick while there is no transfer.
   */
  #lastProgressAt: Millis = -Infinity;
  #stateProgress = 0;
  /** Since when this process has waited for a state that no reachable member has. */
  #orphanedSince: Millis = Infinity;

  /** @param stateTimeoutMs The longest wait for the next segment of the state. */
  constructor(stateTimeoutMs: Millis) {
    this.#stateTimeoutMs = stateTimeoutMs;
  }

  /** Records the progress of the group's transfer. Call this on every tick. */
  observe(group: ViewSyncGroup, now: Millis): void {
    const { isNonMember, view, stateProgress, hasLostStateProviders } = group;
    const isProgressing = isNonMember || view !== null || stateProgress !== this.#stateProgress;
    if (isProgressing) this.#lastProgressAt = now;
    this.#stateProgress = stateProgress;
    this.#orphanedSince = hasLostStateProviders ? Math.min(this.#orphanedSince, now) : Infinity;
  }

  hasExpired(now: Millis): boolean {
    return now - this.#orphanedSince >= PROVIDER_TIMEOUT_MS ||
      now - this.#lastProgressAt >= this.#stateTimeoutMs;
  }
}
