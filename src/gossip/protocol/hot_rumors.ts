/**
 * Schedules a node's rumor mongering: new rumors are pushed immediately, and all hot rumors are
 * pushed in each round.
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
 * The maximum number of rumors sent to a partner per round. The newest are sent first. Older rumors
 * wait until the newer ones have cooled, or spread by anti-entropy.
 */
const MAX_BATCH_RUMORS = 200;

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
  readonly #maxBatchRumors: number;
  readonly #maxHotMs: Millis;
  /** The latest time at which each rumor may cool. */
  readonly #expiresAt = new Map<RumorKey, Millis>();
  /** The rumors that have arrived and haven't been pushed yet. */
  #unpushed: RumorKey[] = [];
  #nextPushAt: Millis = Infinity;
  #lastPushAt: Millis = -Infinity;
  #nextRoundAt: Millis;

  /** @param firstRoundAt The time of the first round; used only in `pull` and `push-pull` mode. */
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
    this.#maxBatchRumors = options.maxBatchRumors ?? MAX_BATCH_RUMORS;
    this.#maxHotMs = options.maxHotMs ?? MAX_HOT_MS;
    this.#nextRoundAt = this.pulls ? firstRoundAt : Infinity;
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
    return Math.min(this.#nextPushAt, this.#nextRoundAt);
  }

  /** The rumors to send to a partner now, in order of arrival. */
  get batch(): readonly RumorKey[] {
    return [...this.#mongering.hot].slice(-this.#maxBatchRumors);
  }

  /** Makes a new rumor hot. */
  learn(key: RumorKey, now: Millis): void {
    this.#mongering.learn(key);
    this.#expiresAt.set(key, this.#rules.losesInterest ? now + this.#maxHotMs : Infinity);
    if (!this.pushes) return;
    this.#unpushed.push(key);
    this.#nextPushAt = Math.min(this.#nextPushAt, Math.max(now, this.#lastPushAt + BATCH_DELAY_MS));
    this.#nextRoundAt = Math.min(this.#nextRoundAt, now + this.#options.intervalMs);
  }

  /** Returns and clears the rumors that haven't been pushed yet. */
  takeUnpushed(now: Millis): readonly RumorKey[] {
    const stillHotKeys = this.#unpushed.filter((key) => this.#mongering.isHot(key));
    this.#unpushed = [];
    this.#nextPushAt = Infinity;
    this.#lastPushAt = now;
    return stillHotKeys.slice(-this.#maxBatchRumors);
  }

  isPushDue(now: Millis): boolean {
    return now >= this.#nextPushAt;
  }

  isRoundDue(now: Millis): boolean {
    return now >= this.#nextRoundAt;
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
    this.#nextRoundAt = isIdle ? Infinity : now + this.#options.intervalMs;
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
