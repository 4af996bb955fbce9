/**
 * The td rule in one timeline of a store, implemented again, from the outside and without regard to speed: for each message
 * and member, whether the member must get it, may get it, or must not.
 *
 * A member that disconnected is offline from then on. One that just stopped is offline since its
 * last heartbeat; but the observer can't always tell when the coordinator could know that, so
 * there are two readings: since the last heartbeat that arrived, or since a later moment when it
 * may still have counted as alive. What both promise is promised, and what both forbid is
 * forbidden.
 *
 * @module
 */

import type {
  MemberNumber,
  MembershipChange,
  PersistentEvent,
  PersistentHistory,
  Stored,
} from "../history/persistent_history.ts";
import type { MemberLedger } from "./member_ledger.ts";

/** Whether a member gets a message. */
export type Right = "must" | "may" | "never";

/** What the rule says about one member at one moment. */
export class Membership {
  readonly #tdMs: number;
  readonly #silenceMs: number;
  readonly #giveUpMs: number;
  readonly #stored: ReadonlyMap<number, Stored>;
  readonly #ledger: MemberLedger;
  /** It gets messages above this number; null if it is no member. */
  #from: number | null = null;
  /** Messages up to here have been looked for. */
  #lookedUpTo = 0;
  /** The last message of its membership, once that is over. */
  #until = Infinity;
  /** Where the rule has taken a right away. */
  #rights = new Map<number, Right>();
  #session = "";
  /** The log of the process that it has now. */
  log: MemberNumber;
  isOnline = false;
  /** Whether its connection has failed since its last heartbeat. */
  #isLost = false;
  /** Whether nobody can tell from outside what the coordinator remembers of it after a crash. */
  #isVague = false;
  /** The earliest and latest moments since when it may count as offline. */
  #earliest = 0;
  #latest = 0;
  /** The last heartbeat that a crash of the coordinator doesn't erase. */
  #saved = 0;

  constructor(
    { tdMs, silenceMs, giveUpMs = tdMs }: PersistentHistory,
    stored: ReadonlyMap<number, Stored>,
    member: MemberNumber,
    ledger: MemberLedger,
  ) {
    this.#ledger = ledger;
    this.log = member;
    this.#tdMs = tdMs;
    this.#silenceMs = silenceMs;
    this.#giveUpMs = giveUpMs;
    this.#stored = stored;
  }

  /** Whether the store has it as a member. */
  get isMember(): boolean {
    return this.#from !== null && this.#until === Infinity;
  }

  /** What it says about a message. */
  right(seq: number): Right {
    if (this.#from === null || seq <= this.#from || seq > this.#until) return "never";
    return this.#rights.get(seq) ?? "must";
  }

  /** It should have everything up to here by now. Logs are in order, so what is missing before a message
   * won't come any more. */
  expectUpTo(seq: number): void {
    while (this.#lookedUpTo < seq) {
      const next = ++this.#lookedUpTo;
      const message = this.#stored.get(next);
      if (message === undefined || this.#ledger.logged.has(message)) continue;
      if (this.right(next) === "must") this.#ledger.missed.push(message);
    }
  }

  /** Whether a session is its current one. */
  isServing(session: string): boolean {
    return this.isOnline && session === this.#session;
  }

  /** Handles an event of the member or the coordinator. */
  observe(event: PersistentEvent): void {
    switch (event.event) {
      case "register":
        this.#from = event.lastSeq;
        this.#until = Infinity;
        this.#rights = new Map();
        return this.#begin(event);
      case "reconnect":
        this.#return(event);
        return this.#begin(event);
      case "disconnect":
        this.isOnline = false;
        this.#earliest = this.#latest = event.at;
        return;
      case "givenUp":
        this.isOnline = false;
        return;
      case "readmitted":
        this.#from = event.after;
        this.#until = Infinity;
        this.#rights = new Map();
        this.#earliest = this.#latest = event.since;
        return;
      case "removed":
      case "deregister":
        this.isOnline = false;
        this.#until = event.lastSeq;
        return;
      case "alive":
        if (!this.isServing(event.session)) return;
        this.#isLost = this.#isVague = false;
        this.#earliest = this.#latest = event.at;
        if (!event.isUnsaved) this.#saved = event.at;
        return;
      case "lost":
        if (event.session === this.#session) this.#isLost = true;
        return;
      case "restart":
        if (this.isOnline) this.#restart(event.at, event.sleptMs ?? null);
        return;
    }
  }

  /** Whether the coordinator has reason to think that it is alive, beyond doubt. */
  #isSurelyAlive(at: number): boolean {
    const isHeard = at - this.#latest <= this.#silenceMs;
    return this.isOnline && !this.#isLost && !this.#isVague && isHeard;
  }

  #restart(at: number, sleptMs: number | null): void {
    if (sleptMs !== null && sleptMs > this.#silenceMs / 2 && this.#isSurelyAlive(at - sleptMs)) {
      // The coordinator notices that it couldn't hear anybody for so long.
      this.#earliest = this.#latest = at;
      return;
    }
    this.#isVague = true;
    // A crash may have made the coordinator forget that it had failed to reach it.
    if (sleptMs === null) this.#isLost = false;
    // It was online as far as the coordinator knew, which may not have noticed its death yet. And a
    // clock that was set back shows that much less time since the last heartbeat.
    this.#latest = at;
    this.#earliest = Math.min(this.#earliest, this.#saved, at);
  }

  /** Whether a process takes the place of a living one without having been told to. */
  isIntruder(event: PersistentEvent): boolean {
    if (event.event !== "register" && event.event !== "reconnect") return false;
    const { member, log = member, takeOver = true, at } = event;
    return !takeOver && log !== this.log && this.#isSurelyAlive(at);
  }

  /** Whether it is given up though it was heard not long ago. */
  isGivenUpEarly(event: PersistentEvent): boolean {
    return event.event === "givenUp" && this.isOnline && event.at - this.#earliest < this.#giveUpMs;
  }

  /** Whether its process is told that its session is over, though it isn't. */
  isDismissedWrongly(event: PersistentEvent): boolean {
    return event.event === "dismissed" && this.isServing(event.session);
  }

  /** Whether a request is from a process that had been replaced. */
  isFromReplaced(event: PersistentEvent): boolean {
    const isRequest = event.event === "stored" || event.event === "disconnect" ||
      event.event === "deregister";
    return isRequest && event.session !== undefined && event.session !== this.#session;
  }

  #begin({ request, at, member, log = member }: MembershipChange): void {
    this.log = log;
    this.isOnline = true;
    this.#isLost = this.#isVague = false;
    this.#session = request;
    this.#earliest = this.#latest = this.#saved = at;
  }

  /** It returns after an absence. */
  #return({ at, lastSeq }: MembershipChange): void {
    if (this.#isSurelyAlive(at)) return;
    const isMaybeAlive = this.isOnline && !this.#isLost && at - this.#latest <= this.#silenceMs;
    const longest = at - this.#earliest;
    const shortest = isMaybeAlive ? 0 : at - this.#latest;
    if (longest <= this.#tdMs) return;
    const right = shortest > this.#tdMs ? "never" : "may";
    for (let seq = this.#from! + 1; seq <= lastSeq; seq++) {
      const message = this.#stored.get(seq)!;
      const isOld = message.at < at - this.#tdMs;
      if (isOld && !this.#ledger.logged.has(message) && this.#rights.get(seq) !== "never") {
        this.#rights.set(seq, right);
      }
    }
  }
}
