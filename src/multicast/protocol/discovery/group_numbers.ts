/**
 * Group numbers. The high 24 bits are the list ID, which identifies the list of members, so that
 * only processes with the same list share a group. A group keeps its number when its members file
 * changes, so a joiner may adopt the group's list ID in place of its own.
 *
 * The number has to depend on the names, because released members wouldn't recognise any other.
 */

import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";

const GROUPS_PER_LIST = 2 ** 24;

/** An adopted list ID is dropped once it hasn't been confirmed for this long. */
const ADOPTION_TTL_MS: Millis = 2000;

export class GroupNumbers {
  readonly #ownListId: number;
  #listId: number;
  #confirmedAt: Millis = -Infinity;

  /** @param listId From 1 to 2^24 - 1. */
  constructor(listId: number) {
    this.#ownListId = this.#listId = listId;
  }

  /** Whether this group number is a wildcard, which stands for any group with the same list ID. */
  static isWildcard(group: number): boolean {
    return group % GROUPS_PER_LIST === 0;
  }

  /** The wildcard that stands for any group with the current list ID. */
  get wildcard(): number {
    return this.#listId * GROUPS_PER_LIST;
  }

  /** Whether the group number has the current list ID. */
  includes(group: number): boolean {
    return Math.floor(group / GROUPS_PER_LIST) === this.#listId;
  }

  /** Switches to this group's list ID. */
  adopt(group: number, now: Millis): void {
    this.confirm(now);
    this.#listId = Math.floor(group / GROUPS_PER_LIST);
  }

  /** Records that a process with the group's state uses the current list ID. */
  confirm(now: Millis): void {
    this.#confirmedAt = now;
  }

  /** Reverts to this process's own list ID if the adopted one hasn't been confirmed recently. */
  expire(now: Millis): void {
    if (now - this.#confirmedAt >= ADOPTION_TTL_MS) this.#listId = this.#ownListId;
  }

  /** Returns a random number for a new group. */
  draw(random: Random): number {
    return this.wildcard + 1 + random.below(GROUPS_PER_LIST - 1);
  }
}
