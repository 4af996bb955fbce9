import assert from "node:assert/strict";
import { longTest } from "../../../effort.ts";
import { CarrierWorld, MESSAGE_BYTES } from "./carrier_world.ts";

/** Returns a group whose backlog has been going through TCP for a while. */
function worldOnTcp(options = {}): CarrierWorld {
  const world = new CarrierWorld(options);
  world.waitingCount = Infinity;
  world.run(1200);
  assertOnTcp(world);
  return world;
}

function assertOnTcp(world: CarrierWorld): void {
  const { udp, tcp } = world.run(200);
  assert.ok(tcp > 100 * udp, `${tcp} bytes by TCP, and ${udp} by UDP`);
}

function assertOnUdp(world: CarrierWorld, ms = 200): void {
  const { udp, tcp } = world.run(ms);
  assert.equal(tcp, 0);
  assert.ok(udp > 10 * MESSAGE_BYTES, `${udp} bytes by UDP`);
}

/** Ends the load, and checks that all processes deliver each message once, in order. */
function assertNothingLost(world: CarrierWorld): void {
  world.waitingCount = 0;
  world.run(8000);
  const expected = Array.from({ length: world.sender.multicastCount }, (_, i) => i);
  for (const delivered of world.delivered) assert.deepEqual(delivered, expected);
  assert.equal(world.malformedCount, 0);
}

/** Process 2 multicasts too, so that its frames show what it is still missing. */
function runWithReplies(world: CarrierWorld, ms: number): void {
  for (let i = 0; i < ms; i += 10) {
    world.processes[2]!.multicast(new Uint8Array(1), world.time.nowMs);
    world.run(10);
  }
}

Deno.test("single messages and a burst that fits the window open no connection", () => {
  const world = new CarrierWorld();
  world.run(1000, 0.1);
  world.waitingCount = 40;
  world.run(500);
  assert.deepEqual(world.connections, []);
  assertNothingLost(world);
});

Deno.test("the order none stays on UDP", () => {
  const world = new CarrierWorld({ order: "none", expectsBacklog: true });
  world.waitingCount = 500;
  assertOnUdp(world);
  assert.deepEqual(world.connections, []);
});

for (const order of ["fifo", "causal", "lamport", "sequencer"] as const) {
  Deno.test(`${order}: a backlog fills the connections, and nothing is sent twice`, () => {
    const world = worldOnTcp({ order });
    const { retransmittedCount } = world.sender;
    const countBefore = world.delivered[2]!.length;
    world.run(500);
    const deliveredBytes = (world.delivered[2]!.length - countBefore) * MESSAGE_BYTES;
    assert.ok(deliveredBytes > 0.9 * 500 * world.tcpRates[2]!);
    assertNothingLost(world);
    assert.equal(world.sender.retransmittedCount, retransmittedCount);
  });

  Deno.test(`${order}: a reset connection loses nothing, and UDP takes over at once`, () => {
    const world = worldOnTcp({ order });
    const { retransmittedCount } = world.sender;
    world.connections[1]!.state = "closed";
    world.run(10);
    assertOnUdp(world);
    assert.ok(world.sender.retransmittedCount > retransmittedCount + 100);
    assertNothingLost(world);
  });
}

Deno.test("about two bandwidth-delay products are in flight", () => {
  const world = worldOnTcp({ roundTripMs: 100 });
  world.run(3000);
  const inFlightBytes = world.sender.undeliveredCount * MESSAGE_BYTES;
  const products = inFlightBytes / (100 * world.tcpRates[2]!);
  assert.ok(products > 1.5 && products < 2.5, `${products}`);
});

Deno.test("a path of 10 ms is filled, although processing could explain its round trip", () => {
  const world = new CarrierWorld({ roundTripMs: 10 });
  world.tcpRates.fill(30_000);
  world.waitingCount = Infinity;
  world.run(700);
  assert.ok(world.run(100).tcp > 0.9 * 100 * 30_000);
});

