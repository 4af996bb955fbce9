/**
 * The joiner's side of the join protocol: it sends join requests to all known processes until it
 * learns of a view that includes it. In a large group it asks fewer; see `join_schedule.ts`.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import { MAX_GROUP_SIZE, type Millis } from "../../../base/process.ts";
import { JoinSchedule } from "./join_schedule.ts";
import { type Member, positionOf } from "./view.ts";
import type { ViewMessageBody } from "./view_messages.ts";

const FIRST_RETRY_MS: Millis = 20;
const MAX_RETRY_MS: Millis = 500;

/** Replies expire, or else a joiner that has stopped receiving would be admitted again and again. */
export const REPLY_TTL_MS: Millis = 10 * MAX_RETRY_MS;

/** Leaves room for all responders and one whole member list. */
const MAX_ADDED_CONTACTS = 2 * MAX_GROUP_SIZE;

export class JoinClient {
  /** The processes that have replied, by ID, oldest first; at most as many as a request can list. */
  readonly #responders = new Map<number, { member: Member; repliedAt: Millis }>();
  #contactKeys: ReadonlySet<string> = new Set();
  /** The number of contacts that `start` was given. They come first, and are never dropped. */
  #initialCount = 0;
  readonly #retryTimer = new RetryTimer(FIRST_RETRY_MS, MAX_RETRY_MS);
  readonly #smallGroupSize: number;
  /** Whether the contacts have more names than a small group has members. */
  #isLarge = false;
  #schedule = new JoinSchedule(MAX_RETRY_MS);

  /**
   * Holds this process's ID if its address is forwarded, and is empty otherwise. It precedes the
   * responder IDs in each request; see `isForwarded`.
   */
  readonly #forwardingMarker: readonly number[];

  /** The processes that receive the requests. */
  contacts: readonly Member[] = [];

  constructor({ id }: Member, isAddressForwarded: boolean, smallGroupSize = Infinity) {
    this.#forwardingMarker = isAddressForwarded ? [id] : [];
    this.#smallGroupSize = smallGroupSize;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    if (this.contacts.length === 0) return Infinity;
    return Math.min(this.#retryTimer.dueAt, this.#isLarge ? this.#schedule.deadline : Infinity);
  }

  /** Forgets all replies. */
  reset(): void {
    this.#responders.clear();
    this.#schedule = new JoinSchedule(MAX_RETRY_MS);
  }

  /** Starts sending requests to these contacts, which must not include this process. */
  start(contacts: readonly Member[]): void {
    this.#setContacts(contacts);
    this.#initialCount = this.contacts.length;
    // The contacts change all the time while a large group forms.
    if (!this.#isLarge) this.reset();
  }

  recordReply(member: Member, now: Millis): void {
    const isNew = !this.#responders.has(member.id);
    this.#responders.set(member.id, { member, repliedAt: now });
    const isComplete = isNew && this.#isLarge &&
      this.#schedule.members.every(({ id }) => this.#responders.has(id));
    if (isComplete) this.#retryTimer.restart();
    if (this.#forwardingMarker.length + this.#responders.size <= MAX_GROUP_SIZE) return;
    // If the oldest responder is still a member, it replies again.
    const [oldestId] = this.#responders.keys();
    this.#responders.delete(oldestId!);
  }

  /**
   * Adds a group's members to the contacts. At the limit, drops the added contacts that have not
   * replied and aren't among these members.
   */
  addContacts(members: readonly Member[], now: Millis): void {
    this.#schedule.recordMembers(members, now);
    const newContacts = members.filter((member) => !this.#contactKeys.has(keyOf(member)));
    if (newContacts.length === 0) return;
    this.#setContacts([...this.contacts, ...newContacts]);
    if (this.contacts.length <= this.#initialCount + MAX_ADDED_CONTACTS) return;
    const needed = [...members, ...this.#responders.values().map(({ member }) => member)];
    this.#setContacts(
      this.contacts.filter((contact, i) =>
        i < this.#initialCount || positionOf(contact, needed) !== -1
      ),
    );
  }

  /** Sends the requests if they are due. */
  tick(now: Millis, send: (to: Member, body: ViewMessageBody) => void): void {
    if (now < this.deadline) return;
    this.#retryTimer.fireIfDue(now);
    for (const [id, { repliedAt }] of this.#responders) {
      if (now - repliedAt > REPLY_TTL_MS) this.#responders.delete(id);
    }
    const heard = [...this.#forwardingMarker, ...this.#responders.keys()];
    const repliedAt = ({ id }: Member) => this.#responders.get(id)?.repliedAt ?? -Infinity;
    const recipients = this.#isLarge
      ? this.#schedule.takeDue(this.contacts, repliedAt, now)
      : this.contacts;
    for (const member of recipients) send(member, { type: "join", heard });
  }

  #setContacts(contacts: readonly Member[]): void {
    const contactsByKey = new Map<string, Member>();
    for (const contact of contacts) contactsByKey.getOrInsert(keyOf(contact), contact);
    this.contacts = [...contactsByKey.values()];
    this.#contactKeys = new Set(contactsByKey.keys());
    this.#isLarge = new Set(contacts.map(({ name }) => name)).size > this.#smallGroupSize;
    this.#retryTimer.restart();
  }
}

function keyOf({ id, incarnation }: Member): string {
  return `${id} ${incarnation}`;
}
