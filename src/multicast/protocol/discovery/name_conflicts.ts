/**
 * Name conflicts: detects a joiner that uses a member's name, and decides when the name counts as
 * taken.
 */

import type { Millis } from "../../../base/process.ts";
import { hasTakenPort, type Member } from "../views/view.ts";
import { ConditionTimers } from "./condition_timers.ts";

/**
 * A name counts as taken if its holder is still a member after another process has been requesting
 * the name for this long.
 */
const NAME_TAKEN_AFTER_MS: Millis = 3000;

/** The conflicts that one process sees, as a member or as the joiner. */
export class NameConflicts {
  /** Keyed by the joiner's ID. */
  readonly #conflictDurations = new ConditionTimers();

  /**
   * Returns the member that holds the joiner's name, unless the joiner's address shows that this
   * member is dead.
   */
  findNameHolder(
    joiner: Member,
    isForwarded: boolean,
    members: readonly Member[],
  ): Member | undefined {
    return members.find((member) =>
      member.name === joiner.name && member.id !== joiner.id &&
      !hasTakenPort(joiner, isForwarded, member)
    );
  }

  /** Records that a member has rejected a joiner, and returns whether the name is taken. */
  recordRejection(joiner: Member, nameHolder: Member, rejecter: Member, now: Millis): boolean {
    // Only the holder's own rejection counts: a dead member stays in a view that has no quorum.
    if (rejecter.id !== nameHolder.id) return false;
    return this.#conflictDurations.observe(joiner.id, now) >= NAME_TAKEN_AFTER_MS;
  }

  /** Records that the joiner's name is free. */
  clear(joiner: Member): void {
    this.#conflictDurations.reset(joiner.id);
  }
}
