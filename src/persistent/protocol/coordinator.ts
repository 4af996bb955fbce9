/**
 * The coordinator of a persistent multicast: it keeps messages for members that are offline, and
 * delivers them to those that are online.
 *
 * A host feeds it network input and ends each turn of its event loop with `endTurn`. That makes
 * everything from the turn durable as one batch, then answers, then acts: opens and closes
 * connections, and pushes messages. So an answer means that it is on disk, and nobody sees anything
 * that might still be lost.
 *
 * - Getters: `deadline`, `delivered`, `members`, `awaits`.
 * - Network input: `request`, `linkOpened`, `linkFailed`, `acknowledged`, `linkClosed`.
 * - The store: `messagesLoaded`.
 * - Time: `tick` when the deadline is reached, before `endTurn`; `clockSetAhead`.
 *
 * Times are milliseconds since the epoch, on a clock that never goes back during a run. It may jump
 * ahead: then the machine has slept, or the host says that it was set.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { CoordinatorOutbox, MessageLog } from "./message_log.ts";
import { DeliveryLink } from "./delivery_link.ts";
import { DeliveryLinks } from "./delivery_links.ts";
import { FencingTokens } from "./fencing.ts";
import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import { COORDINATOR_LIMITS, type CoordinatorLimits } from "./limits.ts";
import { MembershipRules } from "./membership_rules.ts";
import { isOutbound } from "./outbound_address.ts";
import { Presence } from "./presence.ts";
import { Pushes, type PushOptions } from "./pushes.ts";
import { Recovery } from "./recovery.ts";
import { type Member, Roster } from "./roster.ts";
import type { LogPosition, StoreHistory } from "./store_history.ts";
import {
  isStart,
  type MemberId,
  type Message,
  type MsendRequest,
  type Reply,
  type Request,
} from "./messages.ts";
import { cursorAfterReturn, latestTime, prunable, SteadyClock } from "./td_rule.ts";

/** A delivery connection without so many heartbeats is closed and reopened. */
const LINK_TIMEOUT_SIGNS = 10;

/** When there are no messages to prune, old answers are pruned this many times while one is kept. */
const ANSWER_PRUNINGS = 5;

/** The parts of a coordinator that a simulated mistake replaces. */
export interface CoordinatorParts {
  readonly cursorAfterReturn: typeof cursorAfterReturn;
  makeLink(link: number, session: string, position: number): DeliveryLink;
  makeTokens(epoch: string): FencingTokens;
  makeRecovery(...parameters: ConstructorParameters<typeof Recovery>): Recovery;
}

/** The real parts. */
export const COORDINATOR_PARTS: CoordinatorParts = {
  cursorAfterReturn,
  makeLink: (link, session, position) => new DeliveryLink(link, session, position),
  makeTokens: (epoch) => new FencingTokens(epoch),
  makeRecovery: (...parameters) => new Recovery(...parameters),
};

/** How a coordinator works. */
export interface CoordinatorOptions extends PushOptions {
  /** The persistence threshold. Fractions of a millisecond are ignored. */
  readonly tdMs: Millis;
  readonly log: MessageLog;
  /** Identifies this run: no other run of any coordinator has it. At most 22 characters of printable
   * ASCII, without spaces or `+`. */
  readonly epoch: string;
  /** Those that aren't the usual ones. */
  readonly limits?: Partial<CoordinatorLimits>;
}

/** A member as `status` shows it. */
export interface MemberView {
  readonly id: MemberId;
  /** Where it listens, or listened before it went offline. */
  readonly address: Address;
  readonly state: "online" | "offline";
  /** Whether a delivery connection to it is up. */
  readonly connected: boolean;
  /** Stored messages that it hasn't acknowledged; if it is offline, those that it would get if it came
   * back now. */
  readonly backlog: number;
  /** How many of those are in flight. */
  readonly inFlight: number;
  /** Since its last heartbeat; null if none since the coordinator started. */
  readonly lastAckAgeMs: Millis | null;
  /** How long it has counted as offline; null if it doesn't. A process that seems to have died counts
   * as offline too, though its state is `online`: it may still be alive, and then it goes on. */
  readonly offlineMs: Millis | null;
}

/** What a host needs of a coordinator, whether that has its store to itself or not. */
export type CoordinatorCore = Pick<
  Coordinator,
  | "deadline"
  | "delivered"
  | "members"
  | "awaits"
  | "request"
  | "linkOpened"
  | "linkFailed"
  | "acknowledged"
  | "linkClosed"
  | "tick"
  | "endTurn"
>;

