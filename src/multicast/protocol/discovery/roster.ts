/**
 * The roster of a named group: its members, the former members and why they left, and the
 * unreachable ones.
 */

import type { Member, MemberPath } from "../views/view.ts";
import type { Departed } from "../views/view_sync_outbox.ts";
import type { Contact, FormerMember, NamedGroupEvent, Presence } from "./named_group_events.ts";

/** The difference between two consecutive views. */
interface ViewChanges {
  readonly joined: readonly string[];
  readonly departed: readonly FormerMember[];
}

export class Roster {
  /** Why each former member left, by name. */
  readonly #departed = new Map<string, FormerMember["why"]>();
  /** The IDs of the processes that have crashed, or are suspected to have. */
  readonly #crashed = new Set<number>();
  /** The names that have been reported as silent. */
  #silent: ReadonlySet<string> = new Set();

  /** The members of the latest view. */
  members: readonly Member[] = [];
  /** The unreachable members while this process has no quorum; otherwise empty. */
  unreachable: readonly Member[] = [];

  /** Whether this process has ever been in a view. */
  get hasJoined(): boolean {
    return this.members.length > 0;
  }

  /** Records that this member has crashed, or is suspected to have. */
  markCrashed({ id }: Member): void {
    this.#crashed.add(id);
  }

  /** Records a new view and returns the changes. `left` has the known reasons for departures. */
  installView(members: readonly Member[], left: readonly Departed[]): ViewChanges {
    const before = this.members;
    this.members = members;
    const joined = before.length === 0 ? [] : without(members, before).map(({ name }) => name);
    const departed = without(before, members).map(({ id, name }) => {
      const why = left.find(({ member }) => member.id === id)?.why ??
        (this.#crashed.has(id) ? "ended" : "silent");
      return { name, why };
    });
    for (const { name, why } of departed) this.#departed.set(name, why);
    for (const { name } of members) this.#departed.delete(name);
    return { joined, departed };
  }

  /**
   * Returns an event for each member that has become silent, or reachable again, since the last
   * call.
   */
  takeEvents(): readonly NamedGroupEvent[] {
    const left = [...this.#departed].flatMap(([name, why]) => why === "silent" ? [name] : []);
    const silent = new Set([...left, ...this.unreachable.map(({ name }) => name)]);
    const before = this.#silent;
    this.#silent = silent;
    const isHere = (name: string) => this.members.some((member) => member.name === name);
    const lost = [...silent].filter((name) => !before.has(name));
    const back = [...before].filter((name) => !silent.has(name) && isHere(name));
    return [
      ...lost.map((name): NamedGroupEvent => ({ type: "silent", name })),
      ...back.map((name): NamedGroupEvent => ({ type: "heard", name })),
    ];
  }

  /**
   * Returns the members, followed by the contacts that aren't members.
   *
   * @param joiners The processes that are requesting to join.
   */
  presences(
    self: Member,
    contacts: readonly Contact[],
    joiners: readonly Member[],
    paths: readonly MemberPath[],
  ): Presence[] {
    const isIn = (name: string, processes: readonly Member[]) =>
      processes.some((each) => each.name === name);
    const stateOf = (name: string): Presence["state"] => {
      if (this.#silent.has(name)) return "silent";
      if (name === self.name || isIn(name, this.members) || isIn(name, joiners)) return "here";
      return this.#departed.get(name) === "left" ? "left" : "missing";
    };
    const others = contacts.filter(({ name }) => !isIn(name, this.members));
    return [...this.members, ...others].map(({ name }) => {
      const path = paths.find(({ to }) => to.name === name)?.path;
      const presence = { name, state: stateOf(name), self: name === self.name };
      return path === undefined ? presence : { ...presence, path };
    });
  }
}

/** Returns the processes of the first list that aren't in the second. */
function without(processes: readonly Member[], others: readonly Member[]): Member[] {
  return processes.filter(({ id }) => !others.some((other) => other.id === id));
}
