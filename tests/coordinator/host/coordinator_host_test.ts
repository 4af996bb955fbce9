import assert from "node:assert/strict";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import type { CoordinatorEvent } from "../../../src/coordinator/host/coordinator_events.ts";
import {
  CoordinatorHost,
  type CoordinatorHostOptions,
} from "../../../src/coordinator/host/coordinator_host.ts";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import type { OkReply } from "../../../src/persistent/protocol/messages.ts";
import {
  type CoordinatorReply,
  decodeCoordinatorReply,
} from "../../../src/persistent/wire/persistent_messages.ts";
import { ioTest } from "../../permissions.ts";
import { Receiver } from "../../persistent/host/receiver.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { poll } from "../../waiter.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

/** A coordinator, by default with an in-memory store, and a connection to it. */
class World implements AsyncDisposable {
  static async begin(options: Partial<CoordinatorHostOptions> = {}): Promise<World> {
    const events: CoordinatorEvent[] = [];
    const host = await CoordinatorHost.listen(LOOPBACK, {
      tdMs: 60_000,
      log: SqliteMessageLog.open(":memory:"),
      onEvent: (event) => events.push(event),
      ...options,
    });
    return new World(host, await connectTcp("coordinator", host.address), events);
  }

  private constructor(
    readonly host: CoordinatorHost,
    readonly client: TcpConnection,
    readonly events: CoordinatorEvent[],
  ) {}

  async ask(request: Record<string, unknown>): Promise<CoordinatorReply> {
    void this.client.send({ request: crypto.randomUUID(), ...request });
    return decodeCoordinatorReply(await this.client.receive());
  }

  async ok(request: Record<string, unknown>): Promise<OkReply> {
    const reply = await this.ask(request);
    assert.ok(reply.type === "ok", JSON.stringify(reply));
    return reply;
  }

  register(id: string, { address }: Receiver): Promise<OkReply> {
    return this.ok({ type: "register", id, address });
  }

  /** A participant that is registered. */
  async join(id: string): Promise<Receiver> {
    const receiver = await Receiver.listen();
    await this.register(id, receiver);
    return receiver;
  }

