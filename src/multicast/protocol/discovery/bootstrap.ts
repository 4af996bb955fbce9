/**
 * Bootstrap: decides which process creates a group that doesn't exist yet, and when.
 *
 * With a members file, the process with the lowest name creates the group once all listed processes
 * request to join, and all are in the first view. With a manager, one process creates the group
 * alone, and the others join. The same happens when former members recreate a group: the process
 * with the latest view has the newest state, so it creates the group, and the others receive that
 * state.
 *
 * A program group is created only if no contact can be in another one: each contact is requesting
 * to join, is proven dead, or was removed by an operator.
 */

import type { Millis } from "../../../base/process.ts";
import { hasSameAddress, type Member } from "../views/view.ts";
import type { Awaited, Contact } from "./named_group_events.ts";

/** If a group exists, one of its members answers a join request within this time. */
const ANSWER_TIMEOUT_MS: Millis = 1000;

/**
 * A joiner that is answered should be admitted within this time. After it, the user is notified which
 * members it waits for.
 */
const ADMISSION_TIMEOUT_MS: Millis = 2000;

/** A former chat member recreates the group within this time. */
const RECREATE_TIMEOUT_MS: Millis = 2000;

/**
 * The maximum number of processes whose last view is remembered. Waiting joiners keep repeating
 * theirs.
 */
const MAX_TRACKED = 1000;

/**
 * Within this time, a running group with another members file reaches the processes that it lists,
 * and they withdraw their requests.
 */
const ANNOUNCE_TIMEOUT_MS: Millis = 400;

/**
 * A manager's list is polled twice a second while it matters. An older list may omit a running
 * group.
 */
const LIST_VALID_MS: Millis = 1500;

const NONE_AWAITED: Awaited = { names: [] };

/** What a process knows about the other candidates, while it looks for a group or has no quorum. */
export class Bootstrap {
  readonly #isStatic: boolean;
  readonly #isStrict: boolean;
  #contacts: readonly Contact[] = [];
  /** Whether the contacts include every process that can be in a group. */
  #isListComplete = true;
  /** When the contacts were last set; null until the next `tick`. */
  #listedAt: Millis | null = null;
  #since: Millis;
  /** Since when all listed processes have been requesting to join. */
  #completeSince: Millis = Infinity;
  /**
   * The members of an existing group, according to the latest message from it, and when that
   * arrived.
   */
  #groupMembers: readonly Member[] = [];
  #answeredAt: Millis = -Infinity;
  /** When each of those members last answered this process, by name. */
  readonly #answers = new Map<string, Millis>();
  /**
   * The number of each process's last view, by ID, in order of their latest reports; 0 for none.
   */
  readonly #lastViews = new Map<number, number>();
  /** The contacts known to be dead, until this process is in a view again. */
  #dead: readonly Contact[] = [];

  /**
   * `isStatic`: the contacts are the only members there will ever be. `isStrict`: no group is
   * created while a contact may be in another one.
   */
  constructor(
    { isStatic, isStrict }: { isStatic: boolean; isStrict: boolean },
    now: Millis,
  ) {
    this.#isStatic = isStatic;
    this.#isStrict = isStrict;
    this.#since = now;
  }

  /** All processes that may be in the group, including this one. */
  get contacts(): readonly Contact[] {
    return this.#contacts;
  }

  /** Returns the contacts that aren't among `known`, with placeholder IDs. */
  otherContacts(known: readonly Member[]): Member[] {
    return this.#contacts.filter((contact) => !known.some((each) => this.#isSame(each, contact)))
      .map(({ name, host, port }, i) => ({ name, host, port, id: -1 - i, incarnation: 0 }));
  }

