/**
 * What participants and the coordinator of a persistent multicast say to each other, over two kinds
 * of connections: requests, which a participant opens to the coordinator, and deliveries, which the
 * coordinator opens to the participant's port, or a participant without a port opens with `receive`.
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
 *
 * @module
 */

import { type ProcessIdentity, processIdentity } from "../../core/wire/process_identity.ts";
import { type Refusals, refusals } from "../../core/wire/refusals.ts";
import {
  ACKNOWLEDGEMENTS,
  type LinkEnd,
  MAX_MEMBERS,
  MAX_REQUEST,
  MAX_TEXT_BYTES,
  type MemberId,
  type Message,
  type Reply,
  type Request,
} from "../protocol/messages.ts";
import type { MemberView } from "../protocol/coordinator.ts";
import type { OpenWords } from "../protocol/participant.ts";
import {
  address,
  array,
  boolean,
  bytes,
  type Check,
  integer,
  inUtf8,
  messages,
  nullable,
  number,
  oneOf,
  optional,
  record,
  text,
} from "../../core/wire/validation.ts";
import type { LogPosition } from "../protocol/store_history.ts";
import { history, logPosition } from "./history_fields.ts";
import { memberId, messagesOf } from "./message_columns.ts";

/** The highest message number, and the latest time. */
const MAX_COUNT = Number.MAX_SAFE_INTEGER;

// --- requests: participant to coordinator

/** Every request to a coordinator: `status` asks about it and its members. */
export type CoordinatorRequest = Request | { readonly type: "status" };

/** The coordinator's throughput in the last few seconds. */
export interface Rates {
  /** Messages stored a second. */
  readonly storedPerSecond: number;
  /** Messages acknowledged by members a second; one that three have counts three times. */
  readonly deliveredPerSecond: number;
}

/** A server that has a replicated store. */
export interface ServerView {
  readonly name: string;
  readonly state: "leader" | "follower" | "away";
  /** Whether it has on disk what it confirms; null if that is unknown. */
  readonly syncs: boolean | null;
}

/** What an acknowledgement means. */
export interface Acknowledgement {
  readonly means: (typeof ACKNOWLEDGEMENTS)[number];
  /** Those of a replicated store. */
  readonly servers?: readonly ServerView[] | undefined;
  /** Why it doesn't mean `disk` there. */
  readonly why?: string | undefined;
}

/** A coordinator's status. */
export interface CoordinatorStatus {
  /** Identifies the store: a fresh one has another. */
  readonly store: string;
  /** The persistence threshold in milliseconds. */
  readonly tdMs: number;
  /** The latest message's sequence number; 0 before the first. */
  readonly lastSeq: number;
  /** Messages kept for members that may still need them. */
  readonly kept: number;
  /** Milliseconds since the coordinator started. */
  readonly uptimeMs: number;
  readonly rates: Rates;
  /** In order of their IDs. */
  readonly members: readonly MemberView[];
  /** What it hasn't let in. */
  readonly refused?: Refusals | undefined;
  /** Earlier versions don't say it. */
  readonly acknowledgement?: Acknowledgement | undefined;
  /** With a replicated store: `HOST:PORT` of the coordinator that leads, whose status this is. */
  readonly leader?: string | undefined;
  /** Where the store is: an absolute path, a URL without a login, or `:memory:`. Earlier versions don't
   * say it. */
  readonly location?: string | undefined;
  /** Whether it understands `move`. Earlier versions don't. */
  readonly acceptsMove?: boolean | undefined;
  /** Whether it understands outbound addresses and `receive`. Earlier versions don't. */
  readonly acceptsReceive?: boolean | undefined;
}

/** Every reply of a coordinator. An error's `request` is empty if the request itself could not be
 * read. */
export type CoordinatorReply = Reply | ({ readonly type: "status" } & CoordinatorStatus);

// --- deliveries: coordinator to participant

/** The first message of a participant that opens a delivery connection itself. The coordinator answers
 * with `open`, or with an `error` and closes. */
export interface Receive {
  readonly type: "receive";
  readonly id: MemberId;
  readonly session: string;
}

/** Opens a delivery connection: messages after number `after` will follow. */
export interface Open extends OpenWords {
  readonly type: "open";
  /** Whether the coordinator will say `alive` every second to a participant that watches for it. */
  readonly alive?: boolean;
}

/** A sign of life. */
export interface Alive {
  readonly type: "alive";
}

/** Messages in order, without gaps between them; the first may have any number above the last one
 * delivered. On the wire they are columns in one flat array. */
export interface Deliver {
  readonly type: "deliver";
  readonly messages: readonly Message[];
}

/** The last message before the coordinator closes the connection. */
export interface Close {
  readonly type: "close";
  readonly why: LinkEnd;
}

/** What the coordinator says on a delivery connection. */
export type DeliveryMessage = Open | Deliver | Close | Alive;

