/**
 * Decides whether a program group may continue after it has lost its majority.
 *
 * Proof that all other members are dead is not enough. A majority may have continued, delivered
 * messages and died afterwards, and continuing from the survivors' state would then undo those
 * messages. So the survivors continue automatically only if they were in contact with the other
 * members until those members died. Otherwise an operator has to accept the loss by removing the
 * dead members.
 *
 * This rule depends on timing: the proofs must arrive before the majority could have timed the
 * survivors out. A suspicion can exclude them sooner, so the survivors print a warning. Always
 * waiting for an operator would stop a group whenever most of its processes are killed together on
 * one machine.
 */

import type { Millis } from "../../../base/process.ts";
import type { Member } from "../views/view.ts";
import type { Minority } from "../views/view_options.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { AwaitedMembers } from "./named_group_events.ts";

/**
 * Tracks the views that are later than this process's own, and the members that an operator has
 * removed.
 */
export class Recovery {
  readonly #bootstrap: Bootstrap;
  /** The members of the latest view that is known to have followed this process's last one. */
  #laterViewMembers: readonly Member[] = [];
  /** The IDs of the processes that an operator has removed. */
  readonly #removedIds = new Set<number>();

  constructor(bootstrap: Bootstrap) {
    this.#bootstrap = bootstrap;
  }

  /** Call this when the process is in a new view, with the latest state. */
  reset(): void {
    this.#laterViewMembers = [];
    this.#removedIds.clear();
  }

  /** Records the members of a view that followed the last view of `self`. */
  recordLaterViewMembers(self: Member, members: readonly Member[]): void {
    this.#laterViewMembers = members.filter(({ id }) => id !== self.id);
  }

  /**
   * Records that an operator has removed the unreachable processes with this name. Returns whether
   * one of them was in a later view.
   *
   * @param members The removed members of the current view.
   * @param reachable The processes that are reachable.
   */
  remove(name: string, members: readonly Member[], reachable: readonly Member[]): boolean {
    const removedLaterMembers = this.#laterViewMembers.filter((member) =>
      member.name === name && !includesProcess(reachable, member)
    );
    for (const { id } of [...members, ...removedLaterMembers]) this.#removedIds.add(id);
    return removedLaterMembers.length > 0;
  }

  /** Whether the survivors of a view may decide the next view when all other members are dead. */
  mayContinue(
    minority: Minority,
    viewNumber: number,
    joiners: readonly Member[],
    now: Millis,
  ): boolean {
    const { survivors, dead, deadAfterContactLoss } = minority;
    if (this.#bootstrap.isOutdated(viewNumber, joiners)) return false;
    if (survivors.length >= dead.length) return true; // The dead members weren't a majority, so they can't have decided a view.
    // After a loss of contact, the dead members may have admitted other processes in place of the
    // survivors. Only a fresh list of contacts would show those processes.
    const hasFreshContacts = deadAfterContactLoss.length === 0 ||
      survivors.some((survivor) => this.#bootstrap.isListed(survivor, now));
    return hasFreshContacts && this.#membersPossiblyAhead(minority, joiners).length === 0 &&
      this.#bootstrap.areAllAccountedFor([...survivors, ...joiners], dead);
  }

  /** Returns the processes that a member without a quorum waits for. */
  awaitedByMember(
    minority: Minority,
    unreachable: readonly Member[],
    joiners: readonly Member[],
  ): AwaitedMembers {
    const { survivors, dead } = minority;
    const possiblyAlive = unreachable.filter((member) => !includesProcess(dead, member));
    if (possiblyAlive.length > 0) {
      return { names: uniqueNames(possiblyAlive), reason: "unreachable" };
    }
    const membersAhead = this.#membersPossiblyAhead(minority, joiners);
    if (membersAhead.length > 0) return { names: uniqueNames(membersAhead), reason: "outdated" };
    const absentContacts = this.#bootstrap.absentContacts([...survivors, ...joiners], dead);
    return {
      names: uniqueNames(absentContacts.length > 0 ? absentContacts : unreachable),
      reason: "unreachable",
    };
  }

  /**
   * Returns the processes that a former member waits for before it recreates the group from its own
   * state. There is no need to wait for a joiner, since a join request carries the joiner's last
   * view number.
   */
  awaitedByNonMember(joiners: readonly Member[]): AwaitedMembers {
    const membersAhead = this.#laterViewMembers.filter((member) =>
      !this.#removedIds.has(member.id) && !includesProcess(joiners, member)
    );
    return membersAhead.length === 0
      ? { names: [] }
      : { names: uniqueNames(membersAhead), reason: "outdated" };
  }

  /**
   * Returns the dead members that may have delivered messages in a view unknown to the survivors.
   */
  #membersPossiblyAhead(
    { survivors, dead, deadAfterContactLoss }: Minority,
    joiners: readonly Member[],
  ): Member[] {
    const wereMajority = 2 * deadAfterContactLoss.length > survivors.length + dead.length;
    if (!wereMajority) return [];
    const absent = deadAfterContactLoss.filter((member) => !includesProcess(joiners, member));
    const isLossAccepted = deadAfterContactLoss.some(({ id }) => this.#removedIds.has(id));
    if (!isLossAccepted) return absent;
    // On another machine, the proof came from a successor. Unless that asks to join, it may be
    // running in the later view.
    return absent.filter(({ id, name, host }) =>
      !this.#removedIds.has(id) && !joiners.some((joiner) => joiner.name === name) &&
      !survivors.some((survivor) => survivor.host === host)
    );
  }
}

/** Whether the process is among the members, in any incarnation. */
function includesProcess(members: readonly Member[], { id }: Member): boolean {
  return members.some((member) => member.id === id);
}

function uniqueNames(processes: readonly { readonly name: string }[]): string[] {
  return [...new Set(processes.map(({ name }) => name))];
}
