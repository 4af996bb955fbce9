/**
 * How a group begins: who is there, and who begins it.
 *
 * With a file, the first of the list does so when everybody asks to be let in, and all are in the
 * first view. With a manager, the first one registered begins alone, and the others join. So they do
 * wherever somebody has been in a group before, and begins it again: whoever was in its latest view
 * knows most, and the others get that.
 *
 * A group of programs begins only if no contact can be in another one: each asks to join, is proven
 * dead, or was removed by an operator.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import { hasSameAddress, type Member } from "../views/view.ts";
import type { Awaited, Contact } from "./standing_news.ts";

/** Somebody in a group has answered by then, unless there is no group. */
const ANSWERED_WITHIN_MS: Millis = 1000;

/** Whoever is answered should be let in by then; from then on the user is told for whom it waits. */
const LET_IN_WITHIN_MS: Millis = 2000;

/** Whoever knows what was said has begun the group again by then. */
const BEGUN_AGAIN_WITHIN_MS: Millis = 2000;

/** Of so many processes it is remembered which view they were in; those who wait outside say so again and
 * again. */
const MAX_NOTED = 1000;

/** A running group with another members file has reached the processes that it lists by then, and they
 * have withdrawn their requests. */
const ANNOUNCED_WITHIN_MS: Millis = 400;

/** A manager's list is read twice a second while it matters. An older one may lack a running group. */
const LIST_VALID_MS: Millis = 1500;

const NOBODY: Awaited = { names: [] };

/** What a process knows of the others, while it looks for a group or can't go on in one. */
export class Gathering {
  readonly #isStatic: boolean;
  readonly #isCareful: boolean;
  #contacts: readonly Contact[] = [];
  /** Whether nobody else may still turn up who is in a group. */
  #areAll = true;
  /** When the list was last set; null until the next `tick`. */
  #listedAt: Millis | null = null;
  #since: Millis;
  /** Since when all of the list have been there. */
  #completeSince: Millis = Infinity;
  /** Who is in a group, by the latest news, and when that came. */
  #insiders: readonly Member[] = [];
  #answeredAt: Millis = -Infinity;
  /** When they answered this process, by their names. */
  readonly #answers = new Map<string, Millis>();
  /** The last view that processes were in, by their `id`; 0 for none. The latest to say so are last. */
  readonly #views = new Map<number, number>();
  /** The contacts that are known to be dead, until this process is in a view again. */
  #dead: readonly Contact[] = [];

  /** `isStatic`: the contacts are all members there will ever be. `isCareful`: nobody begins a group
   * while one of them may be in another. */
  constructor({ isStatic, isCareful }: { isStatic: boolean; isCareful: boolean }, now: Millis) {
    this.#isStatic = isStatic;
    this.#isCareful = isCareful;
    this.#since = now;
  }

  /** All who may be in the group, including this process. */
  get contacts(): readonly Contact[] {
    return this.#contacts;
  }

  /** Those who may be in the group besides these. Only their addresses are known. */
  others(known: readonly Member[]): Member[] {
    return this.#contacts.filter((contact) => !known.some((each) => this.#isSame(each, contact)))
      .map(({ name, host, port }, i) => ({ name, host, port, id: -1 - i, life: 0 }));
  }

