/** Draws a firewall that stays for several probe rounds in an otherwise healthy network. */

import type { ProcessId } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { chooseSome, type Link } from "../../simulation/simulator/fault_schedule.ts";
import type { Blocking } from "./gossip_network.ts";

/** A firewall around one node. */
export interface Firewall {
  readonly node: ProcessId;
  readonly links: readonly Link[];
  readonly blocking: Blocking;
  /** Whether the firewall separates the node from all others. */
  readonly isIsolating: boolean;
  /** A noun phrase for witnesses. */
  readonly description: string;
}

const VERBS: Readonly<Record<Blocking, string>> = {
  drop: "drops everything",
  reject: "rejects everything",
  "reject-tcp": "rejects TCP",
};

/**
 * Draws a firewall among at least two nodes. It separates a node from one other, from all but one,
 * or from all, in one direction or in both.
 */
export function drawFirewall(nodes: readonly ProcessId[], random: Random): Firewall {
  const oneOf = <T>(choices: readonly T[]) => choices[random.below(choices.length)]!;
  const count = Math.max(1, oneOf([1, nodes.length - 2, nodes.length - 1]));
  const chosen = chooseSome(nodes.length, 1 + count, random).map((i) => nodes[i]!);
  const node = chosen[0]!;
  const others = chosen.slice(1).sort((a, b) => a - b);
  const blocking = oneOf<Blocking>(["drop", "reject", "reject", "reject-tcp"]);
  const inward = others.map((from) => ({ from, to: node }));
  const outward = others.map((to) => ({ from: node, to }));
  const { links, where } = oneOf([
    { links: inward, where: `from node ${others.join(", ")} to node ${node}` },
    { links: outward, where: `from node ${node} to node ${others.join(", ")}` },
    { links: [...inward, ...outward], where: `between node ${node} and node ${others.join(", ")}` },
  ]);
  const description = `a firewall that ${VERBS[blocking]} ${where}`;
  return { node, links, blocking, isIsolating: count === nodes.length - 1, description };
}
