/**
 * Encodes messages about views. The format is in docs/PROTOCOL.md.
 *
 * These are rare, so unlike frames they go through the library.
 *
 * @module
 */

import { MAX_GROUP_SIZE, MAX_SEQ, MAX_TIME } from "../protocol/frame.ts";
import type { Member, Successor } from "../protocol/views/view.ts";
import type { Accepted, ViewMessage, ViewNews } from "../protocol/views/view_messages.ts";
import { decodeValue, encodeValue } from "../../core/wire/msgpack.ts";
import { type Codec, DATAGRAM_VERSION, MessageTuples, Tuple } from "../../core/wire/tuples.ts";
import {
  array,
  boolean,
  type Check,
  integer,
  inUtf8,
  text,
  wrong,
} from "../../core/wire/validation.ts";

/** Kinds of messages about views, distinct from other protocols'. */
export const ViewKind = {
  alive: 48,
  missed: 49,
  freeze: 50,
  frozen: 51,
  propose: 52,
  accept: 53,
  outbid: 54,
  decided: 55,
  join: 56,
  inside: 57,
  leave: 58,
  want: 59,
  ask: 60,
  terms: 61,
} as const satisfies Readonly<Record<ViewNews["type"], number>>;

const KINDS: ReadonlySet<unknown> = new Set(Object.values(ViewKind));

/** The longest host, in characters: a view of a full group still fits a datagram. */
export const MAX_MEMBER_HOST = 64;

const id = integer(0, MAX_SEQ);
const ballot = integer(1, Number.MAX_SAFE_INTEGER);
const place = integer(0, MAX_GROUP_SIZE - 1);
const places = array(place, MAX_GROUP_SIZE);
const positions = array(id, MAX_GROUP_SIZE);
const time = integer(0, MAX_TIME);

const host: Check<string> = (value, field) => {
  if (typeof value === "string" && value.length <= MAX_MEMBER_HOST && /^[\w.:%-]+$/.test(value)) {
    return value;
  }
  throw wrong(field, `a host of 1 to ${MAX_MEMBER_HOST} characters`);
};

const member = new Tuple<Member>({
  id,
  life: id,
  name: inUtf8(text(1, 64)),
  host,
  port: integer(1, 65_535),
});

/** At least one, each process once. */
const members: Codec<readonly Member[]> = {
  write: (all) => all.map((each) => member.write(each)),
  read(value, field) {
    const read = array((each) => member.read(elements(each, member.length)), MAX_GROUP_SIZE);
    const all = read(value, field);
    if (all.length > 0 && new Set(all.map((each) => each.id)).size === all.length) return all;
    throw wrong(field, "different members");
  },
};

const successor = new Tuple<Successor>({
  members,
  newcomers: places,
  left: places,
  cut: positions,
  time,
});

/** A proposal that was accepted, or an empty array. */
const accepted: Codec<Accepted | null> = {
  write: (value) => value === null ? [] : [value.ballot, ...successor.write(value.successor)],
  read(value, field) {
    if (Array.isArray(value) && value.length === 0) return null;
    const [first, ...rest] = elements(value, 1 + successor.length);
    return { ballot: ballot(first, field), successor: successor.read(rest) };
  },
};

/** What comes before the fields of each kind. */
const envelope = new Tuple<Omit<ViewMessage, "news">>({
  group: integer(0, 2 ** 48 - 1),
  view: id,
  from: member,
});

const news = new MessageTuples<ViewNews>(ViewKind, {
  alive: {},
  missed: { silent: places, ended: places },
  freeze: { ballot },
  frozen: { ballot, held: positions, time, accepted, unheard: places, hasState: boolean },
  propose: { ballot, successor },
  accept: { ballot },
  outbid: { ballot },
  decided: { successor },
  join: { heard: positions },
  inside: { members },
  leave: {},
  want: { run: integer(1, 2 ** 48 - 1), held: positions },
  ask: {},
  terms: { terms: integer(0, 2 ** 32 - 1), members },
});

/** The fields follow the format's number and the kind. */
const FIELDS_AT = 2;

/** Encodes a message as a datagram. */
export function encodeViewMessage(message: ViewMessage): Uint8Array {
  const kind = ViewKind[message.news.type];
  const head = envelope.write(message, [DATAGRAM_VERSION, kind]);
  return encodeValue(news.write(message.news, head)).slice(); // The library reuses its buffer.
}

/** Whether a datagram claims to be a message about views, not a frame. */
export function isViewDatagram(bytes: Uint8Array): boolean {
  // An array of 16 or more elements begins with three bytes; none of these messages has so many.
  return bytes[1] === DATAGRAM_VERSION && KINDS.has(bytes[2]);
}

/**
 * Decodes datagrams for which {@linkcode isViewDatagram} holds.
 *
 * @throws {SyntaxError | TypeError} saying what is wrong.
 */
export function decodeViewMessage(bytes: Uint8Array): ViewMessage {
  const value = decodeValue(bytes);
  if (!Array.isArray(value) || value.length < FIELDS_AT + envelope.length) {
    throw wrong("message", "an array with all its fields");
  }
  const message = {
    ...envelope.read(value, FIELDS_AT),
    news: news.read(value[1], value, FIELDS_AT + envelope.length),
  };
  check(message.news);
  return message;
}

/** Checks what single fields can't show. */
function check(said: ViewNews): void {
  if (said.type === "decided" || said.type === "propose") checkSuccessor(said.successor);
  if (said.type === "frozen" && said.accepted !== null) checkSuccessor(said.accepted.successor);
}

function checkSuccessor({ members: all, newcomers }: Successor): void {
  if (newcomers.some((p) => p >= all.length)) throw wrong("newcomers", "places of members");
}

function elements(value: unknown, length: number): readonly unknown[] {
  if (Array.isArray(value) && value.length === length) return value;
  throw wrong("value", `an array of ${length} elements`);
}
