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
  written: number;
}

export class RotatingKeys {
  readonly #random: Random;
  readonly #writesMax: number;
  readonly #active: ActiveKey[];
  #count: number;

  constructor(random: Random, active: number, writesMax: number) {
    this.#random = random;
    this.#writesMax = writesMax;
    this.#active = Array.from({ length: active }, (_, key) => ({ key, written: 0 }));
    this.#count = active;
  }

  /** Returns a random active key. */
  draw(): ActiveKey {
    const index = this.#random.below(this.#active.length);
    if (this.#active[index]!.written >= this.#writesMax) {
      this.#active[index] = { key: this.#count++, written: 0 };
    }
    return this.#active[index]!;
  }
}
