import assert from "node:assert/strict";
import { setImmediate } from "node:timers";
import { formatAddress } from "../../../src/base/address.ts";
import { type GossipHandler, GossipTransport } from "../../../src/gossip/host/gossip_transport.ts";
import type { GossipMessage } from "../../../src/gossip/protocol/messages.ts";
import {
  encodeGossip,
  MAX_GOSSIP_BYTES,
  MAX_UDP_BYTES,
} from "../../../src/gossip/wire/gossip_messages.ts";
import type { LinkSpec } from "../../../src/net/emulation/link_spec.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { BOUND_MS, poll, Waiter } from "../../waiter.ts";
import { gossip, GOSSIP_BODIES } from "../wire/gossip_fixture.ts";

/** A transport, and the calls to its handler. */
class Endpoint implements GossipHandler, AsyncDisposable {
  readonly heard: GossipMessage[] = [];
  readonly acceptances: string[] = [];
  readonly refusals: string[] = [];
  turns = 0;
  transport!: GossipTransport;
  readonly #changed = new Waiter();

  static async open(
    { host = "127.0.0.1", port = freePort(), link = {} }: {
      readonly host?: string;
      readonly port?: number;
      readonly link?: Partial<LinkSpec>;
    } = {},
  ): Promise<Endpoint> {
    const end = new Endpoint();
    end.transport = await GossipTransport.open({ host, port }, end, { link });
    return end;
  }

  get address(): string {
    return formatAddress(this.transport.address);
  }

  receive(message: GossipMessage): void {
    this.heard.push(message);
    this.#changed.notify();
  }

  accepted(address: string): void {
    this.acceptances.push(address);
    this.#changed.notify();
  }

  refused(address: string): void {
    this.refusals.push(address);
    this.#changed.notify();
  }

  endTurn(): void {
    this.turns++;
    this.#changed.notify();
  }

  needsTurn(): boolean {
    return true;
  }

  async until(test: () => boolean): Promise<void> {
    await this.#changed.until("such message", test);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.transport.close();
  }
}

/** Polls in each turn of the event loop, for changes that raise no event. */
async function turnsUntil(test: () => boolean): Promise<void> {
  await poll(String(test), test);
}

/** Returns a push with a text of this length. */
function push(length: number, seq = 1): GossipMessage {
  const text = "x".repeat(length);
  return gossip({
    type: "push",
    rumors: [{ origin: "b", run: 1, seq, hops: 1, wantsReceipt: false, text }],
  });
}

ioTest("small messages go as datagrams, large ones over one persistent connection", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open();
  const room = MAX_UDP_BYTES - encodeGossip(push(1000)).length + 1000;
  a.transport.send(b.address, push(room));
  await b.until(() => b.heard.length === 1);
  assert.deepEqual(b.heard[0], push(room));
  const { datagrams, frames, bytes } = a.transport.traffic;
  assert.deepEqual({ datagrams, frames, bytes }, { datagrams: 1, frames: 0, bytes: 1200 });

  const large = [room + 1, 70_000, 1024 * 1024].map((length, i) => push(length, i + 1));
  for (const message of large) a.transport.send(b.address, message);
  await b.until(() => b.heard.length === 4);
  assert.deepEqual(b.heard.slice(1), large, "in the order in which they were sent");
  a.transport.send(b.address, push(5000));
  await b.until(() => b.heard.length === 5);
  assert.equal(a.transport.traffic.frames, 4);
  assert.equal(a.transport.traffic.unsent, 0);
  assert.equal(a.transport.connections, 1);
  assert.ok(b.turns > 0);
});

ioTest("a connection is replaced when a higher incarnation is heard from its address", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open();
  const hear = async (incarnation: number) => {
    const from = { name: "b", address: b.address, incarnation, state: "alive" } as const;
    const count = a.heard.length;
    b.transport.send(a.address, { type: "pull", from, updates: [] });
    await a.until(() => a.heard.length > count);
  };
  await hear(1);
  a.transport.send(b.address, push(5000));
  await b.until(() => b.heard.length === 1);
  await hear(1);
  assert.equal(a.transport.connections, 1);
  await hear(2);
  assert.equal(a.transport.connections, 0, "it may lead to the IP address of the old process");
});

