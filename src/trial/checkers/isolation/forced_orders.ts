/**
 * Infers the order of two writes to a register where only one order can be serial: if the one's
 * transaction must come before the other's, or before somebody who read the other's value, it was
 * overwritten by that. Each such order may force further ones.
 *
 * Tan et al. 2020, Cobra, calls this pruning. To try all orders that are left would be NP-complete
 * (Papadimitriou 1979).
 *
 * @module
 */

import { at } from "../finding.ts";
import type { Dependency } from "./dependencies.ts";
import type { Transactions, Write } from "./transactions.ts";

/** A value of a key, and who has read it. */
export interface ReadWrite {
  readonly write: Write;
  readonly readers: readonly number[];
}

/** So many transactions in a row are looked at together, which keeps the time linear. */
const WINDOW = 2048;
const WORDS = WINDOW / 32;
const ROUNDS_MAX = 20;

const windowOf = (transaction: number) => Math.floor(transaction / WINDOW);

/** Adds the dependencies that follow from those without real time. */
export function forceOrders(all: Transactions, versions: readonly ReadWrite[]): void {
  const known = Map.groupBy(
    all.dependencies.filter(({ from, to, kind }) =>
      kind !== "time" && kind !== "survival" && windowOf(from) === windowOf(to)
    ),
    ({ from }) => windowOf(from),
  );
  for (const [window, own] of Map.groupBy(versions, ({ write }) => windowOf(write.by))) {
    const dependencies = known.get(window) ?? [];
    let open = [...Map.groupBy(own, ({ write }) => write.key).values()]
      .flatMap((same) =>
        same.flatMap((a) => same.flatMap((b) => a === b ? [] : [[a, b] as const]))
      );
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const precedes = closureOf(dependencies, window);
      if (precedes === null) return; // One cycle is enough.
      const before = all.dependencies.length;
      const count = open.length;
      open = open.filter(([earlier, { write, readers }]) => {
        const behind = [write.by, ...readers].find((each) => precedes(earlier.write.by, each));
        if (behind !== undefined) order(all, earlier, write, behind);
        return behind === undefined;
      });
      if (open.length === count) break;
      for (const added of all.dependencies.slice(before)) {
        if (windowOf(added.from) === window) dependencies.push(added);
      }
    }
  }
}

/** @param behind The transaction that wrote or read the later value, and follows the earlier write. */
function order(all: Transactions, earlier: ReadWrite, later: Write, behind: number): void {
  const { write: { by, key, value }, readers } = earlier;
  const { node, askedAt } = all.requests[behind]!;
  const since = `(other reads put the write of ${value} before the ${
    behind === later.by ? "write" : "read"
  } of ${later.value} that n${node} was asked for ${at(askedAt)})`;
  const replaced = (a: string, b: string) =>
    `${b} replaced the ${value} of ${a} in key ${key} with ${later.value} ${since}`;
  const read = (a: string, b: string) =>
    `${a} read ${value} from key ${key}, which ${b} replaced with ${later.value} ${since}`;
  all.depend(by, later.by, "forced", replaced);
  for (const reader of readers) all.depend(reader, later.by, "forced", read);
}

/** Tells whether one transaction of a window must come before another; null if there is a cycle. */
function closureOf(
  dependencies: readonly Dependency[],
  window: number,
): ((one: number, other: number) => boolean) | null {
  const into = Map.groupBy(dependencies, ({ to }) => to % WINDOW);
  const waiting = new Uint32Array(WINDOW);
  for (const { from } of dependencies) waiting[from % WINDOW]!++;
  // A row of bits for each: all that come behind it. It is complete when those of its successors are.
  const bits = new Uint32Array(WINDOW * WORDS);
  const complete = [...waiting.keys()].filter((each) => waiting[each] === 0);
  for (const to of complete) { // It grows meanwhile.
    for (const dependency of into.get(to) ?? []) {
      const from = dependency.from % WINDOW;
      for (let i = 0; i < WORDS; i++) bits[from * WORDS + i]! |= bits[to * WORDS + i]!;
      bits[from * WORDS + (to >>> 5)]! |= 1 << to;
      if (--waiting[from]! === 0) complete.push(from);
    }
  }
  if (complete.length < WINDOW) return null;
  return (one, other) =>
    windowOf(other) === window &&
    (bits[one % WINDOW * WORDS + (other % WINDOW >>> 5)]! & 1 << other) !== 0;
}
