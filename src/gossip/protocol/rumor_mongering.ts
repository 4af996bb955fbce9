/**
 * Rumor mongering (Demers et al., Epidemic Algorithms for Replicated Database Maintenance, 1987,
 * section 1.4): which rumors a node spreads, and when it loses interest in them.
 *
 * ```text
 * on a new rumor r:      r is hot; count[r] := 0
 * in each round:         choose random partners; push the hot rumors to them, or pull theirs
 * on receipt of r:       tell the sender whether r was known (feedback)
 * on feedback for r:     if r was known, count a contact; otherwise count[r] := 0
 * to count a contact:    count[r] := count[r] + 1; r cools if count[r] = k (counter),
 *                        or with probability 1/k (coin)
 * ```
 *
 * In blind mode there is no feedback, and every send counts. A rumor that has cooled is never sent
 * again, so it can die out before it has reached every node; anti-entropy (`anti_entropy.ts`)
 * repairs that. With a larger `k`, a rumor misses fewer nodes but causes more traffic.
 *
 * This class keeps the counts. `rumor_spreader.ts` runs the rounds and sends the messages.
 *
 * ```ts
 * import { Random } from "../../base/random.ts";
 * import { RumorMongering } from "./rumor_mongering.ts";
 *
 * const options = { mode: "push", reaction: "feedback", stop: "counter", k: 2 } as const;
 * const mongering = new RumorMongering<string>(options, new Random(1));
 * mongering.learn("the bridge is closed");
 * mongering.recordFeedback("the bridge is closed", true);
 * mongering.recordFeedback("the bridge is closed", false); // It was new: the count restarts.
 * mongering.recordFeedback("the bridge is closed", true);
 * console.assert(mongering.isHot("the bridge is closed"));
 * mongering.recordFeedback("the bridge is closed", true);
 * console.assert(mongering.isIdle);
 * ```
 */

import type { Random } from "../../base/random.ts";
import type { MongeringOptions } from "./gossip_options.ts";

const NO_RUMORS: ReadonlyMap<never, number> = new Map<never, number>();

/**
 * One node's hot rumors. Rumors are compared like the keys of a `Map`.
 *
 * Rumors that have cooled are forgotten, so callers must call `learn` only once per rumor.
 */
export class RumorMongering<Rumor> {
  readonly #options: MongeringOptions;
  readonly #random: Random;
  /**
   * For each hot rumor, the number of consecutive contacts that counted towards stopping. Null
   * while no rumor is hot, so that the many idle nodes of a simulation use little memory.
   */
  #contactCounts: Map<Rumor, number> | null = null;

  /** @throws {RangeError} If `k` is not a positive integer. */
  constructor(options: MongeringOptions, random: Random) {
    if (!(Number.isSafeInteger(options.k) && options.k >= 1)) {
      throw new RangeError(`k must be a positive integer, got ${options.k}`);
    }
    this.#options = options;
    this.#random = random;
  }

  /** Whether no rumor is hot. */
  get isIdle(): boolean {
    return this.#contactCounts === null;
  }

  /** The hot rumors, oldest first. A rumor that cools during the iteration is skipped. */
  get hot(): Iterable<Rumor> {
    return (this.#contactCounts ?? NO_RUMORS).keys();
  }

  isHot(rumor: Rumor): boolean {
    return this.#contactCounts !== null && this.#contactCounts.has(rumor);
  }

  /** Makes a new rumor hot. Does nothing if it is hot already. */
  learn(rumor: Rumor): void {
    this.#contactCounts ??= new Map();
    if (!this.#contactCounts.has(rumor)) this.#contactCounts.set(rumor, 0);
  }

  /** Records that the rumor was sent to one partner. This only counts in blind mode. */
  recordSent(rumor: Rumor): void {
    if (this.#options.reaction === "blind") this.#countContact(rumor);
  }

  /**
   * Records a partner's feedback, which is ignored in blind mode. The count restarts if the rumor
   * was new to the partner.
   */
  recordFeedback(rumor: Rumor, wasKnown: boolean): void {
    if (this.#options.reaction !== "feedback") return;
    if (wasKnown) this.#countContact(rumor);
    else if (this.isHot(rumor)) this.#contactCounts!.set(rumor, 0);
  }

  /** Stops spreading the rumor, regardless of its contact count. */
  forget(rumor: Rumor): void {
    if (this.#contactCounts === null) return;
    this.#contactCounts.delete(rumor);
    if (this.#contactCounts.size === 0) this.#contactCounts = null;
  }

  /** Counts a contact towards stopping. Feedback may arrive after the rumor has cooled. */
  #countContact(rumor: Rumor): void {
    const previousCount = this.#contactCounts?.get(rumor);
    if (previousCount === undefined) return;
    const count = previousCount + 1;
    if (this.#shouldStop(count)) this.forget(rumor);
    else this.#contactCounts!.set(rumor, count);
  }

  #shouldStop(count: number): boolean {
    const { stop, k } = this.#options;
    return stop === "counter" ? count >= k : this.#random.below(k) === 0;
  }
}