ioTest("a connection is reopened after the other side has restarted", async () => {
  await using a = await Endpoint.open();
  const port = freePort();
  {
    await using b = await Endpoint.open({ port });
    a.transport.send(b.address, push(5000));
    await b.until(() => b.heard.length === 1);
  }
  // Messages sent before the close was noticed are lost, as datagrams may be.
  await turnsUntil(() => a.transport.connections === 0);
  await using b = await Endpoint.open({ port });
  a.transport.send(b.address, push(5000));
  await b.until(() => b.heard.length > 0);
});

ioTest(
  "a message without a receiver is lost, and counted if that is known immediately",
  async () => {
    await using a = await Endpoint.open();
    a.transport.send(`127.0.0.1:${freePort()}`, push(10));
    a.transport.send(`127.0.0.1:${freePort()}`, push(5000));
    a.transport.send("no address", push(10));
    assert.equal(a.transport.traffic.unsent, 1);
    await a.transport.drainAndClose(BOUND_MS);
    a.transport.send(`127.0.0.1:${freePort()}`, push(5000));
    assert.equal(a.transport.traffic.unsent, 2);
  },
);

ioTest("the queue for a node that doesn't read is bounded", async () => {
  await using a = await Endpoint.open();
  const silent = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = silent.addr as Deno.NetAddr;
  const messages = Array.from({ length: 12 }, (_, i) => push(1024 * 1024, i + 1));
  const [message] = messages;
  const send = (what: GossipMessage) => a.transport.send(`127.0.0.1:${port}`, what);
  send(message!);
  send(message!);
  assert.deepEqual([a.transport.traffic.frames, a.transport.traffic.unsent], [1, 1], "once each");
  for (const another of messages.slice(1)) send(another);
  const { frames, unsent } = a.transport.traffic;
  assert.equal(frames, Math.floor(2 * MAX_GOSSIP_BYTES / encodeGossip(message!).length));
  assert.equal(frames + unsent, 1 + messages.length);
  silent.close();
});

ioTest("the total of all queues is bounded too, and so is the number of connections", async () => {
  await using a = await Endpoint.open();
  const listeners = Array.from(
    { length: 70 },
    () => Deno.listen({ hostname: "127.0.0.1", port: 0 }),
  );
  for (const { addr } of listeners) {
    a.transport.send(`127.0.0.1:${(addr as Deno.NetAddr).port}`, push(1024 * 1024));
  }
  assert.equal(a.transport.traffic.frames, 31, "32 MiB and no more");
  await a.transport.close();
  for (const listener of listeners) listener.close();
  await using b = await Endpoint.open();
  await using c = await Endpoint.open();
  await using many = new AsyncDisposableStack();
  for (let i = 0; i < 70; i++) {
    const end = many.use(await Endpoint.open());
    b.transport.send(end.address, push(2000));
    await end.until(() => end.heard.length === 1);
    c.transport.send(b.address, push(2000));
  }
  assert.ok(b.transport.connections <= 64, `${b.transport.connections}`);
  await b.until(() => b.heard.length === 70);
});

ioTest("a port check distinguishes a running node from one that has exited", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open();
  const gone = `127.0.0.1:${freePort()}`;
  a.transport.checkPort(b.address);
  a.transport.checkPort(gone);
  a.transport.checkPort(gone);
  a.transport.checkPort("nowhere");
  await a.until(() => a.refusals.length > 0);
  // Any result for b would have arrived by now.
  a.transport.checkPort(gone);
  await a.until(() => a.refusals.length === 2);
  assert.deepEqual(a.refusals, [gone, gone]);
  await a.until(() => a.acceptances.length > 0);
  assert.deepEqual(a.acceptances, [b.address]);
  assert.equal(b.transport.traffic.malformed, 0, "a look is no message");
});

