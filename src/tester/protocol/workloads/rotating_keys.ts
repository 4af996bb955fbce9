/**
 * A small set of keys, each replaced by a new one after some writes. Clients therefore contend,
 * while each key's history stays short enough to check and to read.
 */

import type { Random } from "../../../base/random.ts";
import type { Rules } from "../messages.ts";

export interface ActiveKey {
  readonly key: number;
  /**
   * How many values were drawn for the key. Values count up from 1, so each is written only once.
   */
  writeCount: number;
}

export interface KeyLimits {
  /** How many keys are in use at a time. */
  readonly keyCount: number;
  /** How many times a key is written before a new key replaces it. */
  readonly writesPerKey: number;
  /** Whether each key is drawn half as often as the one before it. Otherwise all are equal. */
  readonly isSkewed?: boolean;
}

/** The settings that override the key limits of `kafka` and of transactions. */
export interface KeySettings {
  readonly rules?: Rules | undefined;
  readonly keyCount?: number | undefined;
  readonly writesPerKey?: number | undefined;
}

const MAELSTROM_LIMITS: KeyLimits = { keyCount: 10, writesPerKey: 16, isSkewed: true };

/** Applies the settings to a workload's own limits or, under Maelstrom's rules, to Maelstrom's. */
export function resolveKeyLimits(settings: KeySettings, own: KeyLimits): KeyLimits {
  const defaults = settings.rules === "maelstrom" ? MAELSTROM_LIMITS : own;
  const { keyCount = defaults.keyCount, writesPerKey = defaults.writesPerKey } = settings;
  return { ...defaults, keyCount, writesPerKey };
}

export class RotatingKeys {
  readonly #random: Random;
  readonly #limits: KeyLimits;
  readonly #activeKeys: ActiveKey[];
  #nextKey: number;

  constructor(random: Random, limits: KeyLimits) {
    this.#random = random;
    this.#limits = limits;
    this.#activeKeys = Array.from(
      { length: limits.keyCount },
      (_, key) => ({ key, writeCount: 0 }),
    );
    this.#nextKey = limits.keyCount;
  }

  /** Returns a random active key. */
  draw(): ActiveKey {
    const index = this.#drawIndex();
    if (this.#activeKeys[index]!.writeCount >= this.#limits.writesPerKey) {
      this.#activeKeys[index] = { key: this.#nextKey++, writeCount: 0 };
    }
    return this.#activeKeys[index]!;
  }

  #drawIndex(): number {
    const { keyCount, isSkewed } = this.#limits;
    if (!isSkewed) return this.#random.below(keyCount);
    let index = 0;
    while (this.#random.chance(1 / 2)) index++;
    return index % keyCount;
  }
}
