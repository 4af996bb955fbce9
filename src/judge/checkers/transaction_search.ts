/**
 * Searches for a linearization of transactions on several registers.
 *
 * As in `search.ts`, this is Wing and Gong's backtracking with Lowe's memoization. A transaction
 * that fits the current values is taken without a choice point if no remaining transaction that may
 * precede it touches a key that it writes: moving it to the front of a linearization then changes
 * nothing that the others observe. The same holds if nobody reads what it writes or overwrites.
 * A value isn't overwritten while remaining transactions must read
 * it and none writes it again.
 */

import { canonicalJson } from "../../base/json_text.ts";
import { Random } from "../../base/random.ts";
import { type Operation, stepsOf } from "../history/operation.ts";
import type { Budget, SearchResult } from "./search.ts";
import { type State, UNKNOWN } from "./state.ts";

/** A version is one value of one key. This one stands for a value that the first read decides. */
const UNKNOWN_VERSION = -1;

/** A transaction, reduced to the versions that it needs and the versions that it leaves. */
interface Effect {
  readonly operation: Operation;
  readonly reads: readonly number[];
  readonly writes: readonly number[];
  readonly keys: ReadonlySet<number>;
}

export function findTransactionLinearization(
  operations: readonly Operation[],
  initial: State,
  budget: Budget,
): SearchResult {
  budget.remaining -= operations.length;
  const versions = new Versions();
  const effects: Effect[] = [];
  for (const operation of operations) {
    if (operation.failed) continue;
    const effect = toEffect(operation, versions);
    if (effect === null) return false;
    effects.push(effect);
  }
  // An unanswered transaction is worth taking only if another reads what it wrote.
  const readVersions = new Set(effects.flatMap(({ reads }) => reads));
  const relevant = effects.filter(({ operation, writes }) =>
    operation.end < Infinity || writes.some((version) => readVersions.has(version))
  );
  relevant.sort((one, other) => one.operation.start - other.operation.start);
  const current = [...versions.keyIds.keys()].map((key) =>
    initial(key) === UNKNOWN ? UNKNOWN_VERSION : versions.idOf(key, initial(key))
  );
  return new TransactionSearch(relevant, versions.keys, current, budget).run();
}

/** Numbers the keys and their versions. */
class Versions {
  readonly keyIds = new Map<string, number>();
  /** The key of each version. */
  readonly keys: number[] = [];
  readonly #ids = new Map<string, number>();

  idOf(key: string, value: unknown): number {
    const keyId = this.keyIds.getOrInsert(key, this.keyIds.size);
    return this.#ids.getOrInsertComputed(
      `${keyId} ${canonicalJson(value)}`,
      () => this.keys.push(keyId) - 1,
    );
  }
}

/** Returns null if the transaction contradicts itself. */
function toEffect(operation: Operation, versions: Versions): Effect | null {
  const reads = new Map<number, number>();
  const writes = new Map<number, number>();
  for (const [kind, name, value] of stepsOf(operation)) {
    if (kind === "r" && operation.end === Infinity) continue;
    const version = versions.idOf(String(name), value);
    const key = versions.keys[version]!;
    if (kind !== "r") writes.set(key, version);
    else if ((writes.get(key) ?? reads.getOrInsert(key, version)) !== version) return null;
  }
  return {
    operation,
    reads: [...reads.values()],
    writes: [...writes.values()],
    keys: new Set([...reads.keys(), ...writes.keys()]),
  };
}

interface ChoicePoint {
  readonly takenCount: number;
  readonly highestIndex: number;
  /** The transactions that haven't been tried yet, the most promising last. */
  readonly options: number[];
}

class TransactionSearch {
  /** Sorted by start. Index `effects.length` is the sentinel of the list of remaining ones. */
  readonly #effects: readonly Effect[];
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #keyOf: readonly number[];
  /** Each key's current version. */
  readonly #current: number[];
  readonly #budget: Budget;
  /** For each version, the number of remaining transactions that write it, and that read it. */
  readonly #writerCounts: Int32Array;
  readonly #readerCounts: Int32Array;
  /** The number of remaining transactions with a response. */
  #requiredCount = 0;
  readonly #taken: number[] = [];
  #highestIndex = -1;
  /** The versions that the taken transactions replaced, in order. */
  readonly #undoLog: number[] = [];
  readonly #choices: ChoicePoint[] = [];
  readonly #visitedStates = new Set<string>();
  /**
   * A 64-bit Zobrist hash of the changes to `#current`, so that memoizing a state doesn't take time
   * proportional to the number of keys. Each version has two random words.
   */
  readonly #hash = new Int32Array(2);
  readonly #hashWords: Int32Array;

  constructor(
    effects: readonly Effect[],
    keyOf: readonly number[],
    current: number[],
    budget: Budget,
  ) {
    this.#effects = effects;
    this.#keyOf = keyOf;
    this.#current = current;
    this.#budget = budget;
    const size = effects.length + 1;
    this.#next = Int32Array.from({ length: size }, (_, i) => (i + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, i) => (i + size - 1) % size);
    this.#writerCounts = new Int32Array(keyOf.length);
    this.#readerCounts = new Int32Array(keyOf.length);
    for (const effect of effects) this.#updateCounts(effect, 1);
    const random = new Random(0);
    this.#hashWords = Int32Array.from({ length: 2 * keyOf.length }, () => random.below(2 ** 32));
  }

