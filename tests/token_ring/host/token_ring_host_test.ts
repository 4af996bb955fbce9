import assert from "node:assert/strict";
import { encodeValue } from "../../../src/codec/msgpack.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { RingClient } from "../../../src/token_ring/host/ring_client.ts";
import type { LockListener } from "../../../src/token_ring/host/ring_lock.ts";
import {
  defaultLeaseMs,
  identifyRing,
  isAddressInUse,
} from "../../../src/token_ring/host/ring_machines.ts";
import { type RingHostEvent, RingNode } from "../../../src/token_ring/host/ring_node.ts";
import type { RingMachine } from "../../../src/token_ring/wire/list_datagrams.ts";
import type { QuorumReport } from "../../../src/token_ring/wire/ring_control_messages.ts";
import { RingDatagramKind } from "../../../src/token_ring/wire/ring_datagrams.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { Waiter } from "../../waiter.ts";

const LEASE_MS = 3000;

/** A lock request's listener, which records its events. */
class RecordingListener implements LockListener {
  readonly #received: string[] = [];
  readonly #changed = new Waiter(() => `Received: ${this.#received.join()}`);
  until = -Infinity;
  fence = 0;

  granted(fence: number, until: number): void {
    this.fence = fence;
    this.until = until;
    this.#record("granted");
  }

  extended(until: number): void {
    assert.ok(until > this.until);
    this.until = until;
    this.#record("extended");
  }

  lost(): void {
    this.#record("lost");
  }

  refused(reason: string): void {
    this.#record(reason);
  }

  busy(holder: string): void {
    this.#record(`busy ${holder}`);
  }

  quorum({ hasQuorum }: QuorumReport): void {
    this.#record(`quorum ${hasQuorum}`);
  }

  /** Resolves when this event has arrived. */
  async hears(event: string): Promise<void> {
    await this.#changed.until(event, () => this.#received.includes(event));
  }

  #record(event: string): void {
    this.#received.push(event);
    this.#changed.notify();
  }
}

/** Nodes on this machine. */
class Nodes implements AsyncDisposable {
  readonly nodes: RingNode[] = [];
  readonly events: RingHostEvent[] = [];
  /** How often a token arrived at one of them. */
  hops = 0;
  readonly #changed = new Waiter(() => `There were ${this.hops} hops`);

  private constructor(
    readonly folder: string,
    readonly machines: readonly RingMachine[],
    readonly idleHoldMs: number,
  ) {}

  static async open(count: number, idleHoldMs = 10): Promise<Nodes> {
    const folder = await Deno.makeTempDir({ prefix: "mpcomm-nodes-" });
    const machines = Array.from({ length: count }, (_, i) => ({
      name: `n${i}`,
      address: { host: "127.0.0.1", port: freePort() },
    }));
    const all = new Nodes(folder, machines, idleHoldMs);
    for (let self = 0; self < count; self++) await all.openNode(self);
    return all;
  }

  async openNode(self: number, leaseMs = LEASE_MS): Promise<RingNode> {
    return this.nodes[self] = await RingNode.open({
      machines: this.machines,
      self,
      next: null,
      leaseMs,
      idleHoldMs: this.idleHoldMs,
      stateFile: `${this.folder}/${self}.json`,
      onEvent: (event) => {
        this.events.push(event);
        if (event.type === "token") this.hops++;
        this.#changed.notify();
      },
    });
  }

  async until(test: () => boolean): Promise<void> {
    await this.#changed.until("such event", test);
  }

  /** Connects a client to a node. */
  async client(self: number, group?: number): Promise<RingClient> {
    const identity = await identifyRing(this.machines, LEASE_MS);
    const { name, address } = this.machines[self]!;
    const leaseMs = LEASE_MS;
    return await RingClient.connect({
      node: name,
      address,
      group: group ?? identity.group,
      leaseMs,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.leave()));
    await Deno.remove(this.folder, { recursive: true });
  }
}

ioTest("three hosts make a ring, and its lock has one holder at a time", async () => {
  await using all = await Nodes.open(3);
  all.nodes[0]!.start();
  const listeners = all.nodes.map(() => new RecordingListener());
  const handles = all.nodes.map((node, i) => node.lock(listeners[i]!));
  const left = new Set([0, 1, 2]);
  let before = 0;
  while (left.size > 0) {
    const i = await Promise.race(
      [...left].map((i) => listeners[i]!.hears("granted").then(() => i)),
    );
    for (const other of left) if (other !== i) assert.equal(listeners[other]!.fence, 0);
    assert.ok(listeners[i]!.fence > before);
    assert.ok(listeners[i]!.until > performance.now());
    before = listeners[i]!.fence;
    left.delete(i);
    await handles[i]!.unlock();
  }
});

ioTest("a node that is restarted with a shorter lease waits out its last grant", async () => {
  await using all = await Nodes.open(1);
  const [first, second] = [new RecordingListener(), new RecordingListener()];
  all.nodes[0].start();
  all.nodes[0].lock(first);
  await first.hears("granted");
  await all.nodes[0].close();

  const restarted = await all.openNode(0, LEASE_MS / 10);
  restarted.lock(second);
  await second.hears("granted");
  assert.ok(performance.now() >= first.until, "the lock has two holders");
  assert.ok(second.fence > first.fence);
  const warning = all.events.find((event) => event.type === "warning");
  assert.match(warning?.reason ?? "", /longer lease: it will take part in 3 s$/);
});

