/**
 * Anti-entropy (Demers et al. 1987, sections 1.3 and 1.5), the backstop for rumor mongering: two
 * nodes compare all the rumors they have seen, and each sends the rumors that the other is missing.
 *
 * The initiator sends a digest. The partner replies with a `supply` message that holds the missing
 * rumors, and also sends its own digest if it is missing rumors itself. An incomplete supply is
 * followed by another digest and another supply. If no supply arrives in time, the initiator tries
 * another partner.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { Contact } from "./contacts.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { Digest, Rumor, RumorMessage, SupplyMessage } from "./messages.ts";
import type { RumorStore } from "./rumor_store.ts";
import { DigestIndex, type SeenRumors } from "./seen_rumors.ts";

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

export type SendToPartner = (message: RumorMessage) => void;

export class AntiEntropy {
  readonly #seen: SeenRumors;
  readonly #store: RumorStore;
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

  /** @param intervalMs The mean time between exchanges; null to disable them. */
  constructor(
    seen: SeenRumors,
    store: RumorStore,
    intervalMs: Millis | null,
    random: Random,
    now: Millis,
    maxSupplyRumors = MAX_SUPPLY_RUMORS,
  ) {
    this.#seen = seen;
    this.#maxSupplyRumors = maxSupplyRumors;
    this.#store = store;
    this.#random = random;
    this.#intervalMs = intervalMs;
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
    this.#exchangeAt = Math.min(
      this.#exchangeAt,
      now + this.#random.float() * EARLY_EXCHANGE_WINDOW_MS,
    );
  }

  /**
   * Schedules early exchanges to find the nodes that rumors have missed. Called when all rumors
   * have cooled, or when an exchange has brought new rumors.
   */
  scheduleEarlyExchanges(now: Millis): void {
    if (this.#intervalMs === null) return;
    this.#earlyExchangesLeft = EARLY_EXCHANGES;
    this.#exchangeAt = Math.min(
      this.#exchangeAt,
      now + this.#random.float() * EARLY_EXCHANGE_WINDOW_MS,
    );
  }

  /**
   * If an exchange is due, marks it as started and returns its partner: a given node, or "random"
   * for a random member. Returns null if no exchange is due.
   */
  takeDuePartner(now: Millis): Contact | "random" | null {
    if (now >= this.#replyDeadline && this.#attempts < MAX_ATTEMPTS) {
      GOSSIP_COVERAGE_POINTS.exchangeRetried.hit();
      this.#expectReply(now);
      return "random";
    }
    if (now >= this.#replyDeadline) this.#replyDeadline = Infinity;
    if (now < this.#exchangeAt) return null;
    const partner = this.#partner;
    this.#partner = null;
    this.#earlyExchangesLeft = Math.max(0, this.#earlyExchangesLeft - 1);
    this.#exchangeAt = this.#earlyExchangesLeft > 0
      ? now + EARLY_EXCHANGE_WINDOW_MS * (0.5 + this.#random.float())
      : this.#drawNextExchangeTime(now);
    this.#attempts = 0;
    this.#expectReply(now);
    return partner ?? "random";
  }

  /** Returns the digest that opens an exchange. */
  openingDigest(): Digest {
    return { type: "digest", entries: this.#seen.digest(), isOpening: true };
  }

  /** Replies to a digest with a supply, even if the supply is empty. */
  replyToDigest({ entries, isOpening }: Digest, now: Millis, send: SendToPartner): void {
    send(this.#buildSupply(new DigestIndex(entries)));
    if (!isOpening || !this.#seen.isMissingAnyOf(entries)) return;
    GOSSIP_COVERAGE_POINTS.digestReturned.hit();
    this.#sendFollowUpDigest(now, send);
  }

  /**
   * Handles a supply after its rumors have been stored. `isAnyNew` is true if any of those rumors
   * was new.
   */
  receiveSupply(
    { isMore }: SupplyMessage,
    isAnyNew: boolean,
    now: Millis,
    send: SendToPartner,
  ): void {
    this.#replyDeadline = Infinity;
    // If some rumors were missing, others may be missing too, as after a partition.
    if (isAnyNew) this.scheduleEarlyExchanges(now);
    if (isMore && isAnyNew) this.#sendFollowUpDigest(now, send);
  }

  #sendFollowUpDigest(now: Millis, send: SendToPartner): void {
    this.#attempts = 0;
    this.#expectReply(now);
    send(this.#followUpDigest());
  }

  #expectReply(now: Millis): void {
    this.#attempts++;
    this.#replyDeadline = now + REPLY_TIMEOUT_MS;
  }

  #followUpDigest(): Digest {
    return { ...this.openingDigest(), isOpening: false };
  }

  /** Builds a supply of the stored rumors that a digest doesn't list, oldest first. */
  #buildSupply(partnerDigest: DigestIndex): SupplyMessage {
    const rumors: Rumor[] = [];
    let textLength = 0;
    for (const rumor of this.#store.all) {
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
