/**
 * Encodes and decodes the messages of a durable group. The format is in docs/PROTOCOL.md.
 *
 * A datagram is an array of the version, a code and the fields. Acknowledgements are frequent, so
 * their fields are positional. The other messages are rare, and are maps.
 */

import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { DATAGRAM_VERSION, Tuple } from "../../codec/tuples.ts";
import {
  array,
  boolean,
  bytes,
  type Check,
  integer,
  invalidField,
  messages,
  nullable,
  oneOf,
  record,
  requireUtf8,
  text,
} from "../../codec/validation.ts";
import type { Member, Successor } from "../../multicast/protocol/views/view.ts";
import type { AcceptedProposal } from "../../multicast/protocol/views/view_messages.ts";
import type {
  DurableMessage,
  FetchReply,
  FetchRequest,
  Heartbeat,
  KnownEntry,
  PaxosBody,
  PaxosMessage,
  ProcessStatus,
  Stored,
} from "../protocol/durable/messages.ts";
import type {
  DurableSuccessor,
  DurableView,
  RosterChange,
  RosterEntry,
} from "../protocol/durable/roster.ts";
import type { SenderProgress, SnapshotInfo, ViewStart } from "../protocol/durable/store.ts";

/** The codes of the datagrams, distinct from those of other protocols. */
export const DurableMessageCode = { stored: 112, membership: 113 } as const;

/** The largest reply to a fetch: the requested size, one more entry, and their encoding. */
export const MAX_FETCH_REPLY_BYTES = 8 * 2 ** 20;

/** Limits on lists, far above what any member sends. */
const MAX_PROCESSES = 256;
const MAX_LIST_LENGTH = 2 ** 20;

const count = integer(0, Number.MAX_SAFE_INTEGER);
const uint32 = integer(0, 2 ** 32 - 1);
const viewOrNone = integer(-1, 2 ** 32 - 1);
const ballot = integer(1, Number.MAX_SAFE_INTEGER);
const name = requireUtf8(text(1, 64));
const port = integer(1, 65_535);
const host = matching(/^[\w.:%-]{1,253}$/, "a host");
const randomId = matching(/^[\da-f]{32}$/, "32 hexadecimal digits");
const emptyList = array(uint32, 0);

const oneIndex: Check<readonly number[]> = (value, field) => {
  const indices = array(count, 1)(value, field);
  if (indices.length === 1) return indices;
  throw invalidField(field, "one index");
};

const member = record<Member>({ id: uint32, incarnation: uint32, name, host, port });
const members = array(member, MAX_PROCESSES);
const roster = array(
  record<RosterEntry>({ name, host, port, diskId: nullable(randomId) }),
  MAX_PROCESSES,
);

const successor: Check<Successor> = record<DurableSuccessor>({
  members,
  roster,
  cut: oneIndex,
  joiners: emptyList,
  left: emptyList,
  time: count,
});

const decodeMembershipMessage = messages<Heartbeat | PaxosMessage>({
  heartbeat: {
    from: member,
    serial: count,
    settingsHash: uint32,
    listHash: uint32,
    status: record<ProcessStatus>({
      diskId: randomId,
      groupId: nullable(randomId),
      phase: oneOf([
        "empty",
        "bootstrapping",
        "copying",
        "stopped",
        "starting",
        "running",
        "leaving",
      ]),
      view: viewOrNone,
      lastIndex: count,
      hasBeenVoter: boolean,
      isUnconfirmedCopy: boolean,
      isCaughtUp: boolean,
      isLagging: boolean,
      hears: array(uint32, MAX_PROCESSES),
      change: nullable(messages<RosterChange>({ add: { name, host, port }, remove: { name } })),
    }),
    addressee: nullable(
      record<KnownEntry>({ diskId: nullable(randomId), view: viewOrNone, index: count }),
    ),
  },
  paxos: {
    fromId: uint32,
    view: uint32,
    body: messages<PaxosBody>({
      freeze: { ballot },
      frozen: {
        ballot,
        held: oneIndex,
        time: count,
        accepted: nullable(record<AcceptedProposal>({ ballot, successor })),
        unheard: emptyList,
        hasState: boolean,
      },
      propose: { ballot, successor },
      accept: { ballot },
      outbid: { ballot },
      decided: { successor },
    }),
  },
});

const stored = new Tuple<Omit<Stored, "type">>({
  fromId: uint32,
  view: uint32,
  index: count,
  wantsReply: boolean,
});

/** The index of the first field, which follows the version and the code. */
const FIELDS_OFFSET = 2;

/** Returns the datagram, which is valid until the next call of `encodeValue`. */
export function encodeDurableMessage(message: DurableMessage): Uint8Array {
  return encodeValue(
    message.type === "stored"
      ? stored.write(message, [DATAGRAM_VERSION, DurableMessageCode.stored])
      : [DATAGRAM_VERSION, DurableMessageCode.membership, message],
  );
}

/** Whether a datagram claims to be one of these messages rather than a frame. */
export function isDurableDatagram(datagram: Uint8Array): boolean {
  return datagram[1] === DATAGRAM_VERSION &&
    (datagram[2] === DurableMessageCode.stored || datagram[2] === DurableMessageCode.membership);
}

/**
 * Decodes a datagram for which {@linkcode isDurableDatagram} is true.
 *
 * @throws {SyntaxError | TypeError} naming the invalid part.
 */
export function decodeDurableMessage(datagram: Uint8Array): DurableMessage {
  const value = decodeValue(datagram);
  if (!Array.isArray(value)) throw invalidField("message", "an array");
  return value[1] === DurableMessageCode.stored
    ? { type: "stored", ...stored.read(value, FIELDS_OFFSET) }
    : decodeMembershipMessage(value[FIELDS_OFFSET]);
}

const maxBytes = integer(1, Number.MAX_SAFE_INTEGER);

/**
 * Validates a decoded request.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeFetchRequest: (value: unknown) => FetchRequest = messages<FetchRequest>({
  "fetch-log": { groupId: randomId, name, after: count, afterView: uint32, maxBytes },
  "fetch-snapshot": {
    groupId: randomId,
    name,
    index: count,
    checksum: uint32,
    offset: count,
    maxBytes,
  },
});

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeFetchReply: (value: unknown) => FetchReply = messages<FetchReply>({
  log: {
    entries: array(bytes(MAX_FETCH_REPLY_BYTES), MAX_LIST_LENGTH),
    viewStarts: array(record<ViewStart>({ view: uint32, index: count }), MAX_LIST_LENGTH),
    view: record<DurableView>({
      number: uint32,
      members,
      roster,
      baseIndex: count,
      recoveries: array(count, MAX_LIST_LENGTH),
    }),
    lastIndex: count,
  },
  mismatch: { index: count },
  snapshot: {
    snapshot: record<SnapshotInfo>({
      format: oneOf(["json", "bytes", "file"]),
      sizeBytes: count,
      checksum: uint32,
      index: count,
      view: uint32,
      senders: array(
        record<SenderProgress>({ name, id: uint32, incarnation: uint32, seq: count }),
        MAX_PROCESSES,
      ),
    }),
  },
  "snapshot-part": { bytes: bytes(MAX_FETCH_REPLY_BYTES) },
  unavailable: {},
});

function matching(pattern: RegExp, expected: string): Check<string> {
  return (value, field) => {
    if (typeof value === "string" && pattern.test(value)) return value;
    throw invalidField(field, expected);
  };
}
