/** Test fixtures: a gossip message of each kind, and member records. */

import type {
  Envelope,
  GossipBody,
  GossipMessage,
  MemberRecord,
  MemberState,
  NodeName,
} from "../../../src/gossip/protocol/messages.ts";

/** From b, with updates about the suspect c and about d, which has left. */
export const ENVELOPE: Envelope = {
  from: { name: "b", address: "10.0.0.8:7001", incarnation: 1_700_000_000_000, state: "alive" },
  updates: [
    { name: "c", address: "[2001:db8::1]:7001", incarnation: 7, state: "suspect" },
    { name: "d", address: "host.example:65535", incarnation: 0, state: "left" },
  ],
};

const ID = { origin: "a", run: 4_000_000_000, seq: 1 };
const OTHER = { origin: "ä·ö", run: 0, seq: Number.MAX_SAFE_INTEGER };

const RUMORS = [
  { ...ID, hops: 1, wantsReceipt: true, text: "a word\nand more" },
  { ...OTHER, hops: 0xffff_ffff, wantsReceipt: false, text: "" },
];

/** One of each kind. */
export const GOSSIP_BODIES = {
  push: { type: "push", rumors: RUMORS },
  offer: { type: "offer", rumors: [ID, OTHER] },
  pull: { type: "pull" },
  feedback: { type: "feedback", known: [ID], fresh: [OTHER] },
  receipt: {
    type: "receipt",
    origin: "a",
    run: 4_000_000_000,
    arrivals: [
      { seq: 1, hops: 3, isByMongering: true, ageMs: 0 },
      { seq: 300, hops: 0xffff_ffff, isByMongering: false, ageMs: 86_400_000 },
    ],
  },
  inquiry: { type: "inquiry", run: 4_000_000_000, seqs: [1, 300] },
  digest: {
    type: "digest",
    entries: [
      { origin: "a", run: 4_000_000_000, ranges: [[1, 1], [3, 70]] },
      { origin: "b", run: 2, ranges: [[5, Number.MAX_SAFE_INTEGER]] },
    ],
    isOpening: true,
  },
  supply: { type: "supply", rumors: RUMORS, isMore: false },
  join: { type: "join" },
  welcome: { type: "welcome", members: [ENVELOPE.from, ...ENVELOPE.updates] },
  ping: { type: "ping", target: "a", probe: 12 },
  nack: { type: "nack", target: "c" },
  "ping-request": { type: "ping-request", target: "c", address: "10.0.0.9:7001", probe: 13 },
  ack: { type: "ack", target: "c", probe: 13 },
} as const satisfies { readonly [Type in GossipBody["type"]]: GossipBody };

/** Wraps a body in the envelope. */
export function gossip(body: GossipBody, envelope: Envelope = ENVELOPE): GossipMessage {
  return { ...body, ...envelope };
}

/** Returns a node's record, by default with the address `NAME:1`. */
export function record(
  name: NodeName,
  state: MemberState = "alive",
  incarnation = 1,
  address = `${name}:1`,
): MemberRecord {
  return { name, address, incarnation, state };
}