ioTest("a lease is extended as long as a majority answers, and lost afterwards", async () => {
  await using all = await Nodes.open(3);
  all.nodes[0]!.start();
  const request = new RecordingListener();
  all.nodes[0]!.lock(request);
  await request.hears("extended");
  await Promise.all([all.nodes[1]!.leave(), all.nodes[2]!.leave()]);
  await request.hears("lost");
  // Late by what this busy machine needs, and never early.
  assert.ok(performance.now() >= request.until);
});

ioTest(
  "a client's grant is on its own clock, and its request starts the ring if necessary",
  async () => {
    await using all = await Nodes.open(3);
    const first = new RecordingListener();
    const second = new RecordingListener();
    const client = await all.client(1);
    const handle = client.lock(first);
    await first.hears("granted");
    const leftMs = first.until - performance.now();
    assert.ok(leftMs > 0 && leftMs <= LEASE_MS, `${leftMs}`);
    const other = all.nodes[1]!.lock(second);
    await second.hears("busy n1");
    const status = await (await all.client(1)).status();
    assert.deepEqual([status.holder, status.fence, status.waiting], ["n1", first.fence, 1]);
    await first.hears("extended");
    await handle.unlock();
    await second.hears("granted");
    assert.ok(second.fence > first.fence);
    await other.unlock();
    client.close();
  },
);

ioTest(
  "a client whose connection breaks keeps the lock until the last expiry it was sent",
  async () => {
    await using all = await Nodes.open(1);
    all.nodes[0]!.start();
    const first = new RecordingListener();
    const second = new RecordingListener();
    const client = await all.client(0);
    client.lock(first);
    await first.hears("granted");
    const handle = all.nodes[0]!.lock(second);
    client.close();
    await second.hears("granted");
    assert.ok(performance.now() >= first.until, "what it ran has ended by now");
    await handle.unlock();
  },
);

ioTest("a client that is silent for longer than a lease loses the lock", async () => {
  await using all = await Nodes.open(1);
  all.nodes[0]!.start();
  const { group } = await identifyRing(all.machines, LEASE_MS);
  const connection = await connectTcp("node", all.machines[0]!.address);
  void connection.send({ type: "lock", group, node: "n0", sentAt: performance.now() });
  const replies: string[] = [];
  for await (const message of connection) {
    const { type } = message as { type: string };
    replies.push(type);
    if (type === "lost") break;
  }
  assert.deepEqual([replies[0], replies.at(-1)], ["granted", "lost"]);
  const request = new RecordingListener();
  const handle = all.nodes[0]!.lock(request);
  await request.hears("granted");
  await handle.unlock();
  connection.close();
});

ioTest("a fast token goes over connections, with hardly any datagrams", async () => {
  await using all = await Nodes.open(3, 0);
  all.nodes[0]!.start();
  const sent = (): number => all.nodes.reduce((sum, { stats }) => sum + stats.datagrams, 0);
  // Until there is a connection tokens are datagrams. Whenever it pauses, some are acknowledged.
  for (let isFlying = false; !isFlying;) {
    const hopsBefore = all.hops;
    const sentBefore = sent();
    await all.until(() => all.hops >= hopsBefore + 200);
    isFlying = sent() - sentBefore < 100;
  }
});

ioTest(
  "a connection that sends malformed data or belongs to another ring delivers no tokens",
  async () => {
    await using all = await Nodes.open(2);
    const from = all.machines[0]!.name;
    const { name: node, address } = all.machines[1]!;
    const { group } = await identifyRing(all.machines, LEASE_MS);
    for (const wrong of [{ group: group + 1, node }, { group, node: from }]) {
      const connection = await connectTcp("node", address);
      await connection.send({ type: "tokens", from, ...wrong });
      assert.equal(await connection.receive(), undefined);
      connection.close();
    }
    assert.equal(all.nodes[1]!.status.malformed, 0);
    const connection = await connectTcp("node", address);
    await connection.send({ type: "tokens", from, group, node });
    await connection.send("nonsense");
    assert.equal(await connection.receive(), undefined);
    connection.close();
    assert.equal(all.nodes[1]!.status.malformed, 1);
  },
);

ioTest("of two connections from one node only the later delivers tokens", async () => {
  await using all = await Nodes.open(2);
  const from = all.machines[0]!.name;
  const { name: node, address } = all.machines[1]!;
  const { group } = await identifyRing(all.machines, LEASE_MS);
  const connections = [await connectTcp("node", address), await connectTcp("node", address)];
  for (const connection of connections) {
    await connection.send({ type: "tokens", from, group, node });
  }
  // The node decides which one is later.
  assert.equal(
    await Promise.race(connections.map((connection) => connection.receive())),
    undefined,
  );
  for (const connection of connections) connection.close();
});

