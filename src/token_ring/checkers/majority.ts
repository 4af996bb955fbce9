/**
 * Checks a token ring under a persistent fault that leaves a majority of its machines connected.
 */

import type { Millis } from "../../base/process.ts";
import { formatTime } from "../../history/violation_location.ts";
import type {
  LockRequested,
  PersistentFault,
  RingEvent,
  RingHistory,
} from "../history/ring_history.ts";
import { type Finding, findingAt } from "./finding.ts";

/**
 * Finds a disruption of the majority by the minority, or a node that misreports whether it has a
 * quorum. Returns null if the run had no persistent fault.
 */
export function findDisruption({ events, persistentFault }: RingHistory): Finding | null {
  if (persistentFault === undefined) return null;
  return findStarvedRequest(events, persistentFault) ?? findLostToken(events, persistentFault) ??
    findWrongQuorum(persistentFault);
}

/** Finds a request from a node in the majority that waited too long while the lock was free. */
function findStarvedRequest(events: readonly RingEvent[], fault: PersistentFault): Finding | null {
  const { since, until, healthy, waitMs } = fault;
  const waiting = new Map<number, { readonly asked: LockRequested; idleMs: Millis }>();
  const activeGrants = new Set<number>();
  let countedUntil = since;
  const countIdleTimeUntil = (at: Millis) => {
    const idleMs = activeGrants.size === 0 ? Math.max(0, at - countedUntil) : 0;
    countedUntil = Math.max(countedUntil, at);
    for (const wait of waiting.values()) {
      wait.idleMs += idleMs;
      if (wait.idleMs <= waitMs) continue;
      const witness =
        `node ${wait.asked.node} asked for the lock at ${formatTime(wait.asked.at)} and was ` +
        `still waiting at ${formatTime(at)}, although the lock was free and nodes ` +
        `${healthy.toSorted((a, b) => a - b).join(", ")} could reach each other`;
      return findingAt(wait.asked, witness);
    }
    return null;
  };
  for (const event of events) {
    if (event.at > until) break;
    if (event.event === "arrived") continue;
    const finding = countIdleTimeUntil(event.at);
    if (finding !== null) return finding;
    if (event.event !== "asked") waiting.delete(event.request);
    else if (healthy.includes(event.node)) waiting.set(event.request, { asked: event, idleMs: 0 });
    if (event.event === "granted") activeGrants.add(event.request);
    if (event.event === "ended") activeGrants.delete(event.request);
  }
  return countIdleTimeUntil(until);
}

/**
 * Finds a token that was replaced during the fault. The fault has lasted long enough for each node
 * to know which members are reachable, so no token should be sent over a broken link.
 */
function findLostToken(
  events: readonly RingEvent[],
  { since, until }: PersistentFault,
): Finding | null {
  let epoch = 0;
  for (const event of events) {
    if (event.event !== "arrived" || event.epoch <= epoch || event.at > until) continue;
    epoch = event.epoch;
    if (event.at <= since) continue;
    const witness =
      `the token was replaced at ${formatTime(event.at)}, although the same links had been ` +
      "cut long before";
    return { witness };
  }
  return null;
}

function findWrongQuorum({ until, hasQuorum, reportsQuorum }: PersistentFault): Finding | null {
  const node = hasQuorum.findIndex((expected, node) => expected !== reportsQuorum[node]);
  if (node < 0) return null;
  const witness =
    `at ${formatTime(until)} node ${node} reported ${hasQuorum[node] ? "no" : "a"} quorum, ` +
    `although it had long had ${hasQuorum[node] ? "" : "no "}two-way contact with a majority`;
  return { witness };
}
