import assert from "node:assert/strict";
import { MAX_GROUP_SIZE } from "../../src/base/process.ts";
import { encodeFrame, MAX_FRAME_BYTES } from "../../src/codec/framing.ts";
import { decodeValue } from "../../src/codec/msgpack.ts";
import { MAX_DATAGRAM_BYTES } from "../../src/codec/tuples.ts";
import { MAX_MEMBERS } from "../../src/manager/wire/manager_messages.ts";
import { MAX_ROSTER_SIZE } from "../../src/member/protocol/durable/roster.ts";
import {
  Frame,
  MAX_FRAGMENTS,
  MAX_GAPS_PER_FRAME,
  MAX_LOGICAL_TIME,
  MAX_LOGICAL_TIME_JUMP,
  MAX_MESSAGE_BYTES,
  MAX_POSITIONS_PER_SEGMENT,
  MAX_SEQ,
  SegmentKind,
} from "../../src/multicast/protocol/frame.ts";
import { writePositions } from "../../src/multicast/protocol/positions.ts";
import {
  MAX_INTERVAL_MS,
  MAX_LOG_EVENTS,
  MAX_MESSAGES_PER_PROCESS,
  MAX_PAYLOAD_BYTES,
} from "../../src/multicast/wire/control_messages.ts";
import {
  decodeViewMessage,
  encodeViewMessage,
  isViewDatagram,
  MAX_MEMBER_HOST_LENGTH,
} from "../../src/multicast/wire/view_messages.ts";
import { Payloads } from "../../src/peer/host/payload.ts";
import {
  bestEffortFrame,
  dataFrame,
  datagramsOf,
  decoded,
  documentedArray,
  fieldsOf,
  helloFrame,
  read,
  RUN,
  stopPayload,
  text,
} from "../multicast/wire/datagram_fixture.ts";
import { CHAT_EXAMPLES } from "./chat_examples.ts";
import { GOSSIP_EXAMPLES } from "./gossip_examples.ts";
import { numbersBeside } from "./page.ts";
import { PERSISTENT_FRAMES } from "./persistent_examples.ts";
import { PROGRAM_EXAMPLES } from "./program_examples.ts";
import { EXAMPLE_COUNT, exampleBytes, exampleLine, examples, limit, PAGES } from "./wire_md.ts";
import { RING_EXAMPLES } from "./ring_examples.ts";
import { SEALED_CONNECTION, SEALED_DATAGRAMS } from "./sealed_examples.ts";
import { VIEW_MESSAGES } from "./view_examples.ts";

/** What the examples of datagrams say they are. */
const DATAGRAMS: Record<string, Frame> = {
  hello: helloFrame(1000.5, -1, 1, 1),
  answer: helloFrame(52.25, 1000.5, 2, 0),
  message: dataFrame({ clock: 1, acks: [0, 1, 0], segments: [[1, 0, text("hi")]] }),
  acknowledgement: dataFrame({ from: 2, clock: 2, sent: 0, acks: [0, 1, 0] }),
  request: dataFrame({
    from: 2,
    flags: 1,
    clock: 300,
    sent: 0,
    acks: [0, 2, 0],
    gaps: [3, 3, 5, 9],
    firstSeq: 0,
  }),
  fragments: dataFrame({
    clock: 300,
    acks: [4, 10, 0],
    firstSeq: 8,
    segments: [[296, 1, text("frag")], [297, 0, text("ments")], [299, 2, stopPayload(8)]],
  }),
  done: dataFrame({ from: 0, flags: 2, clock: 304, sent: 4, acks: [4, 10, 1], firstSeq: 5 }),
  clock: dataFrame({
    acks: [17, 5, 300],
    firstSeq: 4,
    segments: [[0, 3, writePositions([[0, 17], [2, 300]])], [0, 0, text("hi")]],
  }),
  places: dataFrame({
    from: 0,
    acks: [12, 5, 9],
    firstSeq: 12,
    segments: [[0, 3, writePositions([[1, 5], [2, 9]])]],
  }),
  loose: bestEffortFrame(17, text("best effort")),
};

const ADDRESS = { host: "10.0.0.7", port: 40001 };

/** What the examples of TCP frames say they are. */
const TCP_FRAMES: Record<string, object> = {
  register: {
    type: "register",
    name: "ada",
    udp: ADDRESS,
    control: { ...ADDRESS, port: 40002 },
    region: null,
  },
  registered: { type: "registered", lease: "L1", leaseMs: 10_000 },
  list: { type: "list" },
  ...PERSISTENT_FRAMES,
};

