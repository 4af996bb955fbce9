/**
 * Checks the additional guarantees of replicated coordinators: only the latest leader replies, and
 * the group's time advances like real time.
 */

import type { Millis } from "../../base/process.ts";
import type { PersistentHistory } from "../history/persistent_history.ts";
import type { PersistentProperty, PersistentViolation } from "./verdict.ts";

/** An upper bound on the rounding error of clocks. */
const ROUNDING_ERROR_MS: Millis = 0.01;

/**
 * Checks that no leader replied to a request that arrived after the leader's term had ended,
 * because the leader's state may have been stale by then.
 */
export function checkStaleLeaders({ terms = [] }: PersistentHistory): PersistentViolation | null {
  for (const [i, { leader, lastAnswered }] of terms.entries()) {
    const nextTerm = terms[i + 1];
    if (
      nextTerm === undefined || lastAnswered === null || lastAnswered.arrivedAt <= nextTerm.storedAt
    ) {
      continue;
    }
    const requestText = lastAnswered.kind === "status" ? "a status request" : "a request";
    const witness = `coordinator ${leader} answered ${requestText} that arrived ` +
      `${
        Math.ceil(lastAnswered.arrivedAt - nextTerm.storedAt)
      } ms after coordinator ${nextTerm.leader} had ` +
      "taken over";
    return violationAtTime("leader", witness, lastAnswered.arrivedAt);
  }
  return null;
}

/**
 * Checks that a new leader continues from the group time that it last synchronized with, to within
 * the round-trip time of that synchronization. Time in the store never decreases, so it may be
 * further ahead if the clock of an intervening leader was, or that of a restored state's leader.
 */
export function checkGroupTime({ terms = [] }: PersistentHistory): PersistentViolation | null {
  for (const [i, { leader, storedAt, aheadMs, lastClockSync, recoveredTerm }] of terms.entries()) {
    if (lastClockSync === null) continue;
    const { term, roundTripMs } = lastClockSync;
    const syncedAheadMs = terms[term]!.aheadMs;
    const storedAheadMs = terms.slice(0, i)
      .filter((_, earlier) => earlier > term || earlier === recoveredTerm)
      .map(({ aheadMs }) => aheadMs);
    const maxAheadMs = Math.max(syncedAheadMs + roundTripMs, ...storedAheadMs) + ROUNDING_ERROR_MS;
    if (aheadMs >= syncedAheadMs - roundTripMs - ROUNDING_ERROR_MS && aheadMs <= maxAheadMs) {
      continue;
    }
    const jumpText = `${aheadMs > syncedAheadMs ? "ahead" : "back"} by ` +
      `${Math.ceil(Math.abs(aheadMs - syncedAheadMs))} ms`;
    const witness =
      `the group's time jumped ${jumpText} when coordinator ${leader} took over, although its clock ` +
      `was synchronized to within ${Math.ceil(roundTripMs)} ms`;
    return violationAtTime("time", witness, storedAt);
  }
  return null;
}

function violationAtTime(
  property: PersistentProperty,
  witness: string,
  at: Millis,
): PersistentViolation {
  return { property, witness, place: { message: null, processes: [], at } };
}
