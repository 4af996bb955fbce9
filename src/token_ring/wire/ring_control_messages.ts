/**
 * The TCP messages of a token ring node. Its clients are processes on the same machine, and its
 * predecessor in the ring. The field names and `type` values are part of the wire format.
 *
 * A lock request lasts as long as its connection, so a dead client leaves nothing behind. Fields
 * and messages that the first release (`b6ae84b`) doesn't support are optional, and only sent to
 * peers that advertise support.
 *
 * ```ts
 * import { decodeRingRequest } from "./ring_control_messages.ts";
 *
 * const request = decodeRingRequest({ type: "alive", sentAt: 12.5 });
 * console.assert(request.type === "alive");
 * ```
 */

import type { Millis } from "../../base/process.ts";
import { type Refusals, refusals } from "../../codec/refusals.ts";
import { type UdpStatus, udpStatus } from "../../codec/udp_status.ts";
import {
  address,
  array,
  boolean,
  type Check,
  integer,
  messages,
  nullable,
  number,
  oneOf,
  optional,
  record,
  type Shape,
  text,
} from "../../codec/validation.ts";
import { MAX_EPOCH, MAX_NODES } from "../protocol/messages.ts";
import type { RingConfig, RingMachine } from "./list_datagrams.ts";

/** Identifies the node that the request is meant for. Any other node refuses the request. */
export interface RequestTarget {
  /**
   * The ring's ID, which identifies the machine list and the lease duration. The name is part of
   * the wire format.
   */
  readonly group: number;
  /** The node's name. */
  readonly node: string;
  /**
   * The configuration that `group` identifies. It is included because the node may list the same
   * machines in a different order. The name is part of the wire format.
   */
  readonly terms?: RingConfig | undefined;
}

/** How many of the listed machines a ring's first token needs. */
export const START_QUORUMS = ["majority", "all"] as const;

export type StartQuorum = (typeof START_QUORUMS)[number];

/** The fields of the requests that may lead to a ring's first token. */
export interface StartFields {
  /** `all` switches the node to that start quorum, if its status has `startQuorum`. */
  readonly startQuorum?: StartQuorum | undefined;
  /** Whether the client supports `warning` replies. */
  readonly takesWarnings?: boolean | undefined;
}

/** Dedicates the connection to passing tokens: each further frame is handled like a datagram. */
export interface RingTokensRequest extends RequestTarget {
  readonly type: "tokens";
  /** The sender's name. */
  readonly from: string;
}

/** The user commands, given at the node's prompt or from another process. */
export const RING_COMMANDS = ["start", "lock", "unlock"] as const;

export type RingCommand = (typeof RING_COMMANDS)[number];

/**
 * Runs a command as if it were typed at the node's prompt. Only supported by a node whose status
 * has `takesCommands`. A granted lock is kept only if the client confirms the grant with an `alive`
 * message.
 */
export interface RingCommandRequest extends RequestTarget, StartFields {
  readonly type: "command";
  readonly command: RingCommand;
}

/**
 * Asks the node to exit so that another process can take over its address. Only supported by a node
 * whose status has `isTemporary`. The wire format calls this request `place`.
 */
export interface RingTakeoverRequest extends RequestTarget {
  readonly type: "place";
}

/** The messages that a client sends while it waits for or holds the lock. */
export type RingLockUpdate =
  /**
   * A heartbeat, with its send time on the client's clock. A client that stops sending heartbeats
   * loses the lock when its lease expires.
   */
  | { readonly type: "alive"; readonly sentAt: Millis }
  /**
   * Releases the lock, or cancels the request. The client must already have stopped using the lock.
   */
  | { readonly type: "unlock" };

/** Requests the lock. `sentAt` is on the client's clock. */
export interface RingLockRequest extends RequestTarget, StartFields {
  readonly type: "lock";
  readonly sentAt: Millis;
}

/** Every request a node may receive. */
export type RingRequest =
  | RingLockRequest
  | RingLockUpdate
  | ({ readonly type: "status" } & RequestTarget)
  | RingTokensRequest
  | RingTakeoverRequest
  | RingCommandRequest;

export interface RingNodeStatus {
  readonly node: string;
  /** Whether a token is known to exist or has been requested. */
  readonly isStarted: boolean;
  readonly epoch: number;
  /** The last seen sequence number of the token. The name is part of the wire format. */
  readonly value: number;
  /** The members of the last view, except those that this node knows to be silent. */
  readonly view: readonly string[];
  /** The lock's holder and its fencing number; null if no holder is known. */
  readonly holder: string | null;
  readonly fence: number | null;
  /**
   * Whether a majority replies (null if unknown). `machines` is the number of machines, and
   * `reached` is how many of them reply.
   */
  readonly hasQuorum: boolean | null;
  readonly reached: number;
  readonly machines: number;
  /** The number of lock requests waiting at this node. */
  readonly waiting: number;
  /** The number of malformed datagrams. */
  readonly malformed: number;
  /**
   * Whether the node was started by `lock -- COMMAND`. Such a node hands its address over to a
   * permanent node.
   */
  readonly isTemporary?: boolean | undefined;
  /** Whether the node supports `command` requests. */
  readonly takesCommands?: boolean | undefined;
  readonly leaseMs?: Millis | undefined;
  readonly startQuorum?: StartQuorum | undefined;
  /**
   * Why the node can't take part in the ring yet: a change of the machines file, the start quorum, a
   * machine with another file or lease, or blocked UDP. The name is part of the wire format.
   */
  readonly waitsFor?: string | undefined;
  /** Counts of the traffic that the authenticator has rejected. */
  readonly refused?: Refusals | undefined;
  readonly udp?: UdpStatus | undefined;
}

