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

/** Earlier than any time. */
const NEVER: Millis = -1;

/** The same limits for members that other nodes consider alive. */
const DISPUTED_BATCH = 3;
const DISPUTED_MS: Millis = 200;

export class LostMembers {
  readonly #table: MemberTable;
  readonly #random: Random;
  readonly #retryMs: Millis;
  /** The dead members that other nodes consider alive. */
  readonly #disputed = new Set<NodeName>();
  /** When each dead member was last tried. */
  #triedAt: ReadonlyMap<NodeName, Millis> = new Map();
  #retryAt: Millis;
  #disputedAt: Millis = Infinity;

  /** @param retryMs The mean time between retries. */
  constructor(table: MemberTable, random: Random, now: Millis, retryMs = RETRY_MS) {
    this.#table = table;
    this.#retryMs = retryMs;
    this.#random = random;
    this.#retryAt = now + this.#jitteredRetryMs();
  }

  /** When `take` must be called next. */
  get deadline(): Millis {
    return Math.min(this.#retryAt, this.#disputedAt);
  }

  /** Schedules an early retry of a dead member that another node considers alive. */
  dispute(name: NodeName, now: Millis): void {
    GOSSIP_COVERAGE_POINTS.disputed.hit();
    this.#disputed.add(name);
    this.#disputedAt = Math.min(this.#disputedAt, now + this.#random.float() * DISPUTED_MS);
  }

  /** Returns the members to retry now. */
  take(now: Millis): MemberRecord[] {
    const due: MemberRecord[] = [];
    if (now >= this.#disputedAt) due.push(...this.#takeDisputed(now));
    if (now >= this.#retryAt) {
      this.#retryAt = now + this.#jitteredRetryMs();
      due.push(...this.#takeLongestUntried(now));
    }
    return due;
  }

  /**
   * Retries members in rotation, so that no returning node waits long. The most recently dead come
   * first.
   */
  #takeLongestUntried(now: Millis): MemberRecord[] {
    const { dead } = this.#table;
    const triedAt = new Map(dead.map(({ name }) => [name, this.#triedAt.get(name) ?? NEVER]));
    const due = dead.toReversed()
      .sort((a, b) => triedAt.get(a.name)! - triedAt.get(b.name)!)
      .slice(0, RETRY_BATCH);
    for (const { name } of due) triedAt.set(name, now);
    this.#triedAt = triedAt;
    return due;
  }

  #takeDisputed(now: Millis): MemberRecord[] {
    const due: MemberRecord[] = [];
    for (const name of this.#disputed) {
      if (due.length >= DISPUTED_BATCH) break;
      this.#disputed.delete(name);
      const record = this.#table.get(name);
      if (record?.state === "dead") due.push(record);
    }
    this.#disputedAt = this.#disputed.size === 0 ? Infinity : now + DISPUTED_MS;
    return due;
  }

  #jitteredRetryMs(): Millis {
    return this.#random.between(0.75, 1.25) * this.#retryMs;
  }
}
