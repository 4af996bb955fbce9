/**
 * Which transactions must come before which, and cycles among them.
 *
 * Adya 1999, Weak Consistency, sections 3.1 and 3.2; that clients can infer these from what they see
 * is from Kingsbury and Alvaro 2020, Elle.
 *
 * @module
 */

/** `ww`: the later one overwrites the earlier one. `wr`: it reads what that wrote. `rw`: it overwrites
 * what that read. `time`: it began after that had ended, or replaced what that read because of this.
 * `survival`: its write was still read after that had ended. `forced`: no other order is serial. */
export type DependencyKind = "ww" | "wr" | "rw" | "time" | "survival" | "forced";

/** One transaction must come before another. */
export interface Dependency {
  readonly from: number;
  readonly to: number;
  readonly kind: DependencyKind;
  /** Says why, given the names of the two; null for a link in the chain of time. */
  readonly why: ((from: string, to: string) => string) | null;
}

/** How many vertices are tried as the beginning of the shortest cycle. */
const STARTS_MAX = 50;

/**
 * Finds a short cycle, in time O(E) for E dependencies; null if there is none.
 *
 * @param allowsTwoRw Whether a cycle may have two `rw` in a row. Snapshot isolation allows exactly those
 *   (Cerone and Gotsman 2018, Analysing Snapshot Isolation, theorem 4.1).
 */
export function findCycle(
  dependencies: readonly Dependency[],
  allowsTwoRw = false,
): Dependency[] | null {
  // Each transaction is two vertices: 2t + 1 if it was reached by an `rw` that matters, else 2t.
  const edges = new Map<number, Edge[]>();
  for (const dependency of dependencies) {
    const { from, to, kind } = dependency;
    const isRw = allowsTwoRw && kind === "rw";
    const edge = { dependency, to: 2 * to + Number(isRw) };
    edges.getOrInsertComputed(2 * from, () => []).push(edge);
    if (allowsTwoRw && !isRw) edges.getOrInsertComputed(2 * from + 1, () => []).push(edge);
  }
  const knot = findKnot(edges);
  let shortest: Dependency[] | null = null;
  for (const start of [...knot].sort((a, b) => a - b).slice(0, STARTS_MAX)) {
    const cycle = cycleThrough(start, edges, knot);
    if (shortest === null || lengthOf(cycle) < lengthOf(shortest)) shortest = cycle;
  }
  return shortest;
}

interface Edge {
  readonly dependency: Dependency;
  readonly to: number;
}

type Edges = ReadonlyMap<number, readonly Edge[]>;

function lengthOf(cycle: readonly Dependency[]): number {
  return cycle.filter(({ why }) => why !== null).length;
}

/** Some vertices that can all reach each other; none if there is no cycle. Tarjan's algorithm, without
 * recursion, up to the first such component. */
function findKnot(edges: Edges): ReadonlySet<number> {
  /** The place on the stack; Infinity once a vertex is known to be in no cycle. */
  const places = new Map<number, number>();
  const stack: number[] = [];
  const enter = (vertex: number) => {
    places.set(vertex, stack.length);
    return { vertex, low: stack.push(vertex) - 1, next: 0 };
  };
  for (const root of edges.keys()) {
    const path = places.has(root) ? [] : [enter(root)];
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const edge = edges.get(top.vertex)?.[top.next++];
      if (edge !== undefined) {
        const place = places.get(edge.to);
        if (place === undefined) path.push(enter(edge.to));
        else top.low = Math.min(top.low, place);
        continue;
      }
      path.pop();
      const place = places.get(top.vertex)!;
      if (top.low < place) path.at(-1)!.low = Math.min(path.at(-1)!.low, top.low);
      else if (stack.length > place + 1) return new Set(stack.slice(place));
      else places.set(stack.pop()!, Infinity);
    }
  }
  return new Set();
}

/** A breadth-first search, in which the links in the chain of time count for nothing. */
function cycleThrough(start: number, edges: Edges, knot: ReadonlySet<number>): Dependency[] {
  const cameBy = new Map<number, readonly [from: number, by: Dependency]>();
  for (let level = [start]; !cameBy.has(start);) {
    const next: number[] = [];
    for (const from of level) { // It grows meanwhile.
      for (const { dependency, to } of edges.get(from) ?? []) {
        if (!knot.has(to) || cameBy.has(to)) continue;
        cameBy.set(to, [from, dependency]);
        (dependency.why === null ? level : next).push(to);
      }
    }
    level = next;
  }
  const cycle: Dependency[] = [];
  for (let vertex = start; cycle.length === 0 || vertex !== start;) {
    const [from, by] = cameBy.get(vertex)!;
    cycle.push(by);
    vertex = from;
  }
  return cycle.reverse();
}
