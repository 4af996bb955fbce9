/** The dependency graph of transactions, stored compactly enough for millions of edges. */

/**
 * For an edge from A to B:
 * - `ww`: B overwrites A's write.
 * - `inferred`: the same, but this follows only from the guarantees of the level.
 * - `wr`: B reads A's write.
 * - `rw`: B overwrites the value that A read.
 * - `session`: B is a later transaction of A's client.
 * - `time`: B started after A ended.
 * - `link`: B is an auxiliary vertex, and A has all the edges that B has. Auxiliary vertices
 *   connect many transactions to many others with a linear number of edges.
 */
const EDGE_KINDS = ["ww", "inferred", "wr", "rw", "session", "time", "link"] as const;

export type EdgeKind = (typeof EDGE_KINDS)[number];

/** The edges of vertex v are `edges[offsets[v]]` up to `edges[offsets[v + 1]]`, exclusive. */
export interface Adjacency {
  readonly offsets: Int32Array;
  readonly edges: Int32Array;
}

const FIELDS_PER_EDGE = 4;

/** Vertices and edges are numbered from 0. The transactions come before the auxiliary vertices. */
export class Graph {
  readonly transactionCount: number;
  vertexCount: number;
  edgeCount = 0;
  #fields = new Int32Array(16 * FIELDS_PER_EDGE);

  constructor(transactionCount: number) {
    this.transactionCount = transactionCount;
    this.vertexCount = transactionCount;
  }

  addAuxiliaryVertex(): number {
    return this.vertexCount++;
  }

  /**
   * Adds an edge, unless it is a loop.
   *
   * @param evidence A number from which the caller can explain the edge.
   */
  addEdge(from: number, to: number, kind: EdgeKind, evidence = 0): void {
    if (from === to) return;
    const offset = FIELDS_PER_EDGE * this.edgeCount++;
    if (offset === this.#fields.length) {
      this.#fields = new Int32Array(this.#fields.buffer.transfer(2 * this.#fields.byteLength));
    }
    this.#fields[offset] = from;
    this.#fields[offset + 1] = to;
    this.#fields[offset + 2] = EDGE_KINDS.indexOf(kind);
    this.#fields[offset + 3] = evidence;
  }

  from(edge: number): number {
    return this.#fields[FIELDS_PER_EDGE * edge]!;
  }

  to(edge: number): number {
    return this.#fields[FIELDS_PER_EDGE * edge + 1]!;
  }

  kind(edge: number): EdgeKind {
    return EDGE_KINDS[this.#fields[FIELDS_PER_EDGE * edge + 2]!]!;
  }

  evidence(edge: number): number {
    return this.#fields[FIELDS_PER_EDGE * edge + 3]!;
  }

  /** Groups the edges by one of their ends, with a counting sort. */
  adjacency(direction: "outgoing" | "incoming", omittedKind: EdgeKind | null = null): Adjacency {
    const vertexOf = (edge: number) => direction === "outgoing" ? this.from(edge) : this.to(edge);
    const offsets = new Int32Array(this.vertexCount + 1);
    for (let edge = 0; edge < this.edgeCount; edge++) {
      if (this.kind(edge) !== omittedKind) offsets[vertexOf(edge)]!++;
    }
    for (let vertex = 0; vertex < this.vertexCount; vertex++) {
      offsets[vertex + 1]! += offsets[vertex]!;
    }
    const edges = new Int32Array(offsets[this.vertexCount]!);
    for (let edge = this.edgeCount - 1; edge >= 0; edge--) {
      if (this.kind(edge) !== omittedKind) edges[--offsets[vertexOf(edge)]!] = edge;
    }
    return { offsets, edges };
  }

  /**
   * Orders the transactions, and the auxiliary vertices that lead to them, so that all the given
   * edges point forward. A transaction comes early only if an earlier one depends on it. Returns
   * null if there is a cycle.
   */
  sortTopologically({ offsets, edges }: Adjacency): number[] | null {
    const order: number[] = [];
    const nextOffsets = offsets.slice();
    const isEntered = new Uint8Array(this.vertexCount);
    const isSorted = new Uint8Array(this.vertexCount);
    for (let root = 0; root < this.transactionCount; root++) {
      const path = isSorted[root] ? [] : [root];
      while (path.length > 0) {
        const vertex = path.at(-1)!;
        isEntered[vertex] = 1;
        if (nextOffsets[vertex] === offsets[vertex + 1]) {
          isSorted[vertex] = 1;
          order.push(path.pop()!);
          continue;
        }
        const predecessor = this.from(edges[nextOffsets[vertex]!++]!);
        if (!isEntered[predecessor]) path.push(predecessor);
        else if (!isSorted[predecessor]) return null;
      }
    }
    return order;
  }
}
