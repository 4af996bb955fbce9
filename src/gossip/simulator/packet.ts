/**
 * A message in flight in the simulated network. Encoding and decoding take longer than the protocol
 * itself, so only some messages are encoded.
 */

import { sumBy } from "../../base/sum.ts";
import type { GossipMessage, Rumor } from "../protocol/messages.ts";
import { decodeGossip, encodeGossip } from "../wire/gossip_messages.ts";

/**
 * One in this many messages is encoded. The number is prime so that every message type gets
 * encoded.
 */
const ENCODE_INTERVAL = 13;

/** The approximate sizes of a message header, a member record, and one or two numbers. */
const HEADER_BYTES = 40;
const RECORD_BYTES = 24;
const ENTRY_BYTES = 8;

export interface Packet {
  readonly content: GossipMessage | Uint8Array;
  /** The size, which is estimated if the message isn't encoded. */
  readonly bytes: number;
}

/** Wraps a message, and encodes it if `seq` is a multiple of `ENCODE_INTERVAL`. */
export function toPacket(message: GossipMessage, seq: number): Packet {
  if (seq % ENCODE_INTERVAL !== 0) return { content: message, bytes: estimateSize(message) };
  const content = encodeGossip(message);
  return { content, bytes: content.length };
}

/** Returns the message; null if it is malformed. */
export function fromPacket({ content }: Packet): GossipMessage | null {
  return content instanceof Uint8Array ? decodeGossip(content) : content;
}

function estimateSize(message: GossipMessage): number {
  const extensionBytes = message.to === undefined ? 0 : 2 * ENTRY_BYTES;
  return HEADER_BYTES + extensionBytes + RECORD_BYTES * message.updates.length +
    estimateBodySize(message);
}

function estimateBodySize(message: GossipMessage): number {
  switch (message.type) {
    case "push":
    case "supply":
      return sumBy(message.rumors, estimateRumorSize);
    case "offer":
      return ENTRY_BYTES * message.rumors.length;
    case "feedback":
      return ENTRY_BYTES * (message.known.length + message.fresh.length);
    case "receipt":
      return ENTRY_BYTES * message.arrivals.length;
    case "inquiry":
      return ENTRY_BYTES * message.seqs.length;
    case "digest":
      return sumBy(message.entries, ({ ranges }) => ENTRY_BYTES * ranges.length);
    case "welcome":
      return RECORD_BYTES * message.members.length;
    default:
      return 0;
  }
}

function estimateRumorSize({ text }: Rumor): number {
  return 2 * ENTRY_BYTES + text.length;
}
