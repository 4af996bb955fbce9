/** Checks that reachable nodes stay up while a firewall blocks some links. */

import { formatTime } from "../../history/violation_location.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import type { GossipViolation } from "./violation.ts";

/**
 * Checks that no node is reported down between the start of a long-lived firewall and the network's
 * recovery. If the firewall isolates a node completely, each report by or about that node is
 * allowed once.
 */
export function checkFirewalls({ events, firewalls }: GossipHistory): GossipViolation | null {
  for (const { description, isolated, at: since, recoveredAt } of firewalls) {
    const reported = new Set<string>();
    for (const event of events) {
      if (event.event !== "peer" || event.isUp) continue;
      const { node, other, at } = event;
      if (at < since || at >= recoveredAt) continue;
      const isCutOff = node === isolated || other === isolated;
      const key = `${node} ${other}`;
      if (isCutOff && !reported.has(key)) {
        reported.add(key);
        continue;
      }
      const witness = `node ${node} reported node ${other} as down at ${formatTime(at)}, ` +
        `${isCutOff ? "for the second time" : "although others reached it"}; the only fault ` +
        `since ${formatTime(since)} was ${description}`;
      const place = { message: null, processes: [node, other], at };
      return { property: "reachable", witness, place };
    }
  }
  return null;
}
