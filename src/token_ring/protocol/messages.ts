/**
 * The messages that the nodes of a token ring exchange.
 *
 * A node's number is its index in the machines file. A restarted node is a new incarnation, and
 * ignores messages addressed to the previous one.
 */

import type { Millis, ProcessId } from "../../base/process.ts";

/** The maximum number of machines in a machines file. */
export const MAX_NODES = 64;

/** A new epoch starts after this many grants. */
export const GRANTS_PER_EPOCH = 1_000_000_000;

/** The highest epoch for which a fencing number is still a safe integer. */
export const MAX_EPOCH = 9_000_000;

export const MAX_INCARNATION = 0xffff_ffff;

export interface RingMember {
  readonly node: ProcessId;
  readonly incarnation: number;
  /** The member's preferred successor; null for the next machine in the file. */
  readonly next: ProcessId | null;
}

/** The members in the order in which they pass the token. The last one passes it to the first. */
export interface RingView {
  /** Increases with each change, and is never reset. */
  readonly number: number;
  readonly members: readonly RingMember[];
}

/** The token. Each epoch has at most one. */
export interface Token {
  /** The token's generation. A higher epoch supersedes all lower ones. */
  readonly epoch: number;
  /**
   * The number of hops since the ring was started. Within an epoch it never decreases; a new epoch
   * continues from the highest value that its voters have seen.
   */
  readonly sequence: number;
  /** The number of grants in this epoch. */
  readonly grants: number;
  readonly view: RingView;
  /** The nodes that are waiting for the token. */
  readonly waiting: readonly ProcessId[];
}

/** A node's durable vote: the highest epoch it has voted in, and the candidate. */
export interface Vote {
  /** 0 before the first vote. */
  readonly epoch: number;
  readonly candidate: ProcessId;
}

/** Identifies a machine across lists, by its name and address. */
export type MachineId = number;

/** The machines listed in a machines file. */
export type MachineList = readonly MachineId[];

/** The maximum number of previous lists, and of IDs, that a node keeps. */
export const MAX_PREVIOUS_LISTS = 16;

/** A node's durable state for changes of the machine list. See `list_layer.ts`. */
export interface ListState<List = MachineList> {
  /** Lists that the node has used, and that may still be able to grant the lock. */
  readonly previous: readonly List[];
  /** The epoch floor: all epochs that the node has seen in other lists are below it. */
  readonly floor: number;
  /** Whether the node has voted, supported a token or sent a report under its current list. */
  readonly isUsed: boolean;
}

/** Passes the token. Only the given incarnation of the receiver may accept it. */
export interface TokenMessage {
  readonly type: "token";
  readonly toIncarnation: number;
  readonly token: Token;
}

/** Acknowledges a token, or a duplicate of it. */
export interface TokenAck extends TokenVersion {
  readonly type: "ack";
}

/** Asks to join the ring. Sent by a node that isn't in the view. */
export interface Hello {
  readonly type: "hello";
  readonly incarnation: number;
  /** The sender's preferred successor; null for the next machine in the file. */
  readonly next: ProcessId | null;
}

/** A token request: announces that the sender is waiting for the token. */
export interface Want extends Omit<Hello, "type"> {
  readonly type: "want";
}

/**
 * The token owner's heartbeat, which may also request a lease. Sent to all machines, including
 * those outside the view. The protocol specification calls it `renew`.
 */
export interface Heartbeat {
  readonly type: "renew";
  readonly epoch: number;
  readonly sequence: number;
  readonly view: RingView;
  /** The sender's incarnation and send time, which the reply echoes. */
  readonly incarnation: number;
  readonly sentAt: Millis;
  /**
   * Whether the heartbeat requests a lease, that is, the receiver's promise not to vote for another
   * epoch for one lease duration from receipt. The name is part of the protocol specification.
   */
  readonly isLease: boolean;
  /** The fencing number of the current grant; null if the lock is free. */
  readonly fence: number | null;
  /** Whether a majority has replied to the sender recently. */
  readonly hasQuorum: boolean;
}

/**
 * The reply to a heartbeat. If `isLease` is set, the sender gives the requested promise. The
 * protocol specification calls it `support`.
 */
export interface HeartbeatAck {
  readonly type: "support";
  readonly epoch: number;
  readonly incarnation: number;
  readonly sentAt: Millis;
  readonly isLease: boolean;
}

/**
 * Requests a vote for creating this epoch's token, or a pre-vote: see {@linkcode createPreVote}.
 */