  /** Sets who may be in the group. Returns whether that is news. */
  meet(contacts: readonly Contact[], isComplete: boolean): boolean {
    this.#listedAt = null;
    const before = JSON.stringify(this.#contacts);
    this.#areAll = isComplete;
    this.#contacts = contacts;
    return JSON.stringify(contacts) !== before;
  }

  /** Notes the time, once in each turn. */
  tick(now: Millis): void {
    this.#listedAt ??= now;
  }

  /** This process is outside from now on. */
  begin(now: Millis): void {
    this.#since = now;
    this.#answeredAt = -Infinity;
  }

  /** Somebody in a group says who its members are.
   *
   * @param isAnswer Whether this process has asked. */
  hear(from: Member, members: readonly Member[], isAnswer: boolean, now: Millis): void {
    this.#revive(from);
    this.#insiders = members;
    this.#answeredAt = now;
    if (isAnswer) this.#answers.set(from.name, now);
    for (const name of this.#answers.keys()) {
      if (!members.some((member) => member.name === name)) this.#answers.delete(name);
    }
  }

  /** This process is outside, and the last view that it was in had this number; 0 for none. */
  note(member: Member, view: number): void {
    const { id } = member;
    this.#revive(member);
    this.#views.delete(id);
    this.#views.set(id, view);
    if (this.#views.size > MAX_NOTED) this.#views.delete(this.#views.keys().next().value!);
  }

  /** The members of a group that have answered lately. */
  answering(now: Millis): readonly Member[] {
    return this.#insiders.filter(({ name }) =>
      now - (this.#answers.get(name) ?? -Infinity) < LET_IN_WITHIN_MS
    );
  }

  /** Whether a group has answered lately. */
  isAnswered(now: Millis): boolean {
    return now - this.#answeredAt < LET_IN_WITHIN_MS;
  }

  /** These contacts are dead. */
  markDead(contacts: readonly Contact[]): void {
    this.#dead = [...this.#dead, ...contacts].slice(-MAX_NOTED);
  }

  /** This process is in a new view. The dead may be restarted, and join it. */
  forgetDead(): void {
    this.#dead = [];
  }

  /** The contacts that may be in a group, given the processes that are here and those proven dead. */
  absent(here: readonly Member[], dead: readonly Member[] = []): readonly Contact[] {
    return this.#contacts.filter((contact) =>
      !this.#isHere(contact, here) && !this.#isDead(contact, dead)
    );
  }

  /** Whether nobody but these can be in a group. */
  areAll(here: readonly Member[], dead: readonly Member[] = []): boolean {
    return !this.#isCareful || (this.#areAll && this.absent(here, dead).length === 0);
  }

  /** Whether the manager has lately listed this process, so that others wait for it. */
  isListed(self: Member, now: Millis): boolean {
    if (this.#isStatic) return true;
    const isOwn = ({ id, name }: Contact) => id === undefined ? name === self.name : id === self.id;
    return now - (this.#listedAt ?? now) < LIST_VALID_MS && this.#contacts.some(isOwn);
  }

  /** Whether one of these was in a later view than the one with this number. */
  isOutdated(view: number, asking: readonly Member[]): boolean {
    return asking.some(({ id }) => this.#viewOf(id) > view);
  }

  /** The first members, if `self` has to begin a group now; null otherwise.
   *
   * @param asking Who else is outside.
   * @param isFirst Whether it would be this process's first one. */
  founders(
    self: Member,
    asking: readonly Member[],
    isFirst: boolean,
    now: Millis,
  ): readonly Member[] | null {
    if (now - this.#answeredAt < ANSWERED_WITHIN_MS) return null;
    if (this.#isStatic && isFirst) return this.#everybody(self, asking, now);
    if (!this.areAll([self, ...asking])) return null;
    if (this.#isCareful && !this.isListed(self, now)) return null;
    const isAlone = isFirst && this.#contacts.every(({ name }) => name === self.name);
    if (!isAlone && now - this.#since < ANSWERED_WITHIN_MS) return null;
    return asking.some((other) => this.#isBefore(other, self)) ? null : [self];
  }

  /** For whom a process waits that isn't in the group, and who of the group answers it. */
  awaited(self: Member, asking: readonly Member[], now: Millis): Awaited {
    if (this.isAnswered(now)) {
      return now - this.#since < LET_IN_WITHIN_MS ? NOBODY : this.#awaitedInsiders(self, now);
    }
    if (!this.#isStatic && !this.#isCareful) return NOBODY;
    const names = [...new Set(this.absent([self, ...asking]).map(({ name }) => name))];
    if (names.length > 0) {
      return { names, reason: names.includes(self.name) ? "name-conflict" : "unreachable" };
    }
    // A former member has to begin the group, and may itself be waiting.
    const former = asking.filter((other) =>
      this.#hasBeenInside(other) && this.#isBefore(other, self)
    );
    if (!this.#isCareful || former.length === 0 || now - this.#since < LET_IN_WITHIN_MS) {
      return NOBODY;
    }
    const formerNames = former.map(({ name }) => name);
    return { names: formerNames, answered: formerNames, reason: "admission" };
  }

  #awaitedInsiders(self: Member, now: Millis): Awaited {
    const insiders = this.#insiders.map(({ name }) => name);
    const answered = this.answering(now).map(({ name }) => name);
    if (this.#insiders.some(({ id, name }) => name === self.name && id !== self.id)) {
      return { names: [self.name], answered, reason: "name-conflict" };
    }
    const silent = insiders.filter((name) => !answered.includes(name));
    if (silent.length > 0) return { names: silent, answered, reason: "unreachable" };
    return { names: insiders, answered, reason: "admission" };
  }

  /** All of the list, if they are there and `self` has the first name. The list may be in another
   * order elsewhere. */
  #everybody(self: Member, asking: readonly Member[], now: Millis): readonly Member[] | null {
    const living = this.#contacts.filter((contact) => !this.#isDead(contact, []));
    const members = living.flatMap(({ name }) =>
      name === self.name ? [self] : asking.findLast((other) => other.name === name) ?? []
    );
    const isComplete = members.length === living.length;
    this.#completeSince = isComplete ? Math.min(this.#completeSince, now) : Infinity;
    const isUpToOthers = members.some((member) => this.#hasBeenInside(member)) &&
      (this.#isCareful || now - this.#completeSince < BEGUN_AGAIN_WITHIN_MS);
    if (!isComplete || isUpToOthers) return null;
    if (this.#isCareful && now - this.#completeSince < ANNOUNCED_WITHIN_MS) return null;
    return members.every(({ name }) => self.name <= name) ? members : null;
  }

  #isHere(contact: Contact, here: readonly Member[]): boolean {
    if (contact.id !== undefined) return here.some(({ id }) => id === contact.id);
    const member = here.find(({ name }) => name === contact.name);
    if (member === undefined || !contact.isSuperseded) return member !== undefined;
    // Only the address tells it from its successor, and a forwarded one may be the same.
    const isShared = this.#contacts.some((other) =>
      !other.isSuperseded && hasSameAddress(other, contact)
    );
    return !isShared &&
      here.some((each) => each.name === contact.name && hasSameAddress(each, contact));
  }

  /** This process is alive. A contact that is known only by its name may have been restarted. */
  #revive({ id, name }: Member): void {
    this.#dead = this.#dead.filter((dead) =>
      dead.id === undefined ? dead.isSuperseded || dead.name !== name : dead.id !== id
    );
  }

  #isDead(contact: Contact, dead: readonly Member[]): boolean {
    const isMeant = (other: Contact) => this.#isSame(other, contact);
    return this.#dead.some(isMeant) || dead.some(isMeant);
  }

  /** A file has one entry for a name, but may write its address differently. In an open group, another
   * process of the same name may be in a second group. */
  #isSame(a: Contact, b: Contact): boolean {
    if (a.id !== undefined && b.id !== undefined) return a.id === b.id;
    return a.name === b.name && (this.#isStatic || hasSameAddress(a, b));
  }

  #isBefore(one: Member, other: Member): boolean {
    if (this.#hasBeenInside(one) !== this.#hasBeenInside(other)) return this.#hasBeenInside(one);
    const views = this.#viewOf(one.id) - this.#viewOf(other.id);
    if (views !== 0) return views > 0;
    // The list's order changes when a process registers again, and two might each find themselves
    // first. Released versions go by that order all the same.
    if (this.#contacts.every(({ id }) => id !== undefined)) return one.id < other.id;
    const [a, b] = [one, other].map(({ name }) => {
      const place = this.#contacts.findIndex((contact) => contact.name === name);
      return place === -1 ? Infinity : place;
    });
    return a === b ? one.id < other.id : a! < b!;
  }

  /** Whether it may know what was said. Whoever has had another life was in a group, but may have got no
   * state there. */
  #hasBeenInside({ id, life }: Member): boolean {
    return this.#isCareful ? this.#viewOf(id) > 0 : life > 0;
  }

  #viewOf(id: number): number {
    return this.#views.get(id) ?? 0;
  }
}
