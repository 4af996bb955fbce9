/**
 * Infers the order of two writes to a register when the level allows only one of the two. If write
 * A's transaction must precede write B's transaction, or must precede a reader of B's value, then B
 * overwrote A. Each inferred order may force further orders. Under snapshot isolation, an `rw` edge
 * doesn't make one transaction precede another.
 *
 * Tan et al. 2020, Cobra, call this pruning. Searching all remaining orders is an NP-complete
 * problem (Papadimitriou 1979).
 */

import type { Dependencies, VersionOrder } from "./dependencies.ts";
import { type Adjacency, Graph } from "./graph.ts";
import type { Key, Version } from "./indexed_history.ts";
import { externalReadsOf } from "./register_versions.ts";

/**
 * The number of vertices that are analysed together. They are consecutive in a topological order,
 * so no path between two of them leaves the window. The time per vertex grows with the window's
 * size, so large graphs get smaller windows.
 */
const WINDOW_SIZE = 4096;
const LARGE_GRAPH_WINDOW_SIZE = 512;
const LARGE_GRAPH_VERTICES = 4 * WINDOW_SIZE;
/** How many vertices of a window the next one repeats. */
const WINDOW_OVERLAP = 64;
const MAX_ROUNDS = 20;
/** How many edges may be considered: this many for each step of the history, plus a constant. */
const EDGES_PER_STEP = 8;
const EXTRA_EDGES = 1_000_000;

/** Adds the dependencies that follow from the known ones, which must have no forbidden cycle. */
export function inferForcedOrders(dependencies: Dependencies): void {
  const { graph, history, rules } = dependencies;
  const incoming = graph.adjacency("incoming", rules.rwCycles === "all" ? null : "rw");
  const vertices = graph.sortTopologically(incoming)!;
  const budget = { edges: EDGES_PER_STEP * history.stepCount + EXTRA_EDGES };
  const size = vertices.length > LARGE_GRAPH_VERTICES ? LARGE_GRAPH_WINDOW_SIZE : WINDOW_SIZE;
  let isComplete = true;
  let start = 0;
  do {
    const window = new Window(dependencies, vertices.slice(start, start + size), incoming);
    isComplete = window.infer(budget) && isComplete;
    start += size - WINDOW_OVERLAP;
  } while (start + WINDOW_OVERLAP < vertices.length && budget.edges > 0);
  if (!isComplete) {
    dependencies.limit ??= "the search for indirect orders of writes stopped at its limit";
  } else if (vertices.length > size) {
    dependencies.limit ??=
      "indirect orders of writes were inferred only between nearby transactions";
  }
}

/** The transactions of a window that write a key. */
interface Writers {
  /** By position in the window, ascending. */
  readonly versions: Map<number, Version>;
  /** The same positions as a bit set, of which this is the part from `firstWord` on. */
  readonly words: number[];
  readonly firstWord: number;
}

/** Some vertices, and which of them precede which. Its transactions have positions from 0. */
class Window {
  readonly #dependencies: Dependencies;
  readonly #positions = new Map<number, number>();
  readonly #transactions: readonly number[];
  readonly #graph: Graph;
  /** By position: the versions that the transaction read from others, or wrote. */
  readonly #accesses: (readonly Version[])[] = [];
  readonly #writers = new Map<Key, Writers>();
  /** The orders that have been considered, each as one number. */
  readonly #knownOrders = new Set<number>();
  readonly #wordCount: number;
  /** For each vertex, a bit set of the transactions that precede it. */
  readonly #predecessors: Int32Array;
  /** How many edges of `#graph` those sets reflect. */
  #appliedEdgeCount = 0;

  constructor(dependencies: Dependencies, vertices: readonly number[], incoming: Adjacency) {
    const { graph } = dependencies;
    this.#dependencies = dependencies;
    this.#transactions = vertices.filter((vertex) => vertex < graph.transactionCount);
    this.#graph = new Graph(this.#transactions.length);
    this.#wordCount = Math.ceil(this.#transactions.length / 32);
    this.#predecessors = new Int32Array(vertices.length * this.#wordCount);
    for (const transaction of this.#transactions) this.#addTransaction(transaction);
    for (const vertex of vertices) {
      const to = this.#positions.getOrInsertComputed(
        vertex,
        () => this.#graph.addAuxiliaryVertex(),
      );
      for (let i = incoming.offsets[vertex]!; i < incoming.offsets[vertex + 1]!; i++) {
        const from = this.#positions.get(graph.from(incoming.edges[i]!));
        if (from !== undefined) this.#graph.addEdge(from, to, "link");
      }
    }
  }

  /** Infers orders until there are no more or they form a cycle. Returns false at a limit. */
  infer(budget: { edges: number }): boolean {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const hasGrown = this.#updatePredecessors();
      if (hasGrown === null) return true;
      for (const [position, versions] of this.#accesses.entries()) {
        if (!hasGrown[position]) continue;
        for (const later of versions) {
          for (const earlier of this.#findLatestWritesBefore(position, later.key)) {
            budget.edges -= this.#addOrder(earlier, later, this.#transactions[position]!);
          }
          if (budget.edges <= 0) return false;
        }
      }
      if (this.#graph.edgeCount === this.#appliedEdgeCount) return true;
    }
    return false;
  }

