/**
 * Decides what happens to each datagram on one direction of a link, using only seeded random
 * numbers: no clock, no socket.
 *
 * The decisions, in this order, as netem makes them:
 *
 * 1. lost, with probability `lossRate`: no copy arrives;
 * 2. otherwise duplicated, with probability `duplicateRate`: two copies, each with its own delay;
 * 3. each copy's delay is uniform in `[delayMs - jitterMs, delayMs + jitterMs]`, at least 0;
 * 4. each copy is held back, with probability `reorderRate`, for an additional time uniform in `[0,
 *    holdBackMs]`. (netem does the opposite: it sends such a packet immediately, ahead of the
 *    others, which needs a delay to work, and makes a link faster than specified.)
 *
 * A parameter that is 0 draws no random number.
 *
 * ```ts
 * import { Random } from "../../base/random.ts";
 * import { LinkModel } from "./link_model.ts";
 * import { combineLinks, PERFECT_LINK } from "./link_spec.ts";
 *
 * const spec = combineLinks(PERFECT_LINK, { delayMs: 40, lossRate: 0.5 });
 * const model = new LinkModel(spec, new Random([42, 0, 1]));
 * const delays = model.next();
 * console.assert(delays.length === 0 || delays[0] === 40);
 * ```
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { checkLinkSpec, holdBackMs, type LinkSpec } from "./link_spec.ts";

const NO_COPIES: readonly Millis[] = Object.freeze([]);

/** Decides the loss, duplication and delay of successive datagrams from one process to another. */
export class LinkModel {
  readonly #spec: LinkSpec;
  readonly #random: Random;
  readonly #holdBackMs: Millis;
  #heldBackCount = 0;
  // Reused for each datagram, so that deciding allocates nothing.
  readonly #singleDelay: [Millis] = [0];
  readonly #duplicateDelays: [Millis, Millis] = [0, 0];

  /**
   * @param random A dedicated stream, so that a datagram's outcome depends only on its position
   * among those of its pair.
   * @throws {RangeError} if a parameter is out of range.
   */
  constructor(spec: LinkSpec, random: Random) {
    checkLinkSpec(spec);
    this.#spec = spec;
    this.#random = random;
    this.#holdBackMs = holdBackMs(spec);
  }

  /**
   * Decides the outcome of the next datagram.
   *
   * @returns The delays of the zero, one or two copies that arrive. The array is valid until the
   * next call.
   */
  next(): readonly Millis[] {
    const { lossRate, duplicateRate } = this.#spec;
    this.#heldBackCount = 0;
    if (this.#chance(lossRate)) return NO_COPIES;
    if (this.#chance(duplicateRate)) {
      this.#duplicateDelays[0] = this.#drawDelay();
      this.#duplicateDelays[1] = this.#drawDelay();
      return this.#duplicateDelays;
    }
    this.#singleDelay[0] = this.#drawDelay();
    return this.#singleDelay;
  }

  /** How many copies of the last datagram are held back, so that later datagrams overtake them. */
  get heldBackCount(): number {
    return this.#heldBackCount;
  }

  #drawDelay(): Millis {
    const { delayMs, jitterMs, reorderRate } = this.#spec;
    let delay = delayMs;
    if (jitterMs > 0) {
      delay = Math.max(0, this.#random.between(delayMs - jitterMs, delayMs + jitterMs));
    }
    if (this.#chance(reorderRate)) {
      this.#heldBackCount++;
      delay += this.#random.between(0, this.#holdBackMs);
    }
    return delay;
  }

  #chance(probability: number): boolean {
    return probability > 0 && this.#random.chance(probability);
  }
}
