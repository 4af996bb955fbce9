import assert from "node:assert/strict";
import { decodeValue, encodeValue } from "../../../src/codec/msgpack.ts";
import {
  type GossipBody,
  type GossipMessage,
  MAX_MEMBERS,
  MAX_RUMOR_BYTES,
} from "../../../src/gossip/protocol/messages.ts";
import { MAX_RUNS } from "../../../src/gossip/protocol/seen_rumors.ts";
import {
  decodeGossip,
  encodeGossip,
  GossipKind,
  MAX_GOSSIP_BYTES,
  MAX_GOSSIP_ENTRIES,
  MAX_HOPS,
  MAX_NODE_NAME_LENGTH,
  readGossip,
} from "../../../src/gossip/wire/gossip_messages.ts";
import { isViewDatagram } from "../../../src/multicast/wire/view_messages.ts";
import { RingDatagramKind } from "../../../src/token_ring/wire/ring_datagrams.ts";
import { testMessageReader, withElements } from "../../codec/message_reader_tests.ts";
import { ENVELOPE, gossip, GOSSIP_BODIES } from "./gossip_fixture.ts";

const BODIES: readonly GossipBody[] = Object.values(GOSSIP_BODIES);
const VALID = BODIES.map((body) => encodeGossip(gossip(body)));
const MAX = Number.MAX_SAFE_INTEGER;

for (const body of BODIES) {
  Deno.test(`a gossip network's ${body.type} is read as it was written`, () => {
    const bytes = encodeGossip(gossip(body));
    assert.deepEqual(decodeGossip(bytes), gossip(body));
    assert.deepEqual(readGossip(decodeValue(bytes)), gossip(body));
  });
}

const EXTENDED: readonly GossipMessage[] = [
  { ...ENVELOPE, type: "pull", to: "ä" },
  { ...ENVELOPE, type: "join", to: "a", isLink: true, checksum: 2 ** 32 - 1 },
  {
    ...ENVELOPE,
    type: "join",
    to: "a",
    toIncarnation: null,
    isIntroduction: true,
    phase: "starting",
  },
  { ...ENVELOPE, type: "pull", to: "a", toIncarnation: 1_700_000_000_000, phase: "leaving" },
  { ...ENVELOPE, ...GOSSIP_BODIES.push, to: "a", agesMs: [0, 86_400_000] },
  {
    ...ENVELOPE,
    ...GOSSIP_BODIES.supply,
    to: "a",
    rumors: Array(45).fill(GOSSIP_BODIES.supply.rumors[0]),
    agesMs: Array.from({ length: 45 }, (_, i) => 36 ** 10 - 1 - i),
  },
];

Deno.test("optional fields round-trip, and change only the updates of the released format", () => {
  for (const message of EXTENDED) {
    assert.deepEqual(decodeGossip(encodeGossip(message)), message);
    const { to: _, ...plain } = message;
    const withoutUpdates = (each: GossipMessage) => withElements(encodeGossip(each), { 6: [] });
    assert.deepEqual(withoutUpdates(message), withoutUpdates(plain));
  }
});

Deno.test("an extension with an unknown tag only names the receiver", () => {
  const message = decodeGossip(forged("pull", { 6: ["a", "-7.8:99", 0, 3] }));
  assert.deepEqual(message, { type: "pull", from: ENVELOPE.from, updates: [], to: "a" });
});

Deno.test("an encoded message is unchanged by encoding the next one", () => {
  const first = encodeGossip(gossip(GOSSIP_BODIES.ack));
  const hex = first.toHex();
  encodeGossip(gossip(GOSSIP_BODIES.welcome));
  assert.equal(first.toHex(), hex);
});

Deno.test("the largest possible messages round-trip, and fit", () => {
  const name = "𝒜".repeat(MAX_NODE_NAME_LENGTH);
  const member = (i: number) => ({
    name: `${"𝒜".repeat(MAX_NODE_NAME_LENGTH - 4)}${1000 + i}`,
    address: `${"h".repeat(253)}:65535`,
    incarnation: MAX - i,
    state: "dead" as const,
  });
  const rumor = { origin: name, run: MAX, seq: MAX, hops: MAX_HOPS, wantsReceipt: true };
  const large: GossipBody[] = [
    { type: "push", rumors: [{ ...rumor, text: "x".repeat(MAX_RUMOR_BYTES) }] },
    { type: "push", rumors: [{ ...rumor, text: "€".repeat(Math.floor(MAX_RUMOR_BYTES / 3)) }] },
    { type: "welcome", members: Array.from({ length: MAX_MEMBERS }, (_, i) => member(i)) },
    {
      type: "digest",
      entries: Array.from({ length: MAX_RUNS }, (_, i) => ({
        origin: name,
        run: MAX - i,
        ranges: [[1, MAX] as const],
      })),
      isOpening: false,
    },
  ];
  for (const body of large) {
    const bytes = encodeGossip(gossip(body, { ...ENVELOPE, from: member(0) }));
    assert.ok(bytes.length <= MAX_GOSSIP_BYTES, `${body.type}: ${bytes.length}`);
    assert.deepEqual(decodeGossip(bytes), gossip(body, { ...ENVELOPE, from: member(0) }));
  }
});