/** An answer that waits for the batch. */
interface HeldReply {
  readonly connection: number;
  readonly reply: Reply;
  readonly request: Request;
}

/** The coordinator. */
export class Coordinator {
  readonly #options: CoordinatorOptions;
  readonly #log: MessageLog;
  readonly #outbox: CoordinatorOutbox;
  readonly #parts: CoordinatorParts;
  readonly #presence: Presence;
  /** The messages by their age, whatever the clock showed at the time. */
  readonly #ages: Pick<MessageLog, "firstSince">;
  readonly #startedAt: Millis;
  readonly #roster: Roster;
  readonly #rules: MembershipRules;
  readonly #tokens: FencingTokens;
  readonly #recovery: Recovery;
  /** The store's history when the latest turn ended. */
  #history: StoreHistory;
  readonly #pushes: Pushes;
  readonly #limits: CoordinatorLimits;
  readonly #giveUpMs: Millis;
  readonly #links: DeliveryLinks;
  /** The messages of the open batch. */
  #batch: Message[] = [];
  #isBatchOpen = false;
  #replies: HeldReply[] = [];
  /** The members whose messages found no room in this turn, and why. */
  readonly #refusedSenders = new Map<MemberId, string>();
  #upkeepAt: Millis;
  /** 0 after a failed batch, which may have included the pruning. */
  #prunedUpTo = 0;
  #prunedAt: Millis;

