/**
 * Schedules a node's rumor mongering: new rumors are pushed immediately, and all hot ones in each
 * round.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { GossipRules, MongeringOptions, NodeLimits } from "./gossip_options.ts";
import { RumorMongering } from "./rumor_mongering.ts";
import type { RumorKey } from "./rumor_store.ts";

/** The minimum time between pushes of new rumors. Rumors that arrive within it are batched. */
const BATCH_DELAY_MS: Millis = 10;

/** The maximum time for which a rumor stays hot, in case the feedback is lost. */
const MAX_HOT_MS: Millis = 60_000;

/**
 * The maximum number of rumors sent to a partner per round, newest preferred. The others are sent
 * when these have cooled, or spread by anti-entropy.
 */
const MAX_BATCH = 200;

export interface HotRumorsOptions
  extends MongeringOptions, Pick<NodeLimits, "maxBatchRumors" | "maxHotMs"> {
  /** The time between rounds. */
  readonly intervalMs: Millis;
}

export class HotRumors {
  readonly #options: HotRumorsOptions;
  readonly #rules: GossipRules;
  readonly #mongering: RumorMongering<RumorKey>;
  readonly #onAllCooled: () => void;
  readonly #maxBatch: number;
  readonly #maxHotMs: Millis;
  /** The time at which each rumor cools, at the latest. */
  readonly #expiresAt = new Map<RumorKey, Millis>();
  /** The rumors that have arrived and haven't been pushed yet. */
  #unpushed: RumorKey[] = [];
  #pushAt: Millis = Infinity;
  #lastPushAt: Millis = -Infinity;
  #roundAt: Millis;

  /** @param firstRoundAt The time of the first round, in the modes that pull. */
  constructor(
    options: HotRumorsOptions,
    rules: GossipRules,
    random: Random,
    firstRoundAt: Millis,
    onAllCooled: () => void,
  ) {
    this.#options = options;
    this.#rules = rules;
    this.#mongering = new RumorMongering<RumorKey>(options, random, rules);
    this.#onAllCooled = onAllCooled;
    this.#maxBatch = options.maxBatchRumors ?? MAX_BATCH;
    this.#maxHotMs = options.maxHotMs ?? MAX_HOT_MS;
    this.#roundAt = this.pulls ? firstRoundAt : Infinity;
  }

  get pulls(): boolean {
    return this.#options.mode !== "push";
  }

  get pushes(): boolean {
    return this.#options.mode !== "pull";
  }

  get count(): number {
    return this.#expiresAt.size;
  }

  /** When the next push or round is due; Infinity if never. */
  get deadline(): Millis {
    return Math.min(this.#pushAt, this.#roundAt);
  }

  /** The rumors to send to a partner now, in order of arrival. */
  get batch(): readonly RumorKey[] {
    return [...this.#mongering.hot].slice(-this.#maxBatch);
  }

  /** Makes a new rumor hot. */
  learn(key: RumorKey, now: Millis): void {
    this.#mongering.learn(key);
    this.#expiresAt.set(key, this.#rules.losesInterest ? now + this.#maxHotMs : Infinity);
    if (!this.pushes) return;
    this.#unpushed.push(key);
    this.#pushAt = Math.min(this.#pushAt, Math.max(now, this.#lastPushAt + BATCH_DELAY_MS));
    this.#roundAt = Math.min(this.#roundAt, now + this.#options.intervalMs);
  }

  /** Returns and clears the rumors that haven't been pushed yet. */
  takeFresh(now: Millis): readonly RumorKey[] {
    const fresh = this.#unpushed.filter((key) => this.#mongering.isHot(key));
    this.#unpushed = [];
    this.#pushAt = Infinity;
    this.#lastPushAt = now;
    return fresh.slice(-this.#maxBatch);
  }

  isFreshDue(now: Millis): boolean {
    return now >= this.#pushAt;
  }

  isRoundDue(now: Millis): boolean {
    return now >= this.#roundAt;
  }

  /** Starts a round by cooling the rumors that have been hot for too long. */
  startRound(now: Millis): void {
    for (const [key, expiresAt] of this.#expiresAt) {
      if (now < expiresAt) continue;
      GOSSIP_COVERAGE_POINTS.hotTooLong.hit();
      this.forget(key);
    }
  }

  /** Schedules the next round. */
  endRound(now: Millis): void {
    const isIdle = !this.pulls && this.#mongering.isIdle;
    this.#roundAt = isIdle ? Infinity : now + this.#options.intervalMs;
  }

  /** Records that the rumor was sent to one partner. */
  recordSent(key: RumorKey): void {
    this.#mongering.recordSent(key);
    this.#coolIfDone(key);
  }

  /** Records a partner's feedback. */
  recordFeedback(key: RumorKey, wasKnown: boolean): void {
    this.#mongering.recordFeedback(key, wasKnown);
    this.#coolIfDone(key);
  }

  /** Stops spreading the rumor. */
  forget(key: RumorKey): void {
    this.#mongering.forget(key);
    this.#coolIfDone(key);
  }

  #coolIfDone(key: RumorKey): void {
    if (this.#mongering.isHot(key) || !this.#expiresAt.delete(key)) return;
    if (this.#mongering.isIdle) this.#onAllCooled();
  }
}
