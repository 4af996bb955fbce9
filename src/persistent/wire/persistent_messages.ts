/**
 * The wire messages between participants and the coordinator of a persistent multicast. There are
 * two kinds of connections. A participant opens request connections to the coordinator. The
 * coordinator opens delivery connections to the participant's port, or a participant without a port
 * opens one with `receive`.
 *
 * ```ts
 * import { decodeCoordinatorRequest } from "./persistent_messages.ts";
 *
 * const request = decodeCoordinatorRequest({
 *   type: "msend",
 *   request: "ada-1",
 *   id: "ada",
 *   payload: new TextEncoder().encode("hello"),
 * });
 * console.assert(request.type === "msend");
 * ```
 */

import { type ProcessIdentity, processIdentity } from "../../codec/process_identity.ts";
import { type Refusals, refusals } from "../../codec/refusals.ts";
import {
  address,
  array,
  boolean,
  bytes,
  type Check,
  integer,
  messages,
  nullable,
  number,
  oneOf,
  optional,
  record,
  requireUtf8,
  text,
} from "../../codec/validation.ts";
import type { MemberSummary } from "../protocol/coordinator.ts";
import {
  DURABILITY_LEVELS,
  type LinkCloseReason,
  MAX_MEMBERS,
  MAX_PAYLOAD_BYTES,
  MAX_REQUEST_ID_LENGTH,
  type MemberId,
  type Message,
  type Reply,
  type Request,
} from "../protocol/messages.ts";
import type { OpenParams } from "../protocol/participant.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { history, logPosition } from "./history_fields.ts";
import { fromColumns, memberId } from "./message_columns.ts";

const MAX_NUMBER = Number.MAX_SAFE_INTEGER;

// --- requests: participant to coordinator

/** Any request to a coordinator. `status` asks about the coordinator and its members. */
export type CoordinatorRequest = Request | { readonly type: "status" };

/** The coordinator's throughput in the last few seconds. */
export interface ThroughputRates {
  readonly storedPerSecond: number;
  /** Acknowledged messages per second, counted once per member. */
  readonly deliveredPerSecond: number;
}

/** A server of a replicated store. */
export interface ServerView {
  readonly name: string;
  /** `away` means that the server is unreachable. The values are part of the wire format. */
  readonly state: "leader" | "follower" | "away";
  /** Whether the server syncs writes to disk before confirming them, or null if that is unknown. */
  readonly syncs: boolean | null;
}

/** The durability that an acknowledgement guarantees. Field names are part of the wire format. */
export interface Acknowledgement {
  /** The durability level. */
  readonly means: (typeof DURABILITY_LEVELS)[number];
  /** Only for a replicated store. */
  readonly servers?: readonly ServerView[] | undefined;
  /** Why these servers provide a durability level below `disk`. */
  readonly why?: string | undefined;
}

export interface CoordinatorStatus {
  /** Identifies the store. It changes when the store is reset. */
  readonly store: string;
  /** The persistence threshold in milliseconds. */
  readonly tdMs: number;
  /** The latest message's sequence number; 0 before the first. */
  readonly lastSeq: number;
  /** The number of messages retained for members that may still need them. */
  readonly kept: number;
  /** Milliseconds since the coordinator started. */
  readonly uptimeMs: number;
  readonly rates: ThroughputRates;
  /** Sorted by ID. */
  readonly members: readonly MemberSummary[];
  /** The connections that the coordinator has refused. */
  readonly refused?: Refusals | undefined;
  /** Older coordinators omit it. */
  readonly acknowledgement?: Acknowledgement | undefined;
  /** For a replicated store, the `HOST:PORT` of the leader, whose status this is. */
  readonly leader?: string | undefined;
  /**
   * The store's absolute path, URL without credentials, or `:memory:`. Older coordinators omit it.
   */
  readonly location?: string | undefined;
  /** Whether the coordinator supports `move`. Older coordinators don't. */
  readonly acceptsMove?: boolean | undefined;
  /**
   * Whether the coordinator supports outbound addresses and `receive`. Older coordinators don't.
   */
  readonly acceptsReceive?: boolean | undefined;
}

