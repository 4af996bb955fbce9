/**
 * How a process outside a group gets in: it asks everybody it knows of, until it is told of a view
 * that it is in.
 *
 * @module
 */

import { RetryTimer } from "../../../core/protocol/backoff.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { isSame, type Member, positionOf } from "./view.ts";
import type { ViewNews } from "./view_messages.ts";

/** It asks again after this time, then less and less often. */
const FIRST_ASK_MS: Millis = 20;
const MAX_ASK_MS: Millis = 500;

/** One process's way in. */
export class Admission {
  readonly #heard = new Set<number>();
  readonly #asking = new RetryTimer(FIRST_ASK_MS, MAX_ASK_MS);

  /** What each request lists besides the members that have answered. */
  readonly #flags: readonly number[];

  /** Whom it asks. */
  contacts: readonly Member[] = [];

  constructor({ id }: Member, isAddressForwarded: boolean) {
    this.#flags = isAddressForwarded ? [id] : [];
  }

  /** When to call `ask` next. */
  get deadline(): Millis {
    return this.contacts.length > 0 ? this.#asking.at : Infinity;
  }

  /** Begins to ask these, which don't include the process itself. */
  begin(contacts: readonly Member[]): void {
    this.#heard.clear();
    this.#ask(contacts);
  }

  /** A member has answered. */
  hear({ id }: Member): void {
    this.#heard.add(id);
  }

  /** These are in the group. */
  meet(members: readonly Member[]): void {
    const isKnown = (member: Member) => this.contacts.some((other) => isSame(other, member));
    const unknown = members.filter((member) => !isKnown(member));
    if (unknown.length > 0) this.#ask([...this.contacts, ...unknown]);
  }

  /** Asks, if it is time. */
  ask(now: Millis, tell: (to: Member, news: ViewNews) => void): void {
    if (this.contacts.length === 0 || !this.#asking.due(now)) return;
    const news: ViewNews = { type: "join", heard: [...this.#flags, ...this.#heard] };
    for (const member of this.contacts) tell(member, news);
  }

  #ask(contacts: readonly Member[]): void {
    this.contacts = contacts.filter((member, i) => positionOf(member, contacts) === i);
    this.#asking.restart();
  }
}
