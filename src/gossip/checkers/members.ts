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
 * false up or down event occurred after the network settled. Skips a run that ended before the
 * network settled.
 */
export function checkMembers(history: GossipHistory): GossipViolation | null {
  if (history.settledAt === Infinity) return null;
  return findFalseEvent(history) ?? findListMismatch(history);
}

/**
 * Finds an up or down event that wasn't caused by a start or exit of the reporting node or the
 * reported node.
 */
function findFalseEvent({ events, settledAt }: GossipHistory): GossipViolation | null {
  const settledEvents = events.filter(({ at }) => at >= settledAt);
  const startedNodes = new Set<ProcessId>();
  const pendingExitCounts = new Map<ProcessId, number>();
  for (const { event, node } of settledEvents) {
    if (event === "ended") pendingExitCounts.set(node, (pendingExitCounts.get(node) ?? 0) + 1);
  }
  const downNodes = new Set<ProcessId>();
  for (const event of settledEvents) {
    const { node, at } = event;
    if (event.event === "began") {
      startedNodes.add(node);
      downNodes.delete(node);
    } else if (event.event === "ended") {
      downNodes.add(node);
      pendingExitCounts.set(node, pendingExitCounts.get(node)! - 1);
    } else if (event.event === "peer") {
      const { peerNode, isUp } = event;
      // A node that leaves gracefully is reported down before it exits.
      const isExplained = isUp
        ? startedNodes.has(peerNode) || startedNodes.has(node)
        : downNodes.has(peerNode) || (pendingExitCounts.get(peerNode) ?? 0) > 0;
      if (isExplained) continue;
      const witness = `although there had been no faults since ${formatTime(settledAt)}, ` +
        `node ${node} reported node ${peerNode} as ${isUp ? "up" : "down"} at ${formatTime(at)}`;
      return violationAt(node, at, witness);
    }
  }
  return null;
}

function findListMismatch({ finalStates, endAt }: GossipHistory): GossipViolation | null {
  const upNodes = [...finalStates.keys()].filter((node) => finalStates[node] !== null);
  for (const [node, state] of finalStates.entries()) {
    if (state === null) continue;
    const missingNodes = upNodes.filter((other) => !state.upNodes.includes(other));
    const extraNodes = state.upNodes.filter((other) => !upNodes.includes(other));
    const witnessPrefix = `at the end, node ${node}`;
    if (missingNodes.length > 0) {
      return violationAt(
        node,
        endAt,
        `${witnessPrefix} did not see node ${missingNodes.join(", ")}`,
      );
    }
    if (extraNodes.length > 0) {
      return violationAt(
        node,
        endAt,
        `${witnessPrefix} saw node ${extraNodes.join(", ")}, which was not up`,
      );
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
export function checkPeerEvents({ events }: GossipHistory): GossipViolation | null {
  const upPairs = new Set<string>();
  for (const event of events) {
    if (event.event !== "peer") continue;
    const { node, peerNode, isUp, at } = event;
    const key = `${processKey(event)} ${peerNode}`;
    if (node !== peerNode && upPairs.has(key) !== isUp) {
      if (isUp) upPairs.add(key);
      else upPairs.delete(key);
      continue;
    }
    const subject = node === peerNode ? "itself" : `node ${peerNode}`;
    const repeatNote = node === peerNode ? "" : ", as it already was";
    const witness = `node ${node} was notified at ${formatTime(at)} that ${subject} is ` +
      `${isUp ? "up" : "down"}${repeatNote}`;
    return { property: "peers", witness, place: { message: null, processes: [node], at } };
  }
  return null;
}

/** Checks that no unrelated node has accepted a message from this network. */
export function checkIsolation({ firstMerge }: GossipHistory): GossipViolation | null {
  if (firstMerge === null) return null;
  const { from, to, at } = firstMerge;
  const witness = `at ${formatTime(at)}, an unrelated node at the address of node ${to} took ` +
    `node ${from} for a member of its network`;
  return { property: "apart", witness, place: { message: null, processes: [from, to], at } };
}