/**
 * Any reply from a coordinator. An error's `request` is empty if the request couldn't be parsed.
 */
export type CoordinatorReply = Reply | ({ readonly type: "status" } & CoordinatorStatus);

// --- deliveries: coordinator to participant

/**
 * The first message of a participant that opens a delivery connection itself. The coordinator
 * either replies with `open`, or replies with `error` and closes the connection.
 */
export interface ReceiveMessage {
  readonly type: "receive";
  readonly id: MemberId;
  readonly session: string;
}

/** Opens a delivery connection. The messages with sequence numbers above `after` will follow. */
export interface OpenMessage extends OpenParams {
  readonly type: "open";
  /** Whether the coordinator will send `alive` every second to a participant that asks for it. */
  readonly alive?: boolean;
}

/** The coordinator's heartbeat. */
export interface AliveMessage {
  readonly type: "alive";
}

/**
 * Consecutive messages. The first message may have any sequence number above that of the last
 * delivered message. On the wire, the messages are columns in one flat array.
 */
export interface DeliverMessage {
  readonly type: "deliver";
  readonly messages: readonly Message[];
}

/** The last message before the coordinator closes the connection. */
export interface CloseMessage {
  readonly type: "close";
  readonly why: LinkCloseReason;
}

/** The coordinator's messages on a delivery connection. */
export type DeliveryMessage = OpenMessage | DeliverMessage | CloseMessage | AliveMessage;

/** The participant's messages on a delivery connection. */
export type DeliveryReply =
  /**
   * Accepts `open`. Each message up to `logged` is either in the participant's log or wasn't meant
   * for the participant.
   */
  | {
    readonly type: "opened";
    readonly id: MemberId;
    readonly session: string;
    readonly logged: number;
    /**
     * The send time of message `logged`, if it is in the log. A different message with the same
     * sequence number has a different time.
     */
    readonly at?: number;
    /**
     * The end of the log, if it contradicts the store's history. The participant then accepts no
     * messages.
     */
    readonly diverged?: LogPosition | undefined;
    /**
     * Whether the participant expects `alive`, and treats silence as a failure of the coordinator.
     * The name is part of the wire format.
     */
    readonly watches?: boolean;
    /** Lets a coordinator on the same machine ask the kernel whether this process has exited. */
    readonly process?: ProcessIdentity | undefined;
  }
  /** Acknowledges all messages up to `seq`. Repeated every second as a heartbeat. */
  | { readonly type: "logged"; readonly seq: number }
  /** Refuses the last message. The participant then closes the connection. */
  | { readonly type: "error"; readonly reason: string };

// --- validation

const request: Check<string> = text(1, MAX_REQUEST_ID_LENGTH);
const session = request;
const seq = integer(0, MAX_NUMBER);
const store = text(1, 64);
const reason = text(0, 1000);
const token = optional(text(0, MAX_REQUEST_ID_LENGTH));
const answered = optional(seq);
const since = answered;
const inDoubt = optional(request);
const position = optional(logPosition);

/** Defaults to false. */
const flag: Check<boolean> = (value, field) => nullable(boolean)(value, field) ?? false;

const MEMBER_STATUSES = ["online", "offline", "unknown", "replaced"] as const;
const LINK_CLOSE_REASONS = ["replaced", "left", "silent", "invalid"] as const;