  /** Replaces the contacts, and returns whether they have changed. */
  setContacts(contacts: readonly Contact[], isComplete: boolean): boolean {
    this.#listedAt = null;
    const before = JSON.stringify(this.#contacts);
    this.#isListComplete = isComplete;
    this.#contacts = contacts;
    return JSON.stringify(contacts) !== before;
  }

  /** Call this once in each turn. */
  tick(now: Millis): void {
    this.#listedAt ??= now;
  }

  /** Restarts the timers when this process has left its group. */
  restart(now: Millis): void {
    this.#since = now;
    this.#answeredAt = -Infinity;
  }

  /**
   * Records the member list that a member of an existing group has sent.
   *
   * @param isAnswer Whether it answers a request from this process.
   */
  recordGroup(from: Member, members: readonly Member[], isAnswer: boolean, now: Millis): void {
    this.#revive(from);
    this.#groupMembers = members;
    this.#answeredAt = now;
    if (isAnswer) this.#answers.set(from.name, now);
    for (const name of this.#answers.keys()) {
      if (!members.some((member) => member.name === name)) this.#answers.delete(name);
    }
  }

  /** Records that `member` is outside a group, and the number of its last view; 0 for none. */
  recordLastView(member: Member, view: number): void {
    const { id } = member;
    this.#revive(member);
    this.#lastViews.delete(id);
    this.#lastViews.set(id, view);
    if (this.#lastViews.size > MAX_TRACKED) {
      this.#lastViews.delete(this.#lastViews.keys().next().value!);
    }
  }

  /** Returns the members of an existing group that have answered recently. */
  answering(now: Millis): readonly Member[] {
    return this.#groupMembers.filter(({ name }) =>
      now - (this.#answers.get(name) ?? -Infinity) < ADMISSION_TIMEOUT_MS
    );
  }

  /** Whether an existing group has answered recently. */
  isAnswered(now: Millis): boolean {
    return now - this.#answeredAt < ADMISSION_TIMEOUT_MS;
  }

  markDead(contacts: readonly Contact[]): void {
    this.#dead = [...this.#dead, ...contacts].slice(-MAX_TRACKED);
  }

  /** Call this when a new view is installed: the dead contacts may be restarted and join it. */
  forgetDead(): void {
    this.#dead = [];
  }

  /** Returns the contacts that are neither present nor dead, and so may be in another group. */
  absent(present: readonly Member[], dead: readonly Member[] = []): readonly Contact[] {
    return this.#contacts.filter((contact) =>
      !this.#isPresent(contact, present) && !this.#isDead(contact, dead)
    );
  }

  /** Whether no process but these can be in a group. */
  isExhaustive(present: readonly Member[], dead: readonly Member[] = []): boolean {
    return !this.#isStrict || (this.#isListComplete && this.absent(present, dead).length === 0);
  }

