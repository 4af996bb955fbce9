import assert from "node:assert/strict";
import fc from "fast-check";
import { Frame, FrameKind, SegmentKind } from "../../../src/multicast/protocol/frame.ts";
import { DatagramReader } from "../../../src/multicast/wire/datagram_reader.ts";
import { DatagramWriter } from "../../../src/multicast/wire/datagram_writer.ts";
import { effort } from "../../effort.ts";
import { assertInRange, dataFrame, datagramsOf, RUN, SELF, SIZE } from "./datagram_fixture.ts";

/** A sender that adds parities, and a receiver that loses some datagrams. */
class Stream {
  readonly #writer: DatagramWriter;
  readonly #reader = new DatagramReader(RUN, SELF, SIZE);
  #sent = 0;
  /** The current stripe. */
  stripe = 1;

  constructor(maxDatagramBytes: number) {
    this.#writer = new DatagramWriter(RUN, maxDatagramBytes);
  }

  /** Sends segments with these payloads, and returns their datagrams. */
  send(payloads: readonly Uint8Array[], stripe = this.stripe): Uint8Array[] {
    const frame = new Frame(SIZE);
    Object.assign(frame, { from: 1, stripe, firstSeq: this.#sent + 1 } satisfies Partial<Frame>);
    for (const payload of payloads) frame.push(++this.#sent, 0, payload);
    frame.clock = frame.lastSentSeq = this.#sent;
    return this.#write(frame);
  }

  /** Returns the datagrams of the stripe's parity with this index. */
  parities(parityIndex: number): Uint8Array[] {
    const { stripe } = this;
    const fields: Partial<Frame> = {
      kind: FrameKind.parity,
      from: 1,
      clock: this.#sent,
      stripe,
      parityIndex,
    };
    return this.#write(Object.assign(new Frame(SIZE), fields));
  }

  /** Returns the segments that a datagram yields, by sequence number. */
  receive(datagram: Uint8Array): Map<number, Uint8Array> {
    const frame = new Frame(SIZE);
    assert.equal(this.#reader.read(datagram, frame), "frame");
    assertInRange(frame, SELF, SIZE);
    return new Map(frame.payloads.map((payload, i) => [frame.firstSeq + i, payload]));
  }

  #write(frame: Frame): Uint8Array[] {
    const datagrams: Uint8Array[] = [];
    this.#writer.write(frame, (bytes) => datagrams.push(bytes.slice()));
    return datagrams;
  }
}

/** A receiver starts keeping datagrams with the first parity that it sees. */
function startStream(maxDatagramBytes = 400): Stream {
  const stream = new Stream(maxDatagramBytes);
  for (const datagram of stream.send([new Uint8Array(1)])) stream.receive(datagram);
  for (const datagram of stream.parities(0)) stream.receive(datagram);
  stream.stripe++;
  return stream;
}

Deno.test("as many datagrams as there are parities may be lost", () => {
  const payload = fc.uint8Array({ maxLength: 300 });
  fc.assert(
    fc.property(
      fc.array(fc.array(payload, { minLength: 1, maxLength: 8 }), { minLength: 1, maxLength: 12 }),
      fc.array(fc.nat(99), { minLength: 1, maxLength: 4 }),
      (frames, losses) => {
        const stream = startStream();
        const datagrams = frames.flatMap((payloads) => stream.send(payloads));
        const lost = new Set(losses.map((loss) => loss % datagrams.length));
        const received = new Map<number, Uint8Array>();
        const take = (datagram: Uint8Array) => {
          for (const [seq, bytes] of stream.receive(datagram)) received.set(seq, bytes);
        };
        for (const [i, datagram] of datagrams.entries()) if (!lost.has(i)) take(datagram);
        for (let j = 0; j < lost.size; j++) stream.parities(j).forEach(take);
        const expected = frames.flat().map((bytes, i) => [i + 2, bytes]);
        assert.deepEqual([...received].sort(([a], [b]) => a - b), expected);
      },
    ),
    { numRuns: effort(300) },
  );
});

Deno.test("a parity fits into the datagram size of its stripe", () => {
  for (const maxBytes of [400, 1452, 8952]) {
    for (const size of [0, 10, 300]) {
      const stream = startStream(maxBytes);
      const payloads = Array.from({ length: 10_000 }, () => new Uint8Array(size));
      const datagrams = [...stream.send(payloads), ...stream.parities(0)];
      assert.ok(datagrams.every(({ length }) => length <= maxBytes), `${maxBytes} ${size}`);
    }
  }
});

Deno.test("retransmitted datagrams count towards a recovery, and unprotected ones don't", () => {
  const stream = startStream();
  const [first, second] = [1, 2].map((byte) => stream.send([Uint8Array.of(byte)])[0]!);
  stream.receive(first!);
  stream.receive(second!);
  assert.equal(stream.receive(stream.parities(0)[0]!).size, 0, "nothing is missing");
  stream.send([Uint8Array.of(3)], 0);
  stream.stripe++;
  stream.send([Uint8Array.of(4)]);
  assert.deepEqual([...stream.receive(stream.parities(0)[0]!)], [[5, Uint8Array.of(4)]]);
});

Deno.test("a parity recovers a lost datagram from the retransmissions of the others", () => {
  const stream = startStream(1452);
  const payloads = [990, 1000, 800].map((length, i) => new Uint8Array(length).fill(i + 1));
  stream.send(payloads);
  const [parity] = stream.parities(0);
  const retransmission = dataFrame({
    firstSeq: 2,
    segments: payloads.map((payload, i) => [i + 2, SegmentKind.last, payload]),
  });
  for (const datagram of datagramsOf(retransmission, 1452).slice(0, 2)) stream.receive(datagram);
  assert.deepEqual([...stream.receive(parity!)], [[4, payloads[2]]]);
});

Deno.test("a retransmission of part of a datagram doesn't replace the whole one", () => {
  const stream = startStream();
  const whole = stream.send([Uint8Array.of(1), Uint8Array.of(2)])[0]!;
  stream.receive(whole);
  const retransmission = new Frame(SIZE);
  Object.assign(
    retransmission,
    { from: 1, clock: 9, lastSentSeq: 3, firstSeq: 2 } satisfies Partial<Frame>,
  );
  retransmission.push(
    2,
    0,
    Uint8Array.of(1),
  );
  new DatagramWriter(RUN, 400).write(retransmission, (bytes) => stream.receive(bytes.slice()));
  stream.send([Uint8Array.of(3)]);
  assert.deepEqual([...stream.receive(stream.parities(0)[0]!)], [[4, Uint8Array.of(3)]]);
});

Deno.test("a stripe needs datagrams, and not too many", () => {
  const head = [0x9a, 1, 5, 0xcf, 0, 0, ...[0x12, 0x34, 0x56, 0x78, 0x9a, 0xbc], 1, 0, 0, 1];
  const stream = new DatagramReader(RUN, SELF, SIZE);
  const one = Uint8Array.from([...head, 0x92, 1, 1, 0, 0xc4, 1, 9]);
  assert.equal(stream.read(one, new Frame(SIZE)), "frame");
  for (const counts of [[0x90], [0xdc, 0, 33, ...Array<number>(33).fill(1)], [0x91, 0]]) {
    const bytes = Uint8Array.from([...head, ...counts, 0, 0xc4, 1, 9]);
    assert.equal(new DatagramReader(RUN, SELF, SIZE).read(bytes, new Frame(SIZE)), "malformed");
  }
});

Deno.test("a parity that brings more or fewer segments than it says is malformed", () => {
  const stream = startStream();
  stream.send([Uint8Array.of(1), Uint8Array.of(2)]);
  const parity = stream.parities(0)[0]!;
  const at = 1 + parity.findIndex((byte, i) => byte === 0x91 && parity[i + 1] === 2); // [2]
  for (const [count, result] of [[1, "malformed"], [2, "frame"], [3, "malformed"]] as const) {
    const reader = new DatagramReader(RUN, SELF, SIZE);
    assert.equal(reader.read(parity.with(at, count), new Frame(SIZE)), result);
  }
});

Deno.test("a forged parity restores nothing, or segments in range", () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 60 }), fc.nat(), (bytes, at) => {
      const stream = startStream();
      stream.send([Uint8Array.of(1, 2, 3)]);
      const parity = stream.parities(0)[0]!;
      parity.set(bytes.subarray(0, parity.length - 1), at % (parity.length - bytes.length || 1));
      const frame = new Frame(SIZE);
      const reader = new DatagramReader(RUN, SELF, SIZE);
      if (reader.read(parity, frame) === "frame") assertInRange(frame, SELF, SIZE);
    }),
    { numRuns: effort(2000) },
  );
});
