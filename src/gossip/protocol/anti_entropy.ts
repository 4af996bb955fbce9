/**
 * Anti-entropy (Demers et al. 1987, sections 1.3 and 1.5), the backstop for rumor mongering: two
 * nodes compare all the rumors they have seen, and each sends the rumors that the other is missing.
 *
 * ```text
 * periodically:   send a digest of the rumors seen to a partner; without a reply, try another one
 * on a digest:    reply with a supply of the stored rumors that the digest lacks
 *                 if the digest opened the exchange and lists unseen rumors: send a digest too
 * on a supply:    deliver its new rumors; if it was incomplete, send another digest
 * ```
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipOptions } from "./gossip_options.ts";
import type { Digest, Envelope, Rumor, SupplyMessage } from "./messages.ts";
import type { Overlay } from "./overlay.ts";
import type { RumorDatabase } from "./rumor_database.ts";
import { DigestIndex } from "./seen_rumors.ts";

/**
 * The limits of one supply, in UTF-16 units of text and in rumors. A supply with a single rumor may
 * exceed the text limit.
 */
const MAX_SUPPLY_TEXT_LENGTH = 128 * 1024;
const MAX_SUPPLY_RUMORS = 500;

/**
 * An early exchange (with a joining node, or after rumors have cooled) starts at a random time
 * within this window.
 */
const EARLY_EXCHANGE_WINDOW_MS: Millis = 1000;

/**
 * The number of early exchanges after rumors have cooled. If a rumor missed one node of many, and
 * each node starts c exchanges, that node has to wait for a regular exchange with probability e^-c.
 */
const EARLY_EXCHANGES = 2;

/** After this time the digest or its reply is considered lost, and another partner is tried. */
const REPLY_TIMEOUT_MS: Millis = 1000;

/**
 * The maximum number of attempts per exchange. If all fail, the node waits for the next regular
 * exchange.
 */
const MAX_ATTEMPTS = 4;

export class AntiEntropy {
  readonly #database: RumorDatabase;
  readonly #overlay: Overlay;
  readonly #random: Random;
  readonly #intervalMs: Millis | null;
  readonly #maxSupplyRumors: number;
  /** When the next exchange is due. */
  #exchangeAt: Millis;
  /** The partner for the next exchange; null for a random one. */
  #partner: Contact | null = null;
  /** When the reply to a digest becomes overdue; Infinity if no reply is expected. */
  #replyDeadline: Millis = Infinity;
  #attempts = 0;
  #earlyExchangesLeft = 0;

  constructor(
    options: GossipOptions,
    database: RumorDatabase,
    overlay: Overlay,
    random: Random,
    now: Millis,
  ) {
    this.#database = database;
    this.#overlay = overlay;
    this.#random = random;
    this.#intervalMs = options.antiEntropyMs;
    this.#maxSupplyRumors = options.maxSupplyRumors ?? MAX_SUPPLY_RUMORS;
    this.#exchangeAt = this.#drawNextExchangeTime(now);
  }

