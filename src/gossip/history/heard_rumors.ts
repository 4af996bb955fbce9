/**
 * What a process has heard, and what counts as heard: of too many gaps in what one process said, the
 * oldest is given up.
 *
 * @module
 */

import { rumorKey, type SaidRumor } from "./gossip_history.ts";

/** The rumors of one listener. */
export class HeardRumors {
  readonly #maxPieces: number;
  readonly #had = new Set<string>();
  /** The numbers heard of each process, in ascending order; empty if gaps have no limit. */
  readonly #numbers = new Map<number, number[]>();

  /** @param maxPieces The most gapless ranges to tell apart. */
  constructor(maxPieces: number) {
    this.#maxPieces = maxPieces;
  }

  /** How many were heard, or given up. */
  get size(): number {
    return this.#had.size;
  }

  /** Whether it was heard, or given up. */
  has(key: string): boolean {
    return this.#had.has(key);
  }

  /** It is heard. */
  add(rumor: SaidRumor): void {
    this.#had.add(rumorKey(rumor));
    if (this.#maxPieces === Infinity) return;
    const numbers = this.#numbers.getOrInsertComputed(rumor.run, () => []);
    const next = numbers.findIndex((number) => number > rumor.seq);
    numbers.splice(next === -1 ? numbers.length : next, 0, rumor.seq);
    const gaps = numbers.keys().filter((i) => i > 0 && numbers[i]! > numbers[i - 1]! + 1).toArray();
    if (gaps.length < this.#maxPieces) return;
    const oldest = gaps[0]!;
    const before = numbers[oldest - 1]!;
const after = numbers[oldest]!;
    const missed = Array.from({ length: after - before - 1 }, (_, i) => before + 1 + i);
    for (const seq of missed) this.#had.add(rumorKey({ ...rumor, seq }));
    numbers.splice(oldest, 0, ...missed);
  }
}
