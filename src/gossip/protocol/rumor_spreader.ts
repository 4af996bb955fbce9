/**
 * Runs rumor mongering (`rumor_mongering.ts`) on a network: its rounds and its messages.
 *
 * A new rumor is pushed immediately, so its latency depends on the number of hops and not on the
 * time between rounds. Nodes with different settings adapt to each other: a node that is pulled
 * from pulls back, and one that gets feedback gives feedback.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipOptions } from "./gossip_options.ts";
import { UnconfirmedRumors } from "./graceful_leave.ts";
import type { Envelope, Feedback, Offer, Pull, Push, Rumor, RumorId } from "./messages.ts";
import type { Overlay } from "./overlay.ts";
import type { RumorDatabase } from "./rumor_database.ts";
import { RumorMongering } from "./rumor_mongering.ts";
import { isLarge, packRumors, toRumorId } from "./rumor_packer.ts";
import { type RumorKey, toRumorKey } from "./rumor_store.ts";

/** The minimum time between pushes of new rumors. Rumors that arrive within it are batched. */
const BATCH_DELAY_MS: Millis = 10;

/** The maximum time for which a rumor stays hot, in case the feedback is lost. */
const MAX_HOT_MS: Millis = 60_000;

/**
 * The maximum number of rumors sent to a partner per round. The newest are sent first. Older rumors
 * wait until the newer ones have cooled, or spread by anti-entropy.
 */
const MAX_BATCH_RUMORS = 200;

export interface MongeringStats {
  readonly hot: number;
  /** Rumors sent by rumor mongering, including those that the receiver already had. */
  readonly rumorsSent: number;
  /** The number of rumors created by this node that no other node has confirmed. */
  readonly unconfirmedCount: number;
}

export class RumorSpreader {
  readonly #options: GossipOptions;
  readonly #database: RumorDatabase;
  readonly #overlay: Overlay;
  readonly #onAllCooled: () => void;
  readonly #mongering: RumorMongering<RumorKey>;
  readonly #unconfirmed = new UnconfirmedRumors();
  readonly #pullLimiter = new PullLimiter();
  readonly #maxBatchRumors: number;
  readonly #pushes: boolean;
  readonly #pulls: boolean;
  /** Whether pushes get feedback. False while all nodes appear to be in blind mode. */
  #sendsFeedback: boolean;
  /** The latest time at which each rumor may cool. */
  readonly #expiresAt = new Map<RumorKey, Millis>();
  /** The rumors that have arrived and haven't been pushed yet. */
  #unpushed: RumorKey[] = [];
  #nextPushAt: Millis = Infinity;
  #lastPushAt: Millis = -Infinity;
  #nextRoundAt: Millis;
  #rumorsSent = 0;

  constructor(
    options: GossipOptions,
    database: RumorDatabase,
    overlay: Overlay,
    random: Random,
    now: Millis,
    onAllCooled: () => void,
  ) {
    this.#options = options;
    this.#database = database;
    this.#overlay = overlay;
    this.#onAllCooled = onAllCooled;
    this.#mongering = new RumorMongering(options, random.fork(1));
    this.#maxBatchRumors = options.maxBatchRumors ?? MAX_BATCH_RUMORS;
    this.#pushes = options.mode !== "pull";
    this.#pulls = options.mode !== "push";
    this.#sendsFeedback = options.reaction === "feedback";
    const firstRoundAt = now + options.intervalMs * random.float();
    this.#nextRoundAt = this.#pulls ? firstRoundAt : Infinity;
  }