ioTest("a request for another node or ring is refused", async () => {
  await using all = await Nodes.open(1);
  const request = new RecordingListener();
  const client = await all.client(0, 7);
  client.lock(request);
  await request.hears("n0 is in another ring: it has another machines file, or another --lease");
  await assert.rejects((await all.client(0, 7)).status(), /another machines file/);
  client.close();
  const connection = await connectTcp("node", all.machines[0]!.address);
  await connection.send({ type: "unlock" });
  assert.deepEqual(await connection.receive(), {
    type: "error",
    reason: "unlock isn't allowed as the first message",
  });
  connection.close();
});

ioTest("malformed input on the control port only closes that connection", async () => {
  await using all = await Nodes.open(1);
  all.nodes[0]!.start();
  for (const nonsense of [{}, 7, "lock", { type: "lock" }, { type: "lock", group: -1, node: "" }]) {
    const connection = await connectTcp("node", all.machines[0]!.address);
    await connection.send(nonsense);
    const { type } = await connection.receive() as { type: string };
    assert.equal(type, "error");
    assert.equal(await connection.receive(), undefined);
    connection.close();
  }
  const request = new RecordingListener();
  const handle = all.nodes[0]!.lock(request);
  await request.hears("granted");
  await handle.unlock();
});

ioTest("malformed datagrams are counted, and have no other effect", async () => {
  await using all = await Nodes.open(2);
  all.nodes[0]!.start();
  const outsider = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const { host: hostname, port } = all.machines[0]!.address;
  for (const bytes of [[], [0x96], [0x91, 1], [0xc1, 0xff, 0]]) {
    await outsider.send(Uint8Array.from(bytes), { transport: "udp", hostname, port });
  }
  outsider.close();
  const request = new RecordingListener();
  const handle = all.nodes[0]!.lock(request);
  await request.hears("granted");
  assert.equal(all.nodes[0]!.status.malformed, 4);
  await handle.unlock();
});

ioTest(
  "a node says that another runs another version, in a warning and in its status",
  async () => {
    await using all = await Nodes.open(2);
    await all.nodes[1].leave();
    const [own, other] = all.machines.map(({ address: { host: hostname, port } }) => (
      { transport: "udp", hostname, port } as const
    ));
    const { group } = await identifyRing(all.machines, LEASE_MS);
    const old = Deno.listenDatagram(other);
    // Version 1, from node 1, with an incarnation and no chosen successor.
    const hello = encodeValue([1, RingDatagramKind.hello, group, 1, 7, null]);
    for (let i = 0; i < 2; i++) await old.send(hello, own);
    old.close();
    const pattern = new RegExp(
      `^the node at 127.0.0.1:${other.port} runs another version of mpcomm`,
    );
    await all.until(() =>
      all.events.some((event) => event.type === "warning" && pattern.test(event.reason))
    );
    assert.match(all.nodes[0].status.waitsFor!, pattern);
    assert.equal(all.nodes[0].status.malformed, 0);
  },
);

Deno.test("the default lease is short only if all addresses are loopback", () => {
  const leaseOf = (...hosts: string[]) =>
    defaultLeaseMs(hosts.map((host, i) => ({ name: `n${i}`, address: { host, port: 7001 + i } })));
  assert.equal(leaseOf("127.0.0.1", "LocalHost", "::1", "127.0.0.2"), 1500);
  assert.equal(leaseOf("127.0.0.1", "192.0.2.1"), 10_000);
  assert.equal(leaseOf("192.0.2.1", "192.0.2.1"), 10_000);
  assert.equal(leaseOf("ada.test"), 10_000);
});

ioTest("an address in use is distinguished from other failures", async () => {
  await using all = await Nodes.open(1);
  await assert.rejects(all.openNode(0), (error) => isAddressInUse(error));
  assert.ok(!isAddressInUse(new Error("something else")));
});

Deno.test("a ring is identified by its machines, and a list by its order, notation and lease", async () => {
  const machine = (name: string, host: string) => ({ name, address: { host, port: 7001 } });
  const a = machine("a", "Alpha");
  const b = machine("b", "::1");
  const same = await identifyRing([a, b], 1500);
  assert.deepEqual(await identifyRing([machine("a", "alpha"), b], 1500), same);
  for (const list of [[b, a], [a, machine("b", "0:0:0::0:1")], [machine("a", "alpha."), b]]) {
    const { ring, group } = await identifyRing(list, 1500);
    assert.equal(ring, same.ring);
    assert.notEqual(group, same.group);
  }
  const local = [
    machine("a", "LocalHost"),
    machine("a", "127.0.0.1"),
    machine("a", "::ffff:127.0.0.1"),
  ];
  const rings = await Promise.all(local.map((each) => identifyRing([each], 1500)));
  assert.equal(new Set(rings.map(({ ring }) => ring)).size, 1);
  for (const other of [[a], [a, machine("b", "::2")], [a, machine("c", "::1")]]) {
    assert.notEqual((await identifyRing(other, 1500)).ring, same.ring);
  }
  const longer = await identifyRing([a, b], 1501);
  assert.equal(longer.list, same.list);
  assert.notEqual(longer.group, same.group);
});
