/** The contract of a datagram socket, in both modes. */

import assert from "node:assert/strict";
import { DatagramSocket } from "../../src/net/datagram_socket.ts";
import type { UdpPreference } from "../../src/net/udp/udp_driver.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { inTime, Waiter } from "../waiter.ts";
import { datagramsOfSizes, HAS_BATCHING, linuxTest, repeat, udp } from "./udp/datagrams.ts";

const PREFERENCES = ["auto", "portable"] as const;

/** macOS refuses larger datagrams by default. */
const MAX_BYTES = Deno.build.os === "darwin" ? 9216 : 65_507;

class Endpoint implements AsyncDisposable {
  readonly #changed = new Waiter(() => `${this.received.length} have arrived`);
  socket!: DatagramSocket;
  received: Uint8Array[] = [];
  readonly senders: Deno.NetAddr[] = [];
  onDatagram = () => {};

  static async open(preference: UdpPreference, host = "127.0.0.1"): Promise<Endpoint> {
    const endpoint = new Endpoint();
    endpoint.socket = await DatagramSocket.open({ host, port: 0 }, endpoint, undefined, {
      udp: preference,
    });
    // Deno holds back a new socket's datagrams until it is known to be writable, and reorders them.
    const { port } = endpoint.address;
    endpoint.socket.send(new Uint8Array(), host === "::" ? udp("::1", port) : endpoint.address);
    await endpoint.expect([new Uint8Array()]);
    endpoint.senders.pop();
    return endpoint;
  }

  get address(): Deno.NetAddr {
    return udp(this.socket.address.host, this.socket.address.port);
  }

  receive(bytes: Uint8Array, from: Deno.NetAddr): void {
    this.received.push(bytes);
    this.senders.push({ ...from });
    this.onDatagram();
  }

  endTurn(): void {
    this.#changed.notify();
  }

  /** Asserts that exactly these datagrams arrive next. */
  async expect(datagrams: readonly Uint8Array[], isOrdered = true): Promise<void> {
    await this.#changed.until("datagram", () => this.received.length >= datagrams.length);
    const [actual, expected] = [this.received, datagrams].map((list) => {
      const texts = list.map((bytes) => new TextDecoder().decode(bytes));
      return isOrdered ? texts : texts.sort();
    });
    assert.deepEqual(actual, expected);
    this.received = [];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.socket.close();
  }
}

function hasIPv6(): boolean {
  return HAS_PERMISSIONS && Deno.networkInterfaces().some(({ address }) => address === "::1");
}

