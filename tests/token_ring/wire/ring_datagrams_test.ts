import assert from "node:assert/strict";
import { encodeValue } from "../../../src/codec/msgpack.ts";
import { Frame } from "../../../src/multicast/protocol/frame.ts";
import { DatagramReader } from "../../../src/multicast/wire/datagram_reader.ts";
import { isViewDatagram } from "../../../src/multicast/wire/view_messages.ts";
import {
  MAX_EPOCH,
  MAX_INCARNATION,
  MAX_LEASE_MS,
  MAX_NODES,
  type RingMessage,
} from "../../../src/token_ring/protocol/messages.ts";
import {
  MAX_TOKEN_BYTES,
  MAX_WAIT_MS,
  RingDatagramCodec,
  type RingDecodeResult,
} from "../../../src/token_ring/wire/ring_datagrams.ts";
import { RingTemplates } from "../../../src/token_ring/wire/ring_templates.ts";
import { testMessageReader, withElements } from "../../codec/message_reader_tests.ts";
import { GROUP, RING_MESSAGES, SIZE, TOKEN } from "./ring_fixture.ts";

const SENDER = new RingDatagramCodec({ group: GROUP, self: 0, size: SIZE });
const RECEIVER = new RingDatagramCodec({ group: GROUP, self: 2, size: SIZE });
const VALID = Object.values(RING_MESSAGES).map((message) => SENDER.encode(message));
const MAX = Number.MAX_SAFE_INTEGER;

for (const message of Object.values(RING_MESSAGES)) {
  Deno.test(`a ring's ${message.type} is read as it was written`, () => {
    assert.deepEqual(RECEIVER.decode(SENDER.encode(message)), { from: 0, message });
  });
}

Deno.test("a series of tokens is read as it was written, whether or not the waiting list changes", () => {
  const [sender, receiver] = [0, 2].map((self) =>
    new RingDatagramCodec({ group: GROUP, self, size: SIZE })
  );
  const lists = [[], [], [1, 2], [1, 2], [2, 1], [0, 1], [0, 1], [0], [], [0, 1, 2], [0, 1, 2]];
  for (const [hop, waiting] of lists.entries()) {
    const token = { ...RING_MESSAGES.token.token, sequence: 120 + hop, fence: 50 * hop, waiting };
    const message = { ...RING_MESSAGES.token, token };
    const bytes = sender!.encode(message);
    const firstUse = new RingDatagramCodec({ group: GROUP, self: 0, size: SIZE });
    assert.deepEqual(bytes, firstUse.encode(message));
    assert.deepEqual(receiver!.decode(bytes), { from: 0, message });
  }
});

Deno.test("tokens with fencing numbers above 2^32 are written and read with the template", () => {
  const encodeFully = (message) =>
    new RingDatagramCodec({ group: GROUP, self: 0, size: SIZE }).encode(message);
  const withFence = (fence) => ({ ...RING_MESSAGES.token, token: { ...TOKEN, fence } });
  const first = withFence(1_800_000_000_000_000);
  const fullyEncoded: unknown[] = [];
  const templates = new RingTemplates((message) => {
    fullyEncoded.push(message);
    return encodeFully(message);
  });
  const buffer = new Uint8Array(MAX_TOKEN_BYTES);
  const write = (message) => buffer.slice(0, templates.writeToken(message, 0, buffer, 0));
  templates.rememberTemplate(write(first), { from: 0, message: first });
  for (const message of [2 ** 32 - 1, 2 ** 32, 1_800_000_000_000_001, MAX].map(withFence)) {
    assert.deepEqual(write(message), encodeFully(message));
    assert.deepEqual(templates.read(write(message)), { from: 0, message });
  }
  assert.deepEqual(fullyEncoded, [first]);
});

