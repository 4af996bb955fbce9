import assert from "node:assert/strict";
import { Frame } from "../../../../src/multicast/protocol/frame.ts";
import { GROUP_LIMITS } from "../../../../src/multicast/protocol/limits.ts";
import { OutgoingStream } from "../../../../src/multicast/protocol/transport/outgoing_stream.ts";
import { DatagramWriter, headerBytes } from "../../../../src/multicast/wire/datagram_writer.ts";

const DATAGRAM_BYTES = 1232;
const FRAGMENT_BYTES = DATAGRAM_BYTES - headerBytes(3);
const MESSAGE = new Uint8Array(1000);

function stream() {
  return new OutgoingStream(0, 3, GROUP_LIMITS, FRAGMENT_BYTES, false);
}

/** Fragments messages as a group does, while the stream is writable. Returns their number. */
function multicast(own: OutgoingStream, most = Infinity): number {
  let count = 0;
  for (; count < most && own.writable; count++) {
    for (let left = MESSAGE.length; left > 0;) {
      const bytes = own.nextFragmentBytes(left);
      own.push(0, bytes < left ? 1 : 0, MESSAGE.subarray(0, bytes));
      left -= bytes;
    }
  }
  return count;
}

/** The sizes of the datagrams in which the next segments leave. */
function leave(own: OutgoingStream, mostBytes: number): number[] {
  const first = own.transmitted + 1;
  const last = own.transmitted + own.takeSendable(0);
  const frame = new Frame(3);
  own.fill(frame, first, last, Infinity);
  const sizes: number[] = [];
  new DatagramWriter(1, mostBytes).write(frame, ({ length }) => sizes.push(length));
  return sizes;
}

Deno.test("messages are split so that they fill datagrams", () => {
  const own = stream();
  own.extraDatagramBytes = 220;
  multicast(own, 20);
  const sizes = leave(own, DATAGRAM_BYTES + 220);
  assert.ok(sizes.length <= 16, `${sizes}`);
});

Deno.test("a lone message isn't split", () => {
  const own = stream();
  assert.equal(multicast(own, 1), 1);
  assert.equal(own.takeSendable(0), 1);
  assert.equal(own.nextFragmentBytes(1000), 1000);
  assert.equal(own.nextFragmentBytes(5000), FRAGMENT_BYTES);
});

Deno.test("a full window must open by several datagrams before more is sent", () => {
  const own = stream();
  multicast(own);
  const sent = own.takeSendable(0);
  multicast(own);
  assert.equal(own.takeSendable(0), 0);
  const acknowledge = (seq: number) => [1, 2].forEach((q) => own.onAcked(q, seq, 0));
  acknowledge(3);
  assert.equal(own.takeSendable(0), 0, "a single datagram isn't worth it");
  acknowledge(Math.ceil(sent / 3));
  assert.ok(own.takeSendable(0) > 5);
});
