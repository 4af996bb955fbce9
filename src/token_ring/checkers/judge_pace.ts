/**
 * Judges how long things took on a token ring, given what its network was like.
 *
 * @module
 */

import { formatTime } from "../../core/history/breach_place.ts";
import { type LockWait, lockWaits } from "../history/lock_waits.ts";
import type { RingHistory } from "../history/ring_history.ts";
import { type Finding, findingAt } from "./finding.ts";

/** What took longer than it can, or less time; null if nothing did. */
export function findDelay(history: RingHistory): Finding | null {
  return findLongWait(history) ?? findLongRepair(history) ?? findHaste(history);
}

/** A request in a good network waits until the token has heard of it, comes and has a lease; and
 * while others use the lock. */
function findLongWait({ events, settledAt, bounds }: RingHistory): Finding | null {
  const { noticeMs, hopMs, grantMs } = bounds;
  for (const wait of lockWaits(events, settledAt)) {
    const mayMs = noticeMs + wait.hops * hopMs + (wait.grants + 1) * grantMs;
    if (wait.idleMs > mayMs) return findingAt(wait.asked, describe(wait, mayMs));
  }
  return null;
}

function describe({ asked, idleMs }: LockWait, mayMs: number): string {
  return `node ${asked.node} asked for the lock at ${formatTime(asked.at)} and waited for ` +
    `${formatTime(idleMs)} while nobody used it; the network explains only ${formatTime(mayMs)}`;
}

/** The token's holder crashes, and nothing else goes wrong. */
function findLongRepair({ events, crashes, bounds: { repairMs } }: RingHistory): Finding | null {
  for (const { node, at, calmUntil } of crashes) {
    if (calmUntil < at + repairMs) continue;
    const next = events.find((event) => event.event === "arrived" && event.at > at);
    if (next !== undefined && next.at <= at + repairMs) continue;
    const until = next === undefined ? "the end" : formatTime(next.at);
    const witness =
      `node ${node} crashed with the token at ${formatTime(at)}, and there was no other one ` +
      `until ${until}, although nothing else went wrong`;
    return findingAt({ node, at }, witness);
  }
  return null;
}

/** Candidates that don't pause use up epochs, and nobody wins for long. */
function findHaste({ nodes, events, bounds: { campaigns } }: RingHistory): Finding | null {
  if (campaigns === undefined) return null;
  const { processes, pauseMs } = campaigns;
  let epoch = 0;
let made = 0;
  for (const event of events) {
    if (event.event !== "arrived" || event.epoch <= epoch) continue;
    epoch = event.epoch;
    made++;
    // Who had a dead token needn't pause, nor the one whom it was sent to.
    const asked = 2 * made + processes + nodes * event.at / pauseMs;
    if (epoch <= asked) continue;
    const witness =
      `a token of epoch ${epoch} came to node ${event.node} at ${formatTime(event.at)}, but ` +
      `candidates that pause can't have asked for more than ${Math.floor(asked)} epochs by then`;
    return findingAt(event, witness);
  }
  return null;
}