Deno.test("the largest numbers and views of a ring are read as they were written", () => {
  const members = Array.from({ length: MAX_NODES }, (_, node) => ({
    node,
    incarnation: MAX_INCARNATION - node,
    next: MAX_NODES - 1 - node,
  }));
  const view = { number: MAX, members };
  const waiting = members.map(({ node }) => node);
  const token = { epoch: MAX_EPOCH, sequence: MAX, fence: MAX, view, waiting };
  const messages: RingMessage[] = [
    { type: "token", toIncarnation: MAX_INCARNATION, token },
    { ...RING_MESSAGES.renew, epoch: MAX_EPOCH, sequence: MAX, view, sentAt: -0.1, fence: null },
    { ...RING_MESSAGES.propose, lastToken: { epoch: 0, sequence: 0 } },
    { ...RING_MESSAGES.promise, next: null, lastToken: { epoch: MAX_EPOCH, sequence: MAX } },
    { type: "refuse", epoch: MAX_EPOCH, highestEpoch: 0, waitMs: MAX_WAIT_MS },
  ];
  const [sender, receiver] = [63, 0].map((self) =>
    new RingDatagramCodec({ group: MAX, self, size: MAX_NODES })
  );
  for (const message of messages) {
    const bytes = sender!.encode(message);
    assert.ok(bytes.length <= 1400, `${message.type}: ${bytes.length} bytes fit into one packet`);
    assert.deepEqual(receiver!.decode(bytes), { from: 63, message });
  }
});

Deno.test("a ring's datagram of another version is recognized, whatever its list and length", () => {
  for (const header of [[1, 17, GROUP, 0], [1, 29, GROUP + 1, 9], [3, 16, GROUP, 0]]) {
    assert.equal(RECEIVER.decode(encodeValue([...header, 2, 1000]).slice()), "other version");
  }
});

Deno.test("a ring is bounded", () => {
  assert.throws(
    () => new RingDatagramCodec({ group: 1, self: 0, size: MAX_NODES + 1 }),
    RangeError,
  );
});

Deno.test("an encoded datagram is unchanged by encoding the next one", () => {
  const first = SENDER.encode(RING_MESSAGES.ack);
  const hex = first.toHex();
  SENDER.encode(RING_MESSAGES.renew);
  assert.equal(first.toHex(), hex);
});

Deno.test("a datagram from another ring is recognized, whatever it contains", () => {
  const other = new RingDatagramCodec({ group: GROUP + 1, self: 5, size: 9 });
  for (const message of Object.values(RING_MESSAGES)) {
    assert.equal(RECEIVER.decode(other.encode(message)), "other ring");
  }
});

Deno.test("frames, views and rings don't take each other's datagrams", () => {
  const reader = new DatagramReader(GROUP, 2, SIZE);
  for (const bytes of VALID) {
    assert.ok(!isViewDatagram(bytes));
    assert.notEqual(reader.read(bytes, new Frame(SIZE)), "frame");
  }
  assert.equal(RECEIVER.decode(encodeValue([1, 0, GROUP, 0, 0, 1.5, -1]).slice()), "malformed");
  assert.equal(RECEIVER.decode(encodeValue([1, 8, GROUP, 0, 0, 0, 0]).slice()), "malformed");
});

/**
 * The datagram of a message, with some elements replaced: format, kind, ring and sender are 0 to
 * 3.
 */
function forged(type: RingMessage["type"], changes: Record<number, unknown>): Uint8Array {
  return withElements(SENDER.encode(RING_MESSAGES[type]), changes);
}