  msend(id: string, text: string): Promise<OkReply> {
    return this.ok({ type: "msend", id, payload: new TextEncoder().encode(text) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.host.close();
  }
}

ioTest(
  "a coordinator delivers each message to all online members, including the sender",
  async () => {
    await using world = await World.begin();
    await using ada = await Receiver.listen();
    await using ben = await Receiver.listen();
    await world.register("ada", ada);
    const { request: session } = await world.register("ben", ben);
    assert.equal((await world.msend("ada", "one")).seq, 1);
    assert.equal((await world.msend("ben", "two")).seq, 2);
    await ada.has(["one", "two"]);
    await ben.has(["one", "two"]);
    // His acknowledgement takes another connection, which the next request might overtake.
    await poll("empty backlog", () => world.host.status().members[1]!.backlog === 0);
    await world.ok({ type: "disconnect", id: "ben", session });
    await ben.until(() => ben.closes.length > 0);
    assert.deepEqual(ben.closes, ["left"]);
    await world.msend("ada", "three");
    await using again = await Receiver.listen();
    const { seq } = await world.ok({ type: "reconnect", id: "ben", address: again.address });
    assert.equal(seq, 2);
    await again.has(["three"]);
    assert.deepEqual(ben.texts, ["one", "two"]);
    const members = world.events.filter(({ type }) => type !== "connected" && type !== "lost");
    assert.deepEqual(members, [
      { type: "register", id: "ada" },
      { type: "register", id: "ben" },
      { type: "disconnect", id: "ben" },
      { type: "reconnect", id: "ben" },
    ]);
  },
);

ioTest("a duplicate request gets the same answer, and is stored once", async () => {
  await using world = await World.begin();
  await using ada = await world.join("ada");
  const msend = { type: "msend", id: "ada", request: "same", payload: new Uint8Array([65]) };
  const first = await world.ok(msend);
  const other = await connectTcp("coordinator", world.host.address);
  void other.send(msend);
  assert.deepEqual(await other.receive(), { ...first });
  other.close();
  await world.msend("ada", "B");
  await ada.has(["A", "B"]);
});

ioTest("pipelined requests are answered in their order, status among them", async () => {
  await using world = await World.begin();
  await using ada = await world.join("ada");
  const texts = Array.from({ length: 1000 }, (_, i) => `text ${i}`);
  for (const [i, text] of texts.entries()) {
    const payload = new TextEncoder().encode(text);
    void world.client.send({ type: "msend", request: `m${i}`, id: "ada", payload });
    if (i === 500) void world.client.send({ type: "status" });
  }
  for (const i of texts.keys()) {
    const reply = decodeCoordinatorReply(await world.client.receive());
    assert.ok(reply.type === "ok");
    assert.deepEqual([reply.request, reply.seq], [`m${i}`, i + 1]);
    if (i !== 500) continue;
    const status = decodeCoordinatorReply(await world.client.receive());
    assert.ok(status.type === "status" && status.lastSeq === 501);
  }
  await ada.has(texts);
});

ioTest(
  "a client that half-closes after one request gets the reply, and then the close",
  async () => {
    await using world = await World.begin();
    await using _ada = await world.join("ada");
    const { host: hostname, port } = world.host.address;
    const conn = await Deno.connect({ hostname, port });
    const msend = { type: "msend", request: "once", id: "ada", payload: new Uint8Array([65]) };
    await conn.write(encodeFrame(msend));
    await conn.closeWrite();
    const bytes = new Uint8Array(await new Response(conn.readable).arrayBuffer());
    const reply = decodeCoordinatorReply(decodeValue(bytes.subarray(4)));
    assert.ok(reply.type === "ok" && reply.seq === 1);
  },
);

ioTest(
  "a malformed request is answered after the earlier ones, and closes the connection",
  async () => {
    await using world = await World.begin();
    await using ada = await world.join("ada");
    const payload = new Uint8Array([65]);
    void world.client.send({ type: "msend", request: "good", id: "ada", payload });
    void world.client.send({ type: "msend", request: "bad", id: "a b", payload });
    void world.client.send({ type: "msend", request: "late", id: "ada", payload });
    const good = decodeCoordinatorReply(await world.client.receive());
    assert.ok(good.type === "ok" && good.request === "good");
    const bad = decodeCoordinatorReply(await world.client.receive());
    assert.ok(bad.type === "error" && bad.request === "bad");
    assert.match(bad.reason, /Field id/);
    assert.equal(await world.client.receive(), undefined);
    await ada.has(["A"]);
  },
);

ioTest("an address without a host gets the client's host", async () => {
  await using world = await World.begin();
  await using ada = await Receiver.listen();
  const address = { host: "0.0.0.0", port: ada.address.port };
  await world.ok({ type: "register", id: "ada", address });
  await world.msend("ada", "one");
  await ada.has(["one"]);
  assert.deepEqual(world.host.status().members[0]!.address, ada.address);
});

ioTest("a member that doesn't acknowledge delays no others, and catches up later", async () => {
  await using world = await World.begin();
  await using ada = await Receiver.listen();
  await using slow = await Receiver.listen();
  slow.acknowledges = false;
  await world.register("ada", ada);
  await world.register("slow", slow);
  const texts = Array.from({ length: 60 }, (_, i) => `${i}`.padEnd(100_000, "."));
  for (const text of texts) await world.msend("ada", text);
  await ada.has(texts);
  const [, status] = world.host.status().members;
  assert.ok(status!.inFlight < 15, `${status!.inFlight} are on their way`);
  assert.equal(status!.backlog, 60);
  slow.acknowledges = true;
  await world.ok({
    type: "reconnect",
    id: "slow",
    address: slow.address,
    takeOver: true,
  });
  await slow.has(texts);
});

ioTest("a restarted coordinator resumes, and reconnects to its members", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  await using ada = await Receiver.listen();
  let store: string;
  {
    await using world = await World.begin({ log: SqliteMessageLog.open(path) });
    ({ store } = await world.register("ada", ada));
    await world.msend("ada", "one");
    await ada.has(["one"]);
  }
  await using world = await World.begin({ log: SqliteMessageLog.open(path) });
  const reply = await world.msend("ada", "two");
  assert.deepEqual([reply.store, reply.seq], [store, 2]);
  await ada.has(["one", "two"]);
});

ioTest("a busy port gives a one-line error, and releases the store", async () => {
  await using world = await World.begin();
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  await assert.rejects(
    CoordinatorHost.listen(world.host.address, { tdMs: 0, log: SqliteMessageLog.open(path) }),
    /^Error: Port \d+ on 127\.0\.0\.1 is already in use$/,
  );
  SqliteMessageLog.open(path).close();
});

ioTest("participants that ask for heartbeats get one each second", async () => {
  await using world = await World.begin();
  await using ada = await world.join("ada");
  await ada.until(() => ada.signs > 0);
});

ioTest("a start on a port that is taken doesn't open the store", async () => {
  using taken = Deno.listen({ hostname: LOOPBACK.host, port: 0 });
  await assert.rejects(
    CoordinatorHost.listen({ ...LOOPBACK, port: taken.addr.port }, {
      tdMs: 0,
      log: () => assert.fail("the store was opened"),
    }),
    /in use/,
  );
});
