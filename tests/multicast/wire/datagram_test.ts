import assert from "node:assert/strict";
import fc from "fast-check";
import { MAX_GROUP_SIZE } from "../../../src/base/process.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { MAX_DATAGRAM_BYTES } from "../../../src/codec/tuples.ts";
import {
  Frame,
  FrameFlag,
  FrameKind,
  MAX_FRAGMENTS,
  MAX_GAPS_PER_FRAME,
  MAX_LOGICAL_TIME,
  MAX_POSITIONS_PER_SEGMENT,
  MAX_SEQ,
  SegmentKind,
} from "../../../src/multicast/protocol/frame.ts";
import { writePositions } from "../../../src/multicast/protocol/positions.ts";
import { DatagramReader } from "../../../src/multicast/wire/datagram_reader.ts";
import { DatagramWriter, maxHeaderBytes } from "../../../src/multicast/wire/datagram_writer.ts";
import { type Value, widest, writeMsgpack } from "../../codec/any_msgpack.ts";
import {
  bestEffortFrame,
  dataFrame,
  datagramsOf,
  decoded,
  documentedArray,
  fieldsOf,
  helloFrame,
  read,
  relayedFrame,
  RUN,
  type Segment,
  stopPayload,
  text,
} from "./datagram_fixture.ts";

/** A reader for an order that has order segments. */
const ORDERED = { highestKind: SegmentKind.order };

const FRAMES: Record<string, Frame> = {
  "a first hello": helloFrame(1000.5, -1, 1),
  "an answer to a hello": helloFrame(1021.25, 1000.5, 2, 2),
  "a relayed hello": helloFrame(1000.5, -1, 8 | 2 | 1),
  "a relayed hello which says that all are ready": helloFrame(1021.25, 1000.5, 8 | 16 | 2),
  "a bare acknowledgement": dataFrame({ clock: 12, sent: 7, acks: [1, 7, 3], firstSeq: 8 }),
  "a message": dataFrame({ clock: 2, segments: [[1, 0, text("hi")]], flags: 3 }),
  "an announcement": relayedFrame(6, 7, 300, { clock: 301, sent: 7, firstSeq: 8 }),
  "a message in fragments, and the stop marker": dataFrame({
    clock: 12,
    acks: [4, 10, 0],
    firstSeq: 8,
    segments: [[9, 1, text("frag")], [10, 0, text("ments")], [12, 2, stopPayload(1)]],
  }),
  "segments with one stamp, which is the clock": dataFrame({
    clock: 7,
    segments: [[7, 1, text("a")], [7, 0, text("b")]],
  }),
  "an acknowledgement beside a backlog in TCP": dataFrame({ sent: 900, firstSeq: 901, flags: 4 }),
  "a request for two gaps": dataFrame({ sent: 3, gaps: [3, 3, 5, 9], firstSeq: 4, flags: 1 }),
  "a clock of two entries, and the message behind it": dataFrame({
    firstSeq: 4,
    segments: [[0, 3, writePositions([[0, 17], [2, 300]])], [0, 0, text("hi")]],
  }),
  "a sequencer's position": dataFrame({ segments: [[0, 3, writePositions([[2, 1]])]] }),
  "as many positions as there may be": dataFrame({
    segments: [[
      0,
      3,
      writePositions(Array.from({ length: MAX_POSITIONS_PER_SEGMENT }, () => [2, MAX_SEQ])),
    ]],
  }),
  "a best-effort message": bestEffortFrame(17, text("loose")),
  "a best-effort fragment": bestEffortFrame(17, text("loose"), 2, 5),
  "an empty best-effort message": bestEffortFrame(1, new Uint8Array(0)),
  "the highest numbers": dataFrame({
    clock: MAX_LOGICAL_TIME,
    sent: MAX_SEQ,
    acks: [MAX_SEQ, MAX_SEQ, MAX_SEQ],
    gaps: [1, MAX_SEQ, MAX_SEQ, MAX_SEQ],
    firstSeq: MAX_SEQ,
    segments: [[MAX_LOGICAL_TIME, 2, stopPayload(MAX_SEQ)]],
  }),
  "the highest best-effort number": bestEffortFrame(
    MAX_SEQ,
    text("!"),
    MAX_FRAGMENTS - 1,
    MAX_FRAGMENTS,
  ),
  "as many gaps as there may be": dataFrame({
    gaps: Array.from({ length: 2 * MAX_GAPS_PER_FRAME }, (_, i) => MAX_SEQ - 1000 + i),
  }),
};

