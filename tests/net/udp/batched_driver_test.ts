import assert from "node:assert/strict";
import { BatchedDriver } from "../../../src/net/udp/batched_driver.ts";
import { LinuxSocket, SO_RCVBUF, UDP_GRO } from "../../../src/net/udp/linux_socket.ts";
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
    this.received.push(bytes);
    this.onDatagram();
  });
  received: Uint8Array[] = [];
  onDatagram = () => {};
  wait: WaitMode = "blocking";
  #isClosed = false;

  get isGroOn(): boolean {
    return this.calls.getOption(UDP_GRO) === 1;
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

  async turnGroOn(): Promise<void> {
    await this.exchange(BURST);
    assert.ok(this.isGroOn);
  }

  [Symbol.dispose](): void {
    if (!this.#isClosed) this.driver.close();
    this.#isClosed = true;
  }
}

for (const wait of ["blocking", "async"] as const) {
  linuxTest(
    `${wait}: GRO turns on under load and off when idle, and nothing is merged or lost`,
    async () => {
      using loop = new Loop();
      loop.wait = wait;
      for (let round = 0; round < 3; round++) {
        await loop.turnGroOn();
        await loop.exchange(BURST);
        while (loop.isGroOn) await loop.receive();
        await loop.exchange(BURST.slice(0, 3));
      }
    },
  );
}

linuxTest("small datagrams, or a few large ones, don't start an asynchronous poll", async () => {
  using loop = new Loop();
  loop.wait = "async";
  for (const sizes of [repeat(100, 60), repeat(9000, 4)]) {
    await loop.exchange(datagramsOfSizes(sizes));
    assert.ok(!loop.isGroOn);
  }
});

linuxTest("datagrams that arrive during an asynchronous poll are passed on", async () => {
  using loop = new Loop();
  loop.wait = "async";
  const pollAsync = loop.calls.pollAsync.bind(loop.calls);
  loop.calls.pollAsync = async () => {
    loop.received = [];
    const polled = pollAsync(60_000);
    setTimeout(() => loop.send(BURST)); // The event loop keeps running.
    await polled;
  };
  do {
    await loop.turnGroOn();
    loop.received = [];
    await loop.receive();
  } while (loop.received.length === 0); // After a pause, GRO turns off instead.
  assert.deepEqual(loop.received, BURST);
});

linuxTest("the descriptor isn't used after a close during an asynchronous poll", async () => {
  using loop = new Loop();
  loop.wait = "async";
  let isClosed = false;
  const pollAsync = loop.calls.pollAsync.bind(loop.calls);
  loop.calls.pollAsync = (timeoutMs) => {
    const polled = pollAsync(timeoutMs);
    loop[Symbol.dispose]();
    isClosed = true;
    for (const call of ["poll", "receiveMessages", "setOption"] as const) {
      loop.calls[call] = () => assert.fail(`${call} was called`);
    }
    return polled;
  };
  while (!isClosed) {
    await loop.turnGroOn();
    await loop.receive();
  }
  await assert.rejects(loop.receive(), Deno.errors.BadResource);
});

linuxTest("under sustained load, the driver regularly waits in the event loop", async () => {
  using loop = new Loop();
  await loop.turnGroOn();
  // Each round blocks the thread for at least a millisecond.
  for (let round = 0; round < 60 && loop.isGroOn; round++) {
    await loop.exchange(BURST);
    await loop.receive();
  }
  assert.ok(!loop.isGroOn);
  await loop.turnGroOn();
});

linuxTest("GRO stays on if a coalesced message arrives just before it is turned off", async () => {
  using loop = new Loop();
  await loop.turnGroOn();
  loop.received = [];
  const setOption = loop.calls.setOption.bind(loop.calls);
  loop.calls.setOption = (option, value) => {
    loop.calls.setOption = setOption;
    loop.send(BURST);
    return setOption(option, value);
  };
  while (loop.received.length === 0) await loop.receive();
  assert.deepEqual(loop.received, BURST);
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
  await loop.turnGroOn();
  loop.calls.poll = () => -EPERM;
  for (let i = 0; i < 3 && loop.driver.mode === "batched"; i++) await loop.receive();
  assert.equal(loop.driver.fallbackReason, "poll failed with errno 1");
  await loop.exchange(BURST);
  assert.ok(!loop.isGroOn);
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
  await loop.turnGroOn();
  loop.onDatagram = () => {
    loop[Symbol.dispose]();
    for (const call of ["poll", "receiveMessages", "sendMessages", "setOption"] as const) {
      loop.calls[call] = () => assert.fail(`${call} was called`);
    }
  };
  // Growing datagrams aren't coalesced, so they need more than one call.
  const datagrams = datagramsOfSizes(Array.from({ length: 40 }, (_, i) => i));
  loop.send(datagrams);
  await loop.receive();
  loop.send(datagrams);
  loop.driver.receiveWaiting();
  await assert.rejects(loop.receive(), Deno.errors.BadResource);
});

linuxTest("a callback that asks for waiting datagrams doesn't disturb its batch", async () => {
  using loop = new Loop();
  await loop.turnGroOn();
  loop.onDatagram = () => loop.driver.receiveWaiting();
  await loop.exchange(datagramsOfSizes(Array.from({ length: 40 }, (_, i) => i)));
});

linuxTest("a callback's error is passed on, and later batches are intact", async () => {
  using loop = new Loop();
  await loop.turnGroOn();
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
