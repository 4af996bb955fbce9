/**
 * The td rule, implemented again, from the outside and without regard to speed: for each message
 * and member, whether the member must get it, may get it, or must not.
 *
 * A member that disconnected is offline from then on. One that just stopped is offline since its
 * last sign of life; but the observer can't always tell when the coordinator could know that, so
 * there are two readings: since the last sign of life that arrived, or since a later moment when it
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
import { breach, type PersistentViolation } from "./verdict.ts";

type Right = "must" | "may" | "never";

/** What the rule says about one member at one moment. */
class Membership {
  readonly #tdMs: number;
  readonly #silenceMs: number;
  readonly #giveUpMs: number;
  readonly #stored: ReadonlyMap<number, Stored>;
  /** In the logs of all its processes. */
  readonly #logged = new Set<number>();
  /** It gets messages above this number; null if it is no member. */
  #from: number | null = null;
  /** Messages up to here have been looked for. */
  #lookedUpTo = 0;
  /** Those that it should have had by then, but hadn't. */
  readonly #missed: number[] = [];
  /** The last message of its membership, once that is over. */
  #until = Infinity;
  /** Where the rule has taken a right away. */
  #rights = new Map<number, Right>();
  #session = "";
  /** The log of the process that it has now. */
  log: MemberNumber;
  isOnline = false;
  /** Whether its connection has failed since its last sign of life. */
  #isLost = false;
  /** Whether nobody can tell from outside what the coordinator remembers of it after a crash. */
  #isVague = false;
  /** The earliest and latest moments since when it may count as offline. */
  #earliest = 0;
  #latest = 0;
  /** The last sign of life that a crash of the coordinator doesn't erase. */
  #saved = 0;

  constructor(
    { tdMs, silenceMs, giveUpMs = tdMs }: PersistentHistory,
    stored: ReadonlyMap<number, Stored>,
    member: MemberNumber,
  ) {
    this.log = member;
    this.#tdMs = tdMs;
    this.#silenceMs = silenceMs;
    this.#giveUpMs = giveUpMs;
    this.#stored = stored;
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
      if (!this.#logged.has(next) && this.right(next) === "must") this.#missed.push(next);
    }
  }

  /** The first message that it should have got, but never did; null if there is none. */
  get missing(): number | null {
    return this.#missed.find((seq) => !this.#logged.has(seq)) ?? null;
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
      case "deregister":
        this.isOnline = false;
        this.#until = event.lastSeq;
        return;
      case "alive":
        if (!this.isOnline || event.session !== this.#session) return;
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
      case "logged":
        this.#logged.add(event.seq);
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
    // clock that was set back shows that much less time since the last sign of life.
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
    return event.event === "dismissed" && this.isOnline && event.session === this.#session;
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
      const isOld = this.#stored.get(seq)!.at < at - this.#tdMs;
      if (isOld && !this.#logged.has(seq) && this.#rights.get(seq) !== "never") {
        this.#rights.set(seq, right);
      }
    }
  }
}

/** Checks that nobody gets what is forbidden, and that everybody gets what is promised: before anything
 * later, and at the end if online then. */
export function checkTdRule(
  history: PersistentHistory,
  stored: ReadonlyMap<number, Stored>,
): PersistentViolation[] {
  const { events, members, owners = [...members.keys()] } = history;
  const all = members.map((_, member) => new Membership(history, stored, member));
  const memberships = owners.map((owner) => all[owner]!);
  let forbidden: PersistentViolation | null = null;
  let misplaced: PersistentViolation | null = null;
  for (const event of events) {
    if (event.event === "restart") {
      for (const membership of all) membership.observe(event);
    } else if (event.event === "taken") {
      const { member, seq } = event;
      const membership = memberships[member]!;
      // One that has been replaced may still be reading what it was sent before.
      if (forbidden !== null || membership.log !== member) continue;
      if (membership.right(seq) !== "never") continue;
      const witness = `${members[member]} got message ${seq}, which it shouldn't get`;
      forbidden = breach("forbidden", witness, seq, member);
    } else if (event.event !== "restored" && event.event !== "deleted") {
      const member = "member" in event ? event.member : event.sender;
      const membership = memberships[member]!;
      if (membership.isFromReplaced(event)) {
        const witness = `a process of ${members[member]} that had been replaced was granted ` +
          (event.event === "stored" ? `message ${event.seq}` : `its ${event.event}`);
        misplaced ??= breach("place", witness, latestIn(event), member);
      } else if (membership.isGivenUpEarly(event)) {
        const witness = `${members[member]} was given up although it had been heard`;
        misplaced ??= breach("place", witness, latestIn(event), member);
      } else if (membership.isDismissedWrongly(event)) {
        const witness = `${members[member]} was told that its session is over, which it wasn't`;
        misplaced ??= breach("place", witness, latestIn(event), member);
      } else if (membership.isIntruder(event)) {
        const witness = `another process took the place of ${members[member]}, which was alive`;
        misplaced ??= breach("place", witness, latestIn(event), member);
      }
      membership.observe(event);
      if (event.event === "logged" && membership.log === member) membership.expectUpTo(event.seq);
    }
  }
  if (history.isSettled) {
    for (const membership of all) if (membership.isOnline) membership.expectUpTo(stored.size);
  }
  const missing = findMissing(history, all);
  return [forbidden, misplaced, missing].filter((violation) => violation !== null);
}

/** The latest message when a request was granted. */
function latestIn(event: PersistentEvent): number {
  if ("lastSeq" in event) return event.lastSeq;
  return "seq" in event ? event.seq : 0;
}

function findMissing(
  { members }: PersistentHistory,
  memberships: readonly Membership[],
): PersistentViolation | null {
  for (const [member, { missing }] of memberships.entries()) {
    if (missing === null) continue;
    const witness = `${members[member]} is online and never got message ${missing}`;
    return breach("promised", witness, missing, member);
  }
  return null;
}
