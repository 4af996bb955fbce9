/**
 * A queue of items ordered by due time; items due at the same time keep insertion order.
 *
 * ```ts
 * import { DueQueue } from "./due_queue.ts";
 *
 * const queue = new DueQueue<string>();
 * queue.push(20, "late");
 * queue.push(10, "early");
 * console.assert(queue.nextDueAt === 10 && queue.pop() === "early");
 * ```
 */

import { assert } from "./assert.ts";

interface Entry<Item> {
  readonly dueAt: number;
  /** Breaks ties, because a heap is not stable. */
  readonly rank: number;
  readonly item: Item;
}

/**
 * A binary heap ordered by (`dueAt`, `rank`). `pop` takes logarithmic time. `push` usually takes
 * constant time, because new items tend to be due last.
 */
export class DueQueue<Item> {
  // Invariant: no entry precedes its parent, which is at (index - 1) >> 1.
  #heap: Entry<Item>[] = [];
  #nextRank = 0;

  get size(): number {
    return this.#heap.length;
  }

  /** When the first item is due; Infinity if empty. */
  get nextDueAt(): number {
    return this.#heap[0]?.dueAt ?? Infinity;
  }

  /**
   * Adds an item. Among items due at the same time, the lowest rank comes first; by default, that
   * is the one added first.
   */
  push(dueAt: number, item: Item, rank = this.#nextRank++): void {
    assert(!Number.isNaN(dueAt), "an item is due at a point in time");
    const entry = { dueAt, rank, item };
    const heap = this.#heap;
    let index = heap.length;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = heap[parentIndex]!;
      if (!isBefore(entry, parent)) break;
      heap[index] = parent;
      index = parentIndex;
    }
    heap[index] = entry;
  }

  /** Removes and returns the first item; undefined if empty. */
  pop(): Item | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined) return undefined;
    if (heap.length > 0) this.#siftDown(last);
    return first.item;
  }

  clear(): void {
    this.#heap = [];
  }

  /** Sifts an entry down from the vacant root. */
  #siftDown(entry: Entry<Item>): void {
    const heap = this.#heap;
    let index = 0;
    for (;;) {
      let childIndex = 2 * index + 1;
      let child = heap[childIndex];
      if (child === undefined) break;
      const right = heap[childIndex + 1];
      if (right !== undefined && isBefore(right, child)) {
        child = right;
        childIndex++;
      }
      if (!isBefore(child, entry)) break;
      heap[index] = child;
      index = childIndex;
    }
    heap[index] = entry;
  }
}

function isBefore<Item>(a: Entry<Item>, b: Entry<Item>): boolean {
  return a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.rank < b.rank);
}
