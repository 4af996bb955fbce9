/**
 * Chooses which dead members to retry, since a partition may have healed or a node may have
 * restarted.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberTable } from "./member_table.ts";
import type { MemberRecord, NodeName } from "./messages.ts";

/** How many dead members to retry at a time, and the mean interval between retries. */
const RETRY_BATCH_SIZE = 3;
const RETRY_MS: Millis = 3000;

/** The last retry time of a member that has never been retried; sorts first. */
const NEVER: Millis = -1;

/** The batch size and interval for dead members that other nodes consider alive. */
const DISPUTED_BATCH_SIZE = 3;
const DISPUTED_RETRY_MS: Millis = 200;

export class DeadMemberRetries {
  readonly #table: MemberTable;
  readonly #random: Random;
  readonly #retryMs: Millis;
  /** The dead members that other nodes consider alive. */
  readonly #disputed = new Set<NodeName>();
  /** When each dead member was last retried. */
  #lastRetriedAt: ReadonlyMap<NodeName, Millis> = new Map();
  #nextRetryAt: Millis;
  #nextDisputedRetryAt: Millis = Infinity;

  /** @param retryMs The mean time between retries. */
  constructor(table: MemberTable, random: Random, now: Millis, retryMs = RETRY_MS) {
    this.#table = table;
    this.#retryMs = retryMs;
    this.#random = random;
    this.#nextRetryAt = now + this.#jitteredRetryMs();
  }

  /** When `takeDue` must be called next. */
  get deadline(): Millis {
    return Math.min(this.#nextRetryAt, this.#nextDisputedRetryAt);
  }

  /** Schedules an early retry of a dead member that another node considers alive. */
  dispute(name: NodeName, now: Millis): void {
    GOSSIP_COVERAGE_POINTS.deathDisputed.hit();
    this.#disputed.add(name);
    this.#nextDisputedRetryAt = Math.min(
      this.#nextDisputedRetryAt,
      now + this.#random.float() * DISPUTED_RETRY_MS,
    );
  }

  /** Returns the members to retry now. */
  takeDue(now: Millis): MemberRecord[] {
    const dueMembers: MemberRecord[] = [];
    if (now >= this.#nextDisputedRetryAt) dueMembers.push(...this.#takeDisputed(now));
    if (now >= this.#nextRetryAt) {
      this.#nextRetryAt = now + this.#jitteredRetryMs();
      dueMembers.push(...this.#takeLeastRecentlyRetried(now));
    }
    return dueMembers;
  }

  /**
   * Selects members in rotation, so that a restarted node is retried soon. Ties go to the member
   * that died most recently.
   */
  #takeLeastRecentlyRetried(now: Millis): MemberRecord[] {
    const { dead } = this.#table;
    const lastRetriedAt = new Map(
      dead.map(({ name }) => [name, this.#lastRetriedAt.get(name) ?? NEVER]),
    );
    const dueMembers = dead.toReversed()
      .sort((a, b) => lastRetriedAt.get(a.name)! - lastRetriedAt.get(b.name)!)
      .slice(0, RETRY_BATCH_SIZE);
    for (const { name } of dueMembers) lastRetriedAt.set(name, now);
    this.#lastRetriedAt = lastRetriedAt;
    return dueMembers;
  }

  #takeDisputed(now: Millis): MemberRecord[] {
    const dueMembers: MemberRecord[] = [];
    for (const name of this.#disputed) {
      if (dueMembers.length >= DISPUTED_BATCH_SIZE) break;
      this.#disputed.delete(name);
      const record = this.#table.get(name);
      if (record?.state === "dead") dueMembers.push(record);
    }
    this.#nextDisputedRetryAt = this.#disputed.size === 0 ? Infinity : now + DISPUTED_RETRY_MS;
    return dueMembers;
  }

  #jitteredRetryMs(): Millis {
    return this.#random.between(0.75, 1.25) * this.#retryMs;
  }
}
