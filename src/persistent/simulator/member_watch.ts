/**
 * Watches how long members wait for what they are owed, from outside: by what gets into logs and onto
 * the network.
 *
 * What is broken owes nothing. Once it is mended there is a time to recover, and after that the usual
 * bounds hold.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type {
  Awaited,
  MemberNumber,
  PersistentEvent,
  Wait,
} from "../history/persistent_history.ts";
import { DeliveryCosts } from "./delivery_costs.ts";
import { PersistentBounds } from "./persistent_bounds.ts";
import type { PersistentSimulationOptions } from "./persistent_simulation_options.ts";
import type { SimulatedInternet } from "./simulated_connection.ts";

/** What is known of a participant's process. */
interface Watched {
  readonly number: MemberNumber;
  /** The member that it stands for. */
  readonly owner: MemberNumber;
  /** How many faults hold it up now. */
  troubles: number;
  /** From then on the usual bounds hold. */
  calmAt: Millis;
  /** Its session, if the coordinator serves it. */
  session: string | null;
  /** Since when its delivery connection may be dead without anybody having been told; null if it
   * isn't. */
  deadSince: Millis | null;
  /** Its log has everything up to here. */
  logged: number;
  /** Since when it has been owed the next message; null if it has all. */
  owedSince: Millis | null;
  /** Attempts to connect that failed since the last that didn't. */
  failures: number;
  /** Whether the coordinator must have counted them too: it doesn't if its store fails. */
  isCounted: boolean;
  /** When its last heartbeat arrived on its connection; null if there is none. */
  heardAt: Millis | null;
  /** Since when the next attempt is due; null if none is. */
  redialSince: Millis | null;
}

/** Watches all members of a run. */
export class MemberWatch {
  readonly costs: DeliveryCosts;
  readonly #net: SimulatedInternet;
  readonly #bounds: PersistentBounds;
  readonly #all: Watched[] = [];
  readonly #worst = new Map<Awaited, Wait & { readonly excessMs: Millis }>();
  #lastSeq = 0;
  /** How many faults hold up all processes now. */
  #troublesOfAll = 0;

  constructor(options: PersistentSimulationOptions, net: SimulatedInternet) {
    this.#net = net;
    this.#bounds = new PersistentBounds(options);
    this.costs = new DeliveryCosts(options, net.time);
  }