  run(): SearchResult {
    const isUnwritten = (version: number) =>
      this.#writerCounts[version] === 0 && !this.#isReadable(version);
    if (this.#effects.some(({ reads }) => reads.some(isUnwritten))) return false;
    while (this.#requiredCount > 0) {
      if (this.#budget.remaining < 0) return null;
      const options = this.#listOptions();
      if (options.length === 1) {
        this.#take(options[0]!);
        continue;
      }
      if (options.length > 1 && this.#visit()) {
        const takenCount = this.#taken.length;
        this.#choices.push({ takenCount, highestIndex: this.#highestIndex, options });
      }
      if (!this.#takeNextOption()) return false;
    }
    return this.#taken.map((index) => this.#effects[index]!.operation);
  }

  /** Returns the transactions to try next, the one that ends first last. */
  #listOptions(): number[] {
    const effects = this.#effects;
    const options: number[] = [];
    let firstEnd = Infinity;
    for (const index of this.#remainingIndices()) {
      const effect = effects[index]!;
      if (effect.operation.start > firstEnd) break;
      firstEnd = Math.min(firstEnd, effect.operation.end);
      if (!this.#fits(effect)) continue;
      if (this.#isIndependent(effect)) return [index];
      options.push(index);
    }
    const endOf = (index: number) => Math.min(effects[index]!.operation.end, Number.MAX_VALUE);
    return options.sort((one, other) => endOf(other) - endOf(one));
  }

  *#remainingIndices(): Generator<number> {
    const sentinel = this.#effects.length;
    for (let index = this.#next[sentinel]!; index !== sentinel; index = this.#next[index]!) {
      this.#budget.remaining--;
      yield index;
    }
  }

  #isReadable(version: number): boolean {
    const current = this.#current[this.#keyOf[version]!];
    return current === version || current === UNKNOWN_VERSION;
  }

  #fits(effect: Effect): boolean {
    const { reads, writes } = effect;
    return reads.every((version) => this.#isReadable(version)) && writes.every((version) => {
      const current = this.#current[this.#keyOf[version]!]!;
      if (current === version || current === UNKNOWN_VERSION) return true;
      return this.#countOtherReaders(current, effect) === 0 || this.#writerCounts[current]! > 0;
    });
  }

  /** Whether a transaction can be moved to the front of any linearization of the remaining ones. */
  #isIndependent(effect: Effect): boolean {
    const { operation, reads, writes } = effect;
    if (operation.end === Infinity) return false;
    const isUnknown = (version: number) => this.#current[this.#keyOf[version]!] === UNKNOWN_VERSION;
    if (reads.some(isUnknown)) return false;
    if (writes.every((version) => this.#isUnobservedWrite(version, effect))) return true;
    for (const index of this.#remainingIndices()) {
      const other = this.#effects[index]!;
      if (other.operation.start > operation.end) break;
      if (other === effect) continue;
      if (writes.some((version) => other.keys.has(this.#keyOf[version]!))) return false;
    }
    return true;
  }

  /** Whether no other remaining transaction reads a version, or the one that it replaces. */
  #isUnobservedWrite(version: number, writer: Effect): boolean {
    const current = this.#current[this.#keyOf[version]!]!;
    if (current === UNKNOWN_VERSION) return false;
    return this.#countOtherReaders(version, writer) + this.#countOtherReaders(current, writer) ===
      0;
  }

  #countOtherReaders(version: number, { reads }: Effect): number {
    return this.#readerCounts[version]! - (reads.includes(version) ? 1 : 0);
  }

  /** Records the current state, and returns whether it is new. */
  #visit(): boolean {
    const parts = [this.#hash[0], this.#hash[1], this.#highestIndex];
    for (const index of this.#remainingIndices()) {
      if (index > this.#highestIndex) break;
      parts.push(index);
    }
    const { size } = this.#visitedStates;
    return this.#visitedStates.add(parts.join()).size > size;
  }

  /** Backtracks to the last choice point, and takes its next option. */
  #takeNextOption(): boolean {
    const choice = this.#choices.at(-1);
    if (choice === undefined) return false;
    while (this.#taken.length > choice.takenCount) this.#undoLast();
    this.#highestIndex = choice.highestIndex;
    this.#take(choice.options.pop()!);
    if (choice.options.length === 0) this.#choices.pop();
    return true;
  }

  #take(index: number): void {
    const effect = this.#effects[index]!;
    for (const version of [...effect.reads, ...effect.writes]) {
      this.#undoLog.push(this.#replace(this.#keyOf[version]!, version));
    }
    this.#next[this.#previous[index]!] = this.#next[index]!;
    this.#previous[this.#next[index]!] = this.#previous[index]!;
    this.#updateCounts(effect, -1);
    this.#taken.push(index);
    this.#highestIndex = Math.max(this.#highestIndex, index);
  }

  #undoLast(): void {
    const index = this.#taken.pop()!;
    const effect = this.#effects[index]!;
    for (const version of [...effect.reads, ...effect.writes].reverse()) {
      this.#replace(this.#keyOf[version]!, this.#undoLog.pop()!);
    }
    this.#next[this.#previous[index]!] = index;
    this.#previous[this.#next[index]!] = index;
    this.#updateCounts(effect, 1);
  }

  /** Sets a key's version, and returns the previous one. */
  #replace(key: number, version: number): number {
    const previous = this.#current[key]!;
    this.#current[key] = version;
    this.#toggleInHash(previous);
    this.#toggleInHash(version);
    return previous;
  }

  #toggleInHash(version: number): void {
    if (version === UNKNOWN_VERSION) return;
    this.#hash[0]! ^= this.#hashWords[2 * version]!;
    this.#hash[1]! ^= this.#hashWords[2 * version + 1]!;
  }

  #updateCounts({ operation, reads, writes }: Effect, change: 1 | -1): void {
    for (const version of reads) this.#readerCounts[version]! += change;
    for (const version of writes) this.#writerCounts[version]! += change;
    if (operation.end < Infinity) this.#requiredCount += change;
  }
}
