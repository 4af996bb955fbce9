/**
 * The joiner's side of the join protocol: it sends join requests to all known processes until it
 * learns of a view that includes it.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import { isSameMember, type Member, positionOf } from "./view.ts";
import type { ViewMessageBody } from "./view_messages.ts";

const FIRST_RETRY_MS: Millis = 20;
const MAX_RETRY_MS: Millis = 500;

export class JoinClient {
  readonly #responderIds = new Set<number>();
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
    this.#responderIds.clear();
    this.#setContacts(contacts);
  }

  recordReply({ id }: Member): void {
    this.#responderIds.add(id);
  }

  /** Adds a group's members to the contacts. */
  addContacts(members: readonly Member[]): void {
    const isKnown = (member: Member) => this.contacts.some((other) => isSameMember(other, member));
    const newContacts = members.filter((member) => !isKnown(member));
    if (newContacts.length > 0) this.#setContacts([...this.contacts, ...newContacts]);
  }

  /** Sends the requests if they are due. */
  tick(now: Millis, send: (to: Member, body: ViewMessageBody) => void): void {
    if (this.contacts.length === 0 || !this.#retryTimer.fireIfDue(now)) return;
    const body: ViewMessageBody = {
      type: "join",
      heard: [...this.#forwardingMarker, ...this.#responderIds],
    };
    for (const member of this.contacts) send(member, body);
  }

  #setContacts(contacts: readonly Member[]): void {
    this.contacts = contacts.filter((member, i) => positionOf(member, contacts) === i);
    this.#retryTimer.restart();
  }
}
