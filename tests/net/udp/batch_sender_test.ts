import assert from "node:assert/strict";
import { BatchSender } from "../../../src/net/udp/batch_sender.ts";
import { Errno, MESSAGE_HEADER_BYTES } from "../../../src/net/udp/linux_socket.ts";
import { datagramsOfSizes, linuxTest, repeat, udp } from "./datagrams.ts";

const EPERM = 1;
const ENOSYS = 38;
const [A, B, C] = [udp("127.0.0.1", 1), udp("127.0.0.1", 2), udp("127.0.0.1", 3)];

/** A sender on a fake socket. */
class Fixture {
  /** The results of the next calls that have messages. Later calls succeed. */
  results: number[] = [];
  /** The result of a call without messages. */
  emptyResult = 0;
  /** The number of datagrams in each message that the socket has accepted. */
  accepted: number[] = [];
  readonly fallbacks: [Uint8Array, Deno.NetAddr][] = [];
  readonly sender: BatchSender;

  constructor(hasGso = true) {
    this.sender = new BatchSender({
      getOption: () => hasGso ? 0 : null,
      sendMessages: (headers, count) => this.#sendMessages(headers, count),
    }, { send: (bytes, to) => void this.fallbacks.push([bytes.slice(), to]) });
  }

  /** Sends datagrams of these sizes to each destination, and returns {@linkcode accepted}. */
  send(sizes: readonly number[], destinations = [A]): number[] {
    this.accepted = [];
    for (const bytes of datagramsOfSizes(sizes)) {
      for (const to of destinations) this.sender.add(bytes, to);
    }
    this.sender.flush();
    return this.accepted;
  }

  #sendMessages(headers: Uint8Array, count: number): number {
    if (count === 0) return this.emptyResult;
    const result = this.results.shift() ?? count;
    const iovecCountOffset = 24;
    for (let i = 0; i < result; i++) {
      this.accepted.push(headers[i * MESSAGE_HEADER_BYTES + iovecCountOffset]!);
    }
    return result;
  }
}

function addressed(sizes: readonly number[], to: Deno.NetAddr): [Uint8Array, Deno.NetAddr][] {
  return datagramsOfSizes(sizes).map((bytes) => [bytes, to]);
}

linuxTest("datagrams of equal size share a message, which may end with a shorter one", () => {
  const fixture = new Fixture();
  assert.deepEqual(fixture.send([9, 9, 5, 5, 9, 0, 0, 9]), [3, 1, 1, 1, 1, 1]);
  assert.deepEqual(fixture.send([9, 9, 9], [A, B]), [3, 3]);
  assert.deepEqual(fixture.send(repeat(10, 70)), [64, 6]);
  assert.deepEqual(fixture.send(repeat(1472, 50)), [44, 6]);
  assert.deepEqual(fixture.fallbacks, []);
});

linuxTest("without UDP_SEGMENT, each datagram is a message", () => {
  assert.deepEqual(new Fixture(false).send(repeat(9, 40)), repeat(1, 40));
});

linuxTest("after EIO, the datagrams are sent singly, and that route gets no more GSO", () => {
  const fixture = new Fixture();
  fixture.results = [-Errno.EIO];
  assert.deepEqual(fixture.send([9, 9, 5], [A, B]), [3]);
  assert.deepEqual(fixture.fallbacks, addressed([9, 9, 5], A));
  assert.deepEqual(fixture.send([2, 2]), [1, 1]);
  assert.deepEqual(fixture.send([2, 2], [B]), [2]);
});

for (const name of ["EINVAL", "EMSGSIZE"] as const) {
  linuxTest(`after ${name}, only smaller datagrams share a message on that route`, () => {
    const fixture = new Fixture();
    fixture.results = [-Errno[name]];
    assert.deepEqual(fixture.send([1400, 1400]), []);
    assert.deepEqual(fixture.fallbacks, addressed([1400, 1400], A));
    assert.deepEqual(fixture.send([1400, 1400]), [1, 1]);
    assert.deepEqual(fixture.send([1200, 1200]), [2]);
    assert.deepEqual(fixture.send([1400, 1400], [B]), [2]);
  });
}

linuxTest("after EAGAIN, all remaining datagrams wait in the fallback", () => {
  const fixture = new Fixture();
  fixture.results = [1, -Errno.EAGAIN];
  assert.deepEqual(fixture.send([9, 9], [A, B, C]), [2]);
  assert.deepEqual(fixture.fallbacks, [...addressed([9, 9], B), ...addressed([9, 9], C)]);
  assert.deepEqual(fixture.send([9, 9], [B]), [2]);
});

linuxTest("a partial send continues at the next message", () => {
  const fixture = new Fixture();
  fixture.results = [1, 1];
  assert.deepEqual(fixture.send([1, 2, 2, 3, 3, 3]), [1, 2, 3]);
  assert.deepEqual(fixture.fallbacks, []);
});

linuxTest("a firewall's EPERM affects only its message", () => {
  const fixture = new Fixture();
  fixture.results = [-EPERM];
  assert.deepEqual(fixture.send([9, 9], [A, B]), [2]);
  assert.deepEqual(fixture.fallbacks, addressed([9, 9], A));
  assert.equal(fixture.sender.failure, null);
});

linuxTest("a missing sendmmsg is reported, and loses no datagram", () => {
  const fixture = new Fixture();
  fixture.results = [-ENOSYS];
  fixture.emptyResult = -ENOSYS;
  fixture.send([9, 9]);
  assert.deepEqual(fixture.fallbacks, addressed([9, 9], A));
  assert.equal(fixture.sender.failure, "sendmmsg failed with errno 38");
});

linuxTest("a datagram that may not be batched neither joins nor starts a batch", () => {
  const { sender, accepted } = new Fixture();
  for (const mayBatch of [true, true, false, false, true, true]) {
    sender.add(new Uint8Array(9), A, mayBatch);
  }
  sender.flush();
  assert.deepEqual(accepted, [2, 1, 1, 2]);
});
