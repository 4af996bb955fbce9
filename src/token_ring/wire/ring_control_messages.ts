/**
 * What a token ring node is asked over TCP: by processes on the same machine, and by the node whose
 * successor it is.
 *
 * A connection is one request for the lock, and ends it, so a dead client leaves nothing behind.
 * What `b6ae84b` doesn't know is optional, and only sent to those who say that they know it.
 *
 * ```ts
 * import { decodeRingRequest } from "./ring_control_messages.ts";
 *
 * const request = decodeRingRequest({ type: "alive", sentAt: 12.5 });
 * console.assert(request.type === "alive");
 * ```
 *
 * @module
 */

import { type Refusals, refusals } from "../../core/wire/refusals.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { MAX_EPOCH, MAX_NODES } from "../protocol/messages.ts";
import type { RingMachine, RingTerms } from "./ring_lists.ts";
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
} from "../../core/wire/validation.ts";

/** Which node the client expects. Another one refuses. */
export interface Addressed {
  /** ID of the list of machines and of the lease. */
  readonly group: number;
  /** The node's name. */
  readonly node: string;
  /** What the group stands for, since the node may have the same machines in another sequence. */
  readonly terms?: RingTerms | undefined;
}

/** The connection carries tokens from now on: each further frame is like a datagram. */
export interface RingTokensRequest extends Addressed {
  readonly type: "tokens";
  /** Who sends them. */
  readonly from: string;
}

/** What users tell a node, at its prompt or from elsewhere. */
export const RING_COMMANDS = ["start", "lock", "unlock"] as const;

/** A command that a node's user gives. */
export type RingCommand = (typeof RING_COMMANDS)[number];

/** The node is to do what the same word does at its prompt. Only understood by a node whose status
 * says that it takes commands. A lock that was asked for is kept if the client confirms with `alive`
 * that it knows of it. */
export interface RingCommandRequest extends Addressed {
  readonly type: "command";
  readonly command: RingCommand;
}

/** Another process is to be this node from now on. Only understood by a node whose status says that
 * it is temporary. */
export interface RingPlaceRequest extends Addressed {
  readonly type: "place";
}

/** What a client says while it wants or has the lock. */
export type RingLockWord =
  /** It is alive, and its clock shows this. A silent client loses the lock with its lease. */
  | { readonly type: "alive"; readonly sentAt: Millis }
  /** Releases the lock, or stops waiting. What used it has ended. */
  | { readonly type: "unlock" };

/** Asks for the lock, at `sentAt` on its clock. */
export interface RingLockRequest extends Addressed {
  readonly type: "lock";
  readonly sentAt: Millis;
}

/** Every request a node may receive. */
export type RingRequest =
  | RingLockRequest
  | RingLockWord
  /** Asks for the status. */
  | ({ readonly type: "status" } & Addressed)
  | RingTokensRequest
  | RingPlaceRequest
  | RingCommandRequest;

/** What a node knows. */
export interface RingNodeStatus {
  readonly node: string;
  /** Whether a token is known to exist, or is to be made. */
  readonly isStarted: boolean;
  readonly epoch: number;
  /** The token's value as last seen. */
  readonly value: number;
  readonly view: readonly string[];
  /** Who has the lock, and its fencing number; null if nobody does, as far as is known. */
  readonly holder: string | null;
  readonly fence: number | null;
  /** Whether a majority answers; null if unknown. */
  readonly hasQuorum: boolean | null;
  readonly reached: number;
  readonly machines: number;
  /** How many requests wait at this node. */
  readonly waiting: number;
  /** Malformed datagrams. */
  readonly malformed: number;
  /** Whether it is a `lock -- COMMAND`, which gives its place to a node that is to stay. */
  readonly isTemporary?: boolean | undefined;
  /** Whether it understands `command`. */
  readonly takesCommands?: boolean | undefined;
  /** Why it takes no part in the ring yet, after a change of the machines file. */
  readonly waitsFor?: string | undefined;
  /** What it hasn't let in. */
  readonly refused?: Refusals | undefined;
}

/** Every reply a node may send. */
export type RingReply =
  /** The client has the lock. What uses it must have ended at `until` on the client's own clock, so
   * it doesn't matter how long this took to arrive. */
  | { readonly type: "granted"; readonly fence: number; readonly until: Millis }
  /** Lease extended. */
  | { readonly type: "extended"; readonly until: Millis }
  /** The client lost the lock, or won't get it: its lease is over, or the node ends. */
  | { readonly type: "lost"; readonly reason: string }
  /** Lock released. */
  | { readonly type: "unlocked" }
  /** Somebody else has the lock now. Sent repeatedly. */
  | { readonly type: "busy"; readonly holder: string; readonly fence: number }
  /** Whether a majority answers, and how many of the machines in the file do, including this one.
   * Without a majority nobody gets the lock. */
  | {
    readonly type: "quorum";
    readonly hasQuorum: boolean;
    readonly reached: number;
    readonly machines: number;
    /** As in the status. */
    readonly waitsFor?: string | undefined;
  }
  /** The answer to `status`. */
  | ({ readonly type: "status" } & RingNodeStatus)
  /** The command is done; the fencing number is that of a lock. */
  | {
    readonly type: "done";
    readonly story: string;
    readonly fence: number | null;
    /** Whether the node answers the client's confirmation of a lock with another `done`. */
    readonly willRepeat?: boolean | undefined;
  }
  /** The request is refused. */
  | { readonly type: "error"; readonly reason: string };

const MAX = Number.MAX_SAFE_INTEGER;
const group = integer(0, MAX);
/** 64 characters of up to two units each. */
const name = text(1, 128);
const reason = text(0, 1000);
const clock: Check<Millis> = number(-MAX, MAX);
const fence = integer(0, MAX);
const count = integer(0, MAX);
const machines = integer(0, MAX_NODES);
const addressed: Shape<Addressed> = {
  group,
  node: name,
  terms: optional(record<RingTerms>({
    machines: array(record<RingMachine>({ name, address }), MAX_NODES),
    leaseMs: number(0, MAX),
  })),
};

/** Types a decoded request.
 *
 * @throws {TypeError} naming the field that is wrong. */
export const decodeRingRequest: (value: unknown) => RingRequest = messages<RingRequest>({
  lock: { ...addressed, sentAt: clock },
  alive: { sentAt: clock },
  unlock: {},
  status: addressed,
  tokens: { ...addressed, from: name },
  place: addressed,
  command: { ...addressed, command: oneOf(RING_COMMANDS) },
});

/** Types a decoded reply.
 *
 * @throws {TypeError} naming the field that is wrong. */
export const decodeRingReply: (value: unknown) => RingReply = messages<RingReply>({
  granted: { fence, until: clock },
  extended: { until: clock },
  lost: { reason },
  unlocked: {},
  busy: { holder: name, fence },
  quorum: { hasQuorum: boolean, reached: machines, machines, waitsFor: optional(reason) },
  status: {
    node: name,
    isStarted: boolean,
    epoch: integer(0, MAX_EPOCH),
    value: count,
    view: array(name, MAX_NODES),
    holder: nullable(name),
    fence: nullable(fence),
    hasQuorum: nullable(boolean),
    reached: machines,
    machines,
    waiting: count,
    malformed: count,
    isTemporary: optional(boolean),
    takesCommands: optional(boolean),
    waitsFor: optional(reason),
    refused: refusals,
  },
  done: { story: reason, fence: nullable(fence), willRepeat: optional(boolean) },
  error: { reason },
});
