/**
 * The messages between nodes of a gossip network.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** Names a node, uniquely among live ones. */
export type NodeName = string;

/** The longest text of a rumor, in bytes of UTF-8. */
export const MAX_RUMOR_BYTES = 1024 * 1024;

/** Whether a text is short enough for a rumor. */
export function fitsRumor(text: string): boolean {
  if (text.length > MAX_RUMOR_BYTES) return false;
  // A UTF-16 unit takes at most three bytes.
  return text.length * 3 <= MAX_RUMOR_BYTES || encoder.encode(text).length <= MAX_RUMOR_BYTES;
}

const encoder = new TextEncoder();

/** The most live and recently dead nodes in a network. */
export const MAX_MEMBERS = 1000;

/** Identifies a rumor: its origin, the process of that node, and its number in that process. */
export interface RumorId {
  readonly origin: NodeName;
  /** Differs between a node's processes. */
  readonly run: number;
  /** Counts the process's rumors, from 1. */
  readonly seq: number;
}

/** A rumor as it travels. */
export interface Rumor extends RumorId {
  readonly text: string;
  /** Whether its origin wants to know who got it. */
  readonly wantsReceipt: boolean;
  /** How many nodes have sent it on, the next one included: 1 from its origin. */
  readonly hops: number;
}

/** A node's state, as far as known. Only the node itself says `left`. */
export type MemberState = "alive" | "suspect" | "dead" | "left";

/** What is known of a node. Of two records of one node, the one with the higher incarnation is
 * newer; if equal, the one whose state comes later in {@linkcode MemberState}. */
export interface MemberRecord {
  readonly name: NodeName;
  /** `HOST:PORT`. */
  readonly address: string;
  /** Grows when the node restarts, and when it contradicts a suspicion. Only the node itself raises
   * it. */
  readonly incarnation: number;
  readonly state: MemberState;
}

/** In every message: its sender, and news of members. */
export interface Envelope {
  /** The sender's own record. */
  readonly from: MemberRecord;
  /** News of members, as much as fits. */
  readonly news: readonly MemberRecord[];
}

// --- rumor mongering

/** Rumors that may be new to others. */
export interface Push {
  readonly type: "push";
  readonly rumors: readonly Rumor[];
}

/** Rumors too large to send where they may be known. */
export interface Offer {
  readonly type: "offer";
  readonly rumors: readonly RumorId[];
}

/** The answer to a push or an offer: which rumors were known. Fresh ones in an offer are wanted. */
export interface Feedback {
  readonly type: "feedback";
  readonly known: readonly RumorId[];
  readonly fresh: readonly RumorId[];
}

/** How a rumor first came to a node. */
export interface Arrival {
  readonly seq: number;
  readonly hops: number;
  /** Whether it came as a rumor, not by anti-entropy. */
  readonly isByRumor: boolean;
  /** How long ago, in whole milliseconds. */
  readonly ageMs: Millis;
}

/** To a rumor's origin, if it wants to know: the sender has these. */
export interface Receipt {
  readonly type: "receipt";
  readonly origin: NodeName;
  readonly run: number;
  readonly arrivals: readonly Arrival[];
}

/** From a rumor's origin: which of these do you have? A receipt answers. */
export interface Inquiry {
  readonly type: "inquiry";
  readonly run: number;
  readonly seqs: readonly number[];
}

// --- anti-entropy

/** All rumors of one process that a node has, or has had. */
export interface DigestEntry {
  readonly origin: NodeName;
  readonly run: number;
  /** First and last of each gapless range, in ascending order, none adjacent. */
  readonly pieces: readonly (readonly [first: number, last: number])[];
}

/** What the sender has. */
export interface Digest {
  readonly type: "digest";
  readonly entries: readonly DigestEntry[];
  /** Whether the receiver may answer with its digest. */
  readonly isQuestion: boolean;
}

/** What the receiver lacked, by its digest. */
export interface Supply {
  readonly type: "supply";
  readonly rumors: readonly Rumor[];
  /** Whether there is more: another digest gets it. */
  readonly isMore: boolean;
}

// --- membership (SWIM: Das, Gupta and Motivala, 2002)

/** Are you there? Answered by `ack`, but only by the target. */
export interface Ping {
  readonly type: "ping";
  readonly target: NodeName;
  /** Repeated in the answer. */
  readonly probe: number;
}

/** As the `probe` of a ping request: the target's TCP port has refused the sender, so try that too.
 * It also says that the sender understands `nack`. Ordinary probes never count this far. */
export const REFUSAL_PROBE = Number.MAX_SAFE_INTEGER;

/** Ping this for me, and tell me if it answers. */
export interface PingRequest {
  readonly type: "ping-request";
  readonly target: NodeName;
  /** Where it is. */
  readonly address: string;
  readonly probe: number;
}

/** The target of this probe is there. */
export interface Ack {
  readonly type: "ack";
  readonly target: NodeName;
  readonly probe: number;
}

/** Answers a ping request with {@linkcode REFUSAL_PROBE}: the target's port refuses the sender too. */
export interface Nack {
  readonly type: "nack";
  readonly target: NodeName;
}

/** Messages about members. */
export type MembershipMessage =
  /** Asks to become a member, and for the others. */
  | { readonly type: "join" }
  /** Answers a join: all members the sender knows. */
  | { readonly type: "welcome"; readonly members: readonly MemberRecord[] }
  | Ping
  | PingRequest
  | Ack
  | Nack;

/** Messages on rumors. */
export type RumorMessage =
  | Push
  | Offer
  /** Asks for rumors that may be new to others. */
  | { readonly type: "pull" }
  | Feedback
  | Receipt
  | Inquiry
  | Digest
  | Supply;

/** Any message without its envelope. */
export type GossipBody = RumorMessage | MembershipMessage;

/** A message as it travels. */
export type GossipMessage = GossipBody & Envelope;
