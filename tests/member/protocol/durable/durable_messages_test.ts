import assert from "node:assert/strict";
import { decodeValue, encodeValue } from "../../../../src/codec/msgpack.ts";
import type {
  DurableMessage,
  FetchReply,
  FetchRequest,
  Heartbeat,
  PaxosBody,
} from "../../../../src/member/protocol/durable/messages.ts";
import {
  decodeDurableMessage,
  decodeFetchReply,
  decodeFetchRequest,
  encodeDurableMessage,
  isDurableDatagram,
} from "../../../../src/member/wire/durable_messages.ts";

const ID = "0123456789abcdef".repeat(2);
const CONTACT = { name: "a", host: "a.example", port: 7000 };
const MEMBER = { ...CONTACT, id: 2 ** 32 - 1, incarnation: 3 };
const ROSTER = [{ ...CONTACT, diskId: ID }, { ...CONTACT, name: "b", diskId: null }];
const SUCCESSOR = { members: [MEMBER], roster: ROSTER, cut: [9], joiners: [], left: [], time: 0 };

const HEARTBEAT: Heartbeat = {
  type: "heartbeat",
  from: MEMBER,
  serial: 1,
  settingsHash: 2,
  listHash: 3,
  status: {
    diskId: ID,
    groupId: null,
    phase: "empty",
    view: -1,
    lastIndex: 2 ** 40,
    hasBeenVoter: false,
    isUnconfirmedCopy: true,
    isCaughtUp: false,
    isLagging: true,
    hears: [4, 5],
    change: { type: "add", ...CONTACT },
  },
  addressee: { diskId: ID, view: 6, index: 7 },
};

const PAXOS_BODIES: readonly PaxosBody[] = [
  { type: "freeze", ballot: 256 },
  {
    type: "frozen",
    ballot: 257,
    held: [9],
    time: 0,
    accepted: { ballot: 256, successor: SUCCESSOR },
    unheard: [],
    hasState: true,
  },
  { type: "propose", ballot: 257, successor: SUCCESSOR },
  { type: "accept", ballot: 257 },
  { type: "outbid", ballot: 512 },
  { type: "decided", successor: SUCCESSOR },
];

const DATAGRAMS: readonly DurableMessage[] = [
  HEARTBEAT,
  { type: "stored", fromId: 1, view: 2, index: 2 ** 40, wantsReply: true },
  ...PAXOS_BODIES.map((body) => ({
    type: "paxos" as const,
    fromId: 1,
    view: 2,
    isUnconfirmedCopy: true,
    body,
  })),
];

const REQUESTS: readonly FetchRequest[] = [
  { type: "fetch-log", groupId: ID, name: "a", after: 1, afterView: 2, maxBytes: 3 },
  { type: "fetch-snapshot", groupId: ID, name: "a", index: 1, checksum: 2, offset: 3, maxBytes: 4 },
];

const REPLIES: readonly FetchReply[] = [
  {
    type: "log",
    entries: [Uint8Array.of(1, 2)],
    viewStarts: [{ view: 1, index: 1 }],
    view: {
      number: 1,
      members: [MEMBER],
      roster: ROSTER,
      baseIndex: 0,
      recoveries: [{ index: 5, position: 2 ** 50 }],
    },
    lastIndex: 1,
  },
  { type: "mismatch", index: 4 },
  {
    type: "snapshot",
    snapshot: {
      format: "file",
      sizeBytes: 2 ** 33,
      checksum: 1,
      index: 2,
      view: 3,
      senders: [{ name: "a", id: 4, incarnation: 5, seq: 6 }],
    },
  },
  { type: "snapshot-part", bytes: Uint8Array.of(7) },
  { type: "unavailable" },
];

Deno.test("every datagram is decoded as it was sent, and no prefix of it is", () => {
  for (const message of DATAGRAMS) {
    const bytes = encodeDurableMessage(message).slice();
    assert.ok(isDurableDatagram(bytes));
    assert.deepEqual(decodeDurableMessage(bytes), message);
    for (let length = 0; length < bytes.length; length++) {
      assert.throws(() => decodeDurableMessage(bytes.subarray(0, length)), SyntaxError);
    }
  }
});

Deno.test("every request and reply is decoded as it was sent", () => {
  const transmit = (value: unknown) => decodeValue(encodeValue(value).slice());
  for (const request of REQUESTS) assert.deepEqual(decodeFetchRequest(transmit(request)), request);
  for (const reply of REPLIES) assert.deepEqual(decodeFetchReply(transmit(reply)), reply);
});

Deno.test("an invalid field is named", () => {
  const decode = (message: object) => () =>
    decodeDurableMessage(encodeDurableMessage(message as DurableMessage));
  const withStatus = (fields: object) => ({
    ...HEARTBEAT,
    status: { ...HEARTBEAT.status, ...fields },
  });
  const body = { type: "decided", successor: { ...SUCCESSOR, cut: [] } };
  assert.throws(decode(withStatus({ diskId: "../x" })), /diskId/);
  assert.throws(decode(withStatus({ view: -2 })), /view/);
  assert.throws(decode(withStatus({ phase: "asleep" })), /phase/);
  assert.throws(
    decode({ type: "paxos", fromId: 1, view: 2, isUnconfirmedCopy: false, body }),
    /cut/,
  );
  assert.throws(decode({ ...DATAGRAMS[1], index: -1 }), /index/);
  assert.throws(() => decodeFetchRequest({ ...REQUESTS[0], maxBytes: 0 }), /maxBytes/);
  assert.throws(() => decodeFetchReply({ ...REPLIES[0], entries: ["text"] }), /entries/);
});
