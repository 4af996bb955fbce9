/**
 * Checks that the membership lists converge after the faults, and that up and down events
 * alternate.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import type { GossipHistory } from "../history/gossip_history.ts";
import { type GossipViolation, processKey } from "./violation.ts";

/**
 * Checks that each node's final membership list has exactly the nodes that are up, and that no
 * false up or down event occurred after the network settled. Skips a run that ended before that.
 */
export function checkMembers(history: GossipHistory): GossipViolation | null {
  if (history.settledAt === Infinity) return null;
  return findFalseEvent(history) ?? findDifference(history);
}

/** Finds an up or down event that no start or exit of either node explains. */
function findFalseEvent({ events, settledAt }: GossipHistory): GossipViolation | null {
  const since = events.filter(({ at }) => at >= settledAt);
  const started = new Set<ProcessId>();
  const ending = new Map<ProcessId, number>();
  for (const { event, node } of since) {
    if (event === "ended") ending.set(node, (ending.get(node) ?? 0) + 1);
  }
  const away = new Set<ProcessId>();
  for (const event of since) {
    const { node, at } = event;
    if (event.event === "began") {
      started.add(node);
      away.delete(node);
    } else if (event.event === "ended") {
      away.add(node);
      ending.set(node, ending.get(node)! - 1);
    } else if (event.event === "peer") {
      const { other, isUp } = event;
      // A node that leaves gracefully is reported down before it exits.
      const isExplained = isUp
        ? started.has(other) || started.has(node)
        : away.has(other) || (ending.get(other) ?? 0) > 0;
      if (isExplained) continue;
      const witness = `although there had been no faults since ${formatTime(settledAt)}, ` +
        `node ${node} reported node ${other} as ${isUp ? "up" : "down"} at ${formatTime(at)}`;
      return violationAt(node, at, witness);
    }
  }
  return null;
}

function findDifference({ finalStates, endAt }: GossipHistory): GossipViolation | null {
  const up = [...finalStates.keys()].filter((node) => finalStates[node] !== null);
  for (const [node, state] of finalStates.entries()) {
    if (state === null) continue;
    const missing = up.filter((other) => !state.up.includes(other));
    const tooMany = state.up.filter((other) => !up.includes(other));
    const seen = `at the end, node ${node}`;
    if (missing.length > 0) {
      return violationAt(node, endAt, `${seen} did not see node ${missing.join(", ")}`);
    }
    if (tooMany.length > 0) {
      return violationAt(node, endAt, `${seen} saw node ${tooMany.join(", ")}, which was not up`);
    }
  }
  return null;
}

function violationAt(node: ProcessId, at: Millis, witness: string): GossipViolation {
  return { property: "members", witness, place: { message: null, processes: [node], at } };
}

/**
 * Checks that each process gets alternating up and down events for each other node, starting with
 * up, and no event about itself.
 */
export function checkPeers({ events }: GossipHistory): GossipViolation | null {
  const up = new Set<string>();
  for (const event of events) {
    if (event.event !== "peer") continue;
    const { node, other, isUp, at } = event;
    const key = `${processKey(event)} ${other}`;
    if (node !== other && up.has(key) !== isUp) {
      if (isUp) up.add(key);
      else up.delete(key);
      continue;
    }
    const what = node === other ? "itself" : `node ${other}`;
    const again = node === other ? "" : ", as it already was";
    const witness = `node ${node} was notified at ${formatTime(at)} that ${what} is ` +
      `${isUp ? "up" : "down"}${again}`;
    return { property: "peers", witness, place: { message: null, processes: [node], at } };
  }
  return null;
}