for (const [name, frame] of Object.entries(FRAMES)) {
  Deno.test(`${name} is written as documented, in standard msgpack, and read again`, () => {
    const [datagram, ...more] = datagramsOf(frame);
    assert.equal(more.length, 0);
    assert.deepEqual(decodeValue(datagram!), decoded(documentedArray(frame)));
    const [result, copy] = read(datagram!, ORDERED);
    assert.equal(result, "frame");
    assert.deepEqual(fieldsOf(copy), fieldsOf(frame));
  });

  Deno.test(`${name} is read from any writer's widths`, () => {
    const array = documentedArray(frame);
    assert.deepEqual(fieldsOf(readOk(writeMsgpack(array))), fieldsOf(frame));
    assert.deepEqual(fieldsOf(readOk(writeMsgpack(array, widest))), fieldsOf(frame));
    fc.assert(fc.property(fc.infiniteStream(fc.nat()), (choices) => {
      const bytes = writeMsgpack(array, (widths) => widths[choices.next().value! % widths.length]!);
      assert.deepEqual(fieldsOf(readOk(bytes)), fieldsOf(frame));
    }));
  });
}

Deno.test("a burst's segments may fill the room of the acknowledgements, which follow them", () => {
  const payload = new Uint8Array(300 - maxHeaderBytes(0));
  const frame = relayedFrame(6, 6, 300, {
    clock: 302,
    sent: 8,
    acks: [MAX_SEQ, 8, MAX_SEQ],
    firstSeq: 7,
    segments: [[301, 0, payload], [302, 0, payload]],
  });
  frame.flags |= FrameFlag.takesTurns;
  frame.isBurst = true;
  const datagrams = datagramsOf(frame, 300);
  assert.deepEqual(datagrams.map((datagram) => decodeValue(datagram)), [
    [1, 1, RUN, 1, 28, 0, 0, 0, 302, 8, [], [], 7, [301, 0, payload]],
    [1, 1, RUN, 1, 28, 0, 0, 0, 302, 8, [], [], 8, [302, 0, payload]],
    [1, 1, RUN, 1, 24, 6, 6, 300, 302, 8, [MAX_SEQ, 8, MAX_SEQ], [], 0, []],
  ]);
  assert.deepEqual(datagrams.map((datagram) => readOk(datagram).acks[0]), [0, 0, MAX_SEQ]);
});

Deno.test("only a relayed datagram without an announced time may lack the acknowledgements", () => {
  for (const head of [[1, 1, RUN, 1, 8, 0, 0, 5], [1, 1, RUN, 1, 0]]) {
    assert.equal(read(writeMsgpack([...head, 9, 0, [], [], 0, []]))[0], "malformed");
  }
});

function readOk(bytes: Uint8Array): Frame {
  const [result, frame] = read(bytes, ORDERED);
  assert.equal(result, "frame");
  return frame;
}

Deno.test("numbers come back around every width's limit", () => {
  const limits = [8, 16, 32, 48].flatMap((bits) => [2 ** bits - 2, 2 ** bits - 1]);
  for (const value of [0, 1, 127, 128, ...limits, ...limits.map((limit) => limit + 2)]) {
    if (value > MAX_LOGICAL_TIME) continue;
    const seq = Math.min(Math.max(value, 1), MAX_SEQ);
    const frame = dataFrame({
      clock: value,
      sent: seq,
      acks: [seq, 0, seq],
      gaps: [seq, seq],
      firstSeq: seq,
      segments: [[value, 0, text("x")]],
    });
    const run = Math.max(value, 1);
    const [datagram] = datagramsOf(frame, 1400, run);
    const [result, copy] = read(datagram!, { run });
    assert.equal(result, "frame", `${value}`);
    // The encoding is minimal, except for the segment count, which has a fixed width.
    assert.equal(datagram!.length, writeMsgpack(documentedArray(frame, run)).length + 2);
    assert.deepEqual(fieldsOf(copy), fieldsOf(frame));
  }
});

