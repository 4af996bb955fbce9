import assert from "node:assert/strict";
import { Frame } from "../../../../src/multicast/protocol/frame.ts";
import { GROUP_LIMITS } from "../../../../src/multicast/protocol/limits.ts";
import { OutgoingStream } from "../../../../src/multicast/protocol/transport/outgoing_stream.ts";
import { DatagramWriter, maxHeaderBytes } from "../../../../src/multicast/wire/datagram_writer.ts";

const DATAGRAM_BYTES = 1232;
const FRAGMENT_BYTES = DATAGRAM_BYTES - maxHeaderBytes(3);
const MESSAGE = new Uint8Array(1000);

function stream() {
  return new OutgoingStream(0, 3, GROUP_LIMITS, FRAGMENT_BYTES, false);
}

/** Fragments messages as a group does, while the stream is writable. Returns their number. */
function multicast(outgoing: OutgoingStream, maxCount = Infinity): number {
  let count = 0;
  for (; count < maxCount && outgoing.isWritable; count++) {
    for (let remainingBytes = MESSAGE.length; remainingBytes > 0;) {
      const bytes = outgoing.nextFragmentBytes(remainingBytes);
      outgoing.push(0, bytes < remainingBytes ? 1 : 0, MESSAGE.subarray(0, bytes));
      remainingBytes -= bytes;
    }
  }
  return count;
}

/** Sends the next segments, and returns the sizes of their datagrams. */
function sendDatagrams(outgoing: OutgoingStream): number[] {
  const first = outgoing.lastSentSeq + 1;
  const last = outgoing.lastSentSeq + outgoing.takeSendable(0);
  const frame = new Frame(3);
  outgoing.fillFrame(frame, first, last, Infinity);
  const sizes: number[] = [];
  new DatagramWriter(1, DATAGRAM_BYTES).write(frame, ({ length }) => sizes.push(length));
  return sizes;
}

Deno.test("messages are split so that they fill datagrams", () => {
  const outgoing = stream();
  multicast(outgoing, 20);
  const sizes = sendDatagrams(outgoing);
  assert.ok(sizes.length < 20 && sizes.slice(0, -1).every((size) => size > 1100), `${sizes}`);
});

Deno.test("messages aren't split once half of the receivers' reorder buffer is in flight", () => {
  const limits = { ...GROUP_LIMITS, reorderLimit: 64 };
  const outgoing = new OutgoingStream(0, 3, limits, FRAGMENT_BYTES, false);
  multicast(outgoing, 20);
  assert.ok(outgoing.takeSendable(0) > 32);
  multicast(outgoing, 10);
  assert.equal(outgoing.takeSendable(0), 10);
});

Deno.test("a stream with more than 1 MiB in flight is a bulk transfer, even in slow start", () => {
  const limits = { ...GROUP_LIMITS, sharedBufferBytes: 2 ** 23 };
  const outgoing = new OutgoingStream(0, 3, limits, FRAGMENT_BYTES, false);
  const isBulkAfter = (count: number) => {
    multicast(outgoing, count);
    outgoing.takeSendable(0);
    return outgoing.isBulk;
  };
  assert.deepEqual([isBulkAfter(900), isBulkAfter(200)], [false, true]);
});

Deno.test("a lone message isn't split", () => {
  const outgoing = stream();
  assert.equal(multicast(outgoing, 1), 1);
  assert.equal(outgoing.takeSendable(0), 1);
  assert.equal(outgoing.nextFragmentBytes(1000), 1000);
  assert.equal(outgoing.nextFragmentBytes(5000), FRAGMENT_BYTES);
});

Deno.test("a full window must open by several datagrams before more is sent", () => {
  const outgoing = stream();
  multicast(outgoing);
  const sent = outgoing.takeSendable(0);
  multicast(outgoing);
  assert.equal(outgoing.takeSendable(0), 0);
  const acknowledge = (seq: number) => [1, 2].forEach((q) => outgoing.onAcked(q, seq, 0));
  acknowledge(3);
  assert.equal(outgoing.takeSendable(0), 0, "a single datagram isn't worth it");
  acknowledge(Math.ceil(sent / 3));
  assert.ok(outgoing.takeSendable(0) > 5);
});
