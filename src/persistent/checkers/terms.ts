/**
 * What coordinators that take turns promise besides: only the latest leader answers, and the group's
 * time passes like true time.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { PersistentHistory } from "../history/persistent_history.ts";
import type { PersistentProperty, PersistentViolation } from "./verdict.ts";

/** Clocks are rounded by less than this. */
const ROUNDING_MS: Millis = 0.01;

/** Checks that nobody answered what had arrived after its term was over: it can't know the answer. */
export function checkLeaders({ terms = [] }: PersistentHistory): PersistentViolation | null {
  for (const [i, { leader, answered }] of terms.entries()) {
    const next = terms[i + 1];
    if (next === undefined || answered === null || answered.arrivedAt <= next.storedAt) continue;
    const what = answered.what === "status" ? "a request for the status" : "a request";
    const witness = `coordinator ${leader} answered ${what} that arrived ` +
      `${Math.ceil(answered.arrivedAt - next.storedAt)} ms after coordinator ${next.leader} had ` +
      "taken over";
    return breachAt("leader", witness, answered.arrivedAt);
  }
  return null;
}

/** Checks that a leader continues the time that it has heard, within the round trip of that answer. If
 * leaders that it hasn't heard were further ahead, it may be too: time doesn't go back in the store. */
export function checkGroupTime({ terms = [] }: PersistentHistory): PersistentViolation | null {
  for (const [i, { leader, storedAt, aheadMs, heard }] of terms.entries()) {
    if (heard === null) continue;
    const { term, roundTripMs } = heard;
    const heardMs = terms[term]!.aheadMs;
    const unheard = terms.slice(term + 1, i).map(({ aheadMs }) => aheadMs);
    const mostMs = Math.max(heardMs + roundTripMs, ...unheard) + ROUNDING_MS;
    if (aheadMs >= heardMs - roundTripMs - ROUNDING_MS && aheadMs <= mostMs) continue;
    const jump = `${aheadMs > heardMs ? "ahead" : "back"} by ` +
      `${Math.ceil(Math.abs(aheadMs - heardMs))} ms`;
    const witness = `the group's time jumped ${jump} when coordinator ${leader} took over, which ` +
      `had heard it within ${Math.ceil(roundTripMs)} ms`;
    return breachAt("time", witness, storedAt);
  }
  return null;
}

function breachAt(property: PersistentProperty, witness: string, at: Millis): PersistentViolation {
  return { property, witness, place: { message: null, processes: [], at } };
}
