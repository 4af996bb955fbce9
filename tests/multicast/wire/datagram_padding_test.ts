import assert from "node:assert/strict";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { MsgpackWriter } from "../../../src/codec/msgpack_writer.ts";
import { Frame, FrameKind, SegmentKind } from "../../../src/multicast/protocol/frame.ts";
import { DatagramReader } from "../../../src/multicast/wire/datagram_reader.ts";
import { DatagramWriter } from "../../../src/multicast/wire/datagram_writer.ts";
import { RecordedMember } from "../protocol/recorded_member.ts";

const SETTINGS = { run: 1, size: 2, order: "fifo", maxDatagramBytes: 1452 } as const;

/** Two processes on a network without loss, which is stepped by hand. */
class Pair {
  now = 0;
  readonly members: RecordedMember[] = [0, 1].map((p) => new RecordedMember(this, p, SETTINGS));
  #inFlight: { readonly to: number; readonly bytes: Uint8Array }[] = [];

  transmit(from: number, _to: readonly number[], bytes: Uint8Array): void {
    this.#inFlight.push({ to: 1 - from, bytes });
  }

  violate(description: string): void {
    assert.fail(description);
  }

  /** Runs one turn, and returns the sizes of the datagrams that process 0 sends in it. */
  step(): number[] {
    this.now += 1;
    for (const { to, bytes } of this.#inFlight.splice(0)) {
      assert.equal(this.members[to]!.receive(bytes), "frame");
    }
    for (const { process } of this.members) process.tick(this.now);
    return this.#inFlight.filter(({ to }) => to === 1).map(({ bytes }) => bytes.length);
  }
}

const MESSAGE_SIZES: Record<string, (i: number) => number> = {
  "64 bytes": () => 64,
  "1000 bytes": () => 1000,
  "5000 bytes": () => 5000,
  "varied sizes": (i) => 200 + i * 397 % 2000,
};

for (const [name, sizeOf] of Object.entries(MESSAGE_SIZES)) {
  Deno.test(`the full datagrams of a burst have one size, with messages of ${name}`, () => {
    const pair = new Pair();
    const [sender, receiver] = pair.members.map(({ process }) => process);
    for (let turn = 0; turn < 10; turn++) pair.step();
    for (let i = 0, bytes = 0; bytes < 20_000; bytes += sizeOf(i++)) {
      sender!.multicast(new Uint8Array(sizeOf(i)).fill(i), pair.now);
    }
    const fullSizes = pair.step().slice(0, -1);
    assert.ok(fullSizes.length >= 10, `${fullSizes}`);
    assert.equal(new Set(fullSizes).size, 1, `${fullSizes}`);
    assert.ok(fullSizes[0]! <= SETTINGS.maxDatagramBytes);
    for (let turn = 0; turn < 10; turn++) pair.step();
    assert.equal(receiver!.deliveredCount, sender!.multicastCount);
  });
}

Deno.test("a parity recovers a lost datagram from the retransmissions of the others", () => {
  const writer = new DatagramWriter(1, 1452);
  const write = (frame: Frame): Uint8Array[] => {
    const datagrams: Uint8Array[] = [];
    writer.write(frame, (bytes) => datagrams.push(bytes.slice()));
    return datagrams;
  };
  const payloads = [990, 1000, 800].map((length, i) => new Uint8Array(length).fill(i + 1));
  const frame = new Frame(2);
  frame.kind = FrameKind.data;
  frame.firstSeq = frame.stripe = 1;
  frame.lastSentSeq = frame.clock = payloads.length;
  for (const [i, payload] of payloads.entries()) frame.push(i + 1, SegmentKind.last, payload);
  write(frame);
  frame.kind = FrameKind.parity;
  const [parity] = write(frame);
  frame.kind = FrameKind.data;
  frame.stripe = 0;
  const [first, second] = write(frame);

  const reader = new DatagramReader(1, 1, 2);
  const received = new Frame(2);
  // A receiver retains datagrams only after it has seen a parity.
  for (const bytes of [parity!, first!, second!, parity!]) {
    assert.equal(reader.read(bytes, received), "frame");
  }
  assert.deepEqual([received.firstSeq, received.payloads], [3, [payloads[2]]]);
});

Deno.test("a padded number takes as many spare bytes as a format allows, and keeps its value", () => {
  for (const [spareBytes, lengthBytes] of [1, 2, 3, 3, 5, 5].entries()) {
    for (const value of [0, 1, 127]) {
      const writer = new MsgpackWriter(16);
      writer.buffer.fill(0xff);
      writer.paddedUint(value, spareBytes);
      assert.equal(writer.length, lengthBytes);
      assert.equal(decodeValue(writer.buffer.subarray(0, writer.length)), value);
    }
  }
});
