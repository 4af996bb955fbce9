/**
 * The TCP messages of a token ring node. Its clients are processes on the same machine, and its
 * predecessor in the ring. The field names and `type` values are part of the wire format.
 *
 * A lock request lasts as long as its connection, so a dead client leaves nothing behind.
 *
 * ```ts
 * import { decodeRingRequest } from "./ring_control_messages.ts";
 *
 * const request = decodeRingRequest({ type: "alive", sentAt: 12.5 });
 * console.assert(request.type === "alive");
 * ```
 */

import type { Millis } from "../../base/process.ts";
import { refusals } from "../../codec/refusals.ts";
import { udpStatus } from "../../codec/udp_status.ts";
import {
  address,
  array,
  boolean,
  type Check,
  type Infer,
  integer,
  type MessageOf,
  messages,
  nullable,
  number,
  oneOf,
  optional,
  record,
  text,
} from "../../codec/validation.ts";
import { MAX_EPOCH, MAX_NODES } from "../protocol/messages.ts";
import type { RingConfig, RingMachine } from "./list_datagrams.ts";

export const MAX_CONTROL_FRAME_BYTES = 64 * 1024;

/** How many of the listed machines a start of the ring needs. */
export const START_QUORUMS = ["majority", "all"] as const;

export type StartQuorum = (typeof START_QUORUMS)[number];

/** The user commands, given at the node's prompt or from another process. */
export const RING_COMMANDS = ["start", "lock", "unlock"] as const;

export type RingCommand = (typeof RING_COMMANDS)[number];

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

/** Identifies the node that the request is meant for. Any other node refuses the request. */
const targetFields = {
  /** The ring's ID, which identifies the machine list and the lease duration. */
  group,
  /** The node's name. */
  node: name,
  /**
   * The configuration that `group` identifies. It is included because the node may list the same
   * machines in a different order.
   */
  terms: optional(record<RingConfig>({
    machines: array(record<RingMachine>({ name, address }), MAX_NODES),
    leaseMs: number(0, MAX_SAFE),
  })),
};

/** The fields of the requests that may start the ring. */
const startFields = {
  /** Switches the node to this start quorum. */
  startQuorum,
};

const REQUESTS = {
  /** Requests the lock. `sentAt` is on the client's clock. */
  lock: { ...targetFields, ...startFields, sentAt: timestamp },
  /**
   * A heartbeat, with its send time on the client's clock. A client that stops sending heartbeats
   * loses the lock when its lease expires.
   */
  alive: { sentAt: timestamp },
  /**
   * Releases the lock, or cancels the request. The client must already have stopped using the lock.
   */
  unlock: {},
  status: targetFields,
  /**
   * Dedicates the connection to passing tokens: each further frame is handled like a datagram.
   * `from` is the sender's name.
   */
  tokens: { ...targetFields, from: name },
  /**
   * Asks the node to exit so that another process can take over its address. Only supported by a
   * node whose status has `isTemporary`.
   */
  place: targetFields,
  /**
   * Runs a command as if it were typed at the node's prompt. Only supported by a node whose status
   * has `takesCommands`. A granted lock is kept only if the client confirms the grant with an
   * `alive` message.
   */
  command: { ...targetFields, ...startFields, command: oneOf(RING_COMMANDS) },
  /** Like the command `start`, and declares machines of earlier lists dead. */
  dead: { ...targetFields, ...startFields, names: array(name, MAX_NODES) },
};

export type RequestTarget = Infer<typeof targetFields>;
/** Every request a node may receive. */
export type RingRequest = MessageOf<typeof REQUESTS>;
export type RingLockRequest = MessageOf<typeof REQUESTS, "lock">;
/** The messages that a client sends while it waits for or holds the lock. */
export type RingLockUpdate = MessageOf<typeof REQUESTS, "alive" | "unlock">;
export type RingTokensRequest = MessageOf<typeof REQUESTS, "tokens">;
export type RingTakeoverRequest = MessageOf<typeof REQUESTS, "place">;
export type RingCommandRequest = MessageOf<typeof REQUESTS, "command">;

/**
 * Validates a decoded request.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeRingRequest: (value: unknown) => RingRequest = messages<RingRequest>(REQUESTS);

const statusFields = {
  node: name,
  /** Whether a token is known to exist or has been requested. */
  isStarted: boolean,
  epoch: integer(0, MAX_EPOCH),
  /** The last seen sequence number of the token. */
  value: count,
  /** The members of the last view, except those that this node knows to be silent. */
  view: array(name, MAX_NODES),
  /** The lock's holder and its fencing number; null if no holder is known. */
  holder: nullable(name),
  fence: nullable(fence),
  /** Whether a majority replies; null if unknown. */
  hasQuorum: nullable(boolean),
  /** How many of the `machines` reply, including this one. */
  reached: machineCount,
  machines: machineCount,
  /** The number of lock requests waiting at this node. */
  waiting: count,
  /** The number of malformed datagrams. */
  malformed: count,
  /**
   * Whether the node was started by `lock -- COMMAND`. Such a node hands its address over to a
   * permanent node.
   */
  isTemporary: boolean,
  /** Whether the node supports `command` requests. */
  takesCommands: optional(boolean),
  leaseMs,
  startQuorum,
  /**
   * Why the node can't take part in the ring yet: a change of the machines file, the start quorum, a
   * machine with another file or lease, or blocked UDP.
   */
  waitsFor: optional(reason),
  /** Counts of the traffic that the authenticator has rejected. */
  refused: refusals,
  udp: optional(udpStatus),
};

const quorumFields = {
  hasQuorum: boolean,
  /** How many of the `machines` reply. */
  reached: machineCount,
  machines: machineCount,
  /** Why the node isn't participating in the ring yet, if that is why there is no quorum. */
  waitsFor: optional(reason),
};

/** Whether a majority of the machines is reachable. Without one, the node can't get the lock. */
export type QuorumReport = Infer<typeof quorumFields>;

const REPLIES = {
  /**
   * The client holds the lock, and must stop using it by `until`. That time is on the client's own
   * clock, so the message's delay doesn't matter.
   */
  granted: { fence, until: timestamp },
  extended: { until: timestamp },
  /**
   * The client has lost the lock, or won't get it: its lease has expired, or the node is stopping.
   */
  lost: { reason },
  unlocked: {},
  /** Another client holds the lock. Sent repeatedly. */
  busy: { holder: name, fence },
  quorum: quorumFields,
  status: statusFields,
  /** The command has completed. */
  done: {
    /** The result message for the user. */
    story: reason,
    /** Set if the lock was granted. */
    fence: nullable(fence),
    /** Whether the node will send a second `done` when the client has confirmed the grant. */
    willRepeat: optional(boolean),
  },
  /** The request is refused. The refusal of `status` has the node's lease, for a retry. */
  error: { reason, leaseMs },
};

export type RingNodeStatus = Infer<typeof statusFields>;
/** Every reply a node may send. */
export type RingReply = MessageOf<typeof REPLIES>;

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeRingReply: (value: unknown) => RingReply = messages<RingReply>(REPLIES);
