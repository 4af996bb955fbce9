/**
 * A few keys at a time, each replaced by a new one after some writes. So clients get in each other's
 * way, while the history of each key stays short enough to be judged, and to be read.
 *
 * @module
 */

import type { Random } from "../../../core/protocol/random.ts";

/** A key in use. */
export interface ActiveKey {
  readonly key: number;
  /** How many values were drawn for it. They count from 1, so each is written only once. */
  written: number;
}

/** The keys in use. */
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

  /** Draws one. */
  draw(): ActiveKey {
    const place = this.#random.below(this.#active.length);
    if (this.#active[place]!.written >= this.#writesMax) {
      this.#active[place] = { key: this.#count++, written: 0 };
    }
    return this.#active[place]!;
  }
}