Deno.test("payloads come back around every size's limit", () => {
  for (const size of [0, 1, 254, 255, 256, 1023, 1024, 1025, 1472, 1473, 65_000, 65_400]) {
    const payload = Uint8Array.from({ length: size }, (_, i) => i * 7);
    for (const frame of [dataFrame({ segments: [[1, 0, payload]] }), bestEffortFrame(1, payload)]) {
      const [datagram, ...more] = datagramsOf(frame);
      assert.equal(more.length, 0, `${size} bytes in one datagram`);
      assert.deepEqual(fieldsOf(readOk(datagram!)), fieldsOf(frame));
    }
  }
});

Deno.test("a segment that fits into no datagram is refused, and the writer stays usable", () => {
  const writer = new DatagramWriter(RUN, 1400);
  const written: Uint8Array[] = [];
  const transmit = (bytes: Uint8Array) => void written.push(bytes.slice());
  for (const size of [MAX_DATAGRAM_BYTES, 65_535, 65_536, 2 ** 20]) {
    const payload = new Uint8Array(size);
    const expected = {
      name: "RangeError",
      message: `A segment of ${size} bytes does not fit into a datagram`,
    };
    assert.throws(
      () => writer.write(dataFrame({ segments: [[1, 0, payload]] }), transmit),
      expected,
    );
    assert.throws(() => writer.write(bestEffortFrame(1, payload), transmit), expected);
  }
  assert.deepEqual(written, []);
  writer.write(bestEffortFrame(1, text("small")), transmit);
  assert.deepEqual(fieldsOf(readOk(written[0]!)), fieldsOf(bestEffortFrame(1, text("small"))));
});

Deno.test("a fragment of the largest size leaves room for the largest header", () => {
  for (const size of [1, 2, 3, 15, 16, 100, 200]) {
    const fragmentBytes = 1400 - maxHeaderBytes(size);
    const frame = dataFrame({
      from: size - 1,
      clock: MAX_LOGICAL_TIME,
      sent: MAX_SEQ,
      acks: new Array(size).fill(MAX_SEQ),
      firstSeq: MAX_SEQ,
      segments: [[MAX_LOGICAL_TIME, 1, new Uint8Array(fragmentBytes)]],
    });
    for (const datagram of datagramsOf(frame, 1400, 2 ** 53 - 1)) {
      assert.ok(datagram.length <= 1400, `${datagram.length} bytes in a group of ${size}`);
    }
    const fragment = new Uint8Array(fragmentBytes);
    const bestEffort = bestEffortFrame(MAX_SEQ, fragment, MAX_FRAGMENTS - 1, MAX_FRAGMENTS);
    assert.ok(datagramsOf(bestEffort, 1400, 2 ** 53 - 1)[0]!.length <= 1400);
  }
});

