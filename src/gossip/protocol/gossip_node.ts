/**
 * One node of a gossip network, after Demers, Greene, Hauser, Irish, Larson, Shenker, Sturgis,
 * Swinehart and Terry, Epidemic Algorithms for Replicated Database Maintenance, 1987.
 *
 * A new rumor is hot, and the node sends it to random partners until most of them already know it
 * (`rumor_mongering.ts`). Nodes that rumor mongering misses get the rumor by anti-entropy
 * (`anti_entropy.ts`). Partners are chosen from the SWIM membership list (`membership.ts`), or
 * among the neighbors (`neighbors.ts`). Either way, a node replies to every sender.
 *
 * - Getters: `deadline`, `status`, `members`, `rumors`.
 * - Network events: `receive`, `accepted`, `refused`.
 * - User actions: `say` (creates a rumor), `join`, `leave`.
 * - Time: `tick` when the deadline is reached.
 *
 * Times are in milliseconds on the node's own monotonic clock.
 *
 * A new rumor is forwarded immediately, so its latency depends on the number of hops and not on the
 * gossip interval. Nodes don't exchange settings, which released nodes would drop as malformed: a
 * node that is pulled from pulls back, and one that gets feedback gives feedback.
 */

import { assert } from "../../base/assert.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { AntiEntropy } from "./anti_entropy.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import {
  GOSSIP_RULES,
  type GossipOptions,
  type GossipOutbox,
  type GossipRules,
} from "./gossip_options.ts";
import { UnconfirmedRumors } from "./graceful_leave.ts";
import { HotRumors } from "./hot_rumors.ts";
import { Membership } from "./membership.ts";
import {
  type DeliveredRumor,
  type Feedback,
  fitsRumor,
  type GossipBody,
  type GossipMessage,
  MAX_RUMOR_BYTES,
  type MemberRecord,
  type NodeName,
  type Offer,
  type Push,
  type Receipt,
  type Rumor,
  type RumorBatch,
  type RumorId,
  type SupplyMessage,
} from "./messages.ts";
import { Neighbors, type PartnerUse } from "./neighbors.ts";
import {
  ArrivalLog,
  type GossipCounts,
  ReceiptTracker,
  type RumorSpreadStats,
} from "./receipts.ts";
import { RequestedRumors, RumorPacker } from "./rumor_packer.ts";
import { type RumorKey, RumorStore, toRumorKey } from "./rumor_store.ts";
import { MAX_RUNS, SeenRumors } from "./seen_rumors.ts";

export interface GossipStatus extends GossipCounts {
  /** How many other nodes are up, and how many are down. */
  readonly up: number;
  readonly down: number;
  /** Rumors seen, including the node's own; how many of them are stored, and how many are hot. */
  readonly seenCount: number;
  readonly storedCount: number;
  readonly hot: number;
  /** The number of rumors created by this node that no other node has confirmed. */
  readonly unconfirmedCount: number;
  /** The mean and the maximum hop count of the rumors received from other nodes. */
  readonly meanHops: number;
  readonly maxHops: number;
  /** The spread of the node's latest rumors according to receipts, oldest first. */
  readonly spreadStats: readonly RumorSpreadStats[];
}

export class GossipNode {
  readonly #options: GossipOptions;
  readonly #outbox: GossipOutbox;
  readonly #rules: GossipRules;
  readonly #membership: Membership;
  readonly #neighbors: Neighbors;
  readonly #hotRumors: HotRumors;
  readonly #antiEntropy: AntiEntropy;
  readonly #seen: SeenRumors;
  readonly #store: RumorStore<DeliveredRumor>;
  readonly #packer = new RumorPacker();
  readonly #requestedRumors = new RequestedRumors();
  readonly #receiptTracker = new ReceiptTracker();
  readonly #arrivals = new ArrivalLog();
  readonly #counts: GossipCounts = { rumorsSent: 0, duplicates: 0, supplied: 0, messagesSent: 0 };
  #lastSeq = 0;
  #seenCount = 0;
  #hopsSum = 0;
  #maxHops = 0;
  readonly #unconfirmed = new UnconfirmedRumors();
  readonly #pullLimiter = new PullLimiter();
  /**
   * Whether this node replies to pushes with feedback. False while all nodes appear to be in blind
   * mode.
   */
  #sendsFeedback: boolean;
  /** Whether `join` has been called. */
  #hasContact = false;
  #isLeaving = false;
  readonly #startedAt: Millis;
  #now: Millis;