  /** Whether the manager has recently listed this process, so that others wait for it. */
  isListed(self: Member, now: Millis): boolean {
    if (this.#isStatic) return true;
    const isOwn = ({ id, name }: Contact) => id === undefined ? name === self.name : id === self.id;
    return now - (this.#listedAt ?? now) < LIST_VALID_MS && this.#contacts.some(isOwn);
  }

  /** Whether one of the joiners was in a view with a higher number than `view`. */
  isOutdated(view: number, joiners: readonly Member[]): boolean {
    return joiners.some(({ id }) => this.#lastView(id) > view);
  }

  /**
   * Returns the members of the first view if `self` has to create a group now; otherwise null.
   *
   * @param joiners The other processes that are requesting to join.
   * @param isFirst Whether this process has never been in a group.
   */
  founders(
    self: Member,
    joiners: readonly Member[],
    isFirst: boolean,
    now: Millis,
  ): readonly Member[] | null {
    if (now - this.#answeredAt < ANSWER_TIMEOUT_MS) return null;
    if (this.#isStatic && isFirst) return this.#staticFounders(self, joiners, now);
    if (!this.isExhaustive([self, ...joiners])) return null;
    if (this.#isStrict && !this.isListed(self, now)) return null;
    const isAlone = isFirst && this.#contacts.every(({ name }) => name === self.name);
    if (!isAlone && now - this.#since < ANSWER_TIMEOUT_MS) return null;
    return joiners.some((other) => this.#hasPrecedence(other, self)) ? null : [self];
  }

  /** Returns the processes that a joiner is waiting for, and the members that answer it. */
  awaited(self: Member, joiners: readonly Member[], now: Millis): Awaited {
    if (this.isAnswered(now)) {
      return now - this.#since < ADMISSION_TIMEOUT_MS
        ? NONE_AWAITED
        : this.#awaitedMembers(self, now);
    }
    if (!this.#isStatic && !this.#isStrict) return NONE_AWAITED;
    const names = [...new Set(this.absent([self, ...joiners]).map(({ name }) => name))];
    if (names.length > 0) {
      return { names, reason: names.includes(self.name) ? "name-conflict" : "unreachable" };
    }
    // A former member has to recreate the group, and may itself be waiting.
    const former = joiners.filter((other) =>
      this.#isFormerMember(other) && this.#hasPrecedence(other, self)
    );
    if (!this.#isStrict || former.length === 0 || now - this.#since < ADMISSION_TIMEOUT_MS) {
      return NONE_AWAITED;
    }
    const formerNames = former.map(({ name }) => name);
    return { names: formerNames, answered: formerNames, reason: "admission" };
  }

  #awaitedMembers(self: Member, now: Millis): Awaited {
    const memberNames = this.#groupMembers.map(({ name }) => name);
    const answered = this.answering(now).map(({ name }) => name);
    if (this.#groupMembers.some(({ id, name }) => name === self.name && id !== self.id)) {
      return { names: [self.name], answered, reason: "name-conflict" };
    }
    const silent = memberNames.filter((name) => !answered.includes(name));
    if (silent.length > 0) return { names: silent, answered, reason: "unreachable" };
    return { names: memberNames, answered, reason: "admission" };
  }

  /**
   * Returns all listed processes if they are present and `self` has the lowest name. Names decide,
   * because the files may list them in different orders.
   */
  #staticFounders(self: Member, joiners: readonly Member[], now: Millis): readonly Member[] | null {
    const alive = this.#contacts.filter((contact) => !this.#isDead(contact, []));
    const members = alive.flatMap(({ name }) =>
      name === self.name ? [self] : joiners.findLast((other) => other.name === name) ?? []
    );
    const isComplete = members.length === alive.length;
    this.#completeSince = isComplete ? Math.min(this.#completeSince, now) : Infinity;
    const hasFormerMember = members.some((member) => this.#isFormerMember(member)) &&
      (this.#isStrict || now - this.#completeSince < RECREATE_TIMEOUT_MS);
    if (!isComplete || hasFormerMember) return null;
    if (this.#isStrict && now - this.#completeSince < ANNOUNCE_TIMEOUT_MS) return null;
    return members.every(({ name }) => self.name <= name) ? members : null;
  }

  #isPresent(contact: Contact, present: readonly Member[]): boolean {
    if (contact.id !== undefined) return present.some(({ id }) => id === contact.id);
    const member = present.find(({ name }) => name === contact.name);
    if (member === undefined || !contact.isSuperseded) return member !== undefined;
    // Only the address distinguishes a superseded process from its replacement, and a forwarded
    // address may be the same.
    const isShared = this.#contacts.some((other) =>
      !other.isSuperseded && hasSameAddress(other, contact)
    );
    return !isShared &&
      present.some((each) => each.name === contact.name && hasSameAddress(each, contact));
  }

  /**
   * Records that a process is alive. A dead contact that is known only by name may have been
   * restarted.
   */
  #revive({ id, name }: Member): void {
    this.#dead = this.#dead.filter((dead) =>
      dead.id === undefined ? dead.isSuperseded || dead.name !== name : dead.id !== id
    );
  }

  #isDead(contact: Contact, dead: readonly Member[]): boolean {
    const matches = (other: Contact) => this.#isSame(other, contact);
    return this.#dead.some(matches) || dead.some(matches);
  }

  /**
   * A file has one entry per name, but may spell the address differently. In an open group, another
   * process with the same name may be in a second group.
   */
  #isSame(a: Contact, b: Contact): boolean {
    if (a.id !== undefined && b.id !== undefined) return a.id === b.id;
    return a.name === b.name && (this.#isStatic || hasSameAddress(a, b));
  }

  #hasPrecedence(one: Member, other: Member): boolean {
    if (this.#isFormerMember(one) !== this.#isFormerMember(other)) return this.#isFormerMember(one);
    const views = this.#lastView(one.id) - this.#lastView(other.id);
    if (views !== 0) return views > 0;
    // The list's order changes when a process registers again, so two processes might each find
    // themselves first. Older releases, which have no IDs, still use that order.
    if (this.#contacts.every(({ id }) => id !== undefined)) return one.id < other.id;
    const [a, b] = [one, other].map(({ name }) => {
      const index = this.#contacts.findIndex((contact) => contact.name === name);
      return index === -1 ? Infinity : index;
    });
    return a === b ? one.id < other.id : a! < b!;
  }

  /**
   * Whether the process may have a state. A later incarnation was in a group, but may not have
   * received the state there.
   */
  #isFormerMember({ id, incarnation }: Member): boolean {
    return this.#isStrict ? this.#lastView(id) > 0 : incarnation > 0;
  }

  #lastView(id: number): number {
    return this.#lastViews.get(id) ?? 0;
  }
}
