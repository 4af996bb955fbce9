/** Checks that reachable nodes aren't reported as down while a firewall blocks some links. */

import { formatTime } from "../../history/violation_location.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import type { GossipViolation } from "./violation.ts";

/**
 * Checks that no node is reported down between the start of a long-lived firewall and the network's
 * recovery. If the firewall isolates a node completely, that node and each other node may report
 * each other as down once.
 */
export function checkFirewalls({ events, firewalls }: GossipHistory): GossipViolation | null {
  for (const { description, isolatedNode, at: firewallStartedAt, recoveredAt } of firewalls) {
    const reportedPairs = new Set<string>();
    for (const event of events) {
      if (event.event !== "peer" || event.isUp) continue;
      const { node, peerNode, at } = event;
      if (at < firewallStartedAt || at >= recoveredAt) continue;
      const involvesIsolatedNode = node === isolatedNode || peerNode === isolatedNode;
      const key = `${node} ${peerNode}`;
      if (involvesIsolatedNode && !reportedPairs.has(key)) {
        reportedPairs.add(key);
        continue;
      }
      const witness = `node ${node} reported node ${peerNode} as down at ${formatTime(at)}, ` +
        `${
          involvesIsolatedNode ? "for the second time" : "although others reached it"
        }; the only fault ` +
        `since ${formatTime(firewallStartedAt)} was ${description}`;
      const place = { message: null, processes: [node, peerNode], at };
      return { property: "reachable", witness, place };
    }
  }
  return null;
}
