/**
 * A participant's requests take effect in its own order or not at all, and a refused one never does.
 * That holds across its restarts, and the coordinator's.
 *
 * @module
 */

import type { MemberNumber, PersistentHistory } from "../history/persistent_history.ts";
import { type PersistentViolation, violationAt } from "./verdict.ts";

/** A request that a participant has sent. */
interface Asked {
  /** Its process, by the log. */
  readonly log: MemberNumber;
  /** A later request has a higher one. */
  readonly position: number;
  isRefused: boolean;
}

/** Returns the first request that took effect too late; null if there was none. */
export function checkRequestOrder(
  { events, members }: PersistentHistory,
): PersistentViolation | null {
  const asked = new Map<string, Asked>();
  /** By log: the position of the latest request that was granted or refused. */
  const decided = members.map(() => -1);
  for (const event of events) {
    if (!("request" in event) || event.event === "acknowledged") continue;
    if (event.event === "asked") {
      asked.set(event.request, { log: event.member, position: asked.size, isRefused: false });
      continue;
    }
    const request = asked.get(event.request);
    if (request === undefined) continue; // Not from a participant.
    const { log, position } = request;
    if (event.event === "refused") request.isRefused = true;
    else if (request.isRefused || position < decided[log]!) {
      const [what, seq] = event.event === "stored"
        ? [`message ${event.seq}`, event.seq]
        : [`a ${event.event}`, event.lastSeq];
      const when = request.isRefused ? "it had been refused" : "a later request";
      return violationAt("fifo", `${what} of ${members[log]} took effect after ${when}`, seq, log);
    }
    decided[log] = Math.max(decided[log]!, position);
  }
  return null;
}
