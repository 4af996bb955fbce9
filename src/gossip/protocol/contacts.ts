/**
 * The contacts (seed nodes) to which join requests are sent until they reply. A contact named by
 * the user is retried after it has gone down, since it may restart without knowing any member. The
 * retries go to the address that the user gave and, if the contact has moved, also to the address
 * where it was last seen.
 *
 * Only the first requests after the user's `add` are introductions, which a node of any network
 * accepts. Later, the address may belong to an unrelated node of the same name.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import { MAX_MEMBERS, type NodeName } from "./messages.ts";

/** The range of the backoff between join requests. */
const MIN_BACKOFF_MS: Millis = 200;
const MAX_BACKOFF_MS: Millis = 5000;

/** How many requests are introductions. With the backoff, they span six seconds. */
const INTRODUCTIONS = 6;

export interface Contact {
  readonly name: NodeName;
  readonly address: string;
  /** Identifies the process, if it is known. */
  readonly incarnation?: number;
}

export interface DueContact extends Contact {
  readonly isIntroduction?: true;
}

/** The retry state for one contact. */
interface JoinRequest {
  readonly name: NodeName;
  readonly address: string;
  /** The address at which a node with this name was last up. */
  lastSeenAddress: string;
  /** Its incarnation then, which outlasts its record in the membership list. */
  lastSeenIncarnation?: number | undefined;
  dueAt: Millis;
  backoffMs: Millis;
  attemptsLeft: number;
  introductionsLeft: number;
  /** Whether the contact has replied, and hasn't gone down since. */
  isAnswered: boolean;
}

/** Tracks the unanswered join requests and the contacts that the user named. */
export class Contacts {
  /**
   * Keyed by name and address, so that another process with a contact's name doesn't replace that
   * contact's entry.
   */
  readonly #requests = new Map<string, JoinRequest>();

  /** When the next request is due. */
  get deadline(): Millis {
    let earliestAt = Infinity;
    for (const request of this.#requests.values()) earliestAt = Math.min(earliestAt, request.dueAt);
    return earliestAt;
  }

  /** Whether any contact has a limited number of attempts. */
  get hasLimitedRequest(): boolean {
    return [...this.#requests.values()].some(({ attemptsLeft }) => attemptsLeft < Infinity);
  }

  /** The contacts named by the user that haven't replied yet, or have gone down. */
  get unanswered(): Contact[] {
    return this.#requests.values()
      .filter(({ attemptsLeft, isAnswered }) => attemptsLeft === Infinity && !isAnswered)
      .map(({ name, address }) => ({ name, address })).toArray();
  }

  /**
   * Starts sending join requests to a contact. If the user named the contact, this address replaces
   * all earlier addresses for that name.
   *
   * @param maxAttempts The maximum number of requests; Infinity for a contact named by the user.
   */
  add({ name, address }: Contact, maxAttempts: number, now: Millis): void {
    const key = `${name}\n${address}`;
    if (maxAttempts === Infinity) this.#forgetOtherAddresses(name, address);
    const attemptsLeft = Math.max(maxAttempts, this.#requests.get(key)?.attemptsLeft ?? 0);
    if (this.#requests.size >= MAX_MEMBERS && !this.#requests.has(key)) return;
    this.#requests.set(key, {
      name,
      address,
      lastSeenAddress: address,
      dueAt: now,
      backoffMs: MIN_BACKOFF_MS,
      attemptsLeft,
      introductionsLeft: maxAttempts === Infinity ? INTRODUCTIONS : 0,
      isAnswered: false,
    });
  }

  has(name: NodeName): boolean {
    return this.#requests.values().some((request) => request.name === name);
  }

  /** Whether a contact named by the user has replied, and hasn't gone down since. */
  get hasAnswer(): boolean {
    return this.#requests.values().some(({ isAnswered }) => isAnswered);
  }

  /** Returns whether the user has named this contact, which was given or last seen at this address. */
  isAdded({ name, address }: Contact): boolean {
    return this.#requests.values().some((request) =>
      request.name === name && request.attemptsLeft === Infinity &&
      (request.address === address || request.lastSeenAddress === address)
    );
  }

  lastSeenIncarnation(name: NodeName): number | undefined {
    return this.#requests.values().find((request) => request.name === name)?.lastSeenIncarnation;
  }

  /** Records that a node of this name is up at this address. */
  recordAddress(name: NodeName, address: string, incarnation?: number): void {
    for (const request of this.#requests.values()) {
      if (request.name !== name) continue;
      request.lastSeenAddress = address;
      request.lastSeenIncarnation = incarnation;
    }
  }

  markAnswered(name: NodeName): void {
    for (const [key, request] of this.#requests) {
      if (request.name !== name) continue;
      request.isAnswered = true;
      request.introductionsLeft = 0;
      if (request.attemptsLeft === Infinity) request.dueAt = Infinity;
      else this.#requests.delete(key);
    }
  }

  /** Resumes the requests to a contact that has died or left. */
  markDown(name: NodeName, now: Millis): void {
    for (const request of this.#requests.values()) {
      if (request.name !== name || !request.isAnswered) continue;
      request.isAnswered = false;
      GOSSIP_COVERAGE_POINTS.contactRetried.hit();
      request.dueAt = now + MAX_BACKOFF_MS;
      request.backoffMs = MAX_BACKOFF_MS;
    }
  }

  /** Repeats the request to a contact that is up, but may have forgotten that it was added. */
  renew(name: NodeName, now: Millis): void {
    for (const request of this.#requests.values()) {
      if (request.name !== name || request.attemptsLeft < Infinity) continue;
      request.dueAt = now;
      request.backoffMs = MIN_BACKOFF_MS;
    }
  }

  /** Repeats the requests to all contacts that have replied. */
  renewAll(now: Millis): void {
    for (const { name, isAnswered } of this.#requests.values()) {
      if (isAnswered) this.renew(name, now);
    }
  }

  /**
   * Returns the contacts that are due for a request, and schedules their retries.
   *
   * @param isAlone Whether the node knows no other. Then its introductions can't merge two networks,
   * so they go on until the contact starts.
   */
  takeDue(now: Millis, isAlone = false): DueContact[] {
    const dueContacts: DueContact[] = [];
    for (const [key, request] of this.#requests) {
      if (request.dueAt > now) continue;
      const { name, address, lastSeenAddress } = request;
      const isIntroduction = request.introductionsLeft > 0;
      if (isIntroduction && !isAlone) request.introductionsLeft--;
      dueContacts.push(isIntroduction ? { name, address, isIntroduction } : { name, address });
      if (lastSeenAddress !== address) dueContacts.push({ name, address: lastSeenAddress });
      request.dueAt = now + request.backoffMs;
      request.backoffMs = Math.min(2 * request.backoffMs, MAX_BACKOFF_MS);
      if (--request.attemptsLeft <= 0) this.#requests.delete(key);
    }
    return dueContacts;
  }

  #forgetOtherAddresses(name: NodeName, address: string): void {
    for (const [key, request] of this.#requests) {
      if (request.name === name && request.address !== address) this.#requests.delete(key);
    }
  }
}
