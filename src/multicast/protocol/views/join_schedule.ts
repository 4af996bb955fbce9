/**
 * Decides whom a joiner asks in a large group. If a class starts at once, and each joiner keeps
 * asking everybody, the requests alone overload a machine.
 *
 * A joiner needs one reply from each member, and only the member that coordinates has to know that
 * it has them. So it asks the first few members regularly, and the others until they reply. It asks
 * all its contacts only while no group answers, or while the group makes no progress: a new group
 * and a group without a quorum may depend on who is waiting.
 */

import { RetryTimer } from "../../../base/backoff.ts";
import type { Millis } from "../../../base/process.ts";
import type { Member } from "./view.ts";

/** The number of contacts, or of members, that are asked first and in every round. */
const FIRST_CONTACTS = 3;

/** A reply is renewed at this age, well before it expires. */
const RENEWAL_AGE_MS: Millis = 3000;

/** Without any reply for this long, a group no longer counts as answering. */
const SILENCE_MS: Millis = 2000;

/** If the member list keeps its length for this long, the group counts as making no progress. */
const STALL_MS: Millis = 5000;

export class JoinSchedule {
  readonly #roundTimer: RetryTimer;
  /** The keys of the contacts that have been asked in this round. */
  readonly #askedKeys = new Set<string>();
  #isFirstRound = true;
  #listChangedAt: Millis = -Infinity;
  #listReceivedAt: Millis = -Infinity;

  /** The latest member list. */
  members: readonly Member[] = [];

  /** @param roundMs The interval between two rounds of requests. */
  constructor(roundMs: Millis) {
    this.#roundTimer = new RetryTimer(roundMs, roundMs);
  }

  /** When the next round starts. */
  get deadline(): Millis {
    return this.#roundTimer.dueAt;
  }

  recordMembers(members: readonly Member[], now: Millis): void {
    if (members.length !== this.members.length) this.#listChangedAt = now;
    this.#listReceivedAt = now;
    this.members = members;
  }

  /**
   * Returns the contacts to ask now. Between two rounds, those are the new ones and the first member.
   *
   * @param repliedAt Returns when a member last replied; -Infinity if it hasn't.
   */
  takeDue(
    contacts: readonly Member[],
    repliedAt: (member: Member) => Millis,
    now: Millis,
  ): Member[] {
    if (this.#roundTimer.dueAt > -Infinity && now >= this.#roundTimer.dueAt) {
      this.#isFirstRound = false;
    }
    if (this.#roundTimer.fireIfDue(now)) this.#askedKeys.clear();
    const candidates = this.#listCandidates(contacts, repliedAt, now);
    if (candidates.length > 0) this.#askedKeys.delete(keyOf(candidates[0]!));
    // A process may be a contact twice: from a list without IDs, and as a member.
    return candidates.filter((contact) => {
      const isNew = !this.#askedKeys.has(keyOf(contact));
      this.#askedKeys.add(keyOf(contact));
      return isNew;
    });
  }

  #listCandidates(
    contacts: readonly Member[],
    repliedAt: (member: Member) => Millis,
    now: Millis,
  ): readonly Member[] {
    if (now - this.#listReceivedAt >= SILENCE_MS) {
      if (!this.#isFirstRound) return contacts;
      // Of several contacts with one name, the last has probably replaced the others.
      const latestByName = new Map(contacts.map((contact) => [contact.name, contact]));
      return [...latestByName.values()].slice(0, FIRST_CONTACTS);
    }
    const responders = this.members.filter((member) => repliedAt(member) > -Infinity);
    const others = now - this.#listChangedAt >= STALL_MS
      ? [...this.members, ...contacts]
      : this.members.filter((member) => now - repliedAt(member) >= RENEWAL_AGE_MS);
    return [...responders.slice(0, FIRST_CONTACTS), ...others];
  }
}

function keyOf({ name, host, port }: Member): string {
  return `${name} ${host} ${port}`;
}
