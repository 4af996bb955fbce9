/**
 * Who is in the network, as one node knows it: SWIM (Das, Gupta and Motivala, SWIM: Scalable
 * Weakly-consistent Infection-style Process Group Membership Protocol, 2002).
 *
 * - A failure detector finds out who has crashed (`failure_detector.ts`).
 * - News of joins, crashes and departures is carried by every message (`member_news.ts`). Fresh
 *   news doesn't wait for one: a few members are told at once.
 * - A report that a member is dead counts only as a suspicion: the reporter may be the one that was
 *   cut off.
 * - Only a node itself can contradict what is said of it, with a higher incarnation
 *   (`own_record.ts`). So a node that is heard from but taken for suspect or dead is told so.
 * - The dead are tried again (`lost_members.ts`), and now and then a member is asked for all it
 *   knows: this rejoins separated halves, and recovers lost news.
 *
 * All time is lag-free time (`lag_free_clock.ts`): any lag of this process extends its timeouts.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import { type Contact, Contacts } from "./contacts.ts";
import { FailureDetector } from "./failure_detector.ts";
import { Farewell } from "./farewell.ts";
import type {
  GossipOptions,
  GossipOutbox,
  MembershipOptions,
  NodeLimits,
} from "./gossip_options.ts";
import { LostMembers } from "./lost_members.ts";
import { MemberNews } from "./member_news.ts";
import { isNewer, isUpState, MemberTable } from "./member_table.ts";
import type {
  Envelope,
  MemberRecord,
  MembershipMessage,
  NodeName,
  Ping,
  PingRequest,
} from "./messages.ts";
import { NameClaimant, OwnRecord } from "./own_record.ts";
import { LagFreeClock } from "./lag_free_clock.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";

/** How many members to tell fresh news at once, and how often per probe interval. */
const TOLD_AT_ONCE = 2;
const TELLINGS_PER_INTERVAL = 5;

/** For how many intervals to tell news. In each, every node asks another something. */
const NEWS_INTERVALS = 3;

/** A claimant to our name must answer in this many intervals. */
const CLAIMANT_INTERVALS = 3;

/** How many times to ask contacts the user didn't name. */
const BRIEF_QUESTIONS = 4;

/** A member is asked for all it knows: soon after the start, and then less and less often until
 * there are new members. */
const FIRST_EXCHANGE_MS: Millis = 1000;
const LAST_EXCHANGE_MS: Millis = 30_000;

/** What membership needs from its node. `send` must take the envelope's news at once: some is meant
 * for that receiver. */
export interface MembershipOutbox
  extends Pick<GossipOutbox, "check" | "peer" | "displaced" | "left"> {
  send(address: string, body: MembershipMessage): void;
}

/** The membership of one node. */
export class Membership {
  readonly #outbox: MembershipOutbox;
  readonly #random: Random;
  readonly #clock: LagFreeClock;
  readonly #own: OwnRecord;
  readonly #table: MemberTable;
  readonly #news: MemberNews;
  readonly #detector: FailureDetector;
  readonly #contacts = new Contacts();
  readonly #lost: LostMembers;
  readonly #tellMs: Millis;
  readonly #remindMs: Millis;
  readonly #claimantMs: Millis;
  readonly #probeTimeoutMs: Millis;
  /** Who is said to have our name; null if none. */
  #claimant: NameClaimant | null = null;
  /** When each was last told what others think of it; old entries are forgotten. */
  readonly #remindedAt = new Map<NodeName, Millis>();
  /** When to tell fresh news; Infinity if there is none. */
  #tellAt: Millis = Infinity;
  #exchangeAt: Millis;
  #exchangeMs: Millis = FIRST_EXCHANGE_MS;
  readonly #exchangeMaxMs: Millis;
  #farewell: Farewell | null = null;
  /** Lag-free time of the latest call. */
  #time: Millis;
  /** It has left or was displaced: it sends nothing more. */
  #isOver = false;

