/**
 * The numbers of groups: each begins with that of a list, so that only those with the same list share a
 * group. A group keeps its number when its members file changes, so a joiner may adopt another list.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Random } from "../../../core/protocol/random.ts";

const GROUPS_OF_LIST = 2 ** 24;

/** An adopted list is given up once it hasn't been confirmed for this long. */
const ADOPTED_MS: Millis = 2000;

/** The numbers of one list's groups. */
export class GroupNumbers {
  readonly #own: number;
  #list: number;
  #confirmedAt: Millis = -Infinity;

  /** @param list 1 to 2^24 - 1. */
  constructor(list: number) {
    this.#own = this.#list = list;
  }

  /** Whether this number stands for any group of its list. */
  static isAny(group: number): boolean {
    return group % GROUPS_OF_LIST === 0;
  }

  /** Stands for any group of the list. */
  get any(): number {
    return this.#list * GROUPS_OF_LIST;
  }

  /** Whether this is a group of the list. */
  includes(group: number): boolean {
    return Math.floor(group / GROUPS_OF_LIST) === this.#list;
  }

  /** Uses the list of this group from now on. */
  adopt(group: number, now: Millis): void {
    this.confirm(now);
    this.#list = Math.floor(group / GROUPS_OF_LIST);
  }

  /** A process that has the group's state uses the list. */
  confirm(now: Millis): void {
    this.#confirmedAt = now;
  }

  /** Returns to the process's own list if the adopted one isn't confirmed any more. */
  expire(now: Millis): void {
    if (now - this.#confirmedAt >= ADOPTED_MS) this.#list = this.#own;
  }

  /** A number for a new one. */
  draw(random: Random): number {
    return this.any + 1 + random.below(GROUPS_OF_LIST - 1);
  }
}
