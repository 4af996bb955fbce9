/**
 * The messages that the nodes of a token ring exchange.
 *
 * Nodes are numbered by their place in the machines file, from 0. A restarted node is a new
 * incarnation: it ignores what was meant for the previous one.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";

/** The most machines in a file. */
export const MAX_NODES = 64;

/** After this many grants, a new epoch begins. */
export const GRANTS_PER_EPOCH = 1_000_000_000;

/** The last epoch, so that a fencing number is a safe integer. */
export const MAX_EPOCH = 9_000_000;

/** A member of a view. */
export interface RingMember {
  readonly node: ProcessId;
  readonly incarnation: number;
  /** Its preferred successor; null for the next in the file. */
  readonly next: ProcessId | null;
}

/** The order in which members pass on the token; the last passes to the first. */
export interface RingView {
  /** Grows with each change; never restarts. */
  readonly number: number;
  readonly members: readonly RingMember[];
}

/** The token. Each epoch has at most one. */
export interface Token {
  /** Its generation. Where two tokens meet, the lower epoch is dead. */
  readonly epoch: number;
  /** Hops since the ring began. A new epoch continues where the last one ended, as far as that is
   * known; within an epoch it only grows. */
  readonly sequence: number;
  /** Grants in this epoch. */
  readonly grants: number;
  readonly view: RingView;
  /** Nodes that wait for it. */
  readonly waiting: readonly ProcessId[];
}

/** What a node keeps across restarts: the highest epoch it has voted in, and for whom. */
export interface Vote {
  /** 0 before the first. */
  readonly epoch: number;
  readonly candidate: ProcessId;
}

/** Identifies a machine across lists, by its name and address. */
export type MachineId = number;

/** The machines of a machines file. */
export type MachineList = readonly MachineId[];

/** The most previous lists of a node, and the most IDs that it has had. */
export const MAX_PREVIOUS = 16;

/** What a node keeps across restarts about its lists of machines: see `list_change.ts`. */
export interface ListState<List = MachineList> {
  /** Lists that it has used, and that may still be able to grant the lock. */
  readonly previous: readonly List[];
  /** All epochs that it knows of from other lists are below this. */
  readonly floor: number;
  /** Whether it has voted, supported a token or reported with its current list. */
  readonly isUsed: boolean;
}

/** Here is the token. Only this incarnation of the receiver may take it. */
export interface TokenMessage {
  readonly type: "token";
  readonly to: number;
  readonly token: Token;
}

/** It arrived, now or earlier. */
export interface TokenAck extends TokenAge {
  readonly type: "ack";
}

/** I'm here, and in no view that I know of. */
export interface Hello {
  readonly type: "hello";
  readonly incarnation: number;
  /** Its preferred successor, if not the next in the file. */
  readonly next: ProcessId | null;
}

/** I wait for the token. */
export interface Want extends Omit<Hello, "type"> {
  readonly type: "want";
}

/** I have the token: who hears me? Sent to all machines, in the view or not. */
export interface Renew {
  readonly type: "renew";
  readonly epoch: number;
  readonly sequence: number;
  readonly view: RingView;
  /** The sender's incarnation and clock, returned unchanged. */
  readonly incarnation: number;
  readonly sentAt: Millis;
  /** Whether the receiver is asked for support: to vote for no other epoch for the length of a
   * lease from when it hears this. */
  readonly isLease: boolean;
  /** The fencing number of the current grant; null if the lock is free. */
  readonly fence: number | null;
  /** Whether a majority answered recently. */
  readonly hasQuorum: boolean;
}

/** I hear you; and if you asked for a lease, you have my support. */
export interface Support {
  readonly type: "support";
  readonly epoch: number;
  readonly incarnation: number;
  readonly sentAt: Millis;
  readonly isLease: boolean;
}

/** May I make the token of this epoch? Or a pre-vote: see {@linkcode preVote}. */
export interface Propose {
  readonly type: "propose";
  readonly epoch: number;
  readonly incarnation: number;
  /** The candidate's latest knowledge of the token. */
  readonly last: TokenAge;
}

/** A token's logical time. */
export interface TokenAge {
  readonly epoch: number;
  readonly sequence: number;
}

/** You may, and no lower epoch has my support any more. */
export interface Promised {
  readonly type: "promise";
  /** Who may. Only closed rings say so: a stranger on the network could lead the promise to another
   * candidate, and they would both make a token. */
  readonly candidate?: ProcessId;
  readonly epoch: number;
  readonly incarnation: number;
  readonly next: ProcessId | null;
  /** The latest state of token and view that it knows. */
  readonly last: TokenAge;
  readonly viewNumber: number;
}

/** You may not, or: your token is dead. */
export interface Refuse {
  readonly type: "refuse";
  /** The epoch of the refused message. */
  readonly epoch: number;
  /** The highest epoch this node has voted for or heard of. */
  readonly promised: number;
  /** When it is worth asking again. */
  readonly waitMs: Millis;
}

/** I take no part in the ring yet: please report. */
export interface ListQuery {
  readonly type: "query";
  readonly incarnation: number;
  /** Whether the sender has previous lists. */
  readonly isChanging: boolean;
}

/** I have this list, and no token of another list has my support any more. */
export interface ListReport {
  readonly type: "report";
  /** The incarnation that has asked. */
  readonly to: number;
  readonly floor: number;
  /** Whether the sender takes part in the ring, and knows that it has been started. */
  readonly isEstablished: boolean;
  /** The sender's ID in this list and in earlier ones. */
  readonly ids: readonly MachineId[];
  readonly previous: readonly MachineList[];
}

/** Every message that nodes exchange. */
export type RingMessage =
  | TokenMessage
  | TokenAck
  | Hello
  | Want
  /** I'm leaving the ring. */
  | { readonly type: "leave"; readonly incarnation: number }
  | Renew
  | Support
  | Propose
  | Promised
  | Refuse
  | ListQuery
  | ListReport;

/** The epoch that a pre-vote names. */
export const PRE_VOTE_EPOCH = 1;

/** Asks whether the receiver would vote, without getting its vote. It is a proposal for an epoch
 * that is over, so every version answers it with `refuse`, whose `waitMs` is 0 for yes. It also
 * serves as a probe. */
export function preVote(incarnation: number, last: TokenAge): Propose {
  const known = last.epoch >= PRE_VOTE_EPOCH ? last : { epoch: PRE_VOTE_EPOCH, sequence: 0 };
  return { type: "propose", epoch: PRE_VOTE_EPOCH, incarnation, last: known };
}

/** Whether the sender itself knows that the epoch is over. */
export function isPreVote({ epoch, last }: Propose): boolean {
  return epoch <= last.epoch;
}

/** Grows with every grant; never restarts. */
export function fenceOf({ epoch, grants }: Pick<Token, "epoch" | "grants">): number {
  return epoch * GRANTS_PER_EPOCH + grants;
}