  #addTransaction(transaction: number): void {
    const dependencies = this.#dependencies;
    const { history } = dependencies;
    const position = this.#positions.size;
    this.#positions.set(transaction, position);
    const isCommitted = (version: Version) => dependencies.isCommitted(version);
    const reads = history.hasSucceeded(transaction) ? externalReadsOf(history, transaction) : [];
    const writes = history.finalWritesOf(transaction).filter(isCommitted);
    this.#accesses.push(reads.filter(isCommitted).concat(writes));
    for (const write of writes) {
      const { versions, words, firstWord } = this.#writers.getOrInsertComputed(
        write.key,
        () => ({ versions: new Map(), words: [], firstWord: position >> 5 }),
      );
      versions.set(position, write);
      while (firstWord + words.length <= position >> 5) words.push(0);
      words[words.length - 1]! |= 1 << position;
    }
  }

  /**
   * Updates the transitive closure. Returns, by vertex, whether it has new predecessors, or null if
   * there is a cycle.
   */
  #updatePredecessors(): Uint8Array | null {
    const graph = this.#graph;
    const incoming = graph.adjacency("incoming");
    const order = graph.sortTopologically(incoming);
    if (order === null) return null;
    const hasGrown = new Uint8Array(graph.vertexCount);
    for (const to of order) {
      for (let i = incoming.offsets[to]!; i < incoming.offsets[to + 1]!; i++) {
        const edge = incoming.edges[i]!;
        const from = graph.from(edge);
        const mayAdd = edge >= this.#appliedEdgeCount || hasGrown[from];
        if (mayAdd && this.#inheritPredecessors(from, to)) hasGrown[to] = 1;
      }
    }
    this.#appliedEdgeCount = graph.edgeCount;
    return hasGrown;
  }

  /** Makes `from` and its predecessors precede `to`. Returns whether that changed anything. */
  #inheritPredecessors(from: number, to: number): boolean {
    const bits = this.#predecessors;
    const wordCount = this.#wordCount;
    let addedBits = 0;
    if (from < this.#transactions.length && !this.#precedes(from, to)) {
      addedBits = 1 << from;
      bits[to * wordCount + (from >> 5)]! |= addedBits;
    }
    for (let i = from * wordCount, j = to * wordCount; j < (to + 1) * wordCount; i++, j++) {
      addedBits |= bits[i]! & ~bits[j]!;
      bits[j]! |= bits[i]!;
    }
    return addedBits !== 0;
  }

  /** Returns the writes to a key that precede a transaction, without those that others imply. */
  #findLatestWritesBefore(position: number, key: Key): Version[] {
    const writers = this.#writers.get(key);
    if (writers === undefined) return [];
    const bits = this.#predecessors;
    const offsetOf = (vertex: number) => vertex * this.#wordCount + writers.firstWord;
    const latest: Version[] = [];
    const latestOffsets: number[] = [];
    for (let word = writers.words.length - 1; word >= 0; word--) {
      let candidates = writers.words[word]! & bits[offsetOf(position) + word]!;
      for (let i = 0; i < latestOffsets.length && candidates !== 0; i++) {
        candidates &= ~bits[latestOffsets[i]! + word]!;
      }
      while (candidates !== 0) {
        const writer = 32 * (writers.firstWord + word) + 31 - Math.clz32(candidates);
        latest.push(writers.versions.get(writer)!);
        latestOffsets.push(offsetOf(writer));
        candidates &= ~(1 << writer | bits[offsetOf(writer) + word]!);
      }
    }
    return latest;
  }

  /**
   * Adds the edges of an order that aren't implied yet. Returns how many it considered.
   *
   * @param second The transaction that wrote or read `later`, and follows the earlier write.
   */
  #addOrder(earlier: Version, later: Version, second: number): number {
    const { graph, history, orders, rules } = this.#dependencies;
    const id = earlier.id * history.stepCount * 2 + later.id;
    if (earlier === later || this.#knownOrders.has(id)) return 0;
    this.#knownOrders.add(id);
    const order: VersionOrder = { earlier, later, reason: "forced", first: earlier.writer, second };
    const to = this.#positions.get(later.writer);
    const sources = [earlier.writer].concat(this.#dependencies.readersOf(earlier));
    for (const source of sources) {
      const from = this.#positions.get(source);
      const isInside = from !== undefined && to !== undefined;
      if (isInside && (from === to || this.#precedes(from, to))) continue;
      if (orders.at(-1) !== order) orders.push(order);
      const kind = source === earlier.writer ? "inferred" : "rw";
      graph.addEdge(source, later.writer, kind, orders.length - 1);
      if (isInside && (kind !== "rw" || rules.rwCycles === "all")) {
        this.#graph.addEdge(from, to, "link");
      }
    }
    return sources.length;
  }

  #precedes(from: number, to: number): boolean {
    return (this.#predecessors[to * this.#wordCount + (from >> 5)]! & 1 << from) !== 0;
  }
}