/**
 * Validates a decoded request. Its payload is a view into the received frame.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeCoordinatorRequest: (value: unknown) => CoordinatorRequest = messages<
  CoordinatorRequest
>({
  // Only `register` checks that the ID is valid UTF-8. An older coordinator may have stored a
  // malformed ID, and that member must keep working.
  register: {
    request,
    id: requireUtf8(memberId),
    address,
    takeOver: flag,
    unlessWaiting: optional(boolean),
    position,
    inDoubt,
    token,
    since,
  },
  reconnect: { request, id: memberId, address, takeOver: flag, position, inDoubt, token, since },
  move: { request, id: memberId, session, address, token, since },
  disconnect: { request, id: memberId, session: optional(session), token, since },
  deregister: { request, id: memberId, session: optional(session), token, since },
  msend: {
    request,
    id: memberId,
    session: optional(session),
    payload: bytes(MAX_PAYLOAD_BYTES),
    queued: optional(boolean),
    token,
    since,
  },
  status: {},
});

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeCoordinatorReply: (value: unknown) => CoordinatorReply = messages<
  CoordinatorReply
>({
  ok: { request, seq, store, history: optional(history), answered },
  error: {
    request: text(0, MAX_REQUEST_ID_LENGTH),
    reason,
    code: optional(text(1, 64)),
    standing: optional(oneOf(MEMBER_STATUSES)),
    token: optional(text(1, MAX_REQUEST_ID_LENGTH)),
    answered,
  },
  status: {
    store,
    tdMs: number(0, MAX_NUMBER),
    lastSeq: seq,
    kept: integer(0, MAX_NUMBER),
    uptimeMs: number(0, MAX_NUMBER),
    rates: record<ThroughputRates>({
      storedPerSecond: number(0, MAX_NUMBER),
      deliveredPerSecond: number(0, MAX_NUMBER),
    }),
    members: array(
      record<MemberSummary>({
        id: memberId,
        state: oneOf(["online", "offline"]),
        address,
        connected: boolean,
        backlog: integer(0, MAX_NUMBER),
        inFlight: integer(0, MAX_NUMBER),
        lastAckAgeMs: nullable(number(0, MAX_NUMBER)),
        offlineMs: nullable(number(0, MAX_NUMBER)),
      }),
      MAX_MEMBERS,
    ),
    refused: refusals,
    acknowledgement: optional(record<Acknowledgement>({
      means: oneOf(DURABILITY_LEVELS),
      servers: optional(array(
        record<ServerView>({
          name: text(0, 1000),
          state: oneOf(["leader", "follower", "away"]),
          syncs: nullable(boolean),
        }),
        64,
      )),
      why: optional(text(0, 10_000)),
    })),
    leader: optional(text(1, 300)),
    location: optional(text(1, 10_000)),
    acceptsMove: optional(boolean),
    acceptsReceive: optional(boolean),
  },
});

/**
 * Validates a decoded `receive`.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeReceive: (value: unknown) => ReceiveMessage = messages<ReceiveMessage>({
  receive: { id: memberId, session },
});

/**
 * Validates a participant's message on a delivery connection.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeDeliveryReply: (value: unknown) => DeliveryReply = messages<DeliveryReply>({
  opened: {
    id: memberId,
    session,
    logged: seq,
    at: optional(seq),
    diverged: position,
    watches: optional(boolean),
    process: optional(processIdentity),
  },
  logged: { seq },
  error: { reason },
});

/** A `deliver` as it is on the wire. */
interface DeliverColumns {
  readonly type: "deliver";
  readonly first: number;
  readonly messages: readonly unknown[];
}

const decodeColumns = messages<OpenMessage | DeliverColumns | CloseMessage | AliveMessage>({
  open: {
    store,
    history: optional(history),
    id: memberId,
    session,
    after: seq,
    alive: optional(boolean),
  },
  alive: {},
  close: { why: oneOf(LINK_CLOSE_REASONS) },
  deliver: {
    first: integer(1, MAX_NUMBER),
    messages: (value, field) => {
      if (!Array.isArray(value) || value.length === 0 || value.length % 3 !== 0) {
        throw new TypeError(`Field ${field} must be an array of three elements for each message`);
      }
      return value;
    },
  },
});

/**
 * Validates the coordinator's message on a delivery connection. Payloads are views into the
 * received frame.
 *
 * @throws {TypeError} naming the invalid field.
 */
export function decodeDeliveryMessage(value: unknown): DeliveryMessage {
  const decoded = decodeColumns(value);
  if (decoded.type !== "deliver") return decoded;
  return { type: "deliver", messages: fromColumns(decoded.first, decoded.messages) };
}