/** Every reply a node may send. */
export type RingReply =
  /**
   * The client holds the lock, and must stop using it by `until`. That time is on the client's own
   * clock, so the message's delay doesn't matter.
   */
  | { readonly type: "granted"; readonly fence: number; readonly until: Millis }
  | { readonly type: "extended"; readonly until: Millis }
  /**
   * The client has lost the lock, or won't get it: its lease has expired, or the node is stopping.
   */
  | { readonly type: "lost"; readonly reason: string }
  | { readonly type: "unlocked" }
  /** Another client holds the lock. Sent repeatedly. */
  | { readonly type: "busy"; readonly holder: string; readonly fence: number }
  /**
   * Whether a majority replies. `reached` is the number of machines that reply, including this one.
   * Without a majority the lock can't be granted.
   */
  | {
    readonly type: "quorum";
    readonly hasQuorum: boolean;
    readonly reached: number;
    readonly machines: number;
    /** See {@linkcode RingNodeStatus.waitsFor}. */
    readonly waitsFor?: string | undefined;
  }
  /** The reply to `status`. */
  | ({ readonly type: "status" } & RingNodeStatus)
  /**
   * The command has completed. `story` is the result message for the user; the name is part of the
   * wire format. `fence` is set if the lock was granted.
   */
  | {
    readonly type: "done";
    readonly story: string;
    readonly fence: number | null;
    /**
     * Whether the node will send a second `done` in reply to the client's confirmation of the
     * grant.
     */
    readonly willRepeat?: boolean | undefined;
  }
  /** The request is refused. The refusal of `status` has the node's lease, for a retry. */
  | { readonly type: "error"; readonly reason: string; readonly leaseMs?: Millis | undefined }
  /** A message for the user, which doesn't end the request. */
  | { readonly type: "warning"; readonly reason: string };

/** Clients reject a reply with a longer text. */
export const MAX_REASON_LENGTH = 1000;

const MAX_SAFE = Number.MAX_SAFE_INTEGER;
const group = integer(0, MAX_SAFE);
/** A node's name: up to 64 characters of up to two UTF-16 code units each. */
const name = text(1, 128);
const reason = text(0, MAX_REASON_LENGTH);
const timestamp: Check<Millis> = number(-MAX_SAFE, MAX_SAFE);
const fence = integer(0, MAX_SAFE);
const count = integer(0, MAX_SAFE);
const machineCount = integer(0, MAX_NODES);
const leaseMs = optional(number(1, MAX_SAFE));
const startQuorum = optional(oneOf(START_QUORUMS));
const startFields: Shape<StartFields> = { startQuorum, takesWarnings: optional(boolean) };
const targetFields: Shape<RequestTarget> = {
  group,
  node: name,
  terms: optional(record<RingConfig>({
    machines: array(record<RingMachine>({ name, address }), MAX_NODES),
    leaseMs: number(0, MAX_SAFE),
  })),
};

/**
 * Validates a decoded request.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeRingRequest: (value: unknown) => RingRequest = messages<RingRequest>({
  lock: { ...targetFields, ...startFields, sentAt: timestamp },
  alive: { sentAt: timestamp },
  unlock: {},
  status: targetFields,
  tokens: { ...targetFields, from: name },
  place: targetFields,
  command: { ...targetFields, ...startFields, command: oneOf(RING_COMMANDS) },
});

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeRingReply: (value: unknown) => RingReply = messages<RingReply>({
  granted: { fence, until: timestamp },
  extended: { until: timestamp },
  lost: { reason },
  unlocked: {},
  busy: { holder: name, fence },
  quorum: {
    hasQuorum: boolean,
    reached: machineCount,
    machines: machineCount,
    waitsFor: optional(reason),
  },
  status: {
    node: name,
    isStarted: boolean,
    epoch: integer(0, MAX_EPOCH),
    value: count,
    view: array(name, MAX_NODES),
    holder: nullable(name),
    fence: nullable(fence),
    hasQuorum: nullable(boolean),
    reached: machineCount,
    machines: machineCount,
    waiting: count,
    malformed: count,
    isTemporary: optional(boolean),
    takesCommands: optional(boolean),
    leaseMs,
    startQuorum,
    waitsFor: optional(reason),
    refused: refusals,
    udp: udpStatus,
  },
  done: { story: reason, fence: nullable(fence), willRepeat: optional(boolean) },
  error: { reason, leaseMs },
  warning: { reason },
});
