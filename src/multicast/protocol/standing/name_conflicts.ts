/**
 * Joiners that have the name of a member: when that is a conflict, and when the name is taken for good.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { hasSameAddress, hasTakenPort, type Member } from "../views/view.ts";
import { Streaks } from "./streaks.ts";

/** A name is taken if its member is still there after another process has asked for it for this long. */
const TAKEN_AFTER_MS: Millis = 3000;

/** The conflicts that one process sees, as a member or as the joiner. */
export class NameConflicts {
  readonly #isCareful: boolean;
  /** By the joiner's `id`. */
  readonly #streaks = new Streaks();

  /** @param isCareful Whether it is a group of programs, not a chat. */
  constructor(isCareful: boolean) {
    this.#isCareful = isCareful;
  }

  /** The other process with the joiner's name, unless the joiner's address shows that it is dead. */
  holder(joiner: Member, isForwarded: boolean, members: readonly Member[]): Member | undefined {
    const isReplaced = (member: Member) =>
      this.#isCareful ? hasTakenPort(joiner, isForwarded, member) : hasSameAddress(joiner, member);
    return members.find((member) =>
      member.name === joiner.name && member.id !== joiner.id && !isReplaced(member)
    );
  }

  /**
   * Records that a member has refused a joiner, and returns whether the name is taken.
   *
   * In a group of programs only the holder's own refusal counts, because a dead member stays in a view that
   * has no quorum.
   */
  refuse(joiner: Member, holder: Member, by: Member, now: Millis): boolean {
    if (this.#isCareful && by.id !== holder.id) return false;
    return this.#streaks.observe(joiner.id, now) >= TAKEN_AFTER_MS;
  }

  /** The joiner's name is free. */
  end(joiner: Member): void {
    this.#streaks.end(joiner.id);
  }
}
