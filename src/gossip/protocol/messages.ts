/** The messages between nodes of a gossip network. */

import type { Millis } from "../../base/process.ts";

/** A node's name, which is unique among live nodes. */
export type NodeName = string;

/** The maximum length of a rumor's text, in bytes of UTF-8. */
export const MAX_RUMOR_BYTES = 1024 * 1024;

/** Returns whether a text is short enough for a rumor. */
export function fitsRumor(text: string): boolean {
  if (text.length > MAX_RUMOR_BYTES) return false;
  // A UTF-16 unit takes at most three bytes.
  return text.length * 3 <= MAX_RUMOR_BYTES || encoder.encode(text).length <= MAX_RUMOR_BYTES;
}

const encoder = new TextEncoder();

/** The maximum number of live and recently dead nodes in a network. */
export const MAX_MEMBERS = 1000;

/** Identifies a rumor by its origin, the origin's process, and a sequence number. */
export interface RumorId {
  readonly origin: NodeName;
  /** Identifies the process; differs after each restart. */
  readonly run: number;
  /** Counts the process's rumors, from 1. */
  readonly seq: number;
}

export interface Rumor extends RumorId {
  readonly text: string;
  /** Whether the origin wants a receipt from each node that gets the rumor. */
  readonly wantsReceipt: boolean;
  /** The number of transmissions including this one: 1 when sent by the origin. */
  readonly hops: number;
}

/** A node's membership state. Only the node itself announces `left`. */
export type MemberState = "alive" | "suspect" | "dead" | "left";

/**
 * A node's entry in the membership list. Of two records of one node, the one with the higher
 * incarnation is newer; if equal, the one whose state comes later in {@linkcode MemberState}.
 */
export interface MemberRecord {
  readonly name: NodeName;
  /** `HOST:PORT`. */
  readonly address: string;
  /** Increases when the node restarts or refutes a suspicion. Only the node itself raises it. */
  readonly incarnation: number;
  readonly state: MemberState;
}

/** The header of every message. */
export interface Envelope {
  /** The sender's own record. */
  readonly from: MemberRecord;
  /** Piggybacked membership updates, as many as fit. */
  readonly updates: readonly MemberRecord[];
}

// --- rumor mongering

/** Hot rumors. */
export interface Push {
  readonly type: "push";
  readonly rumors: readonly Rumor[];
}

/** The IDs of rumors that are too large to send unless the receiver needs them. */
export interface Offer {
  readonly type: "offer";
  readonly rumors: readonly RumorId[];
}

/**
 * The answer to a push or an offer: which rumors were already known. For an offer, `fresh` requests
 * the rumors.
 */
export interface Feedback {
  readonly type: "feedback";
  readonly known: readonly RumorId[];
  readonly fresh: readonly RumorId[];
}

/** How a rumor first reached a node. */
export interface Arrival {
  readonly seq: number;
  readonly hops: number;
  /** Whether it arrived by rumor mongering rather than by anti-entropy. */
  readonly isByMongering: boolean;
  /** The time since its arrival, in whole milliseconds. */
  readonly ageMs: Millis;
}

/** Confirms to the origin that the sender has received these rumors. */
export interface Receipt {
  readonly type: "receipt";
  readonly origin: NodeName;
  readonly run: number;
  readonly arrivals: readonly Arrival[];
}

/** An origin's request for receipts for these rumors. */
export interface Inquiry {
  readonly type: "inquiry";
  readonly run: number;
  readonly seqs: readonly number[];
}

// --- anti-entropy

/** All the rumors of one process that a node has seen. */
export interface DigestEntry {
  readonly origin: NodeName;
  readonly run: number;
  /** Inclusive ranges of sequence numbers, ascending and not adjacent. */
  readonly ranges: readonly (readonly [first: number, last: number])[];
}

/** A summary of the rumors that the sender has seen. */
export interface Digest {
  readonly type: "digest";
  readonly entries: readonly DigestEntry[];
  /** Whether this digest opens an exchange, so that the receiver may answer with its own. */
  readonly isOpening: boolean;
}

/** The rumors that were missing from the receiver's digest. */
export interface SupplyMessage {
  readonly type: "supply";
  readonly rumors: readonly Rumor[];
  /** Whether more are missing, which another digest would fetch. */
  readonly isMore: boolean;
}

// --- membership (SWIM: Das, Gupta and Motivala, 2002)

/** A direct probe. Only the named target answers it, with `ack`. */
export interface Ping {
  readonly type: "ping";
  readonly target: NodeName;
  /** The probe's number, which the answer echoes. */
  readonly probe: number;
}

/**
 * A special `probe` value in a ping request: the target's TCP port has refused the sender, so the
 * receiver should try the port too. The value also shows that the sender understands `nack`.
 * Ordinary probe numbers never get this high.
 */
export const PORT_CHECK_PROBE = Number.MAX_SAFE_INTEGER;

/** An indirect probe: asks the receiver to ping the target and relay the ack. */
export interface PingRequest {
  readonly type: "ping-request";
  readonly target: NodeName;
  /** The target's address. */
  readonly address: string;
  readonly probe: number;
}

/** The target of this probe is alive. */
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

export type MembershipMessage =
  /** Asks to become a member, and for the membership list. */
  | { readonly type: "join" }
  /** Answers a join with the sender's full membership list. */
  | { readonly type: "welcome"; readonly members: readonly MemberRecord[] }
  | Ping
  | PingRequest
  | Ack
  | Nack;

export type RumorMessage =
  | Push
  | Offer
  /** Asks for the receiver's hot rumors. */
  | { readonly type: "pull" }
  | Feedback
  | Receipt
  | Inquiry
  | Digest
  | SupplyMessage;

/** Any message without its envelope. */
export type GossipBody = RumorMessage | MembershipMessage;

export type GossipMessage = GossipBody & Envelope;