export interface Propose {
  readonly type: "propose";
  readonly epoch: number;
  readonly incarnation: number;
  /** The latest version of the token that the candidate has seen. */
  readonly lastToken: TokenVersion;
}

/** A token's logical time. */
export interface TokenVersion {
  readonly epoch: number;
  readonly sequence: number;
}

/** Grants a vote. The sender no longer supports any lower epoch. */
export interface PromiseMessage {
  readonly type: "promise";
  /**
   * The candidate that gets the vote. Only sent in encrypted rings, where an attacker on the
   * network could otherwise redirect the promise to another candidate, so that both candidates
   * would create a token.
   */
  readonly candidate?: ProcessId;
  readonly epoch: number;
  readonly incarnation: number;
  readonly next: ProcessId | null;
  /** The latest token version and view number that the voter has seen. */
  readonly lastToken: TokenVersion;
  readonly viewNumber: number;
}

/** Refuses a vote, or reports that the receiver's token has been superseded. */
export interface Refuse {
  readonly type: "refuse";
  /** The epoch of the refused message. */
  readonly epoch: number;
  /** The highest epoch that the sender has voted in or seen. */
  readonly highestEpoch: number;
  /** How long to wait before asking again. */
  readonly waitMs: Millis;
}

/** Requests a `report`. Sent by a node that can't take part in the ring yet. */
export interface ListQuery {
  readonly type: "query";
  readonly incarnation: number;
  /** Whether the sender has previous lists. */
  readonly isChanging: boolean;
}

/** Confirms that the sender uses this list, and no longer supports a token of any other list. */
export interface ListReport {
  readonly type: "report";
  /** The `incarnation` of the query. */
  readonly toIncarnation: number;
  readonly floor: number;
  /** Whether the sender takes part in the ring and knows that the ring has been started. */
  readonly isEstablished: boolean;
  /** The sender's ID in this list and in earlier ones. */
  readonly ids: readonly MachineId[];
  /** The lists that may still grant the lock: the sender's previous ones, and its rivals'. */
  readonly previous: readonly MachineList[];
}

/**
 * The list in which a node has reported to a changing node, since it last took part in a ring:
 * only its `current` list, or some `other` one.
 */
export type ReportedIn = "current" | "other";

/** A ring that a node waits for. It is stored across restarts. */
export interface Rival<Machine = MachineId> {
  readonly sender: Machine;
  readonly list: readonly Machine[];
  readonly leaseMs: Millis;
  /** Whether the node's own ring had been running. */
  readonly isYielding: boolean;
  /** Whether the sender has had a quorum; true by default. */
  readonly hasQuorum?: boolean | undefined;
  /** The machines of the list that have said that they stopped, or were declared dead. */
  readonly stopped?: readonly Machine[] | undefined;
}

/** Every message that nodes exchange. */
export type RingMessage =
  | TokenMessage
  | TokenAck
  | Hello
  | Want
  /** The sender is leaving the ring. */
  | { readonly type: "leave"; readonly incarnation: number }
  | Heartbeat
  | HeartbeatAck
  | Propose
  | PromiseMessage
  | Refuse
  | ListQuery
  | ListReport
  /** The operator has declared these machines of another ring dead. */
  | { readonly type: "dead"; readonly ids: readonly MachineId[] };

/** The epoch that marks a proposal as a pre-vote. */
export const PRE_VOTE_EPOCH = 1;

/**
 * Returns a message that asks whether the receiver would vote, without committing the receiver to a
 * vote. The message is a proposal for an epoch that has already ended, so every release replies
 * with `refuse`; a `waitMs` of 0 means yes. The message also serves as a probe.
 */
export function createPreVote(incarnation: number, latestVersion: TokenVersion): Propose {
  const lastToken = latestVersion.epoch >= PRE_VOTE_EPOCH
    ? latestVersion
    : { epoch: PRE_VOTE_EPOCH, sequence: 0 };
  return { type: "propose", epoch: PRE_VOTE_EPOCH, incarnation, lastToken };
}

/**
 * Returns whether a proposal is a pre-vote, that is, for an epoch that its sender has already seen.
 */
export function isPreVote({ epoch, lastToken }: Propose): boolean {
  return epoch <= lastToken.epoch;
}

/** Returns the fencing number, which increases with every grant and is never reset. */
export function fencingNumber({ epoch, grants }: Pick<Token, "epoch" | "grants">): number {
  return epoch * GRANTS_PER_EPOCH + grants;
}

export const MIN_LEASE_MS: Millis = 300;
export const DEFAULT_LEASE_MS: Millis = 1500;
export const MAX_LEASE_MS: Millis = 600_000;