for (const [name, frame] of Object.entries(DATAGRAMS)) {
  Deno.test(`docs/wire: the datagram "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    assert.equal(datagramsOf(frame)[0]!.toHex(), bytes.toHex());
    assert.deepEqual(decodeValue(bytes), decoded(documentedArray(frame)));
    const highestKind = Math.max(SegmentKind.stop, ...frame.kinds);
    const [reading, copy] = read(bytes, { self: frame.from === 0 ? 1 : 0, highestKind });
    assert.equal(reading, "frame");
    assert.deepEqual(fieldsOf(copy), fieldsOf(frame));
  });
}

for (const [name, message] of Object.entries(VIEW_MESSAGES)) {
  Deno.test(`docs/wire: the message "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    assert.equal(encodeViewMessage(message).toHex(), bytes.toHex());
    assert.ok(isViewDatagram(bytes));
    assert.deepEqual(decodeViewMessage(bytes), message);
  });
}

for (const [name, message] of Object.entries(TCP_FRAMES)) {
  Deno.test(`docs/wire: the frame "${name}" is what mpcomm writes and reads`, () => {
    const bytes = exampleBytes(name);
    assert.equal(encodeFrame(message).toHex(), bytes.toHex());
    assert.deepEqual(decodeValue(bytes.subarray(4)), message);
  });
}

Deno.test("docs/wire: the example of a payload follows from the text", () => {
  const line = exampleLine("text");
  const [factor, modulus] = numbersBeside(PAGES, /p \+ seq\) mod/);
  const [seq, process, size] = numbersBeside(PAGES, /This is message \d+ of process/);
  assert.equal(line.length, modulus);
  const start = (factor * process + seq) % modulus;
  const expected = `${process}:${seq} ${line.repeat(3).slice(start)}`.slice(0, size);
  assert.equal(exampleLine("payload"), expected);
  assert.equal(new TextDecoder().decode(new Payloads(size).create(process, seq)), expected);
});

Deno.test("docs/wire: no example goes unchecked", () => {
  const datagrams = [...Object.keys(DATAGRAMS), ...Object.keys(VIEW_MESSAGES)];
  const binary = [...datagrams, ...Object.keys(TCP_FRAMES), ...CHAT_EXAMPLES, ...PROGRAM_EXAMPLES];
  const checked = [
    ...[...binary, ...RING_EXAMPLES, ...GOSSIP_EXAMPLES, ...SEALED_CONNECTION, ...SEALED_DATAGRAMS],
    ...["text", "payload"],
  ];
  assert.deepEqual([...examples.keys()].sort(), checked.sort());
  assert.equal(EXAMPLE_COUNT, checked.length);
});

Deno.test("docs/wire: the limits are those of the program", () => {
  const limits: [label: string, value: number][] = [
    ["datagram", MAX_DATAGRAM_BYTES],
    ["message", MAX_MESSAGE_BYTES],
    ["message", MAX_PAYLOAD_BYTES],
    ["fragments in `none`", MAX_FRAGMENTS],
    ["logical time", MAX_LOGICAL_TIME],
    ["clock above the receiver's own", MAX_LOGICAL_TIME_JUMP],
    ["segments of a process in a run", MAX_SEQ],
    ["gaps in a datagram", MAX_GAPS_PER_FRAME],
    ["positions in a segment", MAX_POSITIONS_PER_SEGMENT],
    ["processes in a run", MAX_GROUP_SIZE],
    ["host of a member, in characters", MAX_MEMBER_HOST_LENGTH],
    ["members of a durable group", MAX_ROSTER_SIZE],
    ["members of a group manager", MAX_MEMBERS],
    ["messages of a process in a run", MAX_MESSAGES_PER_PROCESS],
    ["pause between two multicasts", MAX_INTERVAL_MS],
    ["frame over TCP", MAX_FRAME_BYTES],
    ["events in a `log`", MAX_LOG_EVENTS],
  ];
  for (const [label, value] of limits) assert.equal(limit(label), value, label);
});

Deno.test("docs/wire: the run of the examples is the number that the page names", () => {
  assert.deepEqual(numbersBeside(PAGES, /examples, `run` is/), [RUN]);
  assert.deepEqual(numbersBeside(PAGES, /examples, the group has the number/), [RUN]);
});