ioTest("a malformed message is counted, and closes a connection", async () => {
  await using a = await Endpoint.open();
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const { host, port } = a.transport.address;
  const to: Deno.NetAddr = { transport: "udp", hostname: host, port };
  await socket.send(new Uint8Array([1, 2, 3]), to);
  await socket.send(encodeGossip(push(10)), to);
  await a.until(() => a.heard.length === 1);
  assert.equal(a.transport.traffic.malformed, 1);
  socket.close();

  const wrong: unknown[] = [{ type: "hello" }, [1, 2, 3], "x".repeat(100_000)];
  for (const message of wrong) {
    const connection = await connectTcp("node", a.transport.address);
    await connection.send(message);
    const reason = "it isn't a message of a gossip network";
    assert.deepEqual(await connection.receive(), { type: "error", reason });
    assert.equal(await connection.receive(), undefined);
    connection.close();
  }
  const large = await Deno.connect({ hostname: host, port });
  await large.write(new Uint8Array([0x7f, 0xff, 0xff, 0xff]));
  assert.equal(await large.read(new Uint8Array(1)), null, "no frame is so long");
  large.close();
  await a.transport.close();
  assert.equal(a.transport.traffic.malformed, 5);
  assert.equal(a.heard.length, 1);
});

ioTest("a taken port is refused in one line, be it taken for UDP or for TCP", async () => {
  const port = freePort();
  const address = { host: "127.0.0.1", port };
  const message = `Port ${port} on 127.0.0.1 is already in use`;
  const udp = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port });
  await assert.rejects(GossipTransport.open(address, new Endpoint()), { message });
  udp.close();
  const tcp = Deno.listen({ hostname: "127.0.0.1", port });
  await assert.rejects(GossipTransport.open(address, new Endpoint()), { message });
  tcp.close();
  const transport = await GossipTransport.open(address, new Endpoint());
  await transport.close();
});

ioTest("messages find their way by IPv6 and by name", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open({ host: "::1" });
  await using c = await Endpoint.open({ host: "::1" });
  for (const length of [10, 5000]) b.transport.send(c.address, push(length));
  await c.until(() => c.heard.length === 2);
  // Messages sent while the name is being resolved are lost, and counted.
  const { port } = a.transport.address;
  await using d = await Endpoint.open();
  let sent = 0;
  await turnsUntil(() => {
    d.transport.send(`localhost:${port}`, push(10));
    return d.transport.traffic.unsent < ++sent;
  });
  await a.until(() => a.heard.length > 0);
});

ioTest("an emulated network loses datagrams, and leaves connections alone", async () => {
  await using b = await Endpoint.open();
  await using a = await Endpoint.open({ link: { lossRate: 1 } });
  for (let i = 0; i < 100; i++) a.transport.send(b.address, push(10));
  a.transport.send(b.address, push(5000));
  await b.until(() => b.heard.length > 0);
  await a.transport.drainAndClose(BOUND_MS);
  assert.deepEqual(b.heard, [push(5000)]);
});

ioTest("every kind of message arrives as it was sent", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open();
  const all = Object.values(GOSSIP_BODIES).map((body) => gossip(body));
  for (const message of all) a.transport.send(b.address, message);
  await b.until(() => b.heard.length === all.length);
  // Datagrams may overtake each other.
  const sorted = b.heard.toSorted((x, y) => x.type < y.type ? -1 : 1);
  assert.deepEqual(sorted, all.toSorted((x, y) => x.type < y.type ? -1 : 1));
});

ioTest("a message's output is written before the turn that forwards it", async () => {
  await using a = await Endpoint.open();
  await using b = await Endpoint.open();
  for (const length of [10, 2 * MAX_UDP_BYTES]) {
    const turnsBefore = b.turns;
    // The output queue writes like this.
    const turnsAtOutput = new Promise((resolve) => {
      b.receive = () => void setImmediate(() => resolve(b.turns));
    });
    a.transport.send(b.address, push(length));
    await b.until(() => b.turns > turnsBefore);
    assert.equal(await turnsAtOutput, turnsBefore);
  }
});