const FORGED: Record<string, Uint8Array> = {
  "no array": encodeValue({ type: "ack" }).slice(),
  "an empty array": encodeValue([]).slice(),
  "a header alone": encodeValue([2, 17, GROUP, 0]).slice(),
  "a version that is text": forged("ack", { 0: "2" }),
  "another version without a group": forged("ack", { 0: 1, 2: null }),
  "kind 26": forged("ack", { 1: 26 }),
  "the kind of another message": forged("ack", { 1: 16 }),
  "a group that is no integer": forged("ack", { 2: 1.5 }),
  "a group below 0": forged("ack", { 2: -1 }),
  "the receiver as its sender": forged("ack", { 3: 2 }),
  "a sender who is in no file": forged("ack", { 3: 3 }),
  "a sender of no number": forged("ack", { 3: null }),
  "epoch 0": forged("ack", { 4: 0 }),
  "an epoch beyond the last": forged("ack", { 4: MAX_EPOCH + 1 }),
  "an epoch between two": forged("ack", { 4: 1.5 }),
  "a sequence number below 0": forged("ack", { 5: -1 }),
  "a sequence number that is text": forged("ack", { 5: "1000" }),
  "incarnation 0": forged("leave", { 4: 0 }),
  "incarnation 2^32": forged("leave", { 4: 2 ** 32 }),
  "a preferred successor outside the file": forged("hello", { 5: 3 }),
  "a preferred successor below 0": forged("want", { 5: -1 }),
  "a promise with a preferred successor outside the file": forged("promise", { 6: 3 }),
  "a token to incarnation 0": forged("token", { 4: 0 }),
  "a token of epoch 0": forged("token", { 5: 0 }),
  "a token with the fencing number 2^53": forged("token", { 7: 2 ** 53 }),
  "a token that is waited for by who is in no file": forged("token", { 8: [3] }),
  "a token that is waited for twice": forged("token", { 8: [1, 2, 1] }),
  "a token that is waited for by a number": forged("token", { 8: 1 }),
  "a view of a number below 0": forged("token", { 9: -1 }),
  "a view of nobody": forged("token", { 10: [] }),
  "a view that is no array": forged("token", { 10: 7 }),
  "a view of a member and a half": forged("token", { 10: [0, 11, null, 1] }),
  "a view with a duplicate member": forged("token", { 10: [1, 11, null, 1, 12, null] }),
  "a view with who is in no file": forged("token", { 10: [3, 11, null] }),
  "a view with a preferred successor outside the file": forged("token", { 10: [0, 11, 3] }),
  "a view with incarnation 0": forged("token", { 10: [0, 0, null] }),
  "a view of 65 nodes": forged("token", {
    10: Array.from({ length: 65 }, (_, i) => [i, 11, null]).flat(),
  }),
  "a clock that is none": forged("renew", { 7: NaN }),
  "a clock of infinity": forged("renew", { 7: Infinity }),
  "a lease that is a number": forged("renew", { 8: 1 }),
  "a fence limit of 2^53": forged("renew", { 9: 2 ** 53 }),
  "a fencing number below 0": forged("renew", { 10: -1 }),
  "a quorum that is a number": forged("renew", { 11: 1 }),
  "a renewal with who is in no file": forged("renew", { 13: [3, 11, null] }),
  "support of epoch 0": forged("support", { 4: 0 }),
  "support at no time": forged("support", { 6: "now" }),
  "a proposal after an epoch below 0": forged("propose", { 6: -1 }),
  "a promise of a view below 0": forged("promise", { 9: -1 }),
  "a refusal with a wait below 0": forged("refuse", { 6: -0.5 }),
  "a refusal with a wait of no end": forged("refuse", { 6: Infinity }),
  "a promise to incarnation 0": forged("promise", { 10: 0 }),
  "a pre-vote with a wait below 0": forged("prevoteReply", { 5: -1 }),
  "a report with a preferred successor outside the file": forged("report", { 9: 3 }),
  "a report with too long a lease": forged("report", { 12: MAX_LEASE_MS + 1 }),
  "a report with half an earlier list": forged("report", { 13: [[7]] }),
  "a report with 17 earlier lists": forged("report", { 13: Array(34).fill([7]) }),
  "a start with 65 state IDs": forged("started", { 4: Array(65).fill(7) }),
  "a start with a floor beyond the last epoch": forged("started", { 6: MAX_EPOCH + 1 }),
};

Deno.test("the forged datagrams are valid before they are changed", () => {
  for (const type of Object.keys(RING_MESSAGES) as RingMessage["type"][]) {
    assert.equal(typeof RECEIVER.decode(forged(type, {})), "object");
  }
  assert.equal(typeof RECEIVER.decode(forged("token", { 10: [1, 11, null] })), "object");
});

testMessageReader<Exclude<RingDecodeResult, string>>({
  what: "a ring's datagram",
  read: (bytes) => RECEIVER.decode(bytes),
  write: ({ from, message }) =>
    new RingDatagramCodec({ group: GROUP, self: from, size: SIZE }).encode(message),
  valid: VALID,
  forged: FORGED,
  beginning: [0x96, 2, 17],
});