Deno.test("hops are counted up to a limit, and a rumor goes on beyond it", () => {
  const rumor = GOSSIP_BODIES.push.rumors[0]!;
  const far = { ...rumor, hops: MAX_HOPS + 1 };
  for (const type of ["push", "supply"] as const) {
    const message = gossip({ ...GOSSIP_BODIES[type], rumors: [far] });
    const read = decodeGossip(encodeGossip(message));
    assert.ok(read?.type === type);
    assert.deepEqual(read.rumors, [{ ...rumor, hops: MAX_HOPS }]);
  }
  const [arrival] = GOSSIP_BODIES.receipt.arrivals;
  const arrivals = [{ ...arrival!, hops: MAX_HOPS + 1 }];
  const read = decodeGossip(encodeGossip(gossip({ ...GOSSIP_BODIES.receipt, arrivals })));
  assert.ok(read?.type === "receipt" && read.arrivals[0]!.hops === MAX_HOPS);
});

Deno.test("no other protocol takes a gossip network's messages, nor the other way round", () => {
  const others: number[] = [0, 1, 2, 8, 9, ...Object.values(RingDatagramKind)];
  for (const kind of Object.values(GossipKind)) assert.ok(!others.includes(kind));
  for (const bytes of VALID) assert.ok(!isViewDatagram(bytes));
});

/**
 * Returns a message with some elements replaced. Format and kind are 0 and 1, the sender 2 to 5,
 * the updates 6.
 */
function forged(type: GossipBody["type"], changes: Record<number, unknown>): Uint8Array {
  return withElements(encodeGossip(gossip(GOSSIP_BODIES[type])), changes);
}

/** Returns a rumor's array elements, with one replaced. */
function rumorWith(at: number, value: unknown): unknown[] {
  return ["a", 1, 1, 1, true, "text"].map((element, i) => i === at ? value : element);
}

