/**
 * Graceful leave. A node first resends the rumors that it created and that no other node has
 * confirmed. Then it announces its departure to several members, and exits when they have
 * acknowledged the announcement or after a few attempts.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberTable } from "./member_table.ts";
import type { MemberRecord, NodeName, Rumor } from "./messages.ts";
import { REQUEST_TIMEOUT_MS } from "./rumor_packer.ts";
import type { RumorKey, RumorStore } from "./rumor_store.ts";

/** How many members must acknowledge the departure. They spread the news to the other members. */
const ACKS_NEEDED = 5;

/** The maximum number of rounds of announcements. */
const MAX_ROUNDS = 4;

/** Announces one node's departure. */
export class GracefulLeave {
  readonly #table: MemberTable;
  readonly #intervalMs: Millis;
  readonly #acksNeeded: number;
  readonly #ackedMembers = new Set<NodeName>();
  #roundsLeft = MAX_ROUNDS;
  #nextRoundAt: Millis;

  constructor(table: MemberTable, intervalMs: Millis, now: Millis) {
    this.#table = table;
    this.#intervalMs = intervalMs;
    this.#acksNeeded = Math.min(ACKS_NEEDED, table.upCount);
    this.#nextRoundAt = now;
  }

  /** When the next round is due. */
  get deadline(): Millis {
    return this.#nextRoundAt;
  }

  /** Returns whether enough members have acknowledged, or the last round has timed out. */
  isDone(now: Millis): boolean {
    const hasTimedOut = this.#roundsLeft === 0 && now >= this.#nextRoundAt;
    if (hasTimedOut) GOSSIP_COVERAGE_POINTS.leftUnacknowledged.hit();
    return hasTimedOut || this.#ackedMembers.size >= this.#acksNeeded;
  }

  recordAck(name: NodeName): void {
    this.#ackedMembers.add(name);
  }

  /** Returns the members to notify now. */
  takeDueMembers(now: Millis): MemberRecord[] {
    if (now < this.#nextRoundAt || this.#roundsLeft === 0) return [];
    this.#roundsLeft--;
    this.#nextRoundAt = now + this.#intervalMs;
    const candidates = this.#table.sample(2 * ACKS_NEEDED);
    return candidates.filter(({ name }) => !this.#ackedMembers.has(name)).slice(0, ACKS_NEEDED);
  }
}

/**
 * A leaving node resends its unconfirmed rumors until it has received no reply for this long. It
 * waits longer if one of the rumors is large.
 */
const FLUSH_TIMEOUT_MS: Millis = 2000;
const RESEND_INTERVAL_MS: Millis = 200;
const MAX_BATCH_RUMORS = 500;

/** How many times a leaving node sends a rumor if no node replies. */
export const REPEATS_ON_LEAVING: number = 1 +
  (REQUEST_TIMEOUT_MS + FLUSH_TIMEOUT_MS) / RESEND_INTERVAL_MS;

/** The maximum number of unconfirmed rumors to track. Beyond this, the oldest is forgotten. */
const MAX_UNCONFIRMED = 100_000;

/**
 * The rumors that this node created and that no other node has confirmed. A leaving node resends
 * them until they are confirmed.
 */
export class UnconfirmedRumors {
  /** In order of creation. */
  readonly #unconfirmed = new Set<RumorKey>();
  /** The keys of the large rumors, which are only sent on request. */
  readonly #largeKeys = new Set<RumorKey>();
  #timeoutAt: Millis = Infinity;
  #resendAt: Millis = Infinity;

  get count(): number {
    return this.#unconfirmed.size;
  }

  /**
   * Returns the next batch to resend: the unconfirmed rumors that are still stored, oldest first.
   */
  nextBatch(store: RumorStore): readonly Rumor[] {
    const stored = this.#unconfirmed.values().map((key) => store.get(key));
    return [...stored.filter((rumor) => rumor !== undefined).take(MAX_BATCH_RUMORS)];
  }

  /** When the next resend or the timeout is due; Infinity unless the node is flushing. */
  get deadline(): Millis {
    return Math.min(this.#resendAt, this.#timeoutAt);
  }

  /**
   * Tracks a new rumor that its receivers will confirm.
   *
   * @param isLarge Whether the rumor is offered before it is sent.
   */
  add(key: RumorKey, isLarge: boolean): void {
    this.#unconfirmed.add(key);
    if (isLarge) this.#largeKeys.add(key);
    if (this.#unconfirmed.size > MAX_UNCONFIRMED) {
      this.#forget(this.#unconfirmed.keys().next().value!);
    }
  }

  /** Records that another node has the rumor. */
  confirm(key: RumorKey, now: Millis): void {
    if (this.#forget(key)) this.extendTimeout(now);
  }

  /** Restarts the timeout, because a node has replied. */
  extendTimeout(now: Millis): void {
    if (this.#timeoutAt < Infinity) this.#timeoutAt = now + this.#timeoutMs;
  }

  /** Starts the flush, because the node is leaving. */
  startFlush(now: Millis): void {
    this.#timeoutAt = now + this.#timeoutMs;
    this.#resendAt = now;
  }

  /**
   * Returns what to do now: resend the rumors (`repeat`), leave (returned only once), or nothing.
   *
   * @param isAlone Whether the node knows no other member and has no contact.
   */
  nextAction(now: Millis, isAlone: boolean): "repeat" | "leave" | "nothing" {
    if (this.#timeoutAt === Infinity) return "nothing";
    if (this.#unconfirmed.size === 0 || isAlone) return this.#finishFlush();
    if (now >= this.#timeoutAt) {
      GOSSIP_COVERAGE_POINTS.leftUnconfirmed.hit();
      return this.#finishFlush();
    }
    if (now < this.#resendAt) return "nothing";
    this.#resendAt = now + RESEND_INTERVAL_MS;
    return "repeat";
  }

  /**
   * The flush timeout. It is longer with large rumors, because a node that has requested one stays
   * silent until its request times out.
   */
  get #timeoutMs(): Millis {
    return this.#largeKeys.size === 0 ? FLUSH_TIMEOUT_MS : REQUEST_TIMEOUT_MS + FLUSH_TIMEOUT_MS;
  }

  #forget(key: RumorKey): boolean {
    this.#largeKeys.delete(key);
    return this.#unconfirmed.delete(key);
  }

  #finishFlush(): "leave" {
    this.#timeoutAt = Infinity;
    this.#resendAt = Infinity;
    return "leave";
  }
}