Deno.test("a fast connection has at most 8 MiB in flight", () => {
  const world = new CarrierWorld({ roundTripMs: 200 });
  world.tcpRates.fill(Infinity);
  world.waitingCount = 40_000;
  let maxBytes = 0;
  while (world.waitingCount > 0) maxBytes = Math.max(maxBytes, world.run(199).tcp);
  assert.ok(maxBytes > 7 * 2 ** 20 && maxBytes <= 8 * 2 ** 20, `${maxBytes}`);
});

Deno.test("after a backlog, single messages are datagrams again", () => {
  const world = worldOnTcp();
  world.waitingCount = 0;
  world.run(1700, 0.1);
  const { udp, tcp } = world.run(500, 0.1);
  assert.equal(tcp, 0);
  assert.ok(udp >= 49 * MESSAGE_BYTES);
  assertNothingLost(world);
});

Deno.test("a pause in a backlog on a long path keeps the connections and the window", () => {
  const world = worldOnTcp({ roundTripMs: 180 });
  world.run(2000);
  world.waitingCount = 0;
  world.run(2000);
  world.waitingCount = Infinity;
  assert.ok(world.run(10).tcp > 180 * world.tcpRates[2]!);
  assert.equal(world.connections.length, 2);
  assertNothingLost(world);
});

longTest("one slow period doesn't suspend a connection that has been fast, but two do", () => {
  const world = worldOnTcp();
  for (let offsetMs = 0; offsetMs < 500; offsetMs += 100) {
    world.run(1500 + offsetMs);
    world.tcpRates[2] = 500;
    world.run(60); // What is sent meanwhile takes about 700 ms.
    world.tcpRates[2] = 6000;
    world.run(1000);
    assert.equal(world.connections[1]!.state, "open");
  }
  world.tcpRates[2] = 500;
  world.run(1700);
  assertOnUdp(world);
  assertNothingLost(world);
});

Deno.test("a steady load that UDP can carry ends up on UDP", () => {
  const world = new CarrierWorld({ roundTripMs: 180 });
  world.udpRate = 5000;
  world.run(5000, 1);
  assert.equal(world.run(2000, 1).tcp, 0);
  assert.ok(world.waitingCount < 10);
  assertNothingLost(world);
});

Deno.test("the connections close after a backlog, and the next one opens new ones", () => {
  const world = worldOnTcp();
  assertNothingLost(world);
  assert.deepEqual(world.connections.map(({ state }) => state), ["closed", "closed"]);
  world.waitingCount = Infinity;
  world.run(300);
  assertOnTcp(world);
});

Deno.test("if one member refuses, UDP carries the backlog, and retries get rarer", () => {
  const world = new CarrierWorld();
  world.refusingProcess = 1;
  world.udpRate = 100;
  world.waitingCount = Infinity;
  assertOnUdp(world, 60_000);
  assert.deepEqual(world.connections.map(({ state }) => state), new Array(6).fill("closed"));
  assertNothingLost(world);
});

for (const roundTripMs of [1, 180]) {
  Deno.test(`a stalled connection gives way within 2 s, at a round trip of ${roundTripMs} ms`, () => {
    const world = worldOnTcp({ roundTripMs });
    world.tcpRates[2] = 0;
    world.run(2000);
    assertOnUdp(world, 400);
    assertNothingLost(world);
  });
}

Deno.test("at a round trip of 400 ms, a stall is noticed within 2 s of the last delivery", () => {
  const world = new CarrierWorld({ roundTripMs: 400 });
  world.waitingCount = Infinity;
  world.run(5000);
  assert.equal(world.connections[1]!.state, "open");
  world.tcpRates[2] = 0;
  let pauseMs = 0;
  while (world.connections[1]!.state === "open") {
    const { length } = world.delivered[2]!;
    world.run(20);
    pauseMs = world.delivered[2]!.length > length ? 0 : pauseMs + 20;
    assert.ok(pauseMs <= 2000);
  }
  world.udpRate = 5000;
  assertNothingLost(world);
});