  /** The longest wait of each kind, as compared with its bound. */
  get waits(): Wait[] {
    return [...this.#worst.values()].map(({ excessMs: _, ...wait }) => wait);
  }

  /** There is another process, which stands for this member. */
  add(owner: MemberNumber): void {
    this.#all.push({
      number: this.#all.length,
      owner,
      troubles: this.#troublesOfAll,
      calmAt: 0,
      session: null,
      deadSince: null,
      logged: 0,
      owedSince: null,
      failures: 0,
      isCounted: this.#troublesOfAll === 0,
      heardAt: null,
      redialSince: null,
    });
  }

  // --- faults

  /** Something begins to hold up a process, or all if it is null. */
  hold(number: MemberNumber | null): void {
    if (number === null) this.#troublesOfAll++;
    for (const watched of this.#these(number)) {
      watched.troubles++;
      if (number === null) {
        watched.redialSince = null;
        watched.isCounted = false;
      }
    }
  }

  /** It is over. */
  release(number: MemberNumber | null): void {
    if (number === null) this.#troublesOfAll--;
    for (const watched of this.#these(number)) {
      watched.troubles--;
      // Who has slept begins to listen anew.
      if (number === null && watched.deadSince !== null) watched.deadSince = this.#net.time.nowMs;
      this.#recover(watched, this.#bounds.retryMs(watched.failures));
    }
  }

  /** A delivery connection has ended; if `isSilent`, nobody is told. */
  broken(number: MemberNumber, isSilent: boolean): void {
    const watched = this.#all[number]!;
    if (isSilent) watched.deadSince ??= this.#net.time.nowMs;
    watched.heardAt = null;
    this.#recover(watched, this.#bounds.noticeMs);
  }

  #these(number: MemberNumber | null): readonly Watched[] {
    return number === null ? this.#all : [this.#all[number]!];
  }

  /** It may take so long until the coordinator tries to connect. */
  #recover(watched: Watched, untilDialedMs: Millis): void {
    const { longestMs, time } = this.#net;
    const silentMs = watched.deadSince === null ? 0 : this.#bounds.silentMs;
    const recoveryMs = untilDialedMs + silentMs + this.#bounds.connectionMs(longestMs);
    watched.calmAt = Math.max(watched.calmAt, time.nowMs + recoveryMs);
  }

  /** The coordinator has started again, and knows nothing of its attempts. */
  restarted(): void {
    this.costs.restarted();
    for (const watched of this.#all) watched.failures = 0;
  }

  /** The store went back to a state with this last message. It may not know any current session. */
  restored(lastSeq: number): void {
    this.#lastSeq = lastSeq;
    this.costs.restored(lastSeq);
    for (const watched of this.#all) {
      this.#ended(watched.owner);
      watched.logged = 0;
    }
  }

  // --- sessions

  /** This is on the coordinator's disk. */
  granted(events: readonly PersistentEvent[]): void {
    for (const event of events) {
      if (event.event === "stored") this.#stored(event.seq);
      else if (event.event === "register" || event.event === "reconnect") {
        this.#began(event.log ?? event.member, event.request);
      } else if ("member" in event) this.#ended(event.member);
    }
  }

  /** A session was granted and made durable. */
  #began(number: MemberNumber, session: string): void {
    const watched = this.#all[number]!;
    this.#ended(watched.owner);
    watched.session = session;
    watched.deadSince = null;
    watched.failures = 0;
    this.costs.returned(number, this.#lastSeq);
    this.#recover(watched, 0);
  }

  /** A member has no session any more. */
  #ended(owner: MemberNumber): void {
    for (const watched of this.#all) {
      if (watched.owner !== owner) continue;
      watched.session =
        watched.owedSince =
        watched.redialSince =
        watched.heardAt =
          null;
    }
  }

  #serving(session: string): Watched | undefined {
    return this.#all.find((watched) => watched.session === session);
  }

  // --- delivery connections

  /** The coordinator connects. */
  dialed(session: string): void {
    this.costs.dials++;
    const watched = this.#serving(session);
    if (watched === undefined || watched.redialSince === null) return;
    const boundMs = this.#bounds.retryMs(watched.failures);
    this.#judge("connection", watched, watched.redialSince, boundMs);
    const pauseMs = this.#bounds.pauseMs(watched.failures);
    if (watched.isCounted) this.#judge("pause", watched, watched.redialSince, pauseMs);
    watched.redialSince = null;
  }

  /** An attempt has failed, or a connection has ended, and the coordinator knows. */
  unconnected(session: string, isSilent = false): void {
    const watched = this.#serving(session);
    if (watched === undefined) return;
    watched.failures++;
    if (!isSilent) watched.heardAt = null;
    if (watched.deadSince !== null) {
      this.#judge("notice", watched, watched.deadSince, this.#bounds.silentMs);
      watched.deadSince = null;
    }
    watched.redialSince = this.#net.time.nowMs;
    this.#recover(watched, this.#bounds.retryMs(watched.failures));
  }

  /** A delivery connection is up; the process has everything up to `logged`. */
  connected(session: string, logged: number): void {
    const watched = this.#serving(session);
    if (watched === undefined) return;
    watched.failures = 0;
    watched.isCounted = this.#troublesOfAll === 0;
    watched.deadSince = null;
    watched.redialSince = null;
    this.#proceed(watched, logged);
  }

  /** A process sends a heartbeat. */
  heard(session: string): void {
    const watched = this.#serving(session);
    if (watched === undefined) return;
    const { heardAt, calmAt } = watched;
    watched.heardAt = this.#net.time.nowMs;
    watched.deadSince = null;
    if (heardAt === null || heardAt < calmAt) return;
    this.#judge("sign", watched, heardAt, this.#bounds.signMs(this.#net.longestMs));
  }

  // --- messages

  /** Messages up to this number are on the coordinator's disk. */
  #stored(seq: number): void {
    this.#lastSeq = Math.max(this.#lastSeq, seq);
    this.costs.stored(seq);
    for (const watched of this.#all) {
      if (watched.session !== null) watched.owedSince ??= this.#net.time.nowMs;
    }
  }

  /** A message is in a log. */
  logged(number: MemberNumber, seq: number): void {
    const watched = this.#all[number]!;
    if (watched.owedSince !== null) {
      const since = Math.max(watched.owedSince, watched.calmAt);
      this.#judge("message", watched, since, this.#bounds.messageMs(this.#net.longestMs));
    }
    this.costs.logged(number, seq, watched.troubles === 0 ? watched.calmAt : Infinity);
    this.#proceed(watched, seq);
  }

  /** An answer came, or should have come, to a request that was sent at this time. */
  answered(number: MemberNumber, since: Millis): void {
    const watched = this.#all[number]!;
    if (since < watched.calmAt) return;
    this.#judge("answer", watched, since, this.#bounds.answerMs(this.#net.longestMs));
  }

  #proceed(watched: Watched, logged: number): void {
    watched.logged = Math.max(watched.logged, logged);
    const isOwed = watched.session !== null && watched.logged < this.#lastSeq;
    watched.owedSince = isOwed ? this.#net.time.nowMs : null;
  }

  /** Notes a wait that has ended now, if it was the longest. */
  #judge(what: Awaited, { number, troubles }: Watched, since: Millis, boundMs: Millis): void {
    if (troubles > 0) return;
    const at = this.#net.time.nowMs;
    const tookMs = at - since;
    const worst = this.#worst.get(what);
    const excessMs = what === "pause" ? boundMs - tookMs : tookMs - boundMs;
    if (worst !== undefined && excessMs <= worst.excessMs) return;
    this.#worst.set(what, { what, member: number, at, tookMs, boundMs, excessMs });
  }
}
