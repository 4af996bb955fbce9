/**
 * Infers the order of two writes to a register when only one of the two orders is serializable. If
 * write A's transaction must precede write B's transaction, or must precede a reader of B's value,
 * then B overwrote A. Each inferred order may force further orders.
 *
 * Tan et al. 2020, Cobra, call this pruning. Searching all remaining orders is an NP-complete
 * problem (Papadimitriou 1979).
 */

import type { Dependency } from "./dependencies.ts";
import type { Transactions, Write } from "./transactions.ts";

/** A value of a key, and the transactions that read it. */
export interface WriteWithReaders {
  readonly write: Write;
  readonly readers: readonly number[];
}

/**
 * The number of consecutive transactions that are analysed together. This limit keeps the running
 * time linear.
 */
const WINDOW_SIZE = 2048;
const WORDS_PER_BITSET = WINDOW_SIZE / 32;
const MAX_ROUNDS = 20;

const windowOf = (transaction: number) => Math.floor(transaction / WINDOW_SIZE);

/** Adds the dependencies that follow from the known ones, ignoring real time. */
export function inferForcedOrders(
  history: Transactions,
  versions: readonly WriteWithReaders[],
): void {
  const dependenciesByWindow = Map.groupBy(
    history.dependencies.filter(({ from, to, kind }) =>
      kind !== "time" && kind !== "survival" && windowOf(from) === windowOf(to)
    ),
    ({ from }) => windowOf(from),
  );
  for (
    const [window, windowVersions] of Map.groupBy(
      versions,
      ({ write }) => windowOf(write.transaction),
    )
  ) {
    const dependencies = dependenciesByWindow.get(window) ?? [];
    let undecidedPairs = [...Map.groupBy(windowVersions, ({ write }) => write.key).values()]
      .flatMap((keyVersions) =>
        keyVersions.flatMap((a) => keyVersions.flatMap((b) => a === b ? [] : [[a, b] as const]))
      );
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const precedes = transitiveClosure(dependencies, window);
      if (precedes === null) return; // One cycle is enough.
      const previousDependencyCount = history.dependencies.length;
      const previousUndecidedCount = undecidedPairs.length;
      undecidedPairs = undecidedPairs.filter(([earlier, { write, readers }]) => {
        const follower = [write.transaction, ...readers].find((transaction) =>
          precedes(earlier.write.transaction, transaction)
        );
        if (follower !== undefined) addForcedOrder(history, earlier, write, follower);
        return follower === undefined;
      });
      if (undecidedPairs.length === previousUndecidedCount) break;
      for (const added of history.dependencies.slice(previousDependencyCount)) {
        if (windowOf(added.from) === window) dependencies.push(added);
      }
    }
  }
}

/**
 * Records that `later` overwrote `earlier`.
 *
 * @param follower The transaction that wrote or read the later value, and follows the earlier
 * write.
 */
function addForcedOrder(
  history: Transactions,
  earlier: WriteWithReaders,
  later: Write,
  follower: number,
): void {
  const { write: { transaction, key, value }, readers } = earlier;
  const reason = `(other reads put the write of ${value} before the ${
    follower === later.transaction ? "write" : "read"
  } of ${later.value})`;
  const explainOverwrite = (a: string, b: string) =>
    `${b} replaced the ${value} of ${a} in key ${key} with ${later.value} ${reason}`;
  const explainRead = (a: string, b: string) =>
    `${a} read ${value} from key ${key}, which ${b} replaced with ${later.value} ${reason}`;
  history.addDependency(transaction, later.transaction, "forced", explainOverwrite);
  for (const reader of readers) {
    history.addDependency(reader, later.transaction, "forced", explainRead);
  }
}

/**
 * Computes the transitive closure within a window, as a predicate for whether one transaction must
 * precede another. Returns null if there is a cycle.
 */
function transitiveClosure(
  dependencies: readonly Dependency[],
  window: number,
): ((earlier: number, later: number) => boolean) | null {
  const incoming = Map.groupBy(dependencies, ({ to }) => to % WINDOW_SIZE);
  const pendingSuccessorCounts = new Uint32Array(WINDOW_SIZE);
  for (const { from } of dependencies) pendingSuccessorCounts[from % WINDOW_SIZE]!++;
  // Each transaction has a bit set of its successors. That set is complete once the sets of all the
  // transaction's direct successors are complete.
  const successorBits = new Uint32Array(WINDOW_SIZE * WORDS_PER_BITSET);
  const complete = [...pendingSuccessorCounts.keys()].filter((transaction) =>
    pendingSuccessorCounts[transaction] === 0
  );
  for (const to of complete) { // `complete` grows during the iteration.
    for (const dependency of incoming.get(to) ?? []) {
      const from = dependency.from % WINDOW_SIZE;
      for (let i = 0; i < WORDS_PER_BITSET; i++) {
        successorBits[from * WORDS_PER_BITSET + i]! |= successorBits[to * WORDS_PER_BITSET + i]!;
      }
      successorBits[from * WORDS_PER_BITSET + (to >>> 5)]! |= 1 << to;
      if (--pendingSuccessorCounts[from]! === 0) complete.push(from);
    }
  }
  if (complete.length < WINDOW_SIZE) return null;
  return (earlier, later) =>
    windowOf(later) === window &&
    (successorBits[earlier % WINDOW_SIZE * WORDS_PER_BITSET + (later % WINDOW_SIZE >>> 5)]! &
        1 << later) !== 0;
}
