/** Checks each node's count of how many other nodes its own rumors have reached. */

import type { ProcessId } from "../../base/process.ts";
import {
  type GossipHistory,
  type HistoryRumorId,
  type RumorCreated,
  rumorKey,
} from "../history/gossip_history.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

/**
 * Checks that no process overcounts the nodes that one of its rumors has reached. If there were no
 * faults and no receipt was lost, the process must count all of those nodes.
 */
export function checkReachCounts(history: GossipHistory): GossipViolation | null {
  const { finalStates, events, endAt, limits } = history;
  const receiverSets = receiversByRumor(history);
  const stableNodeIds = stableNodes(history);
  for (const [node, state] of finalStates.entries()) {
    if (state === null || state.reachCounts.length === 0) continue;
    const createdRumors = events.filter((event): event is RumorCreated =>
      event.event === "said" && event.run === state.run
    ).slice(-state.reachCounts.length);
    for (const [i, { seq, at }] of createdRumors.entries()) {
      const rumor: HistoryRumorId = { origin: node, run: state.run, seq };
      const receivers = receiverSets.get(rumorKey(rumor)) ?? new Set();
      const reportedCount = state.reachCounts[i]!;
      // A process that has just started doesn't have the membership list yet.
      const mustCountAll = limits.areReceiptsReliable && at >= history.settledAt &&
        stableNodeIds.has(node);
      const minCount = mustCountAll ? receivers.intersection(stableNodeIds).size : 0;
      if (reportedCount >= minCount && reportedCount <= receivers.size) continue;
      const witness = `at the end, node ${node} counted ${formatRumor(rumor)} as having reached ` +
        `${reportedCount} other nodes, but it had reached ${receivers.size}`;
      return { property: "measured", witness, place: rumorLocation(rumor, [node], endAt) };
    }
  }
  return null;
}

/** Returns the nodes that received each rumor, excluding the rumor's origin. */
function receiversByRumor({ events }: GossipHistory): Map<string, Set<ProcessId>> {
  const receivers = new Map<string, Set<ProcessId>>();
  for (const event of events) {
    if (event.event !== "heard" || event.by === "self") continue;
    receivers.getOrInsertComputed(rumorKey(event.rumor), () => new Set()).add(event.node);
  }
  return receivers;
}

/** Returns the nodes that stayed up after the network settled. */
function stableNodes({ events, finalStates, settledAt }: GossipHistory): Set<ProcessId> {
  const stableNodeIds = new Set(
    [...finalStates.keys()].filter((node) => finalStates[node] !== null),
  );
  for (const { event, node, at } of events) {
    if (event === "began" && at >= settledAt) stableNodeIds.delete(node);
  }
  return stableNodeIds;
}
