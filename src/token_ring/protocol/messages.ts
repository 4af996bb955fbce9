/**
 * The messages that the nodes of a token ring exchange.
 *
 * A node's number is its index in the machines file. A restarted node is a new incarnation, and
 * ignores messages addressed to the previous one.
 */

import type { Millis, ProcessId } from "../../base/process.ts";

/** The maximum number of machines in a machines file. */
export const MAX_NODES = 64;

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
  /** The fencing number of the last grant, or the number that a new token continues from. */
  readonly fence: number;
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

/** Identifies a machine across lists, by its address. */
export type MachineId = number;

/** The machines listed in a machines file. */
export type MachineList = readonly MachineId[];

/** The maximum number of earlier lists that a node keeps. */
export const MAX_PREVIOUS_LISTS = 16;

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
  /** The highest fencing number that the requested lease covers. See `fencing.ts`. */
  readonly fenceLimit: number;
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
  readonly fenceLimit: number;
}

/** Asks whether the receiver would vote, without committing it. Also serves as a probe. */
export interface PreVoteRequest {
  readonly type: "prevote";
  /** The latest version of the token that the sender has seen. */
  readonly lastToken: TokenVersion;
}

export interface PreVoteReply {
  readonly type: "prevoteReply";
  /** The highest epoch that the sender has voted in or seen. */
  readonly highestEpoch: number;
  /** How long to wait before the sender would vote; 0 if it would now. */
  readonly waitMs: Millis;
}

/** Requests a vote for creating this epoch's token. */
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
   * The process that gets the vote. A promise that is redirected to another candidate, or that
   * outlives its voter's state file, could otherwise create a second token in its epoch.
   */
  readonly toIncarnation: number;
  readonly epoch: number;
  readonly incarnation: number;
  readonly next: ProcessId | null;
  /** The latest token version and view number that the voter has seen. */
  readonly lastToken: TokenVersion;
  readonly viewNumber: number;
  /** No lease that the voter has supported covers a higher fencing number. */
  readonly fenceLimit: number;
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
  /** The send time on the sender's clock. */
  readonly sentAt: Millis;
  /** Whether the receiver must commit itself to this list before it reports. */
  readonly isBinding: boolean;
}

/** A list that may still be able to grant the lock. */
export interface EarlierList {
  readonly machines: MachineList;
  /** Those that the sender speaks for: itself, and machines that its operator has declared dead. */
  readonly gone: MachineList;
}

/** What a node that runs with this list says about itself. */
export interface NodeReport {
  /** See `ListState`. */
  readonly stateId: number;
  readonly hasTakenPart: boolean;
  /** The node's preferred successor; null if the user hasn't chosen one. */
  readonly next: ProcessId | null;
  /** The highest epoch that the node has seen or campaigned for. */
  readonly highestEpoch: number;
  /** The ring's fencing numbers must continue above this. */
  readonly fenceLimit: number;
  /** How long an earlier lease may last; 0 if the node knows of no earlier ring. */
  readonly leaseMs: Millis;
  readonly previous: readonly EarlierList[];
}

/** The reply to a query, whose fields it echoes. */
export interface ListReport extends NodeReport, Omit<ListQuery, "type"> {
  readonly type: "report";
}

/** The result of starting a ring with a list. See `start_rule.ts`. */
export interface RingStart {
  /** The `stateId` of each node that was counted. */
  readonly stateIds: readonly number[];
  /** The machines that the operator chose to start without. */
  readonly absent: MachineList;
  /** The epoch floor: all earlier epochs are below it. */
  readonly floor: number;
  readonly fenceLimit: number;
}

/** Whether a node is `waiting` for a start, or its ring is `started`, or it also has a `quorum`. */
export type RingPhase = "waiting" | "started" | "quorum";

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
  | PreVoteRequest
  | PreVoteReply
  | Propose
  | PromiseMessage
  | Refuse
  | ListQuery
  | ListReport
  | ({ readonly type: "started" } & RingStart);

export const MIN_LEASE_MS: Millis = 300;
/** A command survives an outage of nearly half a lease. A crashed holder blocks for a whole one. */
export const DEFAULT_LEASE_MS: Millis = 10_000;
/** The default if all nodes run on one computer, where no network can fail. */
export const LOOPBACK_LEASE_MS: Millis = 1500;
export const MAX_LEASE_MS: Millis = 600_000;
