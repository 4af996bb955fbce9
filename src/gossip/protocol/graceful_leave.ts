/**
 * Graceful leave. A node first repeats those of its own rumors that no other node has confirmed.
 * Then it announces its departure to several members, and exits when they have acknowledged it or
 * after a few attempts.
 */

import type { Millis } from "../../base/process.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberTable } from "./member_table.ts";
import type { MemberRecord, NodeName } from "./messages.ts";
import { REQUEST_TIMEOUT_MS } from "./rumor_packer.ts";
import type { RumorKey } from "./rumor_store.ts";

/** How many members must acknowledge the departure. They spread it to the others. */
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

  /** Records a member's acknowledgement. */
  acknowledged(name: NodeName): void {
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
 * A leaving node repeats its unconfirmed rumors until no node has answered for this time, or longer
 * if one of them is large.
 */
const FLUSH_TIMEOUT_MS: Millis = 2000;
const REPEAT_INTERVAL_MS: Millis = 200;
const MAX_BATCH = 500;

/** How often a leaving node repeats a rumor if no node answers. */
export const REPEATS_ON_LEAVING: number = 1 +
  (REQUEST_TIMEOUT_MS + FLUSH_TIMEOUT_MS) / REPEAT_INTERVAL_MS;

/** The maximum number of rumors tracked. The latest are kept. */
const MAX_UNCONFIRMED = 100_000;

/**
 * A node's own rumors that no other node has confirmed. A leaving node repeats them until they are
 * confirmed.
 */
export class UnconfirmedRumors {
  /** In order of creation. */
  readonly #unconfirmed = new Set<RumorKey>();
  /** The large ones, which are only sent on request. */
  readonly #largeKeys = new Set<RumorKey>();
  #timeoutAt: Millis = Infinity;
  #repeatAt: Millis = Infinity;

  get count(): number {
    return this.#unconfirmed.size;
  }

  /**
   * Returns the next batch to repeat: the unconfirmed rumors that are still stored, oldest first.
   */
  nextBatch(isStored: (key: RumorKey) => boolean): readonly RumorKey[] {
    return [...this.#unconfirmed.values().filter(isStored).take(MAX_BATCH)];
  }

  /** The next repetition or the timeout; Infinity unless the node is flushing. */
  get deadline(): Millis {
    return Math.min(this.#repeatAt, this.#timeoutAt);
  }

  /**
   * Tracks a new rumor that other nodes will answer.
   *
   * @param isLarge Whether it is offered first.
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

  /** Restarts the timeout, because a node is answering. */
  extendTimeout(now: Millis): void {
    if (this.#timeoutAt < Infinity) this.#timeoutAt = now + this.#timeoutMs;
  }

  /** Starts the flush, because the node is leaving. */
  startFlush(now: Millis): void {
    this.#timeoutAt = now + this.#timeoutMs;
    this.#repeatAt = now;
  }

  /**
   * Returns what to do now: repeat the rumors, leave (returned once), or nothing.
   *
   * @param isAlone Whether the node has no other member and no contact.
   */
  nextAction(now: Millis, isAlone: boolean): "repeat" | "leave" | "nothing" {
    if (this.#timeoutAt === Infinity) return "nothing";
    if (this.#unconfirmed.size === 0 || isAlone) return this.#finishFlush();
    if (now >= this.#timeoutAt) {
      GOSSIP_COVERAGE_POINTS.leftUnconfirmed.hit();
      return this.#finishFlush();
    }
    if (now < this.#repeatAt) return "nothing";
    this.#repeatAt = now + REPEAT_INTERVAL_MS;
    return "repeat";
  }

  /** A node that has requested a large rumor stays silent until its request times out. */
  get #timeoutMs(): Millis {
    return this.#largeKeys.size === 0 ? FLUSH_TIMEOUT_MS : REQUEST_TIMEOUT_MS + FLUSH_TIMEOUT_MS;
  }

  #forget(key: RumorKey): boolean {
    this.#largeKeys.delete(key);
    return this.#unconfirmed.delete(key);
  }

  #finishFlush(): "leave" {
    this.#timeoutAt = Infinity;
    this.#repeatAt = Infinity;
    return "leave";
  }
}
