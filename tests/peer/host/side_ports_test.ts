import assert from "node:assert/strict";
import { decodePortMessage, encodePortMessage } from "../../../src/multicast/wire/port_datagram.ts";
import { DatagramSocket } from "../../../src/net/datagram_socket.ts";
import { MemberLinks } from "../../../src/peer/host/member_links.ts";
import { SidePorts } from "../../../src/peer/host/side_ports.ts";
import { ioTest } from "../../permissions.ts";
import { Waiter } from "../../waiter.ts";

const RUN = 77;
const SELF = 0;
const OTHER = 1;
const address = (port: number) => ({ transport: "udp", hostname: "10.0.0.1", port }) as const;
const MAIN = address(7000);
const OWN = address(9000);

/** The side ports of a process whose only peer has some, of which not all may be open. */
class Pair {
  now = 0;
  roundTripMs: number | null = 40;
  open = [7001, 7002];
  asked: number[] = [];
  readonly ports = new SidePorts({
    run: RUN,
    self: SELF,
    addressOf: (id) => [OWN, MAIN][id],
    roundTripMs: () => this.roundTripMs,
    socket: {
      openSidePorts: () => [9001],
      send: (bytes, to) => this.#hear(bytes, to),
      sendFromAllPorts: (bytes) => this.answers.push(bytes),
    },
  });
  readonly answers: Uint8Array[] = [];

  #hear(bytes: Uint8Array, { port }: Deno.NetAddr): void {
    assert.deepEqual(decodePortMessage(bytes), { run: RUN, from: SELF, port, ports: null });
    this.asked.push(port);
    if (port !== MAIN.port && !this.open.includes(port)) return;
    const ports = [7001, 7002, 7003];
    const answer = encodePortMessage({ run: RUN, from: OTHER, port, ports });
    // It comes from all ports.
    for (let i = 0; i < 4; i++) queueMicrotask(() => this.ports.receive(answer, this.now));
  }

  /** Sends many datagrams within some time, and returns how many went to each port. */
  async send(bytes: number, ms: number): Promise<Record<number, number>> {
    const counts: Record<number, number> = {};
    for (let i = 0; i < 1000; i++) {
      this.now += ms / 1000;
      const { port } = this.ports.choose(OTHER, MAIN, bytes, this.now);
      counts[port] = (counts[port] ?? 0) + 1;
      await Promise.resolve();
    }
    return counts;
  }
}

Deno.test("traffic on a long path rotates over all ports that answer", async () => {
  const pair = new Pair();
  const counts = await pair.send(1400, 900);
  assert.deepEqual(Object.keys(counts), ["7000", "7001", "7002"]);
  for (const count of Object.values(counts)) assert.ok(count > 300, JSON.stringify(counts));
  assert.deepEqual(pair.asked, [7000, 7001, 7002, 7003]);
});

Deno.test("a port that closes is abandoned, and used again when it answers", async () => {
  const pair = new Pair();
  await pair.send(1400, 900);
  pair.open = [7002];
  await pair.send(1400, 6000);
  assert.deepEqual(Object.keys(await pair.send(1400, 900)), ["7000", "7002"]);
  pair.open = [7001, 7002];
  await pair.send(1400, 2000);
  assert.deepEqual(Object.keys(await pair.send(1400, 900)), ["7000", "7001", "7002"]);
});

Deno.test("a silent side port isn't used, however little is sent", async () => {
  const pair = new Pair();
  await pair.send(1400, 900);
  for (let i = 0; i < 20; i++) {
    pair.now += 5000;
    assert.equal(pair.ports.choose(OTHER, MAIN, 320, pair.now), MAIN);
  }
});

Deno.test("nearby and low-traffic members get everything at the main port", async () => {
  const near = new Pair();
  near.roundTripMs = 2;
  assert.deepEqual(await near.send(1400, 3000), { 7000: 1000 });
  const quiet = new Pair();
  assert.deepEqual(await quiet.send(100, 3000), { 7000: 1000 });
  assert.deepEqual([...near.asked, ...quiet.asked], []);
});

Deno.test("repairs always go to the main port", () => {
  const members = [OWN, MAIN].map(({ hostname: host, port }, id) => {
    return { id, incarnation: 0, name: `${id}`, host, port };
  });
  const ports: number[] = [];
  const links = new MemberLinks({
    run: RUN,
    seed: 1,
    self: SELF,
    members,
    links: null,
    roundTripMs: () => 40,
    now: () => performance.now(),
  }, {
    openSidePorts: () => [],
    sendFromAllPorts() {},
    send(bytes, { port }) {
      if (decodePortMessage(bytes) === null) ports.push(port);
      else links.receive(encodePortMessage({ run: RUN, from: OTHER, port, ports: [7001, 7002] }));
    },
  });
  const sendAll = (isForAll: boolean) => {
    ports.length = 0;
    for (let i = 0; i < 100; i++) links.send(members[OTHER]!, new Uint8Array(1400), isForAll);
    return [...new Set(ports)];
  };
  assert.deepEqual(sendAll(true).sort(), [7000, 7001, 7002]);
  assert.deepEqual(sendAll(false), [7000]);
});

Deno.test("only members of the run get a process's side ports", () => {
  const pair = new Pair();
  const ask = (run: number, from: number) =>
    pair.ports.receive(encodePortMessage({ run, from, port: OWN.port, ports: null }), 0);
  assert.ok(ask(RUN + 1, OTHER) && ask(RUN, 5) && ask(RUN, SELF));
  assert.deepEqual(pair.answers, []);
  assert.ok(ask(RUN, OTHER));
  const expected = { run: RUN, from: SELF, port: OWN.port, ports: [9001] };
  assert.deepEqual(pair.answers.map(decodePortMessage), [expected]);
  assert.equal(pair.ports.receive(new TextEncoder().encode("mpcomm probe 1 2"), 0), false);
});

ioTest("a socket with a small buffer receives at its side ports too", async () => {
  const changed = new Waiter();
  const received: string[] = [];
  const socket = await DatagramSocket.open(
    { host: "127.0.0.1", port: 0 },
    {
      receive: (bytes) => void received.push(new TextDecoder().decode(bytes)),
      endTurn: () => changed.notify(),
    },
    undefined,
    { udp: "portable" },
  );
  assert.deepEqual(socket.sidePorts, []);
  const ports = socket.openSidePorts();
  assert.equal(new Set([socket.address.port, ...ports]).size, 8);
  assert.deepEqual(socket.openSidePorts(), ports);
  for (const port of ports) {
    socket.sendFromAllPorts(new TextEncoder().encode(`${port}`), {
      transport: "udp",
      hostname: "127.0.0.1",
      port,
    });
  }
  await changed.until("datagrams from all ports to all side ports", () => received.length === 56);
  assert.deepEqual(new Set(received), new Set(ports.map(String)));
  await socket.close();
});
