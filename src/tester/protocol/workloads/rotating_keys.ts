/**
 * A small set of keys, each replaced by a new one after some writes. Clients therefore contend,
 * while each key's history stays short enough to check and to read.
 */

import type { Random } from "../../../base/random.ts";

export interface ActiveKey {
  readonly key: number;
  /**
   * How many values were drawn for the key. Values count up from 1, so each is written only once.
   */
  writeCount: number;
}

export class RotatingKeys {
  readonly #random: Random;
  readonly #maxWrites: number;
  readonly #activeKeys: ActiveKey[];
  #nextKey: number;

  constructor(random: Random, activeKeyCount: number, maxWrites: number) {
    this.#random = random;
    this.#maxWrites = maxWrites;
    this.#activeKeys = Array.from({ length: activeKeyCount }, (_, key) => ({ key, writeCount: 0 }));
    this.#nextKey = activeKeyCount;
  }

  /** Returns a random active key. */
  draw(): ActiveKey {
    const index = this.#random.below(this.#activeKeys.length);
    if (this.#activeKeys[index]!.writeCount >= this.#maxWrites) {
      this.#activeKeys[index] = { key: this.#nextKey++, writeCount: 0 };
    }
    return this.#activeKeys[index]!;
  }
}
