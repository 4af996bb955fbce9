/**
 * Whether a group of programs may go on after it has lost its majority.
 *
 * That all others are dead is not enough. A majority may have gone on, delivered messages and died
 * afterwards, and the survivors' state would then undo those messages. So the survivors go on by
 * themselves only if they were in contact with the others up to their deaths. Otherwise an operator has to
 * accept the loss, by removing them.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Member } from "../views/view.ts";
import type { Minority } from "../views/view_parts.ts";
import type { Gathering } from "./gathering.ts";
import type { Awaited } from "./standing_news.ts";

/** What one process knows of later views than its own, and what an operator has given up. */
export class Recovery {
  readonly #gathering: Gathering;
  /** The members of the latest view that is known to have followed this process's last one. */
  #successors: readonly Member[] = [];
  /** The `id` of each process that an operator has removed. */
  readonly #removed = new Set<number>();

  constructor(gathering: Gathering) {
    this.#gathering = gathering;
  }

  /** This process is in a new view, with the latest state. */
  reset(): void {
    this.#successors = [];
    this.#removed.clear();
  }

  /** These are in a view that followed the last one of process `self`. */
  supersede(self: Member, members: readonly Member[]): void {
    this.#successors = members.filter(({ id }) => id !== self.id);
  }

  /** An operator removes the unreachable processes of this name. Returns whether one of them was in a
   * later view.
   *
   * @param members Those of the current view.
   * @param alive The processes that can be reached. */
  remove(name: string, members: readonly Member[], alive: readonly Member[]): boolean {
    const successors = this.#successors.filter((each) => each.name === name && !has(alive, each));
    for (const { id } of [...members, ...successors]) this.#removed.add(id);
    return successors.length > 0;
  }

  /** Whether the survivors of a view may decide the next one, all others being dead.
   *
   * @param view The number of the view. */
  mayGoOn(minority: Minority, view: number, asking: readonly Member[], now: Millis): boolean {
    const { survivors, dead, deadAfterGap } = minority;
    if (this.#gathering.isOutdated(view, asking)) return false;
    if (survivors.length >= dead.length) return true; // The dead couldn't decide anything alone.
    // After a gap, only a fresh list shows whom the dead may have admitted in place of the survivors.
    const isInformed = deadAfterGap.length === 0 ||
      survivors.some((survivor) => this.#gathering.isListed(survivor, now));
    return isInformed && this.#possiblyAhead(minority, asking).length === 0 &&
      this.#gathering.areAll([...survivors, ...asking], dead);
  }

  /** For whom a member waits that is cut off from these. */
  awaitedInside(minority: Minority, cutOff: readonly Member[], asking: readonly Member[]): Awaited {
    const { survivors, dead } = minority;
    const unproven = cutOff.filter((member) => !has(dead, member));
    if (unproven.length > 0) return { names: namesOf(unproven), reason: "unreachable" };
    const ahead = this.#possiblyAhead(minority, asking);
    if (ahead.length > 0) return { names: namesOf(ahead), reason: "outdated" };
    const absent = this.#gathering.absent([...survivors, ...asking], dead);
    return { names: namesOf(absent.length > 0 ? absent : cutOff), reason: "unreachable" };
  }

  /** For whom a former member waits before it begins the group again from its own state. A process that
   * asks to join says itself how far it has got. */
  awaitedOutside(asking: readonly Member[]): Awaited {
    const ahead = this.#successors.filter((each) =>
      !this.#removed.has(each.id) && !has(asking, each)
    );
    return ahead.length === 0 ? { names: [] } : { names: namesOf(ahead), reason: "outdated" };
  }

  /** The dead that may have delivered messages in a view unknown to the survivors. */
  #possiblyAhead({ survivors, dead, deadAfterGap }: Minority, asking: readonly Member[]): Member[] {
    const wereMajority = 2 * deadAfterGap.length > survivors.length + dead.length;
    const isAccepted = deadAfterGap.some(({ id }) => this.#removed.has(id));
    return wereMajority && !isAccepted ? deadAfterGap.filter((each) => !has(asking, each)) : [];
  }
}

/** Whether this process is among these, in any incarnation. */
function has(members: readonly Member[], { id }: Member): boolean {
  return members.some((member) => member.id === id);
}

function namesOf(processes: readonly { readonly name: string }[]): string[] {
  return [...new Set(processes.map(({ name }) => name))];
}
