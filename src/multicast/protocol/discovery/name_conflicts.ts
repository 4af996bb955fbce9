/**
 * Name conflicts: detects a joiner that uses a member's name, and decides when the name counts as
 * taken.
 */

import type { Millis } from "../../../base/process.ts";
import { hasSameAddress, hasTakenPort, type Member } from "../views/view.ts";
import { ConditionTimers } from "./condition_timers.ts";

/**
 * A name counts as taken if its holder is still a member after another process has been requesting
 * the name for this long.
 */
const NAME_TAKEN_AFTER_MS: Millis = 3000;

/** The conflicts that one process sees, as a member or as the joiner. */
export class NameConflicts {
  readonly #preventsSplitBrain: boolean;
  /** Keyed by the joiner's ID. */
  readonly #conflictDurations = new ConditionTimers();

  /** @param preventsSplitBrain True for a program group, false for a chat. */
  constructor(preventsSplitBrain: boolean) {
    this.#preventsSplitBrain = preventsSplitBrain;
  }

  /**
   * Returns the member that holds the joiner's name, unless the joiner's address shows that this
   * member is dead.
   */
  findNameHolder(
    joiner: Member,
    isForwarded: boolean,
    members: readonly Member[],
  ): Member | undefined {
    const isReplaced = (member: Member) =>
      this.#preventsSplitBrain
        ? hasTakenPort(joiner, isForwarded, member)
        : hasSameAddress(joiner, member);
    return members.find((member) =>
      member.name === joiner.name && member.id !== joiner.id && !isReplaced(member)
    );
  }

  /**
   * Records that a member has rejected a joiner, and returns whether the name is taken.
   *
   * In a program group only the holder's own rejection counts, because a dead member stays in a
   * view that has no quorum.
   */
  recordRejection(joiner: Member, nameHolder: Member, rejecter: Member, now: Millis): boolean {
    if (this.#preventsSplitBrain && rejecter.id !== nameHolder.id) return false;
    return this.#conflictDurations.observe(joiner.id, now) >= NAME_TAKEN_AFTER_MS;
  }

  /** Records that the joiner's name is free. */
  clear(joiner: Member): void {
    this.#conflictDurations.reset(joiner.id);
  }
}