  /** When the next push or round is due; Infinity if never. */
  get deadline(): Millis {
    return Math.min(this.#nextPushAt, this.#nextRoundAt);
  }

  get hotCount(): number {
    return this.#expiresAt.size;
  }

  /** The rumors to send to a partner now, in order of arrival. */
  get batch(): readonly RumorKey[] {
    return [...this.#mongering.hot].slice(-this.#maxBatchRumors);
  }

  get stats(): MongeringStats {
    const unconfirmedCount = this.#unconfirmed.count;
    return { hot: this.hotCount, rumorsSent: this.#rumorsSent, unconfirmedCount };
  }

  /** Starts spreading a rumor that this node has created. */
  spread(rumor: Rumor, now: Millis): void {
    // Track a rumor only if its receivers will reply. They always reply to the offer of a large
    // rumor.
    if (rumor.wantsReceipt || this.#options.reaction === "feedback" || isLarge(rumor)) {
      this.#unconfirmed.add(toRumorKey(rumor), isLarge(rumor));
    }
    this.#makeHot(toRumorKey(rumor), now);
  }

  /** Stops spreading the rumor. */
  forget(key: RumorKey): void {
    this.#mongering.forget(key);
    this.#coolIfDone(key);
  }

  tick(now: Millis): void {
    if (now >= this.#nextPushAt) this.#pushNewRumors(now);
    if (now >= this.#nextRoundAt) this.#runRound(now);
  }

  receive(message: (Push | Offer | Pull | Feedback) & Envelope, now: Millis): void {
    switch (message.type) {
      case "push":
        return this.#receivePush(message, message.from, now);
      case "offer":
        return this.#receiveOffer(message, message.from, now);
      case "pull":
        return this.#receivePull(message.from, now);
      case "feedback":
        return this.#receiveFeedback(message, message.from, now);
    }
  }

  // --- leaving: the rumors that this node created are resent until another node confirms them

  /** A receipt or a digest confirms a rumor, as feedback does. */
  confirm(id: RumorId, now: Millis): void {
    this.#unconfirmed.confirm(toRumorKey(id), now);
  }

  startFlush(now: Millis): void {
    this.#pushNewRumors(now);
    this.#unconfirmed.startFlush(now);
  }

  get flushDeadline(): Millis {
    return this.#unconfirmed.deadline;
  }

  /** Resends the unconfirmed rumors if that is due. Returns true once, when the flush ends. */
  advanceFlush(now: Millis, isAlone: boolean): boolean {
    const action = this.#unconfirmed.nextAction(now, isAlone);
    if (action !== "repeat") return action === "leave";
    const rumors = this.#unconfirmed.nextBatch(this.#database.stored);
    for (const partner of this.#overlay.choosePartners(this.#options.fanout, "mongering")) {
      for (const message of packRumors(rumors)) this.#send(partner, message, now);
    }
    return false;
  }

  // --- sending

  #makeHot(key: RumorKey, now: Millis): void {
    // A rumor larger than the whole store has already been evicted.
    if (this.#database.stored.get(key) === undefined) return;
    this.#mongering.learn(key);
    this.#expiresAt.set(key, now + (this.#options.maxHotMs ?? MAX_HOT_MS));
    if (!this.#pushes) return;
    this.#unpushed.push(key);
    this.#nextPushAt = Math.min(this.#nextPushAt, Math.max(now, this.#lastPushAt + BATCH_DELAY_MS));
    this.#nextRoundAt = Math.min(this.#nextRoundAt, now + this.#options.intervalMs);
  }

  #pushNewRumors(now: Millis): void {
    const stillHotKeys = this.#unpushed.filter((key) => this.#mongering.isHot(key));
    this.#unpushed = [];
    this.#nextPushAt = Infinity;
    this.#lastPushAt = now;
    if (stillHotKeys.length === 0) return;
    for (const partner of this.#overlay.chooseFirstPartners(this.#options.fanout)) {
      this.#push(stillHotKeys.slice(-this.#maxBatchRumors), partner, now);
    }
  }

  #runRound(now: Millis): void {
    for (const [key, expiresAt] of this.#expiresAt) {
      if (now < expiresAt) continue;
      GOSSIP_COVERAGE_POINTS.hotTooLong.hit();
      this.forget(key);
    }
    for (const partner of this.#overlay.choosePartners(this.#options.fanout, "mongering")) {
      if (this.#pushes) this.#push(this.batch, partner, now);
      if (this.#pulls) this.#overlay.send(partner, { type: "pull" });
    }
    const isIdle = !this.#pulls && this.#mongering.isIdle;
    this.#nextRoundAt = isIdle ? Infinity : now + this.#options.intervalMs;
  }

  #push(keys: readonly RumorKey[], partner: Contact, now: Millis): void {
    const rumors: Rumor[] = [];
    for (const key of keys) {
      const rumor = this.#database.stored.get(key);
      assert(rumor !== undefined, "a hot rumor is stored");
      rumors.push(rumor);
      this.#mongering.recordSent(key);
      this.#coolIfDone(key);
    }
    for (const message of packRumors(rumors)) this.#send(partner, message, now);
  }

  #send(partner: Contact, message: Push | Offer, now: Millis): void {
    if (message.type === "offer") return this.#overlay.send(partner, message);
    this.#rumorsSent += message.rumors.length;
    this.#overlay.send(partner, { type: "push", ...this.#database.toBatch(message.rumors, now) });
  }

  #coolIfDone(key: RumorKey): void {
    if (this.#mongering.isHot(key) || !this.#expiresAt.delete(key)) return;
    if (this.#mongering.isIdle) this.#onAllCooled();
  }

  // --- receiving

  #receivePush(push: Push, partner: Contact, now: Millis): void {
    const wasNew = this.#database.merge(push, now, (key) => this.#makeHot(key, now));
    if (!this.#sendsFeedback) return;
    const known: RumorId[] = [];
    const fresh: RumorId[] = [];
    for (const [i, rumor] of push.rumors.entries()) {
      // Feedback for a large rumor was already sent in reply to its offer.
      if (!isLarge(rumor)) (wasNew[i] ? fresh : known).push(toRumorId(rumor));
    }
    this.#sendFeedback(partner, known, fresh);
  }

  /**
   * Replies to a pull with the hot rumors. A sender in `pull` mode never pushes its rumors, so a
   * node in `push` mode sends a pull in return to get them.
   */
  #receivePull(partner: Contact, now: Millis): void {
    this.#push(this.batch, partner, now);
    if (!this.#pulls && this.#pullLimiter.tryPull(partner.address, now)) {
      this.#overlay.send(partner, { type: "pull" });
    }
  }

  #receiveOffer({ rumors }: Offer, partner: Contact, now: Millis): void {
    const known: RumorId[] = [];
    const fresh: RumorId[] = [];
    for (const id of rumors.map(toRumorId)) {
      if (this.#database.seen.has(id)) known.push(id);
      // A rumor that was already requested from another node is left out of the feedback.
      else if (this.#database.requested.tryRequest(toRumorKey(id), now)) fresh.push(id);
    }
    this.#sendFeedback(partner, known, fresh);
  }

  #sendFeedback(to: Contact, known: readonly RumorId[], fresh: readonly RumorId[]): void {
    if (known.length + fresh.length > 0) this.#overlay.send(to, { type: "feedback", known, fresh });
  }

  #receiveFeedback({ known, fresh }: Feedback, partner: Contact, now: Millis): void {
    const { stored } = this.#database;
    // A node that sends feedback for a push expects feedback too. Feedback for an offer doesn't
    // show this, since nodes send it in every mode.
    this.#sendsFeedback ||= [...known, ...fresh].some((id) => {
      const rumor = stored.get(toRumorKey(id));
      return rumor !== undefined && !isLarge(rumor);
    });
    for (const key of known.map(toRumorKey)) {
      this.#mongering.recordFeedback(key, true);
      this.#coolIfDone(key);
      this.#unconfirmed.confirm(key, now);
    }
    for (const key of fresh.map(toRumorKey)) {
      this.#mongering.recordFeedback(key, false);
      const rumor = stored.get(key);
      if (rumor === undefined || !isLarge(rumor)) {
        this.#unconfirmed.confirm(key, now);
        continue;
      }
      this.#unconfirmed.extendTimeout(now);
      this.#send(partner, { type: "push", rumors: [rumor] }, now);
    }
  }
}

/** The minimum time between two pulls to the same node; longer than a round trip. */
const MIN_PULL_INTERVAL_MS: Millis = 1000;

/**
 * The maximum number of nodes that `PullLimiter` remembers. At this limit, it allows no pulls until
 * an entry expires.
 */
const MAX_PULLED_NODES = 1000;

/**
 * Rate-limits the pulls that a node in `push` mode sends in reply to a pull.
 *
 * Nodes in that mode never initiate a pull. But a node that was restarted in `push` mode may
 * receive a pull in reply to one that its previous process sent, and two such nodes would then pull
 * from each other forever.
 */
export class PullLimiter {
  /** When a pull was last sent to each address, oldest first. */
  readonly #pulledAt = new Map<string, Millis>();

  /** Returns whether a pull may be sent to this address now, and if so records the pull. */
  tryPull(address: string, now: Millis): boolean {
    for (const [pulledAddress, at] of this.#pulledAt) {
      if (now - at < MIN_PULL_INTERVAL_MS) break;
      this.#pulledAt.delete(pulledAddress);
    }
    if (this.#pulledAt.has(address) || this.#pulledAt.size >= MAX_PULLED_NODES) return false;
    GOSSIP_COVERAGE_POINTS.pulledBack.hit();
    this.#pulledAt.set(address, now);
    return true;
  }
}