Deno.test("a connection that stalls with the last messages gives way too", () => {
  const world = worldOnTcp();
  world.tcpRates[2] = 0;
  world.run(5);
  assertNothingLost(world);
});

for (const pauseMs of [1300, 4000]) {
  Deno.test(`a receiver's pause of ${pauseMs} ms is neither a stall nor a slow connection`, () => {
    const world = worldOnTcp({ roundTripMs: 180 });
    world.pause(2, pauseMs);
    world.run(1000);
    assertOnTcp(world);
    assert.equal(world.connections.length, 2);
    assertNothingLost(world);
  });
}

Deno.test("the sender's own pause doesn't count towards a stall", () => {
  const world = worldOnTcp({ roundTripMs: 180 });
  const receiver = world.processes[2]!;
  const { hasRoom } = receiver;
  receiver.hasRoom = () => false;
  world.run(500);
  world.pause(0, 700, { readsFirst: true });
  receiver.hasRoom = hasRoom;
  world.run(1000);
  assertOnTcp(world);
  assert.equal(world.connections.length, 2);
  assertNothingLost(world);
});

for (const [kind, tcpRate] of [["stalled", 0], ["slow", 50]] as const) {
  for (const [who, process] of [["the sender", 0], ["its receiver", 2]] as const) {
    Deno.test(`a ${kind} connection gives way although ${who} pauses every second`, () => {
      const world = worldOnTcp();
      world.tcpRates[2] = tcpRate;
      for (let second = 0; second < 3; second++) {
        world.run(700);
        world.pause(process, 300);
      }
      assertOnUdp(world);
    });
  }
}

Deno.test("TCP resumes once a receiver that was full for seconds has room again", () => {
  const world = worldOnTcp({ roundTripMs: 180 });
  world.run(1000);
  const receiver = world.processes[2]!;
  const { hasRoom } = receiver;
  receiver.hasRoom = () => false;
  world.run(3000);
  receiver.hasRoom = hasRoom;
  world.run(1500);
  assertOnTcp(world);
  assertNothingLost(world);
});

Deno.test("a time in which nothing was waiting for an acknowledgement is no stall", () => {
  const world = worldOnTcp({ roundTripMs: 180 });
  for (let idleMs = 600; idleMs < 1000; idleMs += 100) {
    world.waitingCount = 0;
    world.run(idleMs);
    world.waitingCount = Infinity;
    world.run(1500);
    assertOnTcp(world);
  }
});

Deno.test("a connection that is slower than UDP gives way within 2 s, and is tried again later", () => {
  const world = new CarrierWorld({ roundTripMs: 100 });
  world.tcpRates[1] = 100;
  world.waitingCount = Infinity;
  assert.ok(world.run(2000).tcp > 0);
  assertOnUdp(world, 8000);
  world.tcpRates[1] = 6000;
  world.run(3000);
  assertOnTcp(world);
  assertNothingLost(world);
});

Deno.test("a slow connection comes back if UDP turns out to be slower still", () => {
  const world = new CarrierWorld();
  world.udpRate = 300;
  world.tcpRates.fill(1000);
  world.waitingCount = Infinity;
  world.run(4000);
  assert.equal(world.connections.length, 4);
  assertOnTcp(world);
  world.run(5000);
  assert.equal(world.connections.length, 4);
  assertNothingLost(world);
});

Deno.test("a random loss on a long path postpones TCP", () => {
  const world = new CarrierWorld({ roundTripMs: 100 });
  world.lossCount = 1;
  world.waitingCount = Infinity;
  runWithReplies(world, 300);
  assertOnUdp(world, 9700);
  world.run(1000);
  assertOnTcp(world);
  assertNothingLost(world);
});

Deno.test("a random loss postpones TCP even if the receiver is silent until the repair", () => {
  const world = new CarrierWorld({ roundTripMs: 100, expectsBacklog: true });
  world.lossCount = 1;
  world.waitingCount = Infinity;
  world.run(400);
  assertOnUdp(world, 1000);
  assertNothingLost(world);
});

