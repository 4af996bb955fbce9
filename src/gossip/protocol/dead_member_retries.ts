/**
 * Chooses which dead members to retry, since a partition may have healed or a node may have
 * restarted.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { MemberTable } from "./member_table.ts";
import type { MemberRecord, NodeName } from "./messages.ts";

/** How many dead members to retry at a time, and about how often. */
const RETRY_BATCH = 3;
const RETRY_MS: Millis = 3000;

/** The retry time of a member that has never been retried; sorts first. */
const NEVER: Millis = -1;

/** The batch size and interval for dead members that other nodes consider alive. */
const DISPUTED_BATCH = 3;
const DISPUTED_RETRY_MS: Millis = 200;

export class DeadMemberRetries {
  readonly #table: MemberTable;
  readonly #random: Random;
  readonly #retryMs: Millis;
  /** The dead members that other nodes consider alive. */
  readonly #disputed = new Set<NodeName>();
  /** When each dead member was last tried. */
  #triedAt: ReadonlyMap<NodeName, Millis> = new Map();
  #retryAt: Millis;
  #disputedRetryAt: Millis = Infinity;

  /** @param retryMs The mean time between retries. */
  constructor(table: MemberTable, random: Random, now: Millis, retryMs = RETRY_MS) {
    this.#table = table;
    this.#retryMs = retryMs;
    this.#random = random;
    this.#retryAt = now + this.#jitteredRetryMs();
  }

  /** When `takeDue` must be called next. */
  get deadline(): Millis {
    return Math.min(this.#retryAt, this.#disputedRetryAt);
  }

  /** Schedules an early retry of a dead member that another node considers alive. */
  dispute(name: NodeName, now: Millis): void {
    GOSSIP_COVERAGE_POINTS.deathDisputed.hit();
    this.#disputed.add(name);
    this.#disputedRetryAt = Math.min(
      this.#disputedRetryAt,
      now + this.#random.float() * DISPUTED_RETRY_MS,
    );
  }

  /** Returns the members to retry now. */
  takeDue(now: Millis): MemberRecord[] {
    const dueMembers: MemberRecord[] = [];
    if (now >= this.#disputedRetryAt) dueMembers.push(...this.#takeDisputed(now));
    if (now >= this.#retryAt) {
      this.#retryAt = now + this.#jitteredRetryMs();
      dueMembers.push(...this.#takeLongestUntried(now));
    }
    return dueMembers;
  }

  /**
   * Retries members in rotation, so that no returning node waits long. The most recently dead come
   * first.
   */
  #takeLongestUntried(now: Millis): MemberRecord[] {
    const { dead } = this.#table;
    const triedAt = new Map(dead.map(({ name }) => [name, this.#triedAt.get(name) ?? NEVER]));
    const dueMembers = dead.toReversed()
      .sort((a, b) => triedAt.get(a.name)! - triedAt.get(b.name)!)
      .slice(0, RETRY_BATCH);
    for (const { name } of dueMembers) triedAt.set(name, now);
    this.#triedAt = triedAt;
    return dueMembers;
  }

  #takeDisputed(now: Millis): MemberRecord[] {
    const dueMembers: MemberRecord[] = [];
    for (const name of this.#disputed) {
      if (dueMembers.length >= DISPUTED_BATCH) break;
      this.#disputed.delete(name);
      const record = this.#table.get(name);
      if (record?.state === "dead") dueMembers.push(record);
    }
    this.#disputedRetryAt = this.#disputed.size === 0 ? Infinity : now + DISPUTED_RETRY_MS;
    return dueMembers;
  }

  #jitteredRetryMs(): Millis {
    return this.#random.between(0.75, 1.25) * this.#retryMs;
  }
}
