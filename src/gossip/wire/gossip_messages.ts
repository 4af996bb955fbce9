/**
 * Encodes and decodes gossip messages, as specified in docs/wire/gossip.md. Each is a msgpack array
 * that starts with the format version, the kind, the sender's record and the membership updates.
 *
 * ```ts
 * import { decodeGossip, encodeGossip } from "./gossip_messages.ts";
 *
 * const from = { name: "a", address: "127.0.0.1:7001", incarnation: 1, state: "alive" } as const;
 * const bytes = encodeGossip({ type: "pull", from, updates: [] });
 * console.assert(decodeGossip(bytes)?.type === "pull");
 * ```
 *
 * The encoding is the same in a datagram and in a TCP frame.
 */

import { readAddress } from "../../base/address.ts";
import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import {
  type Codec,
  DATAGRAM_VERSION,
  enumCodec,
  MessageTuples,
  table,
  Tuple,
} from "../../codec/tuples.ts";
import { array, boolean, type Check, integer, invalidField } from "../../codec/validation.ts";
import {
  type Arrival,
  type DigestEntry,
  type Envelope,
  fitsRumor,
  type GossipBody,
  type GossipMessage,
  MAX_MEMBERS,
  MAX_RUMOR_BYTES,
  type MemberRecord,
  type Rumor,
  type RumorId,
} from "../protocol/messages.ts";
import { readExtensions, writeExtensions } from "./extensions.ts";

/** Kinds of gossip messages, distinct from other protocols'. */
export const GossipKind = {
  push: 32,
  offer: 33,
  pull: 34,
  feedback: 35,
  receipt: 36,
  digest: 37,
  supply: 38,
  join: 39,
  welcome: 40,
  ping: 41,
  "ping-request": 42,
  ack: 43,
  inquiry: 44,
  nack: 45,
} as const satisfies Readonly<Record<GossipBody["type"], number>>;

export const MAX_GOSSIP_BYTES = 4 * 1024 * 1024;

/**
 * Larger messages are sent by TCP. Datagrams of this size cross every internet path without
 * fragmentation.
 */
export const MAX_UDP_BYTES = 1200;

/** The maximum number of rumors or digest entries in a message. */
export const MAX_GOSSIP_ENTRIES = 10_000;

/** The maximum length of a node's name, in characters. */
export const MAX_NODE_NAME_LENGTH = 64;

/** The hop count saturates at this value. */
export const MAX_HOPS = 0xffff_ffff;

/** The index of the envelope in a message's array, after the format version and the kind. */
const ENVELOPE_INDEX = 2;

/** Encodes a message into a new buffer. */
export function encodeGossip(message: GossipMessage): Uint8Array {
  const { type, from } = message;
  const updates = [...writeExtensions(message), ...message.updates];
  const header = [DATAGRAM_VERSION, GossipKind[type], ...envelope.write({ from, updates })];
  // Copy the bytes, because the encoder reuses its buffer.
  return encodeValue([...header, ...bodies.write(message)]).slice();
}

/** Decodes one message; null if it is malformed. */
export function decodeGossip(bytes: Uint8Array): GossipMessage | null {
  return nullIfMalformed(() => readMessage(decodeValue(bytes)));
}

/** Reads a message already decoded from msgpack; null if it is malformed. */
export function readGossip(value: unknown): GossipMessage | null {
  return nullIfMalformed(() => readMessage(value));
}

function nullIfMalformed(read: () => GossipMessage): GossipMessage | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return null;
    throw error;
  }
}

function readMessage(value: unknown): GossipMessage {
  if (!Array.isArray(value)) throw invalidField("message", "an array");
  if (value[0] !== DATAGRAM_VERSION) throw invalidField("format", `${DATAGRAM_VERSION}`);
  const body = bodies.read(value[1], value, ENVELOPE_INDEX + envelope.length);
  return readExtensions({ ...envelope.read(value, ENVELOPE_INDEX), ...body });
}

// --- fields