for (const preference of PREFERENCES) {
  ioTest(`${preference}: the status names the mode`, async () => {
    await using endpoint = await Endpoint.open(preference);
    const { mode, fallbackReason, receiveBufferBytes } = endpoint.socket.status;
    const isBatched = preference === "auto" && HAS_BATCHING;
    assert.equal(mode, isBatched ? "batched" : "portable");
    assert.equal(fallbackReason !== null, preference === "auto" && !isBatched);
    assert.equal(receiveBufferBytes !== null, isBatched);
  });

  ioTest(
    `${preference}: bursts keep their boundaries at both kinds of receiver`,
    async () => {
      await using sender = await Endpoint.open(preference);
      await using batched = await Endpoint.open("auto");
      await using portable = await Endpoint.open("portable");
      // Deno defers and reorders the sends of a long burst.
      const isOrdered = sender.socket.status.mode === "batched";
      // Each burst fits into a receive buffer of the default size.
      const bursts = [
        [0, 1, 1472, 1473, 0, 0, MAX_BYTES],
        repeat(1472, 50),
        repeat(1, 130),
        [...repeat(1000, 20), 999, ...repeat(1000, 20), 1001, 0, 1001, 3],
        Array.from({ length: 100 }, (_, i) => i * 37 % 11),
        repeat(9000, 8),
      ];
      for (const datagrams of [...bursts, ...bursts].map(datagramsOfSizes)) {
        for (const bytes of datagrams) {
          for (const { address } of [batched, portable]) {
            sender.socket.send(bytes, address);
          }
        }
        await batched.expect(datagrams, isOrdered);
        await portable.expect(datagrams, isOrdered);
      }
      assert.equal(sender.socket.counts.unsent, 0);
    },
  );

  ioTest(`${preference}: sent bytes may be reused, and received bytes are not`, async () => {
    await using endpoint = await Endpoint.open(preference);
    const datagrams = datagramsOfSizes(repeat(100, 20));
    const buffer = new Uint8Array(100);
    const kept = endpoint.received;
    for (const burst of [datagrams, datagrams.toReversed()]) {
      for (const bytes of burst) {
        buffer.set(bytes);
        endpoint.socket.send(buffer, endpoint.address);
      }
      buffer.fill(0);
      await endpoint.expect(burst);
    }
    assert.deepEqual(kept, datagrams);
  });

  ioTest(`${preference}: rejected datagrams are counted, and the others arrive`, async () => {
    await using endpoint = await Endpoint.open(preference);
    const { socket, address } = endpoint;
    const datagrams = datagramsOfSizes([5, 5]);
    for (const size of [65_508, 300_000]) socket.send(new Uint8Array(size), address);
    for (const bytes of datagrams) {
      socket.send(bytes, udp("::1", address.port));
      socket.send(bytes, address);
    }
    await endpoint.expect(datagrams);
    await socket.close();
    socket.send(datagrams[0]!, address);
    assert.deepEqual([socket.counts.datagrams, socket.counts.unsent], [7, 5]);
  });

  ioTest(`${preference}: a destination may be a host name`, async () => {
    await using endpoint = await Endpoint.open(preference, "localhost");
    const datagrams = datagramsOfSizes([5]);
    endpoint.socket.send(datagrams[0]!, udp("localhost", endpoint.address.port));
    await endpoint.expect(datagrams);
  });

  testWith("dual-stack sockets", hasIPv6() && Deno.build.os !== "windows")(
    `${preference}: a dual-stack socket names its senders, and can reply`,
    async () => {
      await using dual = await Endpoint.open(preference, "::");
      const datagrams = datagramsOfSizes(repeat(100, 20));
      for (const [host, seenAs] of [["::1", "::1"], ["127.0.0.1", "::ffff:127.0.0.1"]] as const) {
        await using other = await Endpoint.open(preference, host);
        for (const bytes of datagrams) {
          other.socket.send(bytes, udp(host, dual.address.port));
        }
        await dual.expect(datagrams);
        const from = udp(seenAs, other.address.port);
        assert.deepEqual(dual.senders.splice(0), datagrams.map(() => from));
        for (const bytes of datagrams) dual.socket.send(bytes, from);
        await other.expect(datagrams);
        assert.deepEqual(other.senders, datagrams.map(() => udp(host, dual.address.port)));
      }
    },
  );

  ioTest(`${preference}: a handler that closes the socket gets no more datagrams`, async () => {
    await using sender = await Endpoint.open(preference);
    await using receiver = await Endpoint.open(preference);
    const closed = Promise.withResolvers<void>();
    receiver.onDatagram = () => {
      if (receiver.received.length === 3) closed.resolve(receiver.socket.close());
    };
    const datagrams = datagramsOfSizes(repeat(100, 50));
    for (const bytes of datagrams) sender.socket.send(bytes, receiver.address);
    await inTime(closed.promise, "third datagram");
    assert.equal(receiver.received.length, 3);
  });
}

linuxTest("batched: closing sends the queued datagrams", async () => {
  await using sender = await Endpoint.open("auto");
  await using receiver = await Endpoint.open("auto");
  const datagrams = datagramsOfSizes([5, 5]);
  for (const bytes of datagrams) sender.socket.send(bytes, receiver.address);
  await sender.socket.close();
  await receiver.expect(datagrams);
});

linuxTest("batched: the receive buffer grows as far as the system allows", async () => {
  await using endpoint = await Endpoint.open("auto");
  const limitBytes = Number(await Deno.readTextFile("/proc/sys/net/core/rmem_max"));
  const bufferBytes = endpoint.socket.status.receiveBufferBytes!;
  assert.ok(bufferBytes >= 2 * Math.min(limitBytes, 4 * 1024 * 1024));
});

for (const preference of PREFERENCES) {
  ioTest(
    `${preference}: waiting for replies loses nothing, and gives up if none comes`,
    async () => {
      await using endpoint = await Endpoint.open(preference);
      const { socket } = endpoint;
      assert.equal(socket.receiveReplies(), false);
      const datagrams = datagramsOfSizes([10, 20]);
      for (const datagram of datagrams) socket.send(datagram, endpoint.address);
      const isBatched = socket.status.mode === "batched";
      assert.equal(socket.receiveReplies(), isBatched);
      assert.equal(endpoint.received.length > 0, isBatched);
      await endpoint.expect(datagrams);
      await socket.close();
      assert.equal(socket.receiveReplies(), false);
    },
  );
}
