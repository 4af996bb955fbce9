/**
 * Checks that a participant's requests take effect in the order sent or not at all, and that a
 * refused request never takes effect. Of pipelined messages, only a prefix may be stored. This must
 * hold across restarts of the participant and the coordinator.
 */

import type { MemberNumber, PersistentHistory } from "../history/persistent_history.ts";
import { type PersistentViolation, violationAt } from "./verdict.ts";

interface SentRequest {
  /** The log of the sending process. */
  readonly log: MemberNumber;
  /** The request's position in the order of sending. */
  readonly position: number;
  /** The request behind which this one was pipelined. */
  readonly previous: SentRequest | undefined;
  isRefused: boolean;
  isStored: boolean;
}

/** Returns a violation for the first request that took effect too late, or null. */
export function checkRequestOrder(
  { events, members }: PersistentHistory,
): PersistentViolation | null {
  const sentRequests = new Map<string, SentRequest>();
  /** For each log: the position of the latest request that was granted or refused. */
  const lastDecidedPositions = members.map(() => -1);
  /** For each log: the position of the first of its latest pipelined requests. */
  const pipelineStarts = members.map(() => -1);
  const latestRequests = new Map<MemberNumber, SentRequest>();
  for (const [index, event] of events.entries()) {
    if (event.event === "restored") {
      // The pending requests may have been undone, and then take effect again, in order.
      for (const [log, start] of pipelineStarts.entries()) {
        lastDecidedPositions[log] = Math.min(lastDecidedPositions[log]!, start);
      }
    }
    if (!("request" in event) || event.event === "acknowledged" || event.event === "dequeued") {
      continue;
    }
    if (event.event === "requested") {
      if (!event.isPipelined) pipelineStarts[event.member] = index;
      const log = event.member;
      const previous = event.isPipelined ? latestRequests.get(log) : undefined;
      const request = { log, position: index, previous, isRefused: false, isStored: false };
      sentRequests.set(event.request, request);
      latestRequests.set(log, request);
      continue;
    }
    const request = sentRequests.get(event.request);
    if (request === undefined) continue; // Not from a participant.
    const { log, position } = request;
    request.isStored ||= event.event === "stored";
    if (event.event === "stored" && request.previous?.isStored === false) {
      const witness = `message ${event.seq} of ${
        members[log]
      } took effect without the one before it`;
      return violationAt("fifo", witness, event.seq, log);
    }
    if (event.event === "refused") request.isRefused = true;
    else if (request.isRefused || position < lastDecidedPositions[log]!) {
      const [subject, seq] = event.event === "stored"
        ? [`message ${event.seq}`, event.seq]
        : [`a ${event.event}`, event.lastSeq];
      const precedingEvent = request.isRefused ? "it had been refused" : "a later request";
      return violationAt(
        "fifo",
        `${subject} of ${members[log]} took effect after ${precedingEvent}`,
        seq,
        log,
      );
    }
    lastDecidedPositions[log] = Math.max(lastDecidedPositions[log]!, position);
  }
  return null;
}
