/**
 * Infers the order of two writes to a register where only one order can be serial. If write A's
 * transaction must precede write B's, or precede a reader of B's value, then B overwrote A. Each
 * inferred order may force further ones.
 *
 * Tan et al. 2020, Cobra, call this pruning. Trying all remaining orders would be NP-complete
 * (Papadimitriou 1979).
 */

import { at } from "../finding.ts";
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
const WINDOW = 2048;
const WORDS = WINDOW / 32;
const ROUNDS_MAX = 20;

const windowOf = (transaction: number) => Math.floor(transaction / WINDOW);

/** Adds the dependencies that follow from the known ones, ignoring real time. */
export function forceOrders(history: Transactions, versions: readonly WriteWithReaders[]): void {
  const known = Map.groupBy(
    history.dependencies.filter(({ from, to, kind }) =>
      kind !== "time" && kind !== "survival" && windowOf(from) === windowOf(to)
    ),
    ({ from }) => windowOf(from),
  );
  for (const [window, windowVersions] of Map.groupBy(versions, ({ write }) => windowOf(write.by))) {
    const dependencies = known.get(window) ?? [];
    let undecided = [...Map.groupBy(windowVersions, ({ write }) => write.key).values()]
      .flatMap((same) =>
        same.flatMap((a) => same.flatMap((b) => a === b ? [] : [[a, b] as const]))
      );
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const precedes = transitiveClosure(dependencies, window);
      if (precedes === null) return; // One cycle is enough.
      const before = history.dependencies.length;
      const count = undecided.length;
      undecided = undecided.filter(([earlier, { write, readers }]) => {
        const follower = [write.by, ...readers].find((each) => precedes(earlier.write.by, each));
        if (follower !== undefined) addForcedOrder(history, earlier, write, follower);
        return follower === undefined;
      });
      if (undecided.length === count) break;
      for (const added of history.dependencies.slice(before)) {
        if (windowOf(added.from) === window) dependencies.push(added);
      }
    }
  }
}

/**
 * @param follower The transaction that wrote or read the later value, and follows the earlier
 * write.
 */
function addForcedOrder(
  history: Transactions,
  earlier: WriteWithReaders,
  later: Write,
  follower: number,
): void {
  const { write: { by, key, value }, readers } = earlier;
  const { node, requestedAt } = history.requests[follower]!;
  const reason = `(other reads put the write of ${value} before the ${
    follower === later.by ? "write" : "read"
  } of ${later.value} that n${node} was asked for ${at(requestedAt)})`;
  const replaced = (a: string, b: string) =>
    `${b} replaced the ${value} of ${a} in key ${key} with ${later.value} ${reason}`;
  const read = (a: string, b: string) =>
    `${a} read ${value} from key ${key}, which ${b} replaced with ${later.value} ${reason}`;
  history.addDependency(by, later.by, "forced", replaced);
  for (const reader of readers) history.addDependency(reader, later.by, "forced", read);
}

/**
 * Computes the transitive closure within a window, as a predicate for whether one transaction must
 * precede another. Returns null if there is a cycle.
 */
function transitiveClosure(
  dependencies: readonly Dependency[],
  window: number,
): ((earlier: number, later: number) => boolean) | null {
  const incoming = Map.groupBy(dependencies, ({ to }) => to % WINDOW);
  const waiting = new Uint32Array(WINDOW);
  for (const { from } of dependencies) waiting[from % WINDOW]!++;
  // A bit set of successors for each transaction. It is complete once those of its direct
  // successors are.
  const bits = new Uint32Array(WINDOW * WORDS);
  const complete = [...waiting.keys()].filter((each) => waiting[each] === 0);
  for (const to of complete) { // `complete` grows during the iteration.
    for (const dependency of incoming.get(to) ?? []) {
      const from = dependency.from % WINDOW;
      for (let i = 0; i < WORDS; i++) bits[from * WORDS + i]! |= bits[to * WORDS + i]!;
      bits[from * WORDS + (to >>> 5)]! |= 1 << to;
      if (--waiting[from]! === 0) complete.push(from);
    }
  }
  if (complete.length < WINDOW) return null;
  return (earlier, later) =>
    windowOf(later) === window &&
    (bits[earlier % WINDOW * WORDS + (later % WINDOW >>> 5)]! & 1 << later) !== 0;
}
