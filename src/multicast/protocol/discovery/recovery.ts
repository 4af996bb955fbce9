/**
 * Decides whether a group may continue after it has lost its majority, and whether a process
 * outside a view may take part in creating a group.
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
 *
 * A process is *bound* to the members of a view that it has left without a decision, and to each
 * creator whose proposal it has accepted. They may be running a group that counts on it. So it
 * takes part in no other group's creation without them, and another process of the same name is no
 * substitute.
 */

import type { Millis } from "../../../base/process.ts";
import type { Member } from "../views/view.ts";
import type { Minority } from "../views/view_options.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { AwaitedMembers } from "./named_group_events.ts";

/**
 * Tracks the processes that may be in a group without this one, and those that an operator has
 * removed.
 */
export class Recovery {
  readonly #bootstrap: Bootstrap;
  /** The members of the latest view that is known to have followed this process's last one. */
  #laterViewMembers: readonly Member[] = [];
  /** The processes to which this one is bound, by ID. */
  readonly #boundTo = new Map<number, Member>();
  /** The IDs of those among them that are proven dead. */
  readonly #deadIds = new Set<number>();
  /** The IDs of the processes that an operator has removed. */
  readonly #removedIds = new Set<number>();

  constructor(bootstrap: Bootstrap) {
    this.#bootstrap = bootstrap;
  }

  /** Call this when the process is in a new view, with the latest state. */
  reset(): void {
    this.#laterViewMembers = [];
    this.#boundTo.clear();
    this.#deadIds.clear();
    this.#removedIds.clear();
  }

  bindTo(processes: readonly Member[]): void {
    for (const process of processes) this.#boundTo.set(process.id, process);
  }

  /** Records that this process has accepted the proposal of a creator, which is evidently alive. */
  recordVote(creator: Member): void {
    this.bindTo([creator]);
    this.#removedIds.delete(creator.id);
  }

  /** Records proof that the matching processes are dead. */
  markDead(matches: (process: Member) => boolean): void {
    for (const { id } of this.#boundTo.values().filter(matches)) this.#deadIds.add(id);
  }

  /** Records the members of a view that followed the last view of `self`. */
  recordLaterViewMembers(self: Member, members: readonly Member[]): void {
    this.#laterViewMembers = members.filter(({ id }) => id !== self.id);
  }

  /**
   * Records that an operator has removed the unreachable processes with this name. Returns whether
   * one of them may have been in another view.
   *
   * @param members The removed members of the current view.
   * @param reachable The processes that are reachable.
   */
  remove(name: string, members: readonly Member[], reachable: readonly Member[]): boolean {
    const removedOthers = [...this.#laterViewMembers, ...this.#boundTo.values()].filter((member) =>
      member.name === name && !includesProcess(reachable, member)
    );
    for (const { id } of [...members, ...removedOthers]) this.#removedIds.add(id);
    return removedOthers.length > 0;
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
   * Returns the processes that keep this one from creating a group with `voters`, who include it.
   *
   * @param hasState Whether this process has a group's state. Proof of a death is then not enough,
   * because the dead process may have delivered more.
   */
  awaitedByNonMember(voters: readonly Member[], hasState: boolean): AwaitedMembers {
    const isGone = (process: Member) =>
      this.#deadIds.has(process.id) || this.#bootstrap.isUnlisted(process) ||
      this.#bootstrap.isReplaced(process, voters);
    const boundTo = [...this.#boundTo.values()].filter((process) => hasState || !isGone(process));
    const awaited = [...this.#laterViewMembers, ...boundTo].filter((process) =>
      !this.#removedIds.has(process.id) && !includesProcess(voters, process)
    );
    return awaited.length === 0
      ? { names: [] }
      : { names: uniqueNames(awaited), reason: "outdated" };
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
