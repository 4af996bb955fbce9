import assert from "node:assert/strict";
import { BatchedDriver } from "../../../src/net/udp/batched_driver.ts";
import { LinuxSocket, SO_RCVBUF } from "../../../src/net/udp/linux_socket.ts";
import type { WaitMode } from "../../../src/net/udp/udp_driver.ts";
import { inTime } from "../../waiter.ts";
import { datagramsOfSizes, linuxTest, repeat, udp } from "./datagrams.ts";

const EPERM = 1;
const BURST = datagramsOfSizes([...repeat(500, 40), 7]);

/** A driver that sends to itself. Tests replace the methods of `calls` to make them fail. */
class Loop implements Disposable {
  readonly #socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  readonly address = udp("127.0.0.1", (this.#socket.addr as Deno.NetAddr).port);
  readonly calls = LinuxSocket.find(this.#socket);
  readonly driver = new BatchedDriver(this.#socket, this.calls, (bytes) => {
    this.received.push(bytes.slice());
    this.onDatagram();
  });
  received: Uint8Array[] = [];
  onDatagram = () => {};
  wait: WaitMode = "blocking";
  #isClosed = false;

  /** Sends a datagram, and returns whether the driver reads it directly. Nothing else may be waiting. */
  async isPolling(): Promise<boolean> {
    this.received = [];
    this.send(BURST.slice(0, 1));
    this.driver.receiveWaiting();
    const isPolling = this.received.length > 0;
    while (this.received.length === 0) await this.receive();
    return isPolling;
  }

  send(datagrams: readonly Uint8Array[]): void {
    for (const bytes of datagrams) this.driver.send(bytes, this.address);
    this.driver.flush();
  }

  async receive(): Promise<void> {
    await inTime(this.driver.receive(this.wait), () => "datagram");
  }

  /** Sends datagrams, and asserts that exactly these arrive. */
  async exchange(datagrams: readonly Uint8Array[]): Promise<void> {
    this.received = [];
    this.send(datagrams);
    for (let i = 0; i < 1000 && this.received.length < datagrams.length; i++) await this.receive();
    assert.deepEqual(this.received, datagrams);
  }

  async startPolling(): Promise<void> {
    await this.exchange(BURST);
    assert.ok(await this.isPolling());
  }