/** What a participant says on a delivery connection. */
export type DeliveryReply =
  /** It is the one `open` named. All messages up to `logged` are in its log, or not meant for
   * it. */
  | {
    readonly type: "opened";
    readonly id: MemberId;
    readonly session: string;
    readonly logged: number;
    /** When the message `logged` was sent, if it is in the log: another message of this number has
     * another time. */
    readonly at?: number;
    /** Where its log ends, if that contradicts the store's history. It then takes no messages. */
    readonly diverged?: LogPosition | undefined;
    /** Whether it understands `alive`, and takes silence to mean that the coordinator is gone. */
    readonly watches?: boolean;
    /** Lets a coordinator on the same machine ask the kernel whether this process has exited. */
    readonly process?: ProcessIdentity | undefined;
  }
  /** All messages up to `seq` are in its log. Repeated every second as a sign of life. */
  | { readonly type: "logged"; readonly seq: number }
  /** It refuses what came and closes the connection. */
  | { readonly type: "error"; readonly reason: string };

// --- checks

const request: Check<string> = text(1, MAX_REQUEST);
const session = request;
const seq = integer(0, MAX_COUNT);
const store = text(1, 64);
const reason = text(0, 1000);
const token = optional(text(0, MAX_REQUEST));
const position = optional(logPosition);

/** False if it is missing. */
const flag: Check<boolean> = (value, field) => nullable(boolean)(value, field) ?? false;

const STANDINGS = ["online", "offline", "unknown", "replaced"] as const;
const LINK_ENDS = ["replaced", "left", "silent", "invalid"] as const;

/** Types a decoded request. Its payload is a view into the message it came in.
 *
 * @throws {TypeError} naming the field that is wrong. */
export const decodeCoordinatorRequest: (value: unknown) => CoordinatorRequest = messages<
  CoordinatorRequest
>({
  // An earlier version may have stored members with a damaged ID: these can go on.
  register: {
    request,
    id: inUtf8(memberId),
    address,
    takeOver: flag,
    unlessWaiting: optional(boolean),
    position,
    token,
  },
  reconnect: { request, id: memberId, address, takeOver: flag, position, token },
  move: { request, id: memberId, session, address, token },
  disconnect: { request, id: memberId, session: optional(session), token },
  deregister: { request, id: memberId, session: optional(session), token },
  msend: {
    request,
    id: memberId,
    session: optional(session),
    payload: bytes(MAX_TEXT_BYTES),
    queued: optional(boolean),
    token,
  },
  status: {},
});

/** Types a decoded reply.
 *
 * @throws {TypeError} naming the field that is wrong. */
export const decodeCoordinatorReply: (value: unknown) => CoordinatorReply = messages<
  CoordinatorReply
>({
  ok: { request, seq, store, history: optional(history) },
  error: {
    request: text(0, MAX_REQUEST),
    reason,
    code: optional(text(1, 64)),
    standing: optional(oneOf(STANDINGS)),
    token: optional(text(1, MAX_REQUEST)),
  },
  status: {
    store,
    tdMs: number(0, MAX_COUNT),
    lastSeq: seq,
    kept: integer(0, MAX_COUNT),
    uptimeMs: number(0, MAX_COUNT),
    rates: record<Rates>({
      storedPerSecond: number(0, MAX_COUNT),
      deliveredPerSecond: number(0, MAX_COUNT),
    }),
    members: array(
      record<MemberView>({
        id: memberId,
        state: oneOf(["online", "offline"]),
        address,
        connected: boolean,
        backlog: integer(0, MAX_COUNT),
        inFlight: integer(0, MAX_COUNT),
        lastAckAgeMs: nullable(number(0, MAX_COUNT)),
        offlineMs: nullable(number(0, MAX_COUNT)),
      }),
      MAX_MEMBERS,
    ),
    refused: refusals,
    acknowledgement: optional(record<Acknowledgement>({
      means: oneOf(ACKNOWLEDGEMENTS),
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

/** Types a decoded `receive`.
 *
 * @throws {TypeError} naming the field that is wrong. */
export const decodeReceive: (value: unknown) => Receive = messages<Receive>({
  receive: { id: memberId, session },
});

/** Types what a participant says on a delivery connection.
 *
 * @throws {TypeError} naming the field that is wrong. */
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

const decodeColumns = messages<Open | DeliverColumns | Close | Alive>({
  open: {
    store,
    history: optional(history),
    id: memberId,
    session,
    after: seq,
    alive: optional(boolean),
  },
  alive: {},
  close: { why: oneOf(LINK_ENDS) },
  deliver: {
    first: integer(1, MAX_COUNT),
    messages: (value, field) => {
      if (!Array.isArray(value) || value.length === 0 || value.length % 3 !== 0) {
        throw new TypeError(`Field ${field} must be an array of three elements for each message`);
      }
      return value;
    },
  },
});

/** Types what the coordinator says on a delivery connection. Payloads are views into the message
 * they came in.
 *
 * @throws {TypeError} naming the field that is wrong. */
export function decodeDeliveryMessage(value: unknown): DeliveryMessage {
  const decoded = decodeColumns(value);
  if (decoded.type !== "deliver") return decoded;
  return { type: "deliver", messages: messagesOf(decoded.first, decoded.messages) };
}