const count = integer(0, Number.MAX_SAFE_INTEGER);
const positive = integer(1, Number.MAX_SAFE_INTEGER);
/**
 * Excludes control, format and separator characters, and U+FFFD, which replaces invalid UTF-8 and
 * could make two names equal. The `u` flag makes the length count code points.
 */
const NAME_PATTERN = new RegExp(
  `^[^\\uFFFD\\p{Cc}\\p{Cf}\\p{Cs}\\p{Z}]{1,${MAX_NODE_NAME_LENGTH}}$`,
  "u",
);

const name: Check<string> = (value, field) => {
  if (typeof value === "string" && NAME_PATTERN.test(value)) return value;
  throw invalidField(field, `a name of 1 to ${MAX_NODE_NAME_LENGTH} characters`);
};

const address: Check<string> = (value, field) => {
  if (typeof value === "string" && readAddress(value) !== null) return value;
  throw invalidField(field, "HOST:PORT");
};

const text: Check<string> = (value, field) => {
  if (typeof value === "string" && value.isWellFormed() && fitsRumor(value)) return value;
  throw invalidField(field, `a text of at most ${MAX_RUMOR_BYTES} bytes`);
};

/**
 * The hop count is capped when written, because a node may forward a rumor that arrived with the
 * maximum count.
 */
const hops: Codec<number> = {
  write: (value) => Math.min(value, MAX_HOPS),
  read: integer(0, MAX_HOPS),
};

/**
 * The ranges' bounds in a flat array: at least one range, ascending, with a gap between any two.
 */
const ranges: Codec<DigestEntry["ranges"]> = {
  write: (seqRanges) => seqRanges.flat(),
  read(value, field) {
    const numbers = array(positive, Infinity)(value, field);
    if (numbers.length === 0 || numbers.length % 2 !== 0) throw invalidField(field, "pairs");
    return Array.from({ length: numbers.length / 2 }, (_, i) => {
      const previousLast = numbers[2 * i - 1] ?? -1;
      const first = numbers[2 * i]!;
      const last = numbers[2 * i + 1]!;
      if (first <= previousLast + 1 || last < first) {
        throw invalidField(field, "in ascending order");
      }
      return [first, last] as const;
    });
  },
};

const rumorIdFields = { origin: name, run: count, seq: positive };
const member = new Tuple<MemberRecord>({
  name,
  address,
  incarnation: count,
  state: enumCodec(["alive", "suspect", "dead", "left"]),
});
const members = table(member, MAX_MEMBERS);
const rumors = table(
  new Tuple<Rumor>({ ...rumorIdFields, hops, wantsReceipt: boolean, text }),
  MAX_GOSSIP_ENTRIES,
);
const ids = table(new Tuple<RumorId>(rumorIdFields), MAX_GOSSIP_ENTRIES);
const arrivals = table(
  new Tuple<Arrival>({ seq: positive, hops, isByMongering: boolean, ageMs: count }),
  MAX_GOSSIP_ENTRIES,
);
const entries = table(
  new Tuple<DigestEntry>({ origin: name, run: count, ranges }),
  MAX_GOSSIP_ENTRIES,
);

/** A body without the fields that `extensions.ts` encodes. */
type BaseBody<Body> = Body extends unknown ? Omit<Body, "agesMs" | "checksum" | "isIntroduction">
  : never;

const envelope = new Tuple<Pick<Envelope, "from" | "updates">>({ from: member, updates: members });

const bodies = new MessageTuples<BaseBody<GossipBody>>(GossipKind, {
  push: { rumors },
  offer: { rumors: ids },
  pull: {},
  feedback: { known: ids, fresh: ids },
  receipt: { origin: name, run: count, arrivals },
  inquiry: { run: count, seqs: array(positive, MAX_GOSSIP_ENTRIES) },
  digest: { entries, isOpening: boolean },
  supply: { rumors, isMore: boolean },
  join: {},
  welcome: { members },
  ping: { target: name, probe: count },
  "ping-request": { target: name, address, probe: count },
  ack: { target: name, probe: count },
  nack: { target: name },
});