  /** Starts alone. */
  constructor(
    options:
      & MembershipOptions
      & NodeLimits
      & Pick<GossipOptions, "name" | "address" | "incarnation">,
    outbox: MembershipOutbox,
    random: Random,
    now: Millis,
  ) {
    const { probeIntervalMs, probeTimeoutMs } = options;
    this.#outbox = outbox;
    this.#random = random;
    this.#clock = new LagFreeClock(probeTimeoutMs / 5, probeTimeoutMs / 5, now);
    this.#time = now;
    this.#own = new OwnRecord(options);
    this.#table = new MemberTable(random, options.maxOthers);
    this.#news = new MemberNews(NEWS_INTERVALS * probeIntervalMs, options.maxNews);
    this.#detector = new FailureDetector(
      options,
      this.#table,
      {
        send: (address, body) => outbox.send(address, body),
        check: (address) => outbox.check(address),
        attach: (record) => this.#news.addNext(record),
        accuse: (record, time) => this.#learn(record, time),
      },
      random,
      now,
    );
    this.#lost = new LostMembers(this.#table, random, now, options.retryMs);
    this.#exchangeMaxMs = options.exchangeMaxMs ?? LAST_EXCHANGE_MS;
    this.#tellMs = probeIntervalMs / TELLINGS_PER_INTERVAL;
    this.#remindMs = probeTimeoutMs / 2;
    this.#claimantMs = CLAIMANT_INTERVALS * probeIntervalMs;
    this.#probeTimeoutMs = probeTimeoutMs;
    this.#exchangeAt = now + random.between(0.5, 1) * FIRST_EXCHANGE_MS;
    this.#clock.expect(this.deadline);
  }

  /** What this node says of itself. */
  get self(): MemberRecord {
    return this.#own.record;
  }

  /** When `tick` must be called next; Infinity if never. */
  get deadline(): Millis {
    if (this.#isOver) return Infinity;
    if (this.#farewell !== null) return this.#clock.when(this.#farewell.deadline);
    // Asked after every message: without a list.
    const claimantAt = this.#claimant?.deadline ?? Infinity;
    const ownAt = Math.min(this.#tellAt, this.#exchangeAt, claimantAt);
    const { deadline: detectorAt } = this.#detector;
    return this.#clock.when(
      Math.min(ownAt, detectorAt, this.#contacts.deadline, this.#lost.deadline),
    );
  }

  /** Contacts named by the user that don't answer. */
  get sought(): readonly Contact[] {
    return this.#contacts.sought;
  }

  /** All known members: this node, those up, and those gone but still remembered. */
  get members(): readonly MemberRecord[] {
    return [this.#own.record, ...this.#table.records];
  }

  /** What is known of another node. */
  find(name: NodeName): MemberRecord | undefined {
    return this.#table.get(name);
  }

  /** Whether another node is alive or suspect. */
  isUp(name: NodeName): boolean {
    return this.#table.isUp(name);
  }

  /** Draws distinct others that are alive or suspect, at random; fewer if there are fewer. */
  draw(count: number, not?: NodeName): MemberRecord[] {
    return this.#table.draw(count, not);
  }

  /** Takes news for an envelope; it counts as told. */
  takeNews(): MemberRecord[] {
    return this.#news.take(this.#size, this.#time);
  }

  // --- user actions

  /** Joins this node's network: asks it repeatedly until it has answered. */
  join(contact: Contact, now: Millis): void {
    const { name, address } = this.self;
    if (contact.name === name || contact.address === address) return;
    this.#turn(now, (time) => this.#contacts.add(contact, Infinity, time));
  }

  /** Tells several members that it leaves, and then the host that it has left. */
  leave(now: Millis): void {
    this.#turn(now, (time) => {
      if (this.#farewell !== null) return;
      this.#own.leave();
      this.#farewell = new Farewell(this.#table, this.#remindMs, time);
      this.#takeLeave(time);
    });
  }

  // --- network

  /** Takes in any message's sender, and the news that came with it. */
  heard(envelope: Envelope, now: Millis): void {
    this.#turn(now, (time) => {
      this.#hear(envelope.from, time);
      for (const record of envelope.news) this.#receiveNews(record, envelope.from, time);
    });
  }

  /** Takes in a message already passed to `heard`. */
  receive(message: MembershipMessage & Envelope, now: Millis): void {
    this.#turn(now, (time) => this.#handle(message, time));
  }

  /** A connection to this address was accepted. */
  accepted(address: string, now: Millis): void {
    this.#turn(now, () => this.#detector.accepted(address));
  }

  /** A connection to this address was refused. */
  refused(address: string, now: Millis): void {
    this.#turn(now, (time) => {
      this.#detector.refused(address, time);
      if (this.#claimant?.record.address === address) {
        this.#claimant.hurry(time + this.#probeTimeoutMs);
      }
    });
  }

  /** Does what is due. */
  tick(now: Millis): void {
    this.#turn(now, (time) => {
      if (this.#clock.isReading(now)) return;
      if (this.#farewell !== null) return this.#takeLeave(time);
      this.#detector.tick(time);
      for (const contact of this.#contacts.take(time)) this.#ask(contact);
      for (const record of this.#lost.take(time)) this.#ask(record);
      if (this.#claimant !== null) this.#question(this.#claimant, time);
      if (time >= this.#tellAt) this.#tell(time);
      if (time >= this.#exchangeAt) this.#exchange(time);
    });
  }

  // --- inside, in lag-free time

  /** All that are up, itself included. */
  get #size(): number {
    return this.#table.upCount + 1;
  }

  #turn(now: Millis, action: (time: Millis) => void): void {
    if (this.#isOver) return;
    this.#time = this.#clock.at(now);
    action(this.#time);
    this.#clock.expect(this.deadline);
  }

  #handle(message: MembershipMessage & Envelope, now: Millis): void {
    const { address, name } = message.from;
    switch (message.type) {
      case "join":
        if (this.#farewell === null) {
          this.#outbox.send(address, { type: "welcome", members: this.members });
        }
        return;
      case "welcome":
        return this.#receiveWelcome(message.members, message.from, now);
      case "ping":
        if (message.target !== this.self.name) return;
        return this.#acknowledge(message, address);
      case "ping-request":
        if (message.target === this.self.name) return this.#acknowledge(message, address);
        return this.#detector.receivePingRequest(message, address);
      case "nack":
        return this.#detector.receiveNack(message, name, now);
      case "ack":
        if (name === message.target) this.#farewell?.heard(name);
        this.#detector.receiveAck(message);
        if (this.#farewell !== null) this.#takeLeave(now);
    }
  }

  #acknowledge({ target, probe }: Ping | PingRequest, address: string): void {
    this.#outbox.send(address, { type: "ack", target, probe });
  }

  #receiveNews(record: MemberRecord, sender: MemberRecord, now: Millis): void {
    const { name, state } = record;
    const isDeath = state === "dead" && this.#table.isUp(name) &&
      isNewer(record, this.#table.get(name)!);
    if (!isDeath) return this.#learn(record, now, sender);
    this.#learn({ ...record, state: "suspect" }, now, sender);
    this.#detector.reportedDead(name, now);
  }

  /** All that a member knows. */
  #receiveWelcome(members: readonly MemberRecord[], from: MemberRecord, now: Millis): void {
    // A node gone since may return knowing nobody: this was its last answer.
    if (this.#table.isUp(from.name)) this.#contacts.answered(from.name);
    // What a newcomer learns is no news to others.
    const isNewcomer = this.#table.draw(1, from.name).length === 0;
    const { upCount } = this.#table;
    for (const record of members) {
      const { name, state } = record;
      // Perhaps only the sender was cut off from it: let it contradict.
      const isDoubtful = state === "dead" && this.#table.isUp(name);
      this.#learn(isDoubtful ? { ...record, state: "suspect" } : record, now, from, !isNewcomer);
      const isDisputed = isUpState(state) && this.#table.get(name)?.state === "dead";
      if (isDisputed) this.#lost.dispute(name, now);
    }
    if (this.#table.upCount <= upCount) return;
    this.#exchangeMs = FIRST_EXCHANGE_MS;
    this.#exchangeAt = Math.min(this.#exchangeAt, this.#exchangePause(now));
  }

  /** A message came from this node itself. */
  #hear(from: MemberRecord, now: Millis): void {
    if (from.name === this.self.name) return this.#hearOwnName(from, now);
    const wasKnown = this.#table.get(from.name) !== undefined;
    const wasUp = this.#table.isUp(from.name);
    this.#learn(from, now);
    const known = this.#table.get(from.name);
    if (known === undefined) return; // The table is full.
    const isThisProcess = known.incarnation === from.incarnation && known.address === from.address;
    if (isThisProcess) this.#detector.heardFrom(from.name);
    if (!isThisProcess || known.state !== from.state) return this.#remind(from, known, now);
    // A node that was away knows what we don't; so does any, if we are alone.
    const isStranger = !wasUp && (wasKnown || this.#table.upCount === 1);
    if (isStranger && this.#table.isUp(from.name)) this.#askBriefly(from, now);
  }

  /** Tells a node what is thought of it, so that it can contradict. */
  #remind(from: MemberRecord, known: MemberRecord, now: Millis): void {
    const remindedAt = this.#remindedAt.get(from.name) ?? -Infinity;
    // A node that said goodbye is silent, but its earlier messages may be late.
    const hasGone = known.state === "left" && known.incarnation === from.incarnation;
    if (now < remindedAt + this.#remindMs || hasGone || this.#farewell !== null) return;
    for (const [name, at] of this.#remindedAt) {
      if (now < at + this.#remindMs) break;
      this.#remindedAt.delete(name);
    }
    this.#remindedAt.delete(from.name);
    this.#remindedAt.set(from.name, now);
    this.#news.addNext(known);
    this.#outbox.send(from.address, { type: "ping", target: from.name, probe: 0 });
  }

  /** Takes in what is said of a node, and passes it on if it is news.
   *
   * @param teller Who says it, if not we ourselves. */
  #learn(record: MemberRecord, now: Millis, teller?: MemberRecord, isToldOn = true): void {
    const { name, address, state } = record;
    if (this.#isOver) return;
    if (name === this.self.name) return this.#learnOfSelf(record, now, teller);
    const change = this.#table.put(record);
    if (change === "nothing") return;
    if (isToldOn) this.#spread(record, now);
    this.#detector.changed(record, change, now);
    if (isUpState(state)) this.#contacts.seenAt(name, address);
    if (change === "went") this.#contacts.gone(name, now);
    if (change === "came" || change === "went") {
      this.#outbox.peer(name, isUpState(state), address);
    }
  }

  /** Another process has our name, or had it when it sent this. */
  #hearOwnName(from: MemberRecord, now: Millis): void {
    if (this.#own.judge(from) !== "displaced") return this.#learnOfSelf(from, now);
    this.#isOver = true;
    if (this.#farewell === null) this.#outbox.displaced(from.address);
    else this.#outbox.left();
  }

  #learnOfSelf(said: MemberRecord, now: Millis, teller?: MemberRecord): void {
    const verdict = this.#own.judge(said);
    if (verdict === "displaced") {
      this.#doubt(said, now);
    } else if (verdict === "contested") {
      this.#remind(said, this.self, now);
    } else if (verdict === "renewed") {
      this.#spread(this.self, now);
      // While taken for dead, we missed others' news.
      if (said.state === "dead" && teller !== undefined) this.#askBriefly(teller, now);
    }
  }

  /** Others say that this process has a better claim to our name: ask it directly. */
  #doubt(said: MemberRecord, now: Millis): void {
    const known = this.#claimant?.record;
    if (known?.address === said.address && known.incarnation >= said.incarnation) return;
    this.#claimant = new NameClaimant(said, this.#remindMs, this.#claimantMs, now);
  }

  #question(claimant: NameClaimant, now: Millis): void {
    if (claimant.isSilent(now)) return this.#outlive(claimant, now);
    if (!claimant.takeQuestion(now)) return;
    const { name, address } = claimant.record;
    this.#outbox.check(address);
    this.#outbox.send(address, { type: "ping", target: name, probe: 0 });
  }

  /** The claimant is gone. */
  #outlive({ record }: NameClaimant, now: Millis): void {
    this.#claimant = null;
    if (this.#own.judge(record) === "displaced" && this.#own.outdo(record)) {
      GOSSIP_LANDMARKS.outlived.pass();
      this.#spread(this.self, now);
    }
  }

  #spread(record: MemberRecord, now: Millis): void {
    this.#news.add(record, now);
    if (this.#tellAt === Infinity) this.#tellAt = now + this.#random.float() * this.#tellMs;
  }

  /** Tells some members fresh news. Their answers carry their own. */
  #tell(now: Millis): void {
    for (const { name, address } of this.#table.draw(TOLD_AT_ONCE)) {
      this.#outbox.send(address, { type: "ping", target: name, probe: 0 });
    }
    const isMore = this.#table.upCount > 0 && this.#news.isUrgent(this.#size);
    this.#tellAt = isMore ? now + this.#tellMs : Infinity;
  }

  /** Asks a member for all it knows. Lost news may reach us only this way. */
  #exchange(now: Millis): void {
    for (const record of this.#table.draw(1)) {
      this.#ask(record);
      this.#exchangeMs = Math.min(2 * this.#exchangeMs, this.#exchangeMaxMs);
    }
    this.#exchangeAt = this.#exchangePause(now);
  }

  /** When a pause that begins now ends. */
  #exchangePause(now: Millis): Millis {
    return now + this.#random.between(0.75, 1.25) * this.#exchangeMs;
  }

  #ask({ name, address }: Contact): void {
    const known = this.#table.get(name);
    if (known?.state === "dead" || known?.state === "left") this.#news.addNext(known);
    this.#outbox.send(address, { type: "join" });
  }

  /** One such question at a time is enough: the answer has it all. */
  #askBriefly(contact: Contact, now: Millis): void {
    if (this.#contacts.isAskingBriefly || this.#farewell !== null) return;
    this.#contacts.add(contact, BRIEF_QUESTIONS, now);
  }

  #takeLeave(now: Millis): void {
    const farewell = this.#farewell;
    if (farewell === null) return;
    if (farewell.isOver(now)) {
      this.#isOver = true;
      this.#outbox.left();
      return;
    }
    for (const { name, address } of farewell.take(now)) {
      this.#outbox.send(address, { type: "ping", target: name, probe: 0 });
    }
  }
}
