/**
 * One node of a gossip network (Demers et al., Epidemic Algorithms for Replicated Database
 * Maintenance, 1987). It combines three protocols:
 *
 * ```text
 * rumor mongering (rumor_mongering.ts), fast, but it may miss a node:
 *     on a new rumor, said here or pushed by a partner: deliver it, and send it to random
 *     partners until several of them in a row already knew it
 * anti-entropy (anti_entropy.ts), slow, but it misses none:
 *     periodically, and soon after all rumors have cooled or a partner has come up: compare
 *     all rumors with one partner, and deliver those that were missing
 * membership (membership.ts), which supplies the partners:
 *     periodically: probe one member; piggyback joins and failures on all messages
 * ```
 *
 * The first two fill the same `RumorDatabase`, and all three send through the `Overlay`. `Receipts`
 * only measure the spread.
 *
 * Nodes don't exchange settings, which released nodes would drop as malformed. Times are in
 * milliseconds on the node's own monotonic clock.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { AntiEntropy } from "./anti_entropy.ts";
import type { Contact } from "./contacts.ts";
import type { GossipOptions, GossipOutbox } from "./gossip_options.ts";
import { Membership, type MembershipOutbox } from "./membership.ts";
import type { DeliveredRumor, GossipMessage, MemberRecord, NodeName, Rumor } from "./messages.ts";
import { Overlay } from "./overlay.ts";
import { Receipts, type RumorSpreadStats } from "./receipts.ts";
import { type DatabaseStats, RumorDatabase } from "./rumor_database.ts";
import { type MongeringStats, RumorSpreader } from "./rumor_spreader.ts";
import type { RumorKey } from "./rumor_store.ts";

export interface GossipStatus extends MongeringStats, DatabaseStats {
  /** How many other nodes are up, and how many are down. */
  readonly up: number;
  readonly down: number;
  /** The number of messages sent, of all types. */
  readonly messagesSent: number;
  /** The spread of the node's latest rumors according to receipts, oldest first. */
  readonly spreadStats: readonly RumorSpreadStats[];
}

export class GossipNode {
  readonly #mongering: RumorSpreader;
  readonly #antiEntropy: AntiEntropy;
  readonly #membership: Membership;
  readonly #overlay: Overlay;
  readonly #database: RumorDatabase;
  readonly #receipts: Receipts;
  /** Whether `join` has been called. */
  #hasContact = false;
  #isLeaving = false;
  /** The time of the current call, for the notifications between the parts. */
  #now: Millis;

  constructor(options: GossipOptions, outbox: GossipOutbox, random: Random, now: Millis) {
    const onPartnerUp = (partner: Contact) => this.#antiEntropy.onPeerUp(partner, this.#now);
    const onAllCooled = () => this.#antiEntropy.scheduleEarlyExchanges(this.#now);
    const onEvicted = (key: RumorKey) => this.#mongering.forget(key);
    const membershipOutbox: MembershipOutbox = {
      send: (address, body, to) => this.#overlay.transmit(address, body, to),
      peerChanged: (name, isUp, address) => this.#overlay.peerChanged(name, isUp, address),
      checkPort: (address) => outbox.checkPort(address),
      displaced: (address) => outbox.displaced(address),
      left: () => outbox.left(),
    };
    this.#now = now;
    this.#membership = new Membership(options, membershipOutbox, random.fork(3), now);
    const overlay = new Overlay(options, this.#membership, outbox, onPartnerUp);
    this.#overlay = overlay;
    this.#receipts = new Receipts(options, overlay);
    this.#database = new RumorDatabase(options, outbox, this.#receipts, now, onEvicted);
    this.#mongering = new RumorSpreader(options, this.#database, overlay, random, now, onAllCooled);
    this.#antiEntropy = new AntiEntropy(options, this.#database, overlay, random.fork(2), now);
  }

  // --- network and time

  /** Handles a well-formed message. */
  receive(message: GossipMessage, now: Millis): void {
    if (!this.#membership.accepts(message)) return;
    this.#now = now;
    this.#membership.receiveEnvelope(message, now);
    this.#overlay.receiveEnvelope(message);
    switch (message.type) {
      case "push":
      case "offer":
      case "pull":
      case "feedback":
        return this.#mongering.receive(message, now);
      case "digest":
      case "supply":
        return this.#antiEntropy.receive(message, now);
      case "receipt":
        this.#mongering.confirm(message, now);
        return this.#receipts.receiveReceipt(message, now);
      case "inquiry":
        return this.#receipts.replyToInquiry(message, now);
      default:
        return this.#membership.receive(message, now);
    }
  }

  tick(now: Millis): void {
    this.#now = now;
    this.#membership.tick(now);
    if (this.#isLeaving) return this.#advanceLeave(now);
    this.#antiEntropy.tick(now);
    this.#mongering.tick(now);
    this.#receipts.tick(now);
  }

  /** When `tick` must be called next; Infinity if never. */
  get deadline(): Millis {
    if (this.#isLeaving) return Math.min(this.#membership.deadline, this.#mongering.flushDeadline);
    return Math.min(
      this.#membership.deadline,
      this.#antiEntropy.deadline,
      this.#mongering.deadline,
      this.#receipts.deadline,
    );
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

  // --- user actions

  /**
   * Creates a rumor and starts spreading it.
   *
   * @throws {RangeError} if the text is longer than `MAX_RUMOR_BYTES`.
   */
  say(text: string, now: Millis): Rumor {
    this.#now = now;
    const rumor = this.#database.create(text, now);
    this.#mongering.spread(rumor, now);
    return rumor;
  }

  /** Adds a link to the contact and joins its network, retrying until the contact replies. */
  join(contact: Contact, now: Millis): void {
    this.#now = now;
    this.#hasContact = true;
    this.#membership.join(contact, now);
    this.#overlay.addLink(contact.name);
  }

  /**
   * Leaves gracefully. Rumors that have just arrived are still forwarded. Rumors that this node
   * created are resent until another node confirms them or a timeout expires.
   */
  leave(now: Millis): void {
    if (this.#isLeaving) return;
    this.#now = now;
    this.#isLeaving = true;
    this.#mongering.startFlush(now);
    this.#advanceLeave(now);
  }

  #advanceLeave(now: Millis): void {
    const isAlone = !this.#hasContact && this.members.length === 1;
    if (this.#mongering.advanceFlush(now, isAlone)) this.#membership.leave(now);
  }

  // --- getters

  get status(): GossipStatus {
    const up = this.#overlay.upNames.length;
    return {
      ...this.#mongering.stats,
      ...this.#database.stats,
      messagesSent: this.#overlay.messagesSent,
      up,
      down: this.members.length - 1 - up,
      spreadStats: this.#receipts.spreadStats,
    };
  }

  /** All known members, including this node and the members that are down. */
  get members(): readonly MemberRecord[] {
    return this.#membership.members;
  }

  /** The neighbors that are up, sorted; null if all members are partners. */
  get neighbors(): readonly NodeName[] | null {
    return this.#overlay.neighbors;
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
    return [...this.#database.stored.all];
  }

  /** The hot rumors that the next round sends, in order of arrival. */
  get hotRumors(): readonly Rumor[] {
    return this.#mongering.batch.map((key) => this.#database.stored.get(key)!);
  }

  /** The number of hot rumors; cheaper than `status`. */
  get hotCount(): number {
    return this.#mongering.hotCount;
  }
}
