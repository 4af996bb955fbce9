/** Checks that rumors and membership changes reach all nodes in time while there are no faults. */

import { formatTime } from "../../history/violation_location.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import { measurePropagation, type Propagation } from "../history/propagation.ts";
import { formatRumor, type GossipViolation, rumorLocation } from "./violation.ts";

/**
 * Checks that each rumor and membership change that occurred after the network settled has reached
 * all nodes within its latency bound.
 */
export function checkLatencyBounds(history: GossipHistory): GossipViolation | null {
  const { limits, endAt } = history;
  for (const propagation of measurePropagation(history)) {
    const { kind, node, rumor, at, knownAt, uninformed, isLost } = propagation;
    const limitMs = limits.latencyBoundsMs[kind];
    const isLate = Math.min(knownAt, endAt) - at > limitMs;
    if (!isLate && !(isLost && limitMs < Infinity)) continue;
    const uninformedNodes = [...uninformed.values()];
    const outcome = isLost
      ? "its node left before any other node received it"
      : (knownAt === Infinity
        ? `node ${uninformedNodes.join(", ")} still hadn't learned of it at ${formatTime(endAt)}`
        : `the last node learned of it only at ${formatTime(knownAt)}`) +
        `, though the limit is ${formatTime(limitMs)}`;
    const witness = `${describeTrigger(propagation)} at ${formatTime(at)}, and ${outcome}`;
    const place = rumor === null
      ? { message: null, processes: [node, ...uninformedNodes], at }
      : rumorLocation(rumor, uninformedNodes, at);
    return { property: "pace", witness, place };
  }
  return null;
}

function describeTrigger({ kind, node, rumor }: Propagation): string {
  if (rumor !== null) return `${formatRumor(rumor)} was created`;
  return kind === "up" ? `node ${node} started` : `node ${node} exited`;
}
