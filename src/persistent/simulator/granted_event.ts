/** Builds the history events for requests that the coordinator grants. */

import type { Millis } from "../../base/process.ts";
import type {
  MembershipChange,
  PersistentEvent,
  ReconciledEvent,
} from "../history/persistent_history.ts";
import type { MemberRecord } from "../protocol/message_log.ts";
import {
  isFinalAcknowledgement,
  type MemberId,
  type Message,
  type Request,
  startsSession,
} from "../protocol/messages.ts";
import { decodePayload } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";

interface Grant {
  /** The stored message; null for a membership change. */
  readonly message: Message | null;
  /** The number of the latest message before the request. */
  readonly lastSeq: number;
  /** The expected reading of the coordinator's clock. */
  readonly at: Millis;
}

/**
 * Returns the event for a granted request. Returns null for a `move` request or a final
 * acknowledgement, which don't affect the messages that a member must receive.
 */
export function grantedEvent(
  world: PersistentWorld,
  request: Request,
  { message, lastSeq, at }: Grant,
): PersistentEvent | null {
  if (request.type === "move" || isFinalAcknowledgement(request)) return null;
  const member = world.memberNumber(request.id);
  const { request: requestId } = request;
  if (request.type === "msend") {
    const text = decodePayload(request.payload);
    const { seq, at: assignedAt } = message!;
    const storedEvent = { event: "stored", seq, sender: member, request: requestId, text } as const;
    return { ...storedEvent, session: request.session, at: assignedAt, handledAt: at };
  }
  const change: MembershipChange = { event: request.type, member, request: requestId, lastSeq, at };
  if (!("address" in request)) return { ...change, session: request.session };
  const log = world.machineAt(request.address).machineNumber;
  const { takeOver } = request;
  return log === member ? { ...change, takeOver } : { ...change, takeOver, log };
}

/** The replacement or removal of a member's record. */
interface RecordChange {
  readonly id: MemberId;
  readonly record: MemberRecord | null;
  /** The number of the latest message. */
  readonly lastSeq: number;
}

/**
 * Returns the event for a readmission or removal that the coordinator made after a restore, while
 * handling a request that starts a session. Returns null for any other change.
 */
export function reconciledEvent(
  world: PersistentWorld,
  request: Request,
  { id, record, lastSeq }: RecordChange,
): ReconciledEvent | null {
  if (!startsSession(request) || record?.state === "online") return null;
  const commonFields = {
    member: world.memberNumber(id),
    log: world.machineAt(request.address).machineNumber,
    lastSeq,
  };
  if (record === null) return { event: "removed", ...commonFields };
  return {
    event: "readmitted",
    ...commonFields,
    after: record.cursor,
    since: record.offlineSince!,
  };
}