  constructor(
    options: GossipOptions,
    outbox: GossipOutbox,
    random: Random,
    now: Millis,
    rules: GossipRules = GOSSIP_RULES,
  ) {
    const { keepRumors, keepBytes, antiEntropyMs, maxRanges, maxSupplyRumors } = options;
    this.#options = options;
    this.#sendsFeedback = options.reaction === "feedback";
    this.#outbox = outbox;
    this.#rules = rules;
    this.#startedAt = now;
    this.#now = now;
    this.#seen = new SeenRumors(MAX_RUNS, maxRanges);
    this.#store = new RumorStore(keepRumors, keepBytes);
    const firstRoundAt = now + options.intervalMs * random.float();
    this.#hotRumors = new HotRumors(options, rules, random.fork(1), firstRoundAt, () => {
      this.#antiEntropy.scheduleEarlyExchanges(this.#now);
    });
    const exchangeIntervalMs = rules.hasAntiEntropy ? antiEntropyMs : null;
    this.#antiEntropy = new AntiEntropy(
      this.#seen,
      this.#store,
      exchangeIntervalMs,
      random.fork(2),
      now,
      maxSupplyRumors,
    );
    this.#membership = new Membership(
      options,
      {
        send: (address, body, to) => this.#transmit(address, body, to),
        checkPort: (address) => outbox.checkPort(address),
        peerChanged: (name, isUp, address) => this.#peerChanged(name, isUp, address),
        displaced: (address) => outbox.displaced(address),
        left: () => outbox.left(),
      },
      random.fork(3),
      now,
    );
    this.#neighbors = new Neighbors(
      this.#membership,
      (record, isUp) => this.#neighborChanged(record, isUp),
    );
  }

  /** When `tick` must be called next; Infinity if never. */
  get deadline(): Millis {
    const membershipDeadline = this.#membership.deadline;
    if (this.#isLeaving) return Math.min(membershipDeadline, this.#unconfirmed.deadline);
    const { deadline: inquiryAt } = this.#receiptTracker;
    return Math.min(
      membershipDeadline,
      this.#antiEntropy.deadline,
      this.#hotRumors.deadline,
      inquiryAt,
    );
  }

  get status(): GossipStatus {
    const peers = this.members.filter(({ name }) => name !== this.#options.name);
    const up = peers.filter(({ name }) => this.#membership.isUp(name)).length;
    const receivedCount = this.#seenCount - this.#lastSeq;
    return {
      ...this.#counts,
      up,
      down: peers.length - up,
      seenCount: this.#seenCount,
      storedCount: this.#store.size,
      hot: this.#hotRumors.count,
      unconfirmedCount: this.#unconfirmed.count,
      meanHops: receivedCount === 0 ? 0 : this.#hopsSum / receivedCount,
      maxHops: this.#maxHops,
      spreadStats: this.#receiptTracker.spreadStats,
    };
  }

  /** All known members, including this node and the members that are down. */
  get members(): readonly MemberRecord[] {
    return this.#membership.members;
  }

  /** The neighbors that are up, sorted; null if all members are partners. */
  get neighbors(): readonly NodeName[] | null {
    return this.#options.usesNeighbors ? this.#neighbors.upNames : null;
  }

  /** The number of hot rumors; cheaper than `status`. */
  get hotCount(): number {
    return this.#hotRumors.count;
  }

  /** The hot rumors that the next round sends, in order of arrival. */
  get hotRumors(): readonly Rumor[] {
    return this.#hotRumors.batch.flatMap((key) => this.#store.get(key) ?? []);
  }

  /** When the first suspicion expires; Infinity if no member is suspected. */
  get suspicionDeadline(): Millis {
    return this.#membership.suspicionDeadline;
  }

  /** The contacts named by the user that don't reply. */
  get unansweredContacts(): readonly Contact[] {
    return this.#membership.unansweredContacts;
  }

  /** The stored rumors, in order of arrival. */
  get rumors(): readonly DeliveredRumor[] {
    return [...this.#store.all];
  }

  // --- user actions

  /**
   * Creates a rumor and starts spreading it.
   *
   * @throws {RangeError} if the text is longer than {@linkcode MAX_RUMOR_BYTES}.
   */
  say(text: string, now: Millis): Rumor {
    if (!fitsRumor(text)) {
      throw new RangeError(`A rumor can have at most ${MAX_RUMOR_BYTES} bytes`);
    }
    const { name: origin, run, wantsReceipts: wantsReceipt } = this.#options;
    const rumor: Rumor = { origin, run, seq: ++this.#lastSeq, text, wantsReceipt, hops: 0 };
    this.#now = now;
    if (wantsReceipt) this.#receiptTracker.track(rumor.seq, this.#livePeerNames(), now);
    this.#seen.add(rumor);
    this.#storeAndDeliver(rumor, now);
    const isLarge = this.#packer.isLarge(rumor);
    // Track a rumor only if its receivers will reply. They always reply to the offer of a large
    // rumor.
    if (wantsReceipt || this.#options.reaction === "feedback" || isLarge) {
      this.#unconfirmed.add(toRumorKey(rumor), isLarge);
    }
    this.#makeHot(toRumorKey(rumor));
    return rumor;
  }

  /** Adds a link to the contact and joins its network, retrying until the contact replies. */
  join(contact: { readonly name: NodeName; readonly address: string }, now: Millis): void {
    this.#now = now;
    this.#hasContact = true;
    this.#membership.join(contact, now);
    this.#neighbors.add(contact.name);
  }

  /**
   * Leaves gracefully. Rumors that have just arrived are still forwarded. Rumors that this node
   * created are resent until another node confirms them or a timeout expires.
   */
  leave(now: Millis): void {
    if (this.#isLeaving) return;
    this.#now = now;
    this.#pushNewRumors();
    this.#isLeaving = true;
    this.#unconfirmed.startFlush(now);
    this.#flushUnconfirmed();
  }

  #flushUnconfirmed(): void {
    const isAlone = !this.#hasContact && this.members.length === 1;
    const action = this.#unconfirmed.nextAction(this.#now, isAlone);
    if (action === "leave") this.#membership.leave(this.#now);
    if (action !== "repeat") return;
    const rumors = this.#unconfirmed.nextBatch((key) => this.#store.get(key) !== undefined)
      .map((key) => this.#store.get(key)!);
    for (const partner of this.#choosePartners(this.#options.fanout, "mongering")) {
      this.#packAndSend(rumors, partner);
    }
  }

  // --- network

  /** Handles a well-formed message. */
  receive(message: GossipMessage, now: Millis): void {
    if (!this.#membership.accepts(message)) return;
    this.#now = now;
    this.#membership.receiveEnvelope(message, now);
    this.#neighbors.receiveEnvelope(message);
    const { from: partner } = message;
    switch (message.type) {
      case "push":
        return this.#receivePush(message, partner);
      case "offer":
        return this.#receiveOffer(message, partner);
      case "pull":
        return this.#receivePull(partner);
      case "feedback":
        return this.#receiveFeedback(message, partner);
      case "receipt":
        return this.#receiveReceipt(message, message.from.name);
      case "inquiry": {
        const receipt = this.#arrivals.replyToInquiry(message.from.name, message, now);
        if (receipt !== null) this.#send(partner, receipt);
        return;
      }
      case "digest":
        if (!this.#rules.hasAntiEntropy) return;
        return this.#antiEntropy.replyToDigest(
          message,
          now,
          (body) => this.#send(partner, body),
        );
      case "supply":
        return this.#receiveSupply(message, partner);
      default:
        this.#membership.receive(message, now);
    }
  }

  /** A port check's connection to this address was accepted. */
  accepted(address: string, now: Millis): void {
    this.#now = now;
    this.#membership.accepted(address, now);
  }

  /** A port check's connection to this address was refused. */
  refused(address: string, now: Millis): void {
    this.#now = now;
    this.#membership.refused(address, now);
  }

  tick(now: Millis): void {
    this.#now = now;
    this.#membership.tick(now);
    if (this.#isLeaving) return this.#flushUnconfirmed();
    const partner = this.#antiEntropy.takeDuePartner(now);
    if (partner !== null) this.#startExchange(partner);
    if (this.#hotRumors.isPushDue(now)) this.#pushNewRumors();
    if (this.#hotRumors.isRoundDue(now)) this.#runRound();
    if (now >= this.#receiptTracker.deadline) this.#requestMissingReceipts();
  }

  // --- sending rumors

  #makeHot(key: RumorKey): void {
    // A rumor larger than the whole store has already been evicted.
    if (this.#store.get(key) !== undefined) this.#hotRumors.learn(key, this.#now);
  }

  /** Pushes the new rumors that haven't been pushed yet. */
  #pushNewRumors(): void {
    const newKeys = this.#hotRumors.takeUnpushed(this.#now);
    if (newKeys.length === 0) return;
    for (const partner of this.#chooseFirstPartners()) this.#sendRumors(newKeys, partner);
  }

  /**
   * Chooses the partners for a rumor's first push. Random ones would miss a share of about e^-fanout
   * of the nodes, which would wait for the next round. So one partner is the successor: without
   * faults, the ring of successors reaches every node. The ring alone would take a hop per node, so a
   * single partner stays random.
   */
  #chooseFirstPartners(): Contact[] {
    const { fanout, usesNeighbors } = this.#options;
    const successor = usesNeighbors || fanout === 1 ? undefined : this.#membership.successor;
    if (successor === undefined) return this.#choosePartners(fanout, "mongering");
    return [successor, ...this.#membership.sample(fanout - 1, successor.name)];
  }

  /**
   * Pushes hot rumors to random partners, or pulls the partners' hot rumors, depending on the mode.
   */
  #runRound(): void {
    this.#hotRumors.startRound(this.#now);
    for (const partner of this.#choosePartners(this.#options.fanout, "mongering")) {
      if (this.#hotRumors.pushes) this.#sendRumors(this.#hotRumors.batch, partner);
      if (this.#hotRumors.pulls) this.#send(partner, { type: "pull" });
    }
    this.#hotRumors.endRound(this.#now);
  }

  /** Sends rumors to one partner. */
  #sendRumors(keys: readonly RumorKey[], partner: Contact): void {
    const rumors: Rumor[] = [];
    for (const key of keys) {
      const rumor = this.#store.get(key);
      assert(rumor !== undefined, "a hot rumor is stored");
      rumors.push(rumor);
      this.#hotRumors.recordSent(key);
    }
    this.#packAndSend(rumors, partner);
  }

  #packAndSend(rumors: readonly Rumor[], partner: Contact): void {
    for (const message of this.#packer.pack(rumors)) {
      if (message.type === "push") this.#counts.rumorsSent += message.rumors.length;
      this.#send(partner, message);
    }
  }

  // --- receiving rumors

  #receivePush({ rumors, agesMs }: Push, partner: Contact): void {
    const known: RumorId[] = [];
    const fresh: RumorId[] = [];
    for (const [i, rumor] of rumors.entries()) {
      const isNew = this.#acceptRumor(rumor, agesMs?.[i], true);
      if (!isNew) this.#counts.duplicates++;
      if (isNew) this.#makeHot(toRumorKey(rumor));
      // Feedback for a large rumor was already sent in reply to its offer.
      if (!this.#packer.isLarge(rumor)) (isNew ? fresh : known).push(toRumorId(rumor));
    }
    this.#sendReceipts();
    if (this.#sendsFeedback && known.length + fresh.length > 0) {
      this.#send(partner, { type: "feedback", known, fresh });
    }
  }

  /**
   * Replies to a pull with the hot rumors. A sender in `pull` mode never pushes its rumors, so a
   * node in `push` mode sends a pull in return to get them.
   */
  #receivePull(partner: Contact): void {
    this.#sendRumors(this.#hotRumors.batch, partner);
    if (!this.#hotRumors.pulls && this.#pullLimiter.tryPull(partner.address, this.#now)) {
      this.#send(partner, { type: "pull" });
    }
  }

  #receiveOffer({ rumors }: Offer, partner: Contact): void {
    const known: RumorId[] = [];
    const fresh: RumorId[] = [];
    for (const rumor of rumors) {
      if (this.#seen.has(rumor)) known.push(toRumorId(rumor));
      // A rumor that was already requested from another node is left out of the feedback.
      else if (this.#requestedRumors.tryRequest(toRumorKey(rumor), this.#now)) {
        fresh.push(toRumorId(rumor));
      }
    }
    if (known.length + fresh.length > 0) this.#send(partner, { type: "feedback", known, fresh });
  }

  #receiveFeedback({ known, fresh }: Feedback, partner: Contact): void {
    // A node that sends feedback for a push expects feedback too. Feedback for an offer doesn't
    // show this, since nodes send it in every mode.
    this.#sendsFeedback ||= [...known, ...fresh].some((id) => {
      const rumor = this.#store.get(toRumorKey(id));
      return rumor !== undefined && !this.#packer.isLarge(rumor);
    });
    for (const id of known) {
      this.#hotRumors.recordFeedback(toRumorKey(id), true);
      this.#unconfirmed.confirm(toRumorKey(id), this.#now);
    }
    for (const id of fresh) {
      this.#hotRumors.recordFeedback(toRumorKey(id), false);
      const rumor = this.#store.get(toRumorKey(id));
      if (rumor === undefined || !this.#packer.isLarge(rumor)) {
        this.#unconfirmed.confirm(toRumorKey(id), this.#now);
        continue;
      }
      this.#counts.rumorsSent++;
      this.#unconfirmed.extendTimeout(this.#now);
      this.#send(partner, { type: "push", rumors: [rumor] });
    }
  }

  #receiveReceipt({ origin, run, arrivals }: Receipt, from: NodeName): void {
    if (origin !== this.#options.name || run !== this.#options.run) return;
    for (const arrival of arrivals) {
      this.#unconfirmed.confirm(toRumorKey({ origin, run, seq: arrival.seq }), this.#now);
      this.#receiptTracker.recordReceipt(from, arrival, this.#now);
    }
  }

  #receiveSupply(message: SupplyMessage, partner: Contact): void {
    let isAnyNew = false;
    for (const [i, rumor] of message.rumors.entries()) {
      if (!this.#acceptRumor(rumor, message.agesMs?.[i], false)) continue;
      this.#counts.supplied++;
      isAnyNew = true;
    }
    this.#sendReceipts();
    const reply = (body: GossipBody) => this.#send(partner, body);
    this.#antiEntropy.receiveSupply(message, isAnyNew, this.#now, reply);
  }

  /** Stores a received rumor. Returns whether it was new. */
  #acceptRumor(rumor: Rumor, ageMs: Millis | undefined, isByMongering: boolean): boolean {
    const isNew = this.#seen.add(rumor);
    if (!isNew && this.#rules.remembersSeen) {
      if (isByMongering) this.#arrivals.recordDuplicate(rumor, this.#now);
      return false;
    }
    this.#requestedRumors.markReceived(toRumorKey(rumor));
    // An age must be a lower bound, or a script would skip a new rumor as an earlier one.
    this.#storeAndDeliver(rumor, this.#now - (ageMs ?? 0));
    this.#hopsSum += rumor.hops;
    this.#maxHops = Math.max(this.#maxHops, rumor.hops);
    this.#arrivals.recordFirst(rumor, isByMongering, this.#now);
    return isNew;
  }

  #storeAndDeliver({ origin, run, seq, text, wantsReceipt, hops }: Rumor, createdAt: Millis): void {
    const isEarlier = createdAt < this.#startedAt;
    const rumor = { origin, run, seq, text, wantsReceipt, hops, createdAt, isEarlier };
    this.#seenCount++;
    for (const evictedKey of this.#store.add(rumor)) this.#hotRumors.forget(evictedKey);
    this.#outbox.deliver(rumor);
  }

  /**
   * Sends the receipts for newly arrived rumors to their origins, skipping origins that are down.
   */
  #sendReceipts(): void {
    for (const receipt of this.#arrivals.takeReceipts()) this.#sendIfUp(receipt.origin, receipt);
  }

  #requestMissingReceipts(): void {
    const { run } = this.#options;
    for (const [name, seqs] of this.#receiptTracker.takeInquiries(this.#now)) {
      this.#sendIfUp(name, { type: "inquiry", run, seqs });
    }
  }

  #sendIfUp(name: NodeName, body: GossipBody): void {
    const member = this.#membership.find(name);
    if (member !== undefined && this.#membership.isUp(name)) this.#send(member, body);
  }

  // --- anti-entropy

  #startExchange(due: Contact | "random"): void {
    const partner = due === "random" ? this.#choosePartners(1, "anti-entropy")[0] : due;
    if (partner !== undefined) this.#send(partner, this.#antiEntropy.openingDigest());
  }

  // --- helpers

  #choosePartners(count: number, use: PartnerUse): Contact[] {
    return this.#options.usesNeighbors
      ? this.#neighbors.take(count, use)
      : this.#membership.sample(count);
  }

  #peerChanged(name: NodeName, isUp: boolean, address: string): void {
    if (isUp && !this.#options.usesNeighbors) {
      this.#antiEntropy.onPeerUp({ name, address }, this.#now);
    }
    this.#outbox.peerChanged(name, isUp, address);
    this.#neighbors.peerChanged(name, isUp);
  }

  #neighborChanged(neighbor: Contact, isUp: boolean): void {
    if (!this.#options.usesNeighbors) return;
    if (isUp) this.#antiEntropy.onPeerUp(neighbor, this.#now);
    this.#outbox.neighborChanged(neighbor.name, isUp, neighbor.address);
  }

  #livePeerNames(): NodeName[] {
    const { name: self } = this.#options;
    return this.members.map(({ name }) => name).filter((name) =>
      name !== self && this.#membership.isUp(name)
    );
  }

  #send({ name, address }: Contact, body: GossipBody): void {
    const hasRumors = (body.type === "push" || body.type === "supply") && body.rumors.length > 0;
    this.#transmit(address, hasRumors ? { ...body, ...this.#toBatch(body.rumors) } : body, name);
  }

  /** Returns stored rumors as they are sent: with one more hop, and with their ages. */
  #toBatch(rumors: readonly Rumor[]): RumorBatch {
    return {
      rumors: rumors.map(({ origin, run, seq, text, wantsReceipt, hops }) => ({
        origin,
        run,
        seq,
        text,
        wantsReceipt,
        hops: hops + 1,
      })),
      agesMs: rumors.map((rumor) =>
        Math.floor(this.#now - this.#store.get(toRumorKey(rumor))!.createdAt)
      ),
    };
  }

  #transmit(address: string, body: GossipBody, to: NodeName | undefined): void {
    this.#counts.messagesSent++;
    const envelope = { from: this.#membership.self, updates: this.#membership.takeUpdates() };
    const receiver = to === undefined
      ? {}
      : this.#neighbors.hasAdded(to)
      ? { to, isLink: true } as const
      : { to };
    this.#outbox.send(address, { ...body, ...envelope, ...receiver });
  }
}

function toRumorId({ origin, run, seq }: RumorId): RumorId {
  return { origin, run, seq };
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
