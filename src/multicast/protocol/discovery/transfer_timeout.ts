/**
 * Decides when a joiner stops waiting for the state of the group that has admitted it.
 *
 * A joiner that abandons its view no longer votes there, which can cost the view its quorum. So it
 * stays through an outage if it could do nothing but wait outside the view either.
 */

import type { Millis } from "../../../base/process.ts";
import type { ViewSyncGroup } from "../views/view_sync_group.ts";

/**
 * A joiner may abandon its view if the state providers have been unreachable for this long. Any
 * joiner that has received the state has become a provider by then.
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
  #suspectCount = 0;
  #announcedAt: Millis = -Infinity;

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
    const suspectCount = hasLostStateProviders ? group.suspectedMembers.length : 0;
    // A joiner that is reachable again may have the state, and needs time for a view change.
    if (hasLostStateProviders && suspectCount < this.#suspectCount) this.#orphanedSince = now;
    this.#suspectCount = suspectCount;
  }

  /** Records that another group has announced itself. */
  recordAnnouncement(now: Millis): void {
    this.#announcedAt = now;
  }

  /** @param mustAwaitProvider Whether a lost provider would keep a non-member waiting too. */
  hasExpired(mustAwaitProvider: boolean, now: Millis): boolean {
    if (now - this.#lastProgressAt >= this.#stateTimeoutMs) return true;
    const hasAlternative = !mustAwaitProvider || this.#announcedAt > this.#orphanedSince;
    return hasAlternative && now - this.#orphanedSince >= PROVIDER_TIMEOUT_MS;
  }
}
