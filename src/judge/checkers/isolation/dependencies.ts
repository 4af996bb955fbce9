/**
 * The dependency graph of transactions, and cycle detection.
 *
 * Adya 1999, Weak Consistency, sections 3.1 and 3.2. Inferring the dependencies from what clients
 * observe is from Kingsbury and Alvaro 2020, Elle.
 */

/**
 * For a dependency from A to B:
 * - `ww`: B overwrites A's write.
 * - `wr`: B reads A's write.
 * - `rw`: B overwrites the value that A read.
 * - `time`: B started after A ended, or real-time order shows that B overwrote the value A read.
 * - `survival`: B's write was still read after A ended.
 * - `forced`: the opposite order is not serializable.
 */
export type DependencyKind = "ww" | "wr" | "rw" | "time" | "survival" | "forced";

/** One transaction must come before another. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: DependencyKind;
  /**
   * Explains the dependency, given the names of the two transactions; null for a link in the
   * real-time chain.
   */
  readonly explain: ((from: string, to: string) => string) | null;
}

/** The maximum number of start vertices to try in the search for the shortest cycle. */
const MAX_START_VERTICES = 50;

/**
 * Finds a short cycle, in time O(E) for E dependencies. Returns null if there is none.
 *
 * @param allowsConsecutiveRw Whether to tolerate cycles with two consecutive `rw` edges. Snapshot
 * isolation allows exactly those (Cerone and Gotsman 2018, Analysing Snapshot Isolation, theorem
 * 4.1).
 */
export function findCycle(
  dependencies: readonly Dependency[],
  allowsConsecutiveRw = false,
): Dependency[] | null {
  // Each transaction t is two vertices: 2t + 1 if it was reached by an `rw` edge and consecutive
  // ones are allowed, otherwise 2t.
  const edges = new Map<number, Edge[]>();
  for (const dependency of dependencies) {
    const { from, to, kind } = dependency;
    const isRw = allowsConsecutiveRw && kind === "rw";
    const edge = { dependency, to: 2 * to + Number(isRw) };
    edges.getOrInsertComputed(2 * from, () => []).push(edge);
    if (allowsConsecutiveRw && !isRw) edges.getOrInsertComputed(2 * from + 1, () => []).push(edge);
  }
  const component = findCyclicComponent(edges);
  let shortest: Dependency[] | null = null;
  for (const start of [...component].sort((a, b) => a - b).slice(0, MAX_START_VERTICES)) {
    const cycle = findShortestCycleThrough(start, edges, component);
    if (shortest === null || cycleLength(cycle) < cycleLength(shortest)) shortest = cycle;
  }
  return shortest;
}

interface Edge {
  readonly dependency: Dependency;
  readonly to: number;
}

type Edges = ReadonlyMap<number, readonly Edge[]>;

function cycleLength(cycle: readonly Dependency[]): number {
  return cycle.filter(({ explain }) => explain !== null).length;
}

/**
 * Returns a strongly connected component with a cycle, or an empty set. This is Tarjan's algorithm,
 * without recursion, stopping at the first such component.
 */
function findCyclicComponent(edges: Edges): ReadonlySet<number> {
  /** By vertex: its index on the stack, or Infinity once it is known to be in no cycle. */
  const stackIndexes = new Map<number, number>();
  const stack: number[] = [];
  const enter = (vertex: number) => {
    stackIndexes.set(vertex, stack.length);
    return { vertex, low: stack.push(vertex) - 1, next: 0 };
  };
  for (const root of edges.keys()) {
    const path = stackIndexes.has(root) ? [] : [enter(root)];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const edge = edges.get(top.vertex)?.[top.next++];
      if (edge !== undefined) {
        const stackIndex = stackIndexes.get(edge.to);
        if (stackIndex === undefined) path.push(enter(edge.to));
        else top.low = Math.min(top.low, stackIndex);
        continue;
      }
      path.pop();
      const stackIndex = stackIndexes.get(top.vertex)!;
      if (top.low < stackIndex) path.at(-1)!.low = Math.min(path.at(-1)!.low, top.low);
      else if (stack.length > stackIndex + 1) return new Set(stack.slice(stackIndex));
      else stackIndexes.set(stack.pop()!, Infinity);
    }
  }
  return new Set();
}

/** Finds the shortest cycle by breadth-first search. Links in the real-time chain have length 0. */
function findShortestCycleThrough(
  start: number,
  edges: Edges,
  component: ReadonlySet<number>,
): Dependency[] {
  const parents = new Map<number, readonly [from: number, incoming: Dependency]>();
  for (let level = [start]; !parents.has(start);) {
    const nextLevel: number[] = [];
    for (const from of level) { // `level` grows during the iteration.
      for (const { dependency, to } of edges.get(from) ?? []) {
        if (!component.has(to) || parents.has(to)) continue;
        parents.set(to, [from, dependency]);
        (dependency.explain === null ? level : nextLevel).push(to);
      }
    }
    level = nextLevel;
  }
  const cycle: Dependency[] = [];
  for (let vertex = start; cycle.length === 0 || vertex !== start;) {
    const [from, incoming] = parents.get(vertex)!;
    cycle.push(incoming);
    vertex = from;
  }
  return cycle.reverse();
}
