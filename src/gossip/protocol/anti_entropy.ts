/**
 * Anti-entropy (Demers et al. 1987, sections 1.3 and 1.5), the backstop for rumor mongering: two
 * nodes compare all the rumors they have seen, and each sends what the other is missing.
 *
 * The initiator sends a digest. The partner supplies the missing rumors, and sends its own digest
 * if it is missing some too. An incomplete supply is followed by another digest and another supply.
 * If no supply arrives in time, the initiator tries another partner.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { Digest, Rumor, RumorMessage, Supply } from "./messages.ts";
import type { RumorStore } from "./rumor_store.ts";
import { DigestIndex, type SeenRumors } from "./seen_rumors.ts";

/**
 * The limits of one supply, in UTF-16 units of text and in rumors. A single rumor may be larger.
 */
const SUPPLY_UNITS = 128 * 1024;
const SUPPLY_RUMORS = 500;

/** Early exchanges, with joining nodes or after rumors have cooled, are spread over this time. */
const EARLY_EXCHANGE_MS: Millis = 1000;

/**
 * The number of early exchanges after rumors have cooled. If one node of many was missed, and each
 * node starts c exchanges, they all miss it with probability e^-c, and it has to wait for the
 * regular interval.
 */
const EARLY_EXCHANGES = 2;

/** After this time the digest or its answer counts as lost, and another partner is tried. */
const ANSWER_TIMEOUT_MS: Millis = 1000;

/** The maximum number of attempts. After that, the node waits for the next regular exchange. */
const MAX_ATTEMPTS = 4;

/** Sends to the partner. */
export type SendToPartner = (message: RumorMessage) => void;

export class AntiEntropy {
  readonly #seen: SeenRumors;
  readonly #store: RumorStore;
  readonly #random: Random;
  readonly #intervalMs: Millis | null;
  readonly #supplyRumors: number;
  /** When the next exchange is due. */
  #at: Millis;
  /** The partner for that exchange; null for a random one. */
  #address: string | null = null;
  /** When the answer to a digest is overdue; Infinity if no answer is awaited. */
  #answerBy: Millis = Infinity;
  #tries = 0;
  /** The remaining early exchanges. */
  #earlyExchanges = 0;

  /**
   * @param intervalMs The mean time between exchanges; null to disable them.
   * @param supplyRumors The maximum number of rumors in one supply.
   */
  constructor(
    seen: SeenRumors,
    store: RumorStore,
    intervalMs: Millis | null,
    random: Random,
    now: Millis,
    supplyRumors = SUPPLY_RUMORS,
  ) {
    this.#seen = seen;
    this.#supplyRumors = supplyRumors;
    this.#store = store;
    this.#random = random;
    this.#intervalMs = intervalMs;
    this.#at = this.#nextExchangeAt(now);
  }

  /** When the next exchange or retry is due; Infinity if never. */
  get deadline(): Millis {
    return Math.min(this.#at, this.#answerBy);
  }

  /**
   * Schedules an early exchange with a node that has come up, since it may have rumors that are
   * missing here.
   */
  peerUp(address: string, now: Millis): void {
    if (this.#intervalMs === null || this.#address !== null) return;
    this.#address = address;
    this.#at = Math.min(this.#at, now + this.#random.float() * EARLY_EXCHANGE_MS);
  }

  /**
   * Schedules early exchanges to find the nodes that rumors have missed. Called when all rumors
   * have cooled, or an exchange brought new ones.
   */
  scheduleEarly(now: Millis): void {
    if (this.#intervalMs === null) return;
    this.#earlyExchanges = EARLY_EXCHANGES;
    this.#at = Math.min(this.#at, now + this.#random.float() * EARLY_EXCHANGE_MS);
  }

  /**
   * Returns the partner for an exchange that is due, and counts it as started: an address,
   * "random" for a random member, or null if no exchange is due.
   */
  takeDuePartner(now: Millis): string | "random" | null {
    if (now >= this.#answerBy && this.#tries < MAX_ATTEMPTS) {
      GOSSIP_COVERAGE_POINTS.askedAnother.hit();
      this.#expectAnswer(now);
      return "random";
    }
    if (now >= this.#answerBy) this.#answerBy = Infinity;
    if (now < this.#at) return null;
    const address = this.#address;
    this.#address = null;
    this.#earlyExchanges = Math.max(0, this.#earlyExchanges - 1);
    this.#at = this.#earlyExchanges > 0
      ? now + EARLY_EXCHANGE_MS * (0.5 + this.#random.float())
      : this.#nextExchangeAt(now);
    this.#tries = 0;
    this.#expectAnswer(now);
    return address ?? "random";
  }

  /** Returns the digest that opens an exchange. */
  openingDigest(): Digest {
    return { type: "digest", entries: this.#seen.digest(), isQuestion: true };
  }

  /** Answers a digest, even if there is nothing to supply. */
  answer({ entries, isQuestion }: Digest, now: Millis, send: SendToPartner): void {
    send(this.#supplyFor(new DigestIndex(entries)));
    if (!isQuestion || !this.#seen.isMissingAnyOf(entries)) return;
    GOSSIP_COVERAGE_POINTS.askedBack.hit();
    this.#sendOwnDigest(now, send);
  }

  /** Handles a supply whose rumors have been stored. `isAnyNew` is whether any of them was new. */
  supplied({ isMore }: Supply, isAnyNew: boolean, now: Millis, send: SendToPartner): void {
    this.#answerBy = Infinity;
    // If some rumors were missing, more may be, as after a partition.
    if (isAnyNew) this.scheduleEarly(now);
    if (isMore && isAnyNew) this.#sendOwnDigest(now, send);
  }

  #sendOwnDigest(now: Millis, send: SendToPartner): void {
    this.#tries = 0;
    this.#expectAnswer(now);
    send(this.#replyDigest());
  }

  #expectAnswer(now: Millis): void {
    this.#tries++;
    this.#answerBy = now + ANSWER_TIMEOUT_MS;
  }

  #replyDigest(): Digest {
    return { ...this.openingDigest(), isQuestion: false };
  }

  /** Returns the rumors that are missing from a digest, oldest first. */
  #supplyFor(theirs: DigestIndex): Supply {
    const rumors: Rumor[] = [];
    let units = 0;
    for (const rumor of this.#store.all) {
      if (theirs.has(rumor)) continue;
      const isFull = units + rumor.text.length > SUPPLY_UNITS ||
        rumors.length >= this.#supplyRumors;
      if (isFull && rumors.length > 0) {
        GOSSIP_COVERAGE_POINTS.supplyCut.hit();
        return { type: "supply", rumors, isMore: true };
      }
      rumors.push(rumor);
      units += rumor.text.length;
    }
    return { type: "supply", rumors, isMore: false };
  }

  /** Adds jitter, so that nodes started together don't exchange at the same time. */
  #nextExchangeAt(now: Millis): Millis {
    return this.#intervalMs === null
      ? Infinity
      : now + this.#intervalMs * (0.5 + this.#random.float());
  }
}
