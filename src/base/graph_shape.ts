/** Connected graphs in which each node adds at most one link. */

import type { ProcessId } from "./process.ts";

export const GRAPH_SHAPES = ["line", "ring", "tree", "star"] as const;

export type GraphShape = (typeof GRAPH_SHAPES)[number];

/** Returns the node to which `node` adds its link; null for a root. A tree is binary. */
export function parentOf(shape: GraphShape, node: ProcessId, size: number): ProcessId | null {
  if (node === 0) return shape === "ring" ? size - 1 : null;
  if (shape === "star") return 0;
  return shape === "tree" ? Math.floor((node - 1) / 2) : node - 1;
}

export function areAdjacent(shape: GraphShape, a: ProcessId, b: ProcessId, size: number): boolean {
  return parentOf(shape, a, size) === b || parentOf(shape, b, size) === a;
}
