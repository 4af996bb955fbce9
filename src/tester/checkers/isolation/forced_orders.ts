/**
 * Infers the order of two writes to a register where only one order can be serial. If write A's
 * transaction must precede write B's, or precede a reader of B's value, then B overwrote A. Each
 * inferred order may force further ones.
 *
 * Tan et al. 2020, Cobra, call this pruning. Trying all remaining orders would be NP-complete
 * (Papadimitriou 1979).
 */

import { formatAt } from "../finding.ts";
import type { Dependency } from "./dependencies.ts";
import type { Transactions, Write } from "./transactions.ts";

/** A value of a key, and the transactions that read it. */
export interface WriteWithReaders {
  readonly write: Write;
  readonly readers: readonly number[];
}

/**
 * The number of consecutive transactions that are analysed together, which keeps the time linear.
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
    let undecided = [...Map.groupBy(windowVersions, ({ write }) => write.key).values()]
      .flatMap((keyVersions) =>
        keyVersions.flatMap((a) => keyVersions.flatMap((b) => a === b ? [] : [[a, b] as const]))
      );
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const precedes = transitiveClosure(dependencies, window);
      if (precedes === null) return; // One cycle is enough.
      const previousLength = history.dependencies.length;
      const count = undecided.length;
      undecided = undecided.filter(([earlier, { write, readers }]) => {
        const follower = [write.transaction, ...readers].find((transaction) =>
          precedes(earlier.write.transaction, transaction)
        );
        if (follower !== undefined) addForcedOrder(history, earlier, write, follower);
        return follower === undefined;
      });
      if (undecided.length === count) break;
      for (const added of history.dependencies.slice(previousLength)) {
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
  const { node, requestedAt } = history.requests[follower]!;
  const reason = `(other reads put the write of ${value} before the ${
    follower === later.transaction ? "write" : "read"
  } of ${later.value} that n${node} was asked for ${formatAt(requestedAt)})`;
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
  const pendingSuccessors = new Uint32Array(WINDOW_SIZE);
  for (const { from } of dependencies) pendingSuccessors[from % WINDOW_SIZE]!++;
  // A bit set of successors for each transaction. A set is complete once the sets of all direct
  // successors are.
  const successorBits = new Uint32Array(WINDOW_SIZE * WORDS_PER_BITSET);
  const complete = [...pendingSuccessors.keys()].filter((transaction) =>
    pendingSuccessors[transaction] === 0
  );
  for (const to of complete) { // `complete` grows during the iteration.
    for (const dependency of incoming.get(to) ?? []) {
      const from = dependency.from % WINDOW_SIZE;
      for (let i = 0; i < WORDS_PER_BITSET; i++) {
        successorBits[from * WORDS_PER_BITSET + i]! |= successorBits[to * WORDS_PER_BITSET + i]!;
      }
      successorBits[from * WORDS_PER_BITSET + (to >>> 5)]! |= 1 << to;
      if (--pendingSuccessors[from]! === 0) complete.push(from);
    }
  }
  if (complete.length < WINDOW_SIZE) return null;
  return (earlier, later) =>
    windowOf(later) === window &&
    (successorBits[earlier % WINDOW_SIZE * WORDS_PER_BITSET + (later % WINDOW_SIZE >>> 5)]! &
        1 << later) !== 0;
}
