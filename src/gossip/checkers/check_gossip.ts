/** Checks the history of a gossip network. */

import type { GossipHistory } from "../history/gossip_history.ts";
import { checkExchanges } from "./exchanges.ts";
import { checkFirewalls } from "./firewalls.ts";
import { checkPace } from "./latency.ts";
import { checkMeasured } from "./measures.ts";
import { checkMembers, checkPeers } from "./members.ts";
import { checkBounded, checkIntact, checkOnce, checkSilent } from "./rumors.ts";
import { checkSchedule } from "./schedule.ts";
import { checkEverywhere, checkKept } from "./stores.ts";
import type { GossipViolation } from "./violation.ts";

const CHECKS = [
  checkOnce,
  checkIntact,
  checkKept,
  checkPeers,
  checkMembers,
  checkEverywhere,
  checkSilent,
  checkBounded,
  checkMeasured,
  checkPace,
  checkFirewalls,
  checkExchanges,
  checkSchedule,
];

/** Returns at most one violation per property, in the order of the properties. */
export function checkGossip(history: GossipHistory): GossipViolation[] {
  return CHECKS.flatMap((check) => check(history) ?? []);
}
