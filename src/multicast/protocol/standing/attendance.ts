/**
 * Who is in a group, who has gone and why, and who can't be heard.
 *
 * @module
 */

import type { Departed } from "../views/lasting_outbox.ts";
import type { Member, MemberPath } from "../views/view.ts";
import type { Contact, Leaver, Presence, StandingNews } from "./standing_news.ts";

/** What has changed from one view to the next. */
interface Changes {
  readonly joined: readonly string[];
  readonly departed: readonly Leaver[];
}

/** What one member knows of the others. */
export class Attendance {
  /** Why others have gone, by name. */
  readonly #departed = new Map<string, Leaver["why"]>();
  /** The `id` of processes that have crashed, or seem to. */
  readonly #ended = new Set<number>();
  /** Who has been reported as silent, by name. */
  #silent: ReadonlySet<string> = new Set();

  /** The members of the latest view. */
  members: readonly Member[] = [];
  /** Those of them from whom this one is cut off. */
  cutOff: readonly Member[] = [];

  /** Whether this process has been in a group. */
  get hasBegun(): boolean {
    return this.members.length > 0;
  }

  /** This member's process has crashed, or seems to. */
  end({ id }: Member): void {
    this.#ended.add(id);
  }

  /** These are the members now. `left` says why some have gone, as far as that is known. */
  follow(members: readonly Member[], left: readonly Departed[]): Changes {
    const before = this.members;
    this.members = members;
    const joined = before.length === 0 ? [] : without(members, before).map(({ name }) => name);
    const departed = without(before, members).map(({ id, name }) => {
      const why = left.find(({ member }) => member.id === id)?.why ??
        (this.#ended.has(id) ? "ended" : "silent");
      return { name, why };
    });
    for (const { name, why } of departed) this.#departed.set(name, why);
    for (const { name } of members) this.#departed.delete(name);
    return { joined, departed };
  }

  /** Who can't be heard any more, and who can again, since the last call. */
  takeNews(): readonly StandingNews[] {
    const left = [...this.#departed].flatMap(([name, why]) => why === "silent" ? [name] : []);
    const silent = new Set([...left, ...this.cutOff.map(({ name }) => name)]);
    const before = this.#silent;
    this.#silent = silent;
    const isHere = (name: string) => this.members.some((member) => member.name === name);
    const lost = [...silent].filter((name) => !before.has(name));
    const back = [...before].filter((name) => !silent.has(name) && isHere(name));
    return [
      ...lost.map((name): StandingNews => ({ type: "silent", name })),
      ...back.map((name): StandingNews => ({ type: "heard", name })),
    ];
  }

  /** The members, then the others among the contacts.
   *
   * @param asking Who is outside, and would like to be in. */
  presences(
    self: Member,
    contacts: readonly Contact[],
    asking: readonly Member[],
    paths: readonly MemberPath[],
  ): Presence[] {
    const isIn = (name: string, some: readonly Member[]) => some.some((each) => each.name === name);
    const stateOf = (name: string): Presence["state"] => {
      if (this.#silent.has(name)) return "silent";
      if (name === self.name || isIn(name, this.members) || isIn(name, asking)) return "here";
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

/** Those processes of the first list that aren't in the second. */
function without(some: readonly Member[], others: readonly Member[]): Member[] {
  return some.filter(({ id }) => !others.some((other) => other.id === id));
}