  /** Connects to online members.
   *
   * @param now The host's clock. */
  constructor(
    options: CoordinatorOptions,
    outbox: CoordinatorOutbox,
    now: Millis,
    parts: CoordinatorParts = COORDINATOR_PARTS,
  ) {
    const { log } = options;
    const limits = { ...COORDINATOR_LIMITS, ...options.limits };
    this.#options = options;
    this.#limits = limits;
    this.#log = log;
    this.#outbox = outbox;
    this.#parts = parts;
    const clock = new SteadyClock(latestTime(log), now);
    this.#startedAt = clock.read(now);
    this.#ages = { firstSince: (time) => log.firstSince(clock.shownAt(time)) };
    this.#roster = new Roster(log, this.#startedAt);
    this.#presence = new Presence(this.#roster, clock, this.#startedAt, limits.signOfLifeMs);
    this.#tokens = parts.makeTokens(options.epoch);
    this.#recovery = parts.makeRecovery(log, options.epoch, (seq) => this.#pushes.messageAt(seq));
    this.#history = log.history;
    this.#rules = new MembershipRules(
      options.tdMs,
      log,
      this.#roster,
      parts.cursorAfterReturn,
      this.#ages,
      this.#presence,
      this.#recovery,
    );
    this.#pushes = new Pushes(log, outbox, options, limits);
    this.#giveUpMs = Math.max(options.tdMs, limits.giveUpMs);
    this.#prunedAt = this.#startedAt;
    this.#upkeepAt = now + limits.signOfLifeMs;
    this.#links = new DeliveryLinks({
      recovery: this.#recovery,
      outbox,
      roster: this.#roster,
      presence: this.#presence,
      pushes: this.#pushes,
      makeLink: parts.makeLink,
    });
    this.#links.settle(this.#roster.values(), log.store, now);
  }

  /** When `tick` must be called next, on the host's clock. */
  get deadline(): Millis {
    return Math.min(this.#upkeepAt, this.#links.deadline, this.#pushes.deadline);
  }

  /** Messages acknowledged by members since the start; one that three members have counts three
   * times. */
  get delivered(): number {
    return this.#links.delivered;
  }

  /** All members, in the order of their IDs. */
  members(now: Millis): MemberView[] {
    const at = this.#presence.time(now);
    const views: MemberView[] = [];
    for (const member of this.#roster.values()) {
      const { record, link } = member;
      if (record === null) continue;
      const offlineSince = record.state === "online" ? member.lostSince : record.offlineSince;
      views.push({
        id: member.id,
        address: record.address,
        state: record.state,
        connected: link !== null,
        backlog: record.state === "online"
          ? Math.max(0, this.#pushes.lastSeq - member.cursor)
          : this.#rules.waitingFor(member, at),
        inFlight: link?.inFlight ?? 0,
        lastAckAgeMs: member.isHeard ? at - member.aliveAt : null,
        offlineMs: offlineSince === null ? null : Math.max(0, at - offlineSince),
      });
    }
    return views.sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  /** Whether this is a member's current session, and gets its messages over a connection that the
   * participant opens. */
  awaits(id: MemberId, session: string): boolean {
    const record = this.#roster.get(id)?.record;
    return record?.state === "online" && record.session === session && isOutbound(record.address);
  }

  // --- requests

  /** Takes a request; it is answered when the turn ends. */
  request(connection: number, request: Request, now: Millis): void {
    const token = this.#tokens.check(request);
    if (token !== null) {
      const reason = "Repeat the request with the current fencing token";
      const reply: Reply = { type: "error", request: request.request, reason, token };
      this.#replies.push({ connection, reply, request });
      return;
    }
    const key = requestKey(request);
    const seq = this.#answerTo(request, key);
    if (seq !== undefined) PERSISTENT_LANDMARKS.answeredAgain.pass();
    const reply = seq === undefined
      ? this.#perform(request, key, this.#presence.time(now))
      : this.#ok(request.request, seq);
    this.#replies.push({ connection, reply, request });
  }

  /** The number that has answered a request before, if any. */
  #answerTo(request: Request, key: string): number | undefined {
    if (request.type === "msend" && request.queued) {
      const queued = this.#roster.get(request.id)?.record?.queued;
      if (queued?.request === request.request) return queued.seq;
    }
    return this.#log.seqOfRequest(key);
  }

  #perform(request: Request, key: string, now: Millis): Reply {
    if (isStart(request) && request.position !== undefined) {
      this.#recovery.checkLog(request.position, now);
      this.#rules.reconcile(request, now);
    }
    const refusal = this.#rules.refuse(request, now);
    if (refusal !== null) return { type: "error", request: request.request, ...refusal };
    const full = request.type === "msend" ? this.#makeRoom(request) : null;
    if (full !== null) return notStored(request.request, full);
    this.#isBatchOpen = true;
    if (request.type === "msend") return this.#ok(request.request, this.#append(request, key, now));
    const seq = this.#rules.apply(request, now);
    this.#log.remember(key, seq, now);
    return this.#ok(request.request, seq);
  }

  /** Returns why there is no room for a message, or null. A smaller one doesn't overtake it in its turn. */
  #makeRoom({ id, payload }: MsendRequest): string | null {
    const reason = this.#refusedSenders.get(id) ?? this.#log.makeRoom?.(payload.length) ?? null;
    if (reason !== null) this.#refusedSenders.set(id, reason);
    return reason;
  }

  #append({ request, id, payload, queued }: MsendRequest, key: string, at: Millis): number {
    if (this.#batch.length === 0) this.#recovery.saveEpoch();
    const seq = this.#log.lastSeq + 1;
    const message = { seq, at, sender: id, payload };
    this.#log.append(message, key);
    this.#batch.push(message);
    if (queued) this.#roster.save(this.#roster.get(id)!, { queued: { request, seq } });
    return seq;
  }

  #ok(request: string, seq: number): Reply {
    return { type: "ok", request, seq, store: this.#log.store };
  }

  // --- delivery connections

  /** A delivery connection is up: the participant has everything up to `logged`.
   *
   * @param at When that message was sent, if the participant says so.
   * @param diverged Where its log ends, if that contradicts the store's history. */
  linkOpened(
    link: number,
    id: MemberId,
    session: string,
    logged: number,
    now: Millis,
    at?: Millis,
    diverged?: LogPosition,
  ): void {
    this.#links.opened(link, id, session, logged, now, at, diverged);
  }

  /** An attempt to connect failed.
   *
   * @param isGone There is proof that the process has exited, so its messages are kept only for td. A
   * refused connection is no proof: a firewall, NAT or proxy can refuse for a living process. */
  linkFailed(id: MemberId, session: string, now: Millis, isGone = false): void {
    this.#links.failed(id, session, now, isGone);
  }

  /** A participant has everything up to `seq`. */
  acknowledged(link: number, seq: number, now: Millis): void {
    this.#links.acknowledged(link, seq, now);
  }

  /** A delivery connection ended. */
  linkClosed(link: number, now: Millis): void {
    this.#links.closed(link, now);
  }

  /** The store has fetched messages that it didn't have at hand. */
  messagesLoaded(): void {
    for (const member of this.#links.members()) this.#pushes.wake(member);
  }

  // --- time

  /** Somebody has set the machine's clock ahead by `ms`: see {@linkcode Presence.clockSetAhead}. */
  clockSetAhead(ms: Millis, now: Millis): void {
    this.#presence.clockSetAhead(ms, now);
  }

  /** Maintains members, connections and the store, if that is due. */
  tick(now: Millis): void {
    if (now < this.#upkeepAt) return;
    this.#upkeepAt = now + this.#limits.signOfLifeMs;
    const at = this.#presence.time(now);
    for (const member of this.#roster.values()) {
      if (member.record?.state === "online") this.#lookAfter(member, at, now);
    }
    this.#prune(at);
  }

  #lookAfter(member: Member, at: Millis, now: Millis): void {
    const silentMs = at - member.aliveAt;
    if (silentMs > this.#presence.silenceMs) {
      PERSISTENT_LANDMARKS.seemedDead.pass();
      this.#presence.lost(member);
    }
    if (silentMs > LINK_TIMEOUT_SIGNS * this.#limits.signOfLifeMs && member.link !== null) {
      PERSISTENT_LANDMARKS.silentDropped.pass();
      this.#links.reopen(member, "silent", now);
    }
    const { lostSince, cursor, record } = member;
    if (lostSince !== null && at - lostSince > this.#giveUpMs) {
      PERSISTENT_LANDMARKS.gaveUp.pass();
      this.#roster.save(member, { state: "offline", offlineSince: lostSince });
    } else if (cursor > record!.cursor || lostSince !== record!.offlineSince) {
      this.#roster.save(member, { offlineSince: lostSince });
    }
  }

  /** Cursors have just been saved, so nothing is pruned that a saved cursor still needs. */
  #prune(at: Millis): void {
    const { tdMs } = this.#options;
    const upTo = Math.min(
      prunable(this.#roster.values(), this.#log, tdMs, this.#ages),
      this.#recovery.keptAbove(tdMs, this.#giveUpMs, this.#ages),
    );
    const isMuch = upTo > this.#prunedUpTo;
    const { rememberMs } = this.#limits;
    if (!isMuch && at - this.#prunedAt < rememberMs / ANSWER_PRUNINGS) return;
    // Clients from before the start may be retrying only now.
    const isLongEnough = at - this.#startedAt > rememberMs;
    if (isMuch) PERSISTENT_LANDMARKS.pruned.pass();
    if (isLongEnough) PERSISTENT_LANDMARKS.answersForgotten.pass();
    this.#log.prune(upTo, isLongEnough ? at - rememberMs : 0);
    for (const member of this.#roster.values()) {
      if (member.record === null || member.cursor >= upTo) continue;
      PERSISTENT_LANDMARKS.prunedPast.pass();
      // It has been silent for longer than td, so it won't get these, even if it turns out to be
      // alive; unless the batch fails.
      this.#roster.save(member, { cursor: upTo });
    }
    this.#prunedUpTo = upTo;
    this.#prunedAt = at;
    this.#isBatchOpen = true;
  }

  // --- the end of a turn

  /** Commits the turn's batch, then answers and acts. If the store fails, those who asked are told,
   * and nothing has changed. */
  endTurn(now: Millis): void {
    const isChanged = this.#isBatchOpen || this.#roster.isChanged ||
      this.#log.history !== this.#history;
    const failure = isChanged ? this.#commit(now) : null;
    this.#history = this.#log.history;
    const changed = failure === null ? this.#roster.commit() : this.#roster.rollBack();
    const replies = this.#replies;
    this.#replies = [];
    if (this.#refusedSenders.size > 0) this.#refusedSenders.clear();
    for (const held of replies) {
      const reply = failure === null ? held.reply : this.#failed(held, failure);
      const isGranted = reply.type === "ok" && isStart(held.request);
      this.#outbox.reply(
        held.connection,
        isGranted ? { ...reply, ...this.#recovery.timeline } : reply,
      );
    }
    this.#links.settle(changed, this.#log.store, now);
    this.#links.retry(now);
    this.#pushes.push(now, (member, last) => this.#links.skip(member, last, now));
  }

  /** Returns why it failed, or null. */
  #commit(now: Millis): string | null {
    const batch = this.#batch;
    this.#batch = [];
    this.#isBatchOpen = false;
    try {
      this.#log.commit();
    } catch (error) {
      PERSISTENT_LANDMARKS.batchFailed.pass();
      this.#prunedUpTo = 0;
      return error instanceof Error ? error.message : String(error);
    }
    if (batch.length > 0) this.#pushes.add(batch, this.#links.members(), now);
    return null;
  }

  /** A request that was already answered earlier stays done. */
  #failed({ reply, request }: HeldReply, failure: string): Reply {
    const isDone = this.#answerTo(request, requestKey(request)) !== undefined;
    if (reply.type === "error" || isDone) return reply;
    return notStored(reply.request, failure);
  }
}

function notStored(request: string, failure: string): Reply {
  return { type: "error", request, reason: `Not stored: ${failure}` };
}

/** Request IDs are unique per member. A member's ID has no white space. */
function requestKey({ id, request }: Request): string {
  return `${id} ${request}`;
}
