/**
 * The joiner's side of the join protocol: it sends join requests to all known processes until it
 * learns of a view that includes it.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import { MAX_GROUP_SIZE, type Millis } from "../../../base/process.ts";
import { isSameMember, type Member, positionOf } from "./view.ts";
import type { ViewMessageBody } from "./view_messages.ts";

const FIRST_RETRY_MS: Millis = 20;
const MAX_RETRY_MS: Millis = 500;

/** Replies expire, or else a joiner that has stopped receiving would be admitted again and again. */
const REPLY_TTL_MS: Millis = 10 * MAX_RETRY_MS;

/** Leaves room for all responders and one whole member list. */
const MAX_ADDED_CONTACTS = 2 * MAX_GROUP_SIZE;

export class JoinClient {
  /** The processes that have replied, by ID, oldest first; at most as many as a request can list. */
  readonly #responders = new Map<number, { member: Member; repliedAt: Millis }>();
  /** The number of contacts that `start` was given. They come first, and are never dropped. */
  #initialCount = 0;
  readonly #retryTimer = new RetryTimer(FIRST_RETRY_MS, MAX_RETRY_MS);

  /**
   * Holds this process's ID if its address is forwarded, and is empty otherwise. It precedes the
   * responder IDs in each request; see `isForwarded`.
   */
  readonly #forwardingMarker: readonly number[];

  /** The processes that receive the requests. */
  contacts: readonly Member[] = [];

  constructor({ id }: Member, isAddressForwarded: boolean) {
    this.#forwardingMarker = isAddressForwarded ? [id] : [];
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    return this.contacts.length > 0 ? this.#retryTimer.dueAt : Infinity;
  }

  /** Starts sending requests to these contacts, which must not include this process. */
  start(contacts: readonly Member[]): void {
    this.#responders.clear();
    this.#setContacts(contacts);
    this.#initialCount = this.contacts.length;
  }

  recordReply(member: Member, now: Millis): void {
    this.#responders.set(member.id, { member, repliedAt: now });
    if (this.#forwardingMarker.length + this.#responders.size <= MAX_GROUP_SIZE) return;
    // If the oldest responder is still a member, it replies again.
    const [oldestId] = this.#responders.keys();
    this.#responders.delete(oldestId!);
  }

  /**
   * Adds a group's members to the contacts. At the limit, drops the added contacts that have not
   * replied and aren't among these members.
   */
  addContacts(members: readonly Member[]): void {
    const isKnown = (member: Member) => this.contacts.some((other) => isSameMember(other, member));
    const newContacts = members.filter((member) => !isKnown(member));
    if (newContacts.length === 0) return;
    this.#setContacts([...this.contacts, ...newContacts]);
    if (this.contacts.length <= this.#initialCount + MAX_ADDED_CONTACTS) return;
    const needed = [...members, ...this.#responders.values().map(({ member }) => member)];
    this.contacts = this.contacts.filter((contact, i) =>
      i < this.#initialCount || positionOf(contact, needed) !== -1
    );
  }

  /** Sends the requests if they are due. */
  tick(now: Millis, send: (to: Member, body: ViewMessageBody) => void): void {
    if (this.contacts.length === 0 || !this.#retryTimer.fireIfDue(now)) return;
    for (const [id, { repliedAt }] of this.#responders) {
      if (now - repliedAt > REPLY_TTL_MS) this.#responders.delete(id);
    }
    const heard = [...this.#forwardingMarker, ...this.#responders.keys()];
    for (const member of this.contacts) send(member, { type: "join", heard });
  }

  #setContacts(contacts: readonly Member[]): void {
    this.contacts = contacts.filter((member, i) => positionOf(member, contacts) === i);
    this.#retryTimer.restart();
  }
}
