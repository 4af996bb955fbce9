/**
 * The checkers' model of the rumors that a process has seen. As in the protocol, once an origin's
 * sequence numbers have too many gaps, the rumors in the oldest gap are skipped and count as seen.
 */

import { findFirstTrue } from "../../base/binary_search.ts";
import { type HistoryRumorId, rumorKey } from "./gossip_history.ts";

export class SeenRumorsModel {
  readonly #maxRanges: number;
  readonly #seenKeys = new Set<string>();
  /** The sequence numbers seen from each process, ascending. */
  readonly #seqsByRun = new Map<number, number[]>();

  /** @param maxRanges The maximum number of ranges per origin. */
  constructor(maxRanges: number) {
    this.#maxRanges = maxRanges;
  }

  /** How many rumors were seen or skipped. */
  get size(): number {
    return this.#seenKeys.size;
  }

  /** Returns whether the rumor was seen or skipped. */
  has(key: string): boolean {
    return this.#seenKeys.has(key);
  }

  /** Returns whether all of a process's rumors from `first` to `last` were seen or skipped. */
  hasRange(run: number, first: number, last: number): boolean {
    const seqs = this.#seqsByRun.get(run) ?? [];
    const firstIndex = findFirstTrue(seqs.length, (i) => seqs[i]! >= first);
    return seqs[firstIndex + last - first] === last;
  }

  add(rumor: HistoryRumorId): void {
    const key = rumorKey(rumor);
    if (this.#seenKeys.has(key)) return;
    this.#seenKeys.add(key);
    const seqs = this.#seqsByRun.getOrInsertComputed(rumor.run, () => []);
    seqs.splice(findFirstTrue(seqs.length, (i) => seqs[i]! > rumor.seq), 0, rumor.seq);
    if (this.#maxRanges === Infinity) return;
    const gapIndexes = seqs.keys().filter((i) => i > 0 && seqs[i]! > seqs[i - 1]! + 1).toArray();
    if (gapIndexes.length < this.#maxRanges) return;
    const oldestGapIndex = gapIndexes[0]!;
    const seqBeforeGap = seqs[oldestGapIndex - 1]!;
    const seqAfterGap = seqs[oldestGapIndex]!;
    const skippedSeqs = Array.from(
      { length: seqAfterGap - seqBeforeGap - 1 },
      (_, i) => seqBeforeGap + 1 + i,
    );
    for (const seq of skippedSeqs) this.#seenKeys.add(rumorKey({ ...rumor, seq }));
    seqs.splice(oldestGapIndex, 0, ...skippedSeqs);
  }
}
