/**
 * Atomic visibility: a transaction that sees one write of another also sees its other writes, or
 * later ones. Biswas and Enea 2019, On the Complexity of Checking Transactional Consistency.
 */

import type { Dependencies, VersionOrder } from "./dependencies.ts";
import { type Anomaly, describeRead, type Key, NOBODY, type Version } from "./indexed_history.ts";

/**
 * How many writes may be compared with reads: this many for each step of the history, plus a
 * constant. Only many long transactions on the same keys need more.
 */
const COMPARISONS_PER_STEP = 8;
const EXTRA_COMPARISONS = 100_000;

/** Infers the version orders that follow, and detects a read that misses a write entirely. */
export class AtomicReads {
  readonly orders: VersionOrder[] = [];
  readonly #dependencies: Dependencies;
  /** The final writes of long transactions, which would be slow to list for each reader. */
  readonly #longWriteSets = new Map<number, readonly Version[]>();
  #remainingComparisons: number;

  constructor(dependencies: Dependencies) {
    const { stepCount } = dependencies.history;
    this.#remainingComparisons = COMPARISONS_PER_STEP * stepCount + EXTRA_COMPARISONS;
    this.#dependencies = dependencies;
  }

  /** @param reads At most one version of each key. */
  add(reader: number, reads: readonly Version[]): Anomaly | null {
    const { history, rules } = this.#dependencies;
    if (reads.length < 2 || !rules.isAtomic || rules.isElle) return null;
    const readsByKey = new Map<Key, Version>(reads.map((version) => [version.key, version]));
    for (const [writer, seen] of new Map(reads.map((version) => [version.writer, version]))) {
      if (writer === NOBODY) continue;
      const writes = this.#finalWritesOf(writer);
      this.#remainingComparisons -= Math.min(writes.length, reads.length);
      if (this.#remainingComparisons < 0) {
        this.#dependencies.limit = "the search for fractured reads stopped at its limit";
        return null;
      }
      // Going through the smaller set keeps a long transaction cheap for the short ones.
      const candidates = writes.length <= reads.length
        ? writes
        : reads.flatMap(({ key }) => key.finalWriteOf(writer) ?? []);
      for (const earlier of candidates) {
        const later = readsByKey.get(earlier.key);
        if (later === undefined || later.writer === writer) continue;
        if (later !== later.key.initial) {
          this.orders.push({ earlier, later, reason: "atomic", first: writer, second: reader });
        } else if (rules.rwCycles === "none") { // Otherwise, this is a cycle with an `rw` edge.
          return history.createAnomaly(
            "A fractured read",
            (name) =>
              `${name(reader)} ${describeRead(seen)} but ${describeRead(later)}, although ` +
              `${name(writer)} wrote both`,
            ["atomic"],
          );
        }
      }
    }
    return null;
  }

  #finalWritesOf(writer: number): readonly Version[] {
    const { history } = this.#dependencies;
    return history.transactions[writer]!.steps.length < 16
      ? history.finalWritesOf(writer)
      : this.#longWriteSets.getOrInsertComputed(writer, () => history.finalWritesOf(writer));
  }
}
