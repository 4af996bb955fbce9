/**
 * What the observer notes when the coordinator grants a request.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type {
  MembershipChange,
  PersistentEvent,
  Reconciled,
} from "../history/persistent_history.ts";
import type { MemberRecord } from "../protocol/message_log.ts";
import { isStart, type MemberId, type Message, type Request } from "../protocol/messages.ts";
import { textOf } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";

/** How it was granted. */
interface Grant {
  /** What was stored; null for a change of the membership. */
  readonly message: Message | null;
  /** The latest message before. */
  readonly lastSeq: number;
  /** What the coordinator's clock should show. */
  readonly at: Millis;
}

/** The event of a granted request. Null for a move, which changes nothing that a member is owed. */
export function grantedEvent(
  world: PersistentWorld,
  request: Request,
  { message, lastSeq, at }: Grant,
): PersistentEvent | null {
  if (request.type === "move") return null;
  const member = world.numberOf(request.id);
  const { request: name } = request;
  if (request.type === "msend") {
    const text = textOf(request.payload);
    const { seq, at: given } = message!;
    const stored = { event: "stored", seq, sender: member, request: name, text } as const;
    return { ...stored, session: request.session, at: given, handledAt: at };
  }
  const change: MembershipChange = { event: request.type, member, request: name, lastSeq, at };
  if (!("address" in request)) return { ...change, session: request.session };
  const log = world.machineAt(request.address).number;
  const { takeOver } = request;
  return log === member ? { ...change, takeOver } : { ...change, takeOver, log };
}

/** A member's record is replaced or removed. */
interface Save {
  readonly id: MemberId;
  readonly record: MemberRecord | null;
  /** The latest message. */
  readonly lastSeq: number;
}

/** The event of a change that the request in hand didn't ask for; null if it did. */
export function reconciledEvent(
  world: PersistentWorld,
  request: Request,
  { id, record, lastSeq }: Save,
): Reconciled | null {
  if (!isStart(request) || record?.state === "online") return null;
  const who = { member: world.numberOf(id), log: world.machineAt(request.address).number, lastSeq };
  if (record === null) return { event: "removed", ...who };
  return { event: "readmitted", ...who, after: record.cursor, since: record.offlineSince! };
}