  /** When the next exchange or retry is due; Infinity if never. */
  get deadline(): Millis {
    return Math.min(this.#exchangeAt, this.#replyDeadline);
  }

  /**
   * Schedules an early exchange with a node that has come up, since that node may have rumors that
   * this node is missing.
   */
  onPeerUp(peer: Contact, now: Millis): void {
    if (this.#intervalMs === null || this.#partner !== null) return;
    this.#partner = peer;
    this.#exchangeSoon(now);
  }

  /**
   * Schedules early exchanges to find the nodes that rumors have missed. Called when all rumors
   * have cooled, or when an exchange has brought new rumors.
   */
  scheduleEarlyExchanges(now: Millis): void {
    if (this.#intervalMs === null) return;
    this.#earlyExchangesLeft = EARLY_EXCHANGES;
    this.#exchangeSoon(now);
  }

  tick(now: Millis): void {
    if (now >= this.#replyDeadline && this.#attempts < MAX_ATTEMPTS) {
      GOSSIP_COVERAGE_POINTS.exchangeRetried.hit();
      return this.#openExchange(null, now);
    }
    if (now >= this.#replyDeadline) this.#replyDeadline = Infinity;
    if (now < this.#exchangeAt) return;
    this.#earlyExchangesLeft = Math.max(0, this.#earlyExchangesLeft - 1);
    this.#exchangeAt = this.#earlyExchangesLeft > 0
      ? now + EARLY_EXCHANGE_WINDOW_MS * (0.5 + this.#random.float())
      : this.#drawNextExchangeTime(now);
    this.#attempts = 0;
    this.#openExchange(this.#partner, now);
    this.#partner = null;
  }

  receive(message: (Digest | SupplyMessage) & Envelope, now: Millis): void {
    if (message.type === "digest") this.#receiveDigest(message, message.from, now);
    else this.#receiveSupply(message, message.from, now);
  }

  #openExchange(preferred: Contact | null, now: Millis): void {
    this.#expectReply(now);
    const partner = preferred ?? this.#overlay.choosePartners(1, "anti-entropy")[0];
    if (partner !== undefined) this.#sendDigest(partner, true);
  }

  /** Replies with a supply, even if the supply is empty. */
  #receiveDigest({ entries, isOpening }: Digest, partner: Contact, now: Millis): void {
    const supply = this.#buildSupply(new DigestIndex(entries));
    this.#overlay.send(partner, { ...supply, ...this.#database.toBatch(supply.rumors, now) });
    if (!isOpening || !this.#database.seen.isMissingAnyOf(entries)) return;
    GOSSIP_COVERAGE_POINTS.digestReturned.hit();
    this.#continueExchange(partner, now);
  }

  #receiveSupply(supply: SupplyMessage, partner: Contact, now: Millis): void {
    this.#replyDeadline = Infinity;
    const isAnyNew = this.#database.merge(supply, now).includes(true);
    if (!isAnyNew) return;
    // If some rumors were missing, others may be missing too, as after a partition.
    this.scheduleEarlyExchanges(now);
    if (supply.isMore) this.#continueExchange(partner, now);
  }

  #continueExchange(partner: Contact, now: Millis): void {
    this.#attempts = 0;
    this.#expectReply(now);
    this.#sendDigest(partner, false);
  }

  #sendDigest(partner: Contact, isOpening: boolean): void {
    const entries = this.#database.seen.digest();
    this.#overlay.send(partner, { type: "digest", entries, isOpening });
  }

  #expectReply(now: Millis): void {
    if (this.#intervalMs === null) return; // A retry would open an exchange.
    this.#attempts++;
    this.#replyDeadline = now + REPLY_TIMEOUT_MS;
  }

  #exchangeSoon(now: Millis): void {
    const soon = now + this.#random.float() * EARLY_EXCHANGE_WINDOW_MS;
    this.#exchangeAt = Math.min(this.#exchangeAt, soon);
  }

  /** Builds a supply of the stored rumors that a digest doesn't list, oldest first. */
  #buildSupply(partnerDigest: DigestIndex): SupplyMessage {
    const rumors: Rumor[] = [];
    let textLength = 0;
    for (const rumor of this.#database.stored.all) {
      if (partnerDigest.has(rumor)) continue;
      const isFull = textLength + rumor.text.length > MAX_SUPPLY_TEXT_LENGTH ||
        rumors.length >= this.#maxSupplyRumors;
      if (isFull && rumors.length > 0) {
        GOSSIP_COVERAGE_POINTS.supplyTruncated.hit();
        return { type: "supply", rumors, isMore: true };
      }
      rumors.push(rumor);
      textLength += rumor.text.length;
    }
    return { type: "supply", rumors, isMore: false };
  }

  /**
   * Returns the time of the next regular exchange. It has jitter, so that nodes started together
   * don't exchange at the same time.
   */
  #drawNextExchangeTime(now: Millis): Millis {
    return this.#intervalMs === null
      ? Infinity
      : now + this.#intervalMs * (0.5 + this.#random.float());
  }
}
