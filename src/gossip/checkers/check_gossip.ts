/** Checks the history of a gossip network. */

import type { GossipHistory } from "../history/gossip_history.ts";
import { checkEarlierMarks } from "./earlier.ts";
import { checkExchanges } from "./exchanges.ts";
import { checkFirewalls } from "./firewalls.ts";
import { checkLatencyBounds } from "./latency.ts";
import { checkIsolation, checkMembers, checkPeerEvents } from "./members.ts";
import { checkNeighbors } from "./neighbors.ts";
import { checkReachCounts } from "./reach_counts.ts";
import { checkRestarts } from "./restarts.ts";
import { checkAtMostOnce, checkIntegrity, checkQuiescence, checkSendLimits } from "./rumors.ts";
import { checkSchedule } from "./schedule.ts";
import { checkEventualDelivery, checkStoreContents } from "./stores.ts";
import type { GossipViolation } from "./violation.ts";

const CHECKS = [
  checkAtMostOnce,
  checkIntegrity,
  checkStoreContents,
  checkPeerEvents,
  checkMembers,
  checkEventualDelivery,
  checkQuiescence,
  checkSendLimits,
  checkReachCounts,
  checkLatencyBounds,
  checkFirewalls,
  checkExchanges,
  checkSchedule,
  checkNeighbors,
  checkEarlierMarks,
  checkIsolation,
  checkRestarts,
];

/** Returns at most one violation per property, in the order of the properties. */
export function checkGossip(history: GossipHistory): GossipViolation[] {
  return CHECKS.flatMap((check) => check(history) ?? []);
}