/** Process 2 multicasts 20 messages, and the first datagrams to process 0 are lost. */
function loseIncoming(world: CarrierWorld, lossCount: number): void {
  world.incomingLossCount = lossCount;
  for (let i = 0; i < 20; i++) {
    world.processes[2]!.multicast(new Uint8Array(MESSAGE_BYTES), world.time.nowMs);
  }
  world.run(600);
}

const INCOMING_LOSSES = [[100, 1, "UDP"], [100, 10, "TCP"], [2, 1, "TCP"]] as const;
for (const [roundTripMs, lossCount, carrier] of INCOMING_LOSSES) {
  Deno.test(`${lossCount} incoming lost at ${roundTripMs} ms: a new backlog takes ${carrier}`, () => {
    const world = new CarrierWorld({ roundTripMs });
    world.waitingCount = Infinity;
    loseIncoming(world, lossCount);
    (carrier === "UDP" ? assertOnUdp : assertOnTcp)(world);
  });
}

Deno.test("an incoming loss doesn't suspend a connection that is fast", () => {
  const world = worldOnTcp({ roundTripMs: 100 });
  loseIncoming(world, 1);
  assertOnTcp(world);
});

Deno.test("a datagram that is requested, but was only late, doesn't postpone TCP", () => {
  const world = new CarrierWorld({ roundTripMs: 100 });
  world.lossCount = 1;
  world.lostDelayMs = 30;
  world.waitingCount = Infinity;
  runWithReplies(world, 1000);
  assert.ok(world.sender.retransmittedCount > 0);
  assertOnTcp(world);
});

for (const [roundTripMs, lossCount] of [[100, 10], [2, 1]] as const) {
  Deno.test(`${lossCount} lost in a row don't postpone TCP at a round trip of ${roundTripMs} ms`, () => {
    const world = new CarrierWorld({ roundTripMs });
    world.lossCount = lossCount;
    world.waitingCount = Infinity;
    runWithReplies(world, 1000);
    assertOnTcp(world);
  });
}

Deno.test("a segment that a full receiver drops doesn't count as random loss", () => {
  const world = worldOnTcp({ roundTripMs: 100 });
  const receiver = world.processes[2]!;
  const { hasRoom } = receiver;
  receiver.hasRoom = () => false;
  world.run(5);
  receiver.hasRoom = hasRoom;
  world.run(1000);
  assertOnTcp(world);
  assertNothingLost(world);
});

Deno.test("lost acknowledgements are requested again, without a retransmission", () => {
  const world = worldOnTcp();
  const { retransmittedCount } = world.sender;
  world.dropsAcks = true;
  world.run(100);
  world.dropsAcks = false;
  world.run(200);
  assertOnTcp(world);
  assert.equal(world.sender.retransmittedCount, retransmittedCount);
});

Deno.test("the paths say which member limits a backlog in TCP, and count its bytes", () => {
  const world = new CarrierWorld();
  world.tcpRates[1] = 50_000;
  world.waitingCount = Infinity;
  world.run(4000);
  const [, fast, slow] = world.sender.paths;
  assert.deepEqual([fast!.limitedBy, slow!.limitedBy], ["sender", "path"]);
  assert.ok(slow!.bytesPerSecond > 5e6 && slow!.bytesPerSecond < 6.1e6);
});

Deno.test("a sender that expects a backlog connects during the handshake", () => {
  assert.equal(new CarrierWorld({ expectsBacklog: true }).connections.length, 2);
});

Deno.test("a slow connection keeps the backlog once UDP has proved to be no faster", () => {
  const world = new CarrierWorld();
  world.udpRate = 500;
  world.tcpRates.fill(500);
  world.waitingCount = Infinity;
  world.run(6000);
  const { udp, tcp } = world.run(20_000);
  assert.ok(tcp > 50 * udp, `${tcp} bytes by TCP, and ${udp} by UDP`);
  assertNothingLost(world);
});
