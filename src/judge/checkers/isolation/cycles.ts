/** Finds a short cycle in a dependency graph, in linear time. */

import type { Adjacency, EdgeKind, Graph } from "./graph.ts";

/** The maximum number of start states to try in the search for the shortest cycle. */
const MAX_STARTS = 20;
const NONE = -1;

/**
 * Returns the edges of a short cycle, starting at a transaction, or null if there is none.
 *
 * @param allowsConsecutiveRw Whether to tolerate cycles with two consecutive `rw` edges. Snapshot
 * isolation allows exactly those (Cerone and Gotsman 2018, Analysing Snapshot Isolation, theorem
 * 4.1).
 */
export function findCycle(
  graph: Graph,
  allowsConsecutiveRw: boolean,
  omittedKind: EdgeKind | null = null,
): number[] | null {
  const search = new CycleSearch(graph, allowsConsecutiveRw, omittedKind);
  const component = search.findCyclicComponent();
  if (component === null) return null;
  const isInComponent = new Uint8Array(2 * graph.vertexCount);
  for (const state of component) isInComponent[state] = 1;
  // Transactions have the lowest numbers, and every cycle has one.
  const first = component.reduce((a, b) => Math.min(a, b));
  let shortest = search.findShortestCycleThrough(first, isInComponent);
  // A cycle may be a detour from a shorter one, which then shares a transaction with it.
  const starts = new Set([
    ...shortest.states.slice(0, MAX_STARTS / 2),
    ...component.slice(0, MAX_STARTS / 2),
  ]);
  for (const start of starts) {
    if (shortest.states.length === 2) break;
    if (start >> 1 >= graph.transactionCount) continue;
    const cycle = search.findShortestCycleThrough(start, isInComponent);
    if (cycle.states.length < shortest.states.length) shortest = cycle;
  }
  return shortest.edges;
}

interface Cycle {
  readonly edges: number[];
  /** The states of its transactions. */
  readonly states: number[];
}

/**
 * Each vertex v has two states: 2v + 1 if it was reached by an `rw` edge that no other may follow,
 * and otherwise 2v.
 */
class CycleSearch {
  readonly #graph: Graph;
  readonly #allowsConsecutiveRw: boolean;
  readonly #outgoing: Adjacency;

  constructor(graph: Graph, allowsConsecutiveRw: boolean, omittedKind: EdgeKind | null) {
    this.#graph = graph;
    this.#allowsConsecutiveRw = allowsConsecutiveRw;
    this.#outgoing = graph.adjacency("outgoing", omittedKind);
  }

  /**
   * Returns the states of a strongly connected component with a cycle. This is Tarjan's algorithm,
   * without recursion, stopping at the first such component.
   */
  findCyclicComponent(): number[] | null {
    const { offsets, edges } = this.#outgoing;
    const stateCount = 2 * this.#graph.vertexCount;
    /** By state: its index on the stack, or `stateCount` once it is known to be in no cycle. */
    const stackIndexes = new Int32Array(stateCount).fill(NONE);
    const lowLinks = new Int32Array(stateCount);
    const nextOffsets = new Int32Array(stateCount);
    const stack: number[] = [];
    const path: number[] = [];
    const enter = (state: number) => {
      stackIndexes[state] = lowLinks[state] = stack.length;
      nextOffsets[state] = offsets[state >> 1]!;
      stack.push(state);
      path.push(state);
    };
    for (let root = 0; root < stateCount; root += 2) {
      if (stackIndexes[root] === NONE) enter(root);
      while (path.length > 0) {
        const state = path.at(-1)!;
        if (nextOffsets[state]! < offsets[(state >> 1) + 1]!) {
          const next = this.#follow(state, edges[nextOffsets[state]!++]!);
          if (next === NONE) continue;
          if (stackIndexes[next] === NONE) enter(next);
          else lowLinks[state] = Math.min(lowLinks[state]!, stackIndexes[next]!);
          continue;
        }
        path.pop();
        const stackIndex = stackIndexes[state]!;
        if (lowLinks[state]! < stackIndex) {
          const parent = path.at(-1)!;
          lowLinks[parent] = Math.min(lowLinks[parent]!, lowLinks[state]!);
        } else if (stack.length > stackIndex + 1) return stack.slice(stackIndex);
        else stackIndexes[stack.pop()!] = stateCount;
      }
    }
    return null;
  }

  /** Searches breadth first, from a transaction's state. Links have length 0. */
  findShortestCycleThrough(start: number, isInComponent: Uint8Array): Cycle {
    const { offsets, edges } = this.#outgoing;
    const parents = new Int32Array(isInComponent.length).fill(NONE);
    const incomingEdges = new Int32Array(isInComponent.length);
    for (let level = [start]; parents[start] === NONE;) {
      const nextLevel: number[] = [];
      for (const state of level) { // `level` grows during the iteration.
        for (let i = offsets[state >> 1]!; i < offsets[(state >> 1) + 1]!; i++) {
          const next = this.#follow(state, edges[i]!);
          if (next === NONE || !isInComponent[next] || parents[next] !== NONE) continue;
          parents[next] = state;
          incomingEdges[next] = edges[i]!;
          (this.#graph.kind(edges[i]!) === "link" ? level : nextLevel).push(next);
        }
      }
      level = nextLevel;
    }
    const cycle: Cycle = { edges: [], states: [] };
    for (let state = start; cycle.edges.length === 0 || state !== start; state = parents[state]!) {
      cycle.edges.push(incomingEdges[state]!);
      if (state >> 1 < this.#graph.transactionCount) cycle.states.push(state);
    }
    cycle.edges.reverse();
    return cycle;
  }

  /** Returns the state to which an edge leads, or `NONE` if it can't be taken. */
  #follow(state: number, edge: number): number {
    const next = 2 * this.#graph.to(edge);
    if (!this.#allowsConsecutiveRw) return next;
    const kind = this.#graph.kind(edge);
    if (kind === "link") return next + (state & 1);
    if (kind === "rw") return state & 1 ? NONE : next + 1;
    return next;
  }
}
