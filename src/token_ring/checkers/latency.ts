/** Checks a token ring's latencies against the bounds that follow from its network. */

import { formatTime } from "../../history/violation_location.ts";
import { type LockWait, lockWaits } from "../history/lock_waits.ts";
import type { RingHistory } from "../history/ring_history.ts";
import { type Finding, findingAt } from "./finding.ts";

/** Finds a wait or a recovery that took too long, or elections that were too frequent. */
export function findLatencyViolation(history: RingHistory): Finding | null {
  return findLongWait(history) ?? findSlowRecovery(history) ?? findElectionStorm(history);
}

/**
 * Finds a lock request that waited too long. On a healthy network, a request waits only for its
 * `want` message (the token request) to arrive, for the token and a lease, and for other users of
 * the lock.
 */
function findLongWait({ events, settledAt, bounds }: RingHistory): Finding | null {
  const { wantDeliveryMs, hopMs, grantMs } = bounds;
  for (const wait of lockWaits(events, settledAt)) {
    const limitMs = wantDeliveryMs + wait.hops * hopMs + (wait.grants + 1) * grantMs;
    if (wait.idleMs > limitMs) return findingAt(wait.asked, describeLongWait(wait, limitMs));
  }
  return null;
}

function describeLongWait({ asked, idleMs }: LockWait, limitMs: number): string {
  return `node ${asked.node} asked for the lock at ${formatTime(asked.at)} and waited for ` +
    `${formatTime(idleMs)} while it was free; network delays account for only ` +
    `${formatTime(limitMs)}`;
}

/** Finds a slow recovery from a crash of the token's owner, when there was no other fault. */
function findSlowRecovery(
  { events, crashes, bounds }: RingHistory,
): Finding | null {
  for (const { node, at, faultFreeUntil, retriesMs = 0 } of crashes) {
    const recoveryMs = bounds.recoveryMs + retriesMs;
    if (faultFreeUntil < at + recoveryMs) continue;
    const nextArrival = events.find((event) => event.event === "arrived" && event.at > at);
    if (nextArrival !== undefined && nextArrival.at <= at + recoveryMs) continue;
    const replacedAtText = nextArrival === undefined ? "the end" : formatTime(nextArrival.at);
    const witness =
      `node ${node} crashed with the token at ${formatTime(at)}, and it wasn't replaced until ` +
      `${replacedAtText}, although there was no other fault`;
    return findingAt({ node, at }, witness);
  }
  return null;
}

/**
 * Finds epochs that advance too fast. Candidates that don't back off use up epochs and keep
 * superseding the winner.
 */
function findElectionStorm({ nodes, events, bounds: { campaigns } }: RingHistory): Finding | null {
  if (campaigns === undefined) return null;
  const { processes, backoffMs } = campaigns;
  let epoch = 0;
  let tokensCreated = 0;
  for (const event of events) {
    if (event.event !== "arrived" || event.epoch <= epoch) continue;
    epoch = event.epoch;
    tokensCreated++;
    // The sender and the receiver of a superseded token may start an election without backing off.
    const maxEpoch = 2 * tokensCreated + processes + nodes * event.at / backoffMs;
    if (epoch <= maxEpoch) continue;
    const witness =
      `a token of epoch ${epoch} arrived at node ${event.node} at ${formatTime(event.at)}, but ` +
      `candidates that back off can't have asked for more than ${Math.floor(maxEpoch)} epochs by ` +
      "then";
    return findingAt(event, witness);
  }
  return null;
}
