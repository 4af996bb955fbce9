/**
 * The neighbours that `broadcast` suggests to each node. Messages get through whether or not a node
 * follows the suggestion.
 *
 * ```ts
 * import { computeNeighbours } from "./neighbours.ts";
 *
 * console.assert(computeNeighbours("line", 3).n1?.join() === "n0,n2");
 * ```
 */

import { type Neighbourhood, nodeName } from "../messages.ts";

/** Returns the neighbours of each node, by name. */
export function computeNeighbours(shape: Neighbourhood, nodes: number): Record<string, string[]> {
  const allNodes = Array.from({ length: nodes }, (_, node) => node);
  return Object.fromEntries(allNodes.map((node) => [
    nodeName(node),
    allNodes.filter((other) =>
      other !== node && areAdjacent(shape, nodes, Math.min(node, other), Math.max(node, other))
    ).map(nodeName),
  ]));
}

function areAdjacent(shape: Neighbourhood, nodes: number, low: number, high: number): boolean {
  switch (shape) {
    case "total":
      return true;
    case "line":
      return high === low + 1;
    case "grid": {
      const side = Math.ceil(Math.sqrt(nodes));
      return high === low + side || high === low + 1 && high % side !== 0;
    }
    default:
      return low === Math.floor((high - 1) / Number(shape.slice("tree".length)));
  }
}
