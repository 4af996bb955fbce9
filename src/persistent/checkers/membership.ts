/**
 * A reference model of the td rule in one timeline of a store, independent of the protocol and not
 * optimized. For each message and member, it decides whether the member must, may or must not get
 * the message.
 *
 * A member that disconnects is offline from then on. A member that just stops is offline since its
 * last heartbeat. The observer can't always tell when the coordinator noticed that, so the model
 * uses two bounds: the last heartbeat that arrived, and the latest moment at which the member may
 * still have counted as alive. A message is promised or forbidden only if both bounds agree.
 */

import type {
  MemberNumber,
  MembershipChange,
  PersistentEvent,
  PersistentHistory,
  StoredEvent,
} from "../history/persistent_history.ts";
import type { MemberLedger } from "./member_ledger.ts";

/** Whether a member must, may or must not get a message. */
export type Entitlement = "must" | "may" | "never";

/** The state of the td rule for one member. */
export class Membership {
  readonly #tdMs: number;
  readonly #silenceMs: number;
  readonly #giveUpMs: number;
  readonly #stored: ReadonlyMap<number, StoredEvent>;
  readonly #ledger: MemberLedger;
  /** The member gets messages above this number; null if it never registered. */
  #from: number | null = null;
  /** Messages up to this number have been checked. */
  #checkedUpTo = 0;
  /** The last message of the membership, once that has ended. */
  #until = Infinity;
  /** The messages that the rule has downgraded from "must". */
  #entitlements = new Map<number, Entitlement>();
  #session = "";
  /** The log of the member's current process. */
  log: MemberNumber;
  isOnline = false;
  /** Whether the connection has failed since the last heartbeat. */
  #isLost = false;
  /**
   * Whether a coordinator crash has made it uncertain what the coordinator remembers of the member.
   */
  #isUncertain = false;
  /** The bounds on the time since which the member may count as offline. */
  #earliest = 0;
  #latest = 0;
  /** The last heartbeat that survives a coordinator crash. */
  #saved = 0;

  constructor(
    { tdMs, silenceMs, giveUpMs = tdMs }: PersistentHistory,
    stored: ReadonlyMap<number, StoredEvent>,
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

  /** Whether the store lists the member. */
  get isMember(): boolean {
    return this.#from !== null && this.#until === Infinity;
  }

  entitlement(seq: number): Entitlement {
    if (this.#from === null || seq <= this.#from || seq > this.#until) return "never";
    return this.#entitlements.get(seq) ?? "must";
  }

  /**
   * Records the owed messages up to `seq` that aren't logged. Logs are in order, so a gap before a
   * logged message is never filled.
   */
  expectUpTo(seq: number): void {
    while (this.#checkedUpTo < seq) {
      const next = ++this.#checkedUpTo;
      const message = this.#stored.get(next);
      if (message === undefined || this.#ledger.logged.has(message)) continue;
      if (this.entitlement(next) === "must") this.#ledger.overdue.push(message);
    }
  }

  /** Returns whether `session` is the member's current session. */
  isCurrentSession(session: string): boolean {
    return this.isOnline && session === this.#session;
  }

  /** Handles an event of the member or the coordinator. */
  observe(event: PersistentEvent): void {
    switch (event.event) {
      case "register":
        this.#from = event.lastSeq;
        this.#until = Infinity;
        this.#entitlements = new Map();
        return this.#startSession(event);
      case "reconnect":
        this.#applyTdRule(event);
        return this.#startSession(event);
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
        this.#entitlements = new Map();
        this.#earliest = this.#latest = event.since;
        return;
      case "removed":
      case "deregister":
        this.isOnline = false;
        this.#until = event.lastSeq;
        return;
      case "alive":
        if (!this.isCurrentSession(event.session)) return;
        this.#isLost = this.#isUncertain = false;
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

  /** Returns whether the coordinator certainly considers the member alive. */
  #isSurelyAlive(at: number): boolean {
    const isHeard = at - this.#latest <= this.#silenceMs;
    return this.isOnline && !this.#isLost && !this.#isUncertain && isHeard;
  }

  #restart(at: number, sleptMs: number | null): void {
    if (sleptMs !== null && sleptMs > this.#silenceMs / 2 && this.#isSurelyAlive(at - sleptMs)) {
      // The coordinator notices that it was asleep, and doesn't count that time as silence.
      this.#earliest = this.#latest = at;
      return;
    }
    this.#isUncertain = true;
    // A crash may have made the coordinator forget that the connection had failed.
    if (sleptMs === null) this.#isLost = false;
    // The coordinator considered the member online, and may not have noticed its death yet. A clock
    // that was set back also shortens the apparent time since the last heartbeat.
    this.#latest = at;
    this.#earliest = Math.min(this.#earliest, this.#saved, at);
  }

  /** Returns whether a process replaces a live one without asking to take over. */
  isUnaskedTakeover(event: PersistentEvent): boolean {
    if (event.event !== "register" && event.event !== "reconnect") return false;
    const { member, log = member, takeOver = true, at } = event;
    return !takeOver && log !== this.log && this.#isSurelyAlive(at);
  }

  /** Returns whether the coordinator gives up on the member too soon after a heartbeat. */
  isGivenUpEarly(event: PersistentEvent): boolean {
    return event.event === "givenUp" && this.isOnline && event.at - this.#earliest < this.#giveUpMs;
  }

  /** Returns whether the coordinator ends a session that is still current. */
  isDismissedWrongly(event: PersistentEvent): boolean {
    return event.event === "dismissed" && this.isCurrentSession(event.session);
  }

  /** Returns whether a request comes from a process that had been replaced. */
  isFromReplaced(event: PersistentEvent): boolean {
    const isRequest = event.event === "stored" || event.event === "disconnect" ||
      event.event === "deregister";
    return isRequest && event.session !== undefined && event.session !== this.#session;
  }

  #startSession({ request, at, member, log = member }: MembershipChange): void {
    this.log = log;
    this.isOnline = true;
    this.#isLost = this.#isUncertain = false;
    this.#session = request;
    this.#earliest = this.#latest = this.#saved = at;
  }

  /** Applies the td rule to a member that reconnects. */
  #applyTdRule({ at, lastSeq }: MembershipChange): void {
    if (this.#isSurelyAlive(at)) return;
    const isMaybeAlive = this.isOnline && !this.#isLost && at - this.#latest <= this.#silenceMs;
    const longest = at - this.#earliest;
    const shortest = isMaybeAlive ? 0 : at - this.#latest;
    if (longest <= this.#tdMs) return;
    const entitlement = shortest > this.#tdMs ? "never" : "may";
    for (let seq = this.#from! + 1; seq <= lastSeq; seq++) {
      const message = this.#stored.get(seq)!;
      const isOld = message.at < at - this.#tdMs;
      if (isOld && !this.#ledger.logged.has(message) && this.#entitlements.get(seq) !== "never") {
        this.#entitlements.set(seq, entitlement);
      }
    }
  }
}
