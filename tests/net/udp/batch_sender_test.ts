import assert from "node:assert/strict";
import { BatchSender } from "../../../src/net/udp/batch_sender.ts";
import { Errno } from "../../../src/net/udp/linux_socket.ts";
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
  /** The number of messages that the socket has accepted in each call. */
  accepted: number[] = [];
  readonly fallbacks: [Uint8Array, Deno.NetAddr][] = [];
  readonly sender: BatchSender;

  constructor({ canSegment = false } = {}) {
    this.sender = new BatchSender(
      { canSegment, sendMessages: (_headers, count) => this.#sendMessages(count) },
      { send: (bytes, to) => void this.fallbacks.push([bytes.slice(), to]) },
    );
  }

  /** Sends datagrams of these sizes to each destination, and returns {@linkcode accepted}. */
  send(sizes: readonly number[], destinations = [A]): number[] {
    this.accepted = [];
    for (const bytes of datagramsOfSizes(sizes)) {
      for (const to of destinations) this.sender.add(bytes, to, true);
    }
    this.sender.flush();
    return this.accepted;
  }

  #sendMessages(count: number): number {
    if (count === 0) return this.emptyResult;
    const result = this.results.shift() ?? count;
    if (result > 0) this.accepted.push(result);
    return result;
  }
}

function addressed(sizes: readonly number[], to: Deno.NetAddr): [Uint8Array, Deno.NetAddr][] {
  return datagramsOfSizes(sizes).map((bytes) => [bytes, to]);
}

linuxTest("one call sends up to 32 datagrams or 256 KiB, to any destinations", () => {
  const fixture = new Fixture();
  assert.deepEqual(fixture.send([9, 0, 5], [A, B]), [6]);
  assert.deepEqual(fixture.send(repeat(10, 70)), [32, 32, 6]);
  assert.deepEqual(fixture.send(repeat(60_000, 5)), [4, 1]);
  assert.deepEqual(fixture.fallbacks, []);
});

linuxTest("after EAGAIN, all remaining datagrams wait in the fallback", () => {
  const fixture = new Fixture();
  fixture.results = [1, -Errno.EAGAIN];
  assert.deepEqual(fixture.send([9], [A, B, C]), [1]);
  assert.deepEqual(fixture.fallbacks, [...addressed([9], B), ...addressed([9], C)]);
  assert.deepEqual(fixture.send([9, 9], [B]), [2]);
});

linuxTest("a partial send continues at the next datagram", () => {
  const fixture = new Fixture();
  fixture.results = [1, 2];
  assert.deepEqual(fixture.send(repeat(9, 6)), [1, 2, 3]);
  assert.deepEqual(fixture.fallbacks, []);
});

linuxTest("a firewall's EPERM affects only its datagram", () => {
  const fixture = new Fixture();
  fixture.results = [-EPERM];
  assert.deepEqual(fixture.send([9], [A, B, C]), [2]);
  assert.deepEqual(fixture.fallbacks, addressed([9], A));
  assert.equal(fixture.sender.failure, null);
});

linuxTest("a missing sendmmsg is reported, and loses no datagram", () => {
  const fixture = new Fixture();
  fixture.results = [-ENOSYS, -ENOSYS];
  fixture.emptyResult = -ENOSYS;
  fixture.send([9, 9]);
  assert.deepEqual(fixture.fallbacks, addressed([9, 9], A));
  assert.equal(fixture.sender.failure, "sendmmsg failed with errno 38");
});

linuxTest("a destination's run of eight or more equal datagrams is one message", () => {
  const fixture = new Fixture({ canSegment: true });
  assert.deepEqual(fixture.send([...repeat(1000, 40), 90], [A, B, C]), [3]);
  assert.deepEqual(fixture.send(repeat(1000, 7)), [7]);
  assert.deepEqual(fixture.send([...repeat(1000, 8), 1001]), [2]);
  assert.deepEqual(fixture.send([...repeat(1000, 8), 90, 90]), [2]);
  assert.deepEqual(fixture.send([...repeat(1000, 8), 0]), [2]);
  assert.deepEqual(fixture.send(repeat(1232, 100)), [2]);
  assert.deepEqual(fixture.send(repeat(1233, 8)), [8], "the path may not carry these whole");
});

linuxTest(
  "after a segmented message has failed, its datagrams and all later ones go singly",
  () => {
    const fixture = new Fixture({ canSegment: true });
    const sizes = [...repeat(1000, 9), 90];
    for (const errno of [Errno.EAGAIN, EPERM]) {
      fixture.results = [-errno];
      fixture.send(sizes);
      assert.deepEqual(fixture.send(sizes), [1], "a full buffer or a firewall doesn't count");
    }
    fixture.results = [-Errno.EIO];
    fixture.send(sizes);
    assert.deepEqual(fixture.fallbacks, [1, 2, 3].flatMap(() => addressed(sizes, A)));
    assert.deepEqual(fixture.send(sizes), [10]);
    assert.equal(fixture.sender.failure, null);
  },
);

linuxTest("an array that is sent again with other contents is copied again", () => {
  const fixture = new Fixture();
  fixture.results = [-Errno.EAGAIN];
  const bytes = Uint8Array.of(1);
  fixture.sender.add(bytes, A);
  fixture.sender.add(bytes.fill(2), B);
  fixture.sender.flush();
  assert.deepEqual(fixture.fallbacks, [[Uint8Array.of(1), A], [Uint8Array.of(2), B]]);
});
