/**
 * The numbers of groups: each begins with that of a list, so that only those with the same list share a
 * group. A group keeps its number when its members file changes, so a joiner may adopt another list.
 *
 * @module
 */

import type { Random } from "../../../core/protocol/random.ts";

const GROUPS_OF_LIST = 2 ** 24;

/** The numbers of one list's groups. */
export class GroupNumbers {
  readonly #own: number;
  #list: number;

  /** @param list 1 to 2^24 - 1. */
  constructor(list: number) {
    this.#own = this.#list = list;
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
  adopt(group: number): void {
    this.#list = Math.floor(group / GROUPS_OF_LIST);
  }

  /** Uses the process's own list again. */
  reset(): void {
    this.#list = this.#own;
  }

  /** A number for a new one. */
  draw(random: Random): number {
    return this.any + 1 + random.below(GROUPS_OF_LIST - 1);
  }
}
