/**
 * The checkers' model of the rumors that a process has seen. As in the protocol, the oldest gap
 * counts as seen once an origin has too many gaps.
 */

import { rumorKey, type SaidRumor } from "./gossip_history.ts";

export class HeardRumors {
  readonly #maxRanges: number;
  readonly #seen = new Set<string>();
  /** The sequence numbers seen from each process, ascending; empty if gaps are unlimited. */
  readonly #numbers = new Map<number, number[]>();

  /** @param maxRanges The maximum number of ranges per origin. */
  constructor(maxRanges: number) {
    this.#maxRanges = maxRanges;
  }

  /** How many rumors were seen or skipped. */
  get size(): number {
    return this.#seen.size;
  }

  /** Returns whether the rumor was seen or skipped. */
  has(key: string): boolean {
    return this.#seen.has(key);
  }

  add(rumor: SaidRumor): void {
    this.#seen.add(rumorKey(rumor));
    if (this.#maxRanges === Infinity) return;
    const numbers = this.#numbers.getOrInsertComputed(rumor.run, () => []);
    const next = numbers.findIndex((number) => number > rumor.seq);
    numbers.splice(next === -1 ? numbers.length : next, 0, rumor.seq);
    const gaps = numbers.keys().filter((i) => i > 0 && numbers[i]! > numbers[i - 1]! + 1).toArray();
    if (gaps.length < this.#maxRanges) return;
    const oldest = gaps[0]!;
    const before = numbers[oldest - 1]!;
    const after = numbers[oldest]!;
    const skipped = Array.from({ length: after - before - 1 }, (_, i) => before + 1 + i);
    for (const seq of skipped) this.#seen.add(rumorKey({ ...rumor, seq }));
    numbers.splice(oldest, 0, ...skipped);
  }
}