Deno.test("a frame of many segments is cut into datagrams without a gap between them", () => {
  const segment = fc.tuple(
    fc.integer({ min: 0, max: MAX_LOGICAL_TIME }),
    fc.integer({ min: 0, max: 1 }),
    fc.uint8Array({ maxLength: 300 }),
  );
  const arbitrary = fc.record({
    size: fc.integer({ min: 2, max: 40 }),
    maxDatagramBytes: fc.integer({ min: 300, max: 4000 }),
    firstSeq: fc.integer({ min: 1, max: MAX_SEQ - 100 }),
    unsorted: fc.array(segment, { maxLength: 60, size: "max" }) as fc.Arbitrary<Segment[]>,
    gapCount: fc.integer({ min: 0, max: 10 }),
  });
  fc.assert(fc.property(arbitrary, (options) => {
    const { size, maxDatagramBytes, firstSeq, unsorted, gapCount } = options;
    const segments = unsorted.toSorted(([a], [b]) => a - b);
    const acks = Array.from({ length: size }, (_, p) => p * 1000);
    const gaps = Array.from({ length: 2 * gapCount }, (_, i) => i + 1);
    const frame = dataFrame({ clock: MAX_LOGICAL_TIME, acks, gaps, firstSeq, segments });

    let next = firstSeq;
    const found: Segment[] = [];
    for (const datagram of datagramsOf(frame, maxDatagramBytes)) {
      const [result, part] = read(datagram, { size });
      assert.equal(result, "frame");
      assert.deepEqual(decodeValue(datagram), decoded(documentedArray(part)));
      assert.equal(part.firstSeq, next);
      assert.equal(part.lastSentSeq, frame.lastSentSeq);
      assert.deepEqual([...part.acks], acks);
      assert.deepEqual(part.gaps, gaps);
      assert.ok(datagram.length <= maxDatagramBytes || part.timestamps.length <= 1);
      part.timestamps.forEach((time, k) => found.push([time, part.kinds[k]!, part.payloads[k]!]));
      next += part.timestamps.length;
    }
    assert.deepEqual(found, segments);
  }));
});

Deno.test("datagrams are filled: one more segment would not have fitted", () => {
  const segments = Array.from(
    { length: 500 },
    (): Segment => [MAX_LOGICAL_TIME, 0, new Uint8Array(50)],
  );
  const datagrams = datagramsOf(dataFrame({ segments }), 1400);
  for (const datagram of datagrams.slice(0, -1)) {
    // A segment has 15 bytes beside its payload at most, 12 here.
    assert.ok(datagram.length > 1400 - 65 && datagram.length <= 1400, `${datagram.length} bytes`);
  }
});

Deno.test("a reader leaves nothing of one datagram in the next", () => {
  const reader = new DatagramReader(RUN, 0, 3, SegmentKind.order);
  const frame = new Frame(3);
  const sequence = [...Object.values(FRAMES), ...Object.values(FRAMES).reverse()];
  for (const next of sequence) {
    const datagram = datagramsOf(next)[0]!;
    assert.equal(reader.read(datagram.subarray(0, datagram.length - 1), frame), "malformed");
    assert.equal(reader.read(datagram, frame), "frame");
    assert.deepEqual(fieldsOf(frame), fieldsOf(next));
  }
});

Deno.test("payloads are views of the datagram, wherever in memory that lies", () => {
  const datagram = datagramsOf(dataFrame({ segments: [[1, 0, text("hello")]] }))[0]!;
  const block = new Uint8Array(100 + datagram.length + 100).fill(0xff);
  block.set(datagram, 100);
  const [result, frame] = read(block.subarray(100, 100 + datagram.length));
  assert.equal(result, "frame");
  assert.equal(frame.payloads[0]!.buffer, block.buffer);
  assert.deepEqual(frame.payloads[0], text("hello"));
});

Deno.test("the largest group fits", () => {
  const acks = Array.from({ length: MAX_GROUP_SIZE }, () => MAX_SEQ);
  const frame = dataFrame({ from: MAX_GROUP_SIZE - 1, acks, segments: [[1, 0, text("x")]] });
  const [result, copy] = read(datagramsOf(frame)[0]!, { size: MAX_GROUP_SIZE });
  assert.equal(result, "frame");
  assert.deepEqual(fieldsOf(copy), fieldsOf(frame));
});

Deno.test("a datagram's first byte determines its kind", () => {
  const elements: Record<string, number> = {};
  for (const [name, kind] of Object.entries(FrameKind)) {
    const frame = Object.values(FRAMES).find((frame) => frame.kind === kind);
    if (frame === undefined) continue; // They are text, or parities.
    elements[name] = (decodeValue(datagramsOf(frame)[0]!) as Value[]).length;
  }
  assert.deepEqual(elements, { hello: 7, data: 11, bestEffort: 9 });
});