  [Symbol.dispose](): void {
    if (!this.#isClosed) this.driver.close();
    this.#isClosed = true;
  }
}

linuxTest("the kernel cuts a segmented message into the same datagrams", async () => {
  using loop = new Loop();
  const sendMessages = loop.calls.sendMessages.bind(loop.calls);
  const results: number[] = [];
  loop.calls.sendMessages = (...args) => results[results.length] = sendMessages(...args);
  await loop.exchange(datagramsOfSizes([...repeat(1232, 62), 100, 0, ...repeat(3, 8)]));
  assert.deepEqual(results, loop.calls.canSegment ? [4] : [32, 32, 8]);
});

linuxTest("polling starts under load and ends when idle, and nothing is lost", async () => {
  using loop = new Loop();
  for (let round = 0; round < 3; round++) {
    await loop.startPolling();
    await loop.exchange(BURST);
    await new Promise((resolve) => setTimeout(resolve, 30));
    assert.equal(await loop.driver.receive("blocking"), 0);
    assert.ok(!await loop.isPolling());
  }
});

linuxTest("the wait mode async ends polling at once, and never blocks", async () => {
  using loop = new Loop();
  await loop.startPolling();
  loop.wait = "async";
  loop.calls.poll = () => assert.fail("poll was called");
  loop.received = [];
  setTimeout(() => loop.send(BURST));
  await loop.receive();
  assert.deepEqual(loop.received, BURST);
  assert.ok(!await loop.isPolling());
});

linuxTest("under sustained load, the driver regularly waits in the event loop", async () => {
  using loop = new Loop();
  await loop.startPolling();
  // Each round blocks the thread for at least a millisecond.
  for (let round = 0; await loop.isPolling(); round++) {
    assert.ok(round < 60);
    await loop.exchange(BURST);
    await loop.receive();
  }
  await loop.startPolling();
});

linuxTest("polling outlasts its period while datagrams are waiting", async () => {
  using loop = new Loop();
  await loop.startPolling();
  await new Promise((resolve) => setTimeout(resolve, 60));
  loop.send(BURST);
  assert.equal(await loop.driver.receive("blocking"), BURST.length);
  assert.ok(await loop.isPolling());
});

linuxTest("the portable mode takes over if recvmmsg keeps failing", async () => {
  using loop = new Loop();
  let callCount = 0;
  loop.calls.receiveMessages = () => {
    callCount++;
    return -EPERM;
  };
  await loop.exchange(BURST);
  const { mode, fallbackReason } = loop.driver;
  assert.deepEqual([mode, fallbackReason], ["portable", "recvmmsg failed with errno 1"]);
  assert.equal(callCount, 3);
});

linuxTest("the portable mode takes over if poll starts to fail under load", async () => {
  using loop = new Loop();
  await loop.startPolling();
  loop.calls.poll = () => -EPERM;
  for (let i = 0; i < 3 && loop.driver.mode === "batched"; i++) await loop.receive();
  assert.equal(loop.driver.fallbackReason, "poll failed with errno 1");
  await loop.exchange(BURST);
  assert.ok(!await loop.isPolling());
});

linuxTest("a single failure doesn't end the batched mode", async () => {
  using loop = new Loop();
  const receiveMessages = loop.calls.receiveMessages.bind(loop.calls);
  for (let round = 0; round < 5; round++) {
    loop.calls.receiveMessages = () => {
      loop.calls.receiveMessages = receiveMessages;
      return -EPERM;
    };
    await loop.exchange(BURST);
  }
  assert.equal(loop.driver.mode, "batched");
});

linuxTest("a denied sendmmsg isn't called again", async () => {
  using loop = new Loop();
  loop.calls.sendMessages = () => -EPERM;
  await loop.exchange(BURST.slice(0, 1));
  assert.equal(loop.driver.fallbackReason, "sendmmsg failed with errno 1");
  loop.calls.sendMessages = () => assert.fail("sendmmsg was called");
  await loop.exchange(BURST);
});

linuxTest("the descriptor isn't used after a callback has closed the socket", async () => {
  using loop = new Loop();
  await loop.startPolling();
  loop.onDatagram = () => {
    loop[Symbol.dispose]();
    for (const call of ["poll", "receiveMessages", "sendMessages"] as const) {
      loop.calls[call] = () => assert.fail(`${call} was called`);
    }
  };
  loop.send(BURST);
  await loop.receive();
  loop.send(BURST);
  loop.driver.receiveWaiting();
  await assert.rejects(loop.receive(), Deno.errors.BadResource);
});

linuxTest("a callback that asks for waiting datagrams doesn't disturb its batch", async () => {
  using loop = new Loop();
  await loop.startPolling();
  loop.onDatagram = () => loop.driver.receiveWaiting();
  await loop.exchange(BURST);
});

linuxTest("a callback's error is passed on, and later batches are intact", async () => {
  using loop = new Loop();
  await loop.startPolling();
  loop.onDatagram = () => assert.fail("from the callback");
  loop.send(datagramsOfSizes([1, 2, 3]));
  await assert.rejects(loop.receive(), /from the callback/);
  loop.onDatagram = () => {};
  await loop.exchange(datagramsOfSizes([1, 2, 2, 3, 3]));
});

linuxTest("a buffer never shrinks", () => {
  using loop = new Loop();
  loop.calls.growBuffer(SO_RCVBUF, 4096);
  assert.equal(loop.calls.getOption(SO_RCVBUF), loop.driver.receiveBufferBytes);
});
