/**
 * Name conflicts: detects a joiner that uses a member's name, and decides when the name counts as
 * taken.
 */

import type { Millis } from "../../../base/process.ts";
import type { Member } from "../views/view.ts";
import { ConditionTimers } from "./condition_timers.ts";

/**
 * A name counts as taken if its holder is still a member after another process has been requesting
 * the name for this long.
 */
const NAME_TAKEN_AFTER_MS: Millis = 3000;

/** What counts as evidence that the holder of a name is dead, or alive. */
export interface NameRules {
  /** Whether the joiner's address shows that this member is dead. */
  hasReplaced(joiner: Member, isForwarded: boolean, member: Member): boolean;
  /** Whether a rejection from this member shows that the holder still uses its name. */
  confirmsNameHolder(rejecter: Member, nameHolder: Member): boolean;
}

/** The conflicts that one process sees, as a member or as the joiner. */
export class NameConflicts {
  readonly #rules: NameRules;
  /** Keyed by the joiner's ID. */
  readonly #conflictDurations = new ConditionTimers();

  constructor(rules: NameRules) {
    this.#rules = rules;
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
    return members.find((member) =>
      member.name === joiner.name && member.id !== joiner.id &&
      !this.#rules.hasReplaced(joiner, isForwarded, member)
    );
  }

  /** Records that a member has rejected a joiner, and returns whether the name is taken. */
  recordRejection(joiner: Member, nameHolder: Member, rejecter: Member, now: Millis): boolean {
    if (!this.#rules.confirmsNameHolder(rejecter, nameHolder)) return false;
    return this.#conflictDurations.observe(joiner.id, now) >= NAME_TAKEN_AFTER_MS;
  }

  /** Records that the joiner's name is free. */
  clear(joiner: Member): void {
    this.#conflictDurations.reset(joiner.id);
  }
}