const FORGED: Record<string, Uint8Array> = {
  "no array": encodeValue({ type: "pull" }).slice(),
  "an empty array": encodeValue([]).slice(),
  "a header cut short": encodeValue([1, 34, "b", "10.0.0.8:7001", 1, 0]).slice(),
  "format 2": forged("pull", { 0: 2 }),
  "kind 45": forged("pull", { 1: 45 }),
  "a kind that is text": forged("pull", { 1: "pull" }),
  "the kind of another message": forged("ack", { 1: GossipKind.pull }),
  "a name of no characters": forged("pull", { 2: "" }),
  "a name of 65 characters": forged("pull", { 2: "x".repeat(65) }),
  "a name with a space": forged("pull", { 2: "a b" }),
  "a name with a line break": forged("pull", { 2: "a\n" }),
  "a name that turns the direction of text": forged("pull", { 2: "a\u202eb" }),
  "a name that wasn't in UTF-8": forged("pull", { 2: "a\uFFFD" }),
  "a name that is a number": forged("pull", { 2: 7 }),
  "an address without a port": forged("pull", { 3: "10.0.0.8" }),
  "port 0": forged("pull", { 3: "10.0.0.8:0" }),
  "port 65536": forged("pull", { 3: "10.0.0.8:65536" }),
  "a port with a zero before it": forged("pull", { 3: "10.0.0.8:07001" }),
  "an address with a space": forged("pull", { 3: "10.0.0.8 :7001" }),
  "an IPv6 address without brackets": forged("pull", { 3: "::1:7001" }),
  "a host of 254 characters": forged("pull", { 3: `${"h".repeat(254)}:1` }),
  "an incarnation below 0": forged("pull", { 4: -1 }),
  "an incarnation between two": forged("pull", { 4: 1.5 }),
  "a state that there isn't": forged("pull", { 5: 4 }),
  "a state that is text": forged("pull", { 5: "alive" }),
  "updates that are no array": forged("pull", { 6: 0 }),
  "one and a half updates": forged("pull", { 6: ["c", "h:1", 1, 0, "d"] }),
  "an update with a wrong name": forged("pull", { 6: ["", "h:1", 1, 0] }),
  "too many updates": forged("pull", {
    6: Array.from({ length: MAX_MEMBERS + 1 }, (_, i) => [`n${i}`, "h:1", 1, 0]).flat(),
  }),
  "an extension with an empty value": forged("pull", { 6: ["a", "-1..2:4", 0, 3] }),
  "one age for two rumors": forged("push", { 6: ["a", "-1:4", 0, 3] }),
  "a rumor and a half": forged("push", { 7: ["a", 1, 1, 1, true, "text", "b"] }),
  "a rumor of nobody": forged("push", { 7: rumorWith(0, "") }),
  "a rumor of a process below 0": forged("push", { 7: rumorWith(1, -1) }),
  "rumor 0": forged("push", { 7: rumorWith(2, 0) }),
  "hops below 0": forged("push", { 7: rumorWith(3, -1) }),
  "too many hops": forged("push", { 7: rumorWith(3, MAX_HOPS + 1) }),
  "a receipt flag that is a number": forged("push", { 7: rumorWith(4, 1) }),
  "a rumor that is no text": forged("push", { 7: rumorWith(5, 7) }),
  "a rumor that is too long": forged("push", { 7: rumorWith(5, "x".repeat(MAX_RUMOR_BYTES + 1)) }),
  "a rumor that is too long in bytes": forged("push", {
    7: rumorWith(5, "€".repeat(MAX_RUMOR_BYTES / 3 + 1)),
  }),
  "an offer of too many": forged("offer", {
    7: Array.from({ length: MAX_GOSSIP_ENTRIES + 1 }, (_, i) => ["a", 1, i + 1]).flat(),
  }),
  "a receipt for nobody": forged("receipt", { 7: "" }),
  "a receipt for rumor 0": forged("receipt", { 9: [0, 1, true, 0] }),
  "a receipt after hops below 0": forged("receipt", { 9: [1, -1, true, 0] }),
  "a receipt of another kind": forged("receipt", { 9: [1, 1, null, 0] }),
  "a receipt for what is still to come": forged("receipt", { 9: [1, 1, true, -1] }),
  "a receipt for a rumor and a half": forged("receipt", { 9: [1, 1, true, 0, 2] }),
  "an inquiry about rumor 0": forged("inquiry", { 8: [1, 0] }),
  "an inquiry about no array": forged("inquiry", { 8: 1 }),
  "a digest of no pieces": forged("digest", { 7: ["a", 1, []] }),
  "a digest of a piece and a half": forged("digest", { 7: ["a", 1, [1, 2, 4]] }),
  "a digest of a piece that is no number": forged("digest", { 7: ["a", 1, [1, "2"]] }),
  "a digest of a piece from 0": forged("digest", { 7: ["a", 1, [0, 2]] }),
  "a digest of a piece that ends before it begins": forged("digest", { 7: ["a", 1, [3, 2]] }),
  "a digest of pieces that touch": forged("digest", { 7: ["a", 1, [1, 2, 3, 4]] }),
  "a digest of pieces that overlap": forged("digest", { 7: ["a", 1, [1, 5, 3, 9]] }),
  "a digest of pieces in no order": forged("digest", { 7: ["a", 1, [7, 9, 1, 2]] }),
  "a digest of too many processes": forged("digest", {
    7: Array.from({ length: MAX_GOSSIP_ENTRIES + 1 }, (_, i) => ["a", i, [1, 1]]).flat(),
  }),
  "a question that is a number": forged("digest", { 8: 1 }),
  "a welcome to nothing": forged("welcome", { 7: null }),
  "a ping of nobody": forged("ping", { 7: "" }),
  "a probe below 0": forged("ack", { 8: -1 }),
  "a request to ping nowhere": forged("ping-request", { 8: "nowhere" }),
};

Deno.test("the forged messages are valid before they are changed", () => {
  for (const type of Object.keys(GOSSIP_BODIES) as GossipBody["type"][]) {
    assert.notEqual(decodeGossip(forged(type, {})), null);
  }
  assert.notEqual(decodeGossip(forged("push", { 7: rumorWith(0, "a") })), null);
  assert.notEqual(decodeGossip(forged("digest", { 7: ["a", 1, [1, 2, 4, 4]] })), null);
  assert.notEqual(decodeGossip(forged("pull", { 6: ["c", "h:1", 1, 0] })), null);
});

Deno.test("invalid UTF-8 leaves no lone surrogate in a text", () => {
  for (const around of ["", "x".repeat(1000)]) {
    const hex = forged("push", { 7: rumorWith(5, `xyz${around}`) }).toHex();
    // The three bytes that a lone surrogate would take.
    const message = decodeGossip(Uint8Array.fromHex(hex.replace("78797a", "eda080")));
    assert.ok(message?.type === "push");
    assert.equal(message.rumors[0]!.text, `\ufffd\ufffd\ufffd${around}`);
  }
});

testMessageReader<GossipMessage>({
  what: "a gossip network's message",
  read: (bytes) => decodeGossip(bytes) ?? "malformed",
  write: encodeGossip,
  valid: [...VALID, ...EXTENDED.map(encodeGossip)],
  forged: FORGED,
  beginning: [0x97, 1, 34, 0xa1, 0x62],
});
