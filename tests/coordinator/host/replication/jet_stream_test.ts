import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { inspect, isDeepStrictEqual } from "node:util";
import { errors } from "@nats-io/transport-node";
import { JetStream } from "../../../../src/coordinator/host/replication/jet_stream.ts";
import {
  describeNatsError,
  UnusableStoreError,
} from "../../../../src/coordinator/host/replication/nats_errors.ts";
import {
  emptyEntry,
  INITIAL_POSITION,
} from "../../../../src/persistent/protocol/replication/entries.ts";
import { type Call, StreamFailure } from "../../../../src/persistent/protocol/replication/tasks.ts";
import { ioTest } from "../../../permissions.ts";
import { NATS_SERVER, NatsCluster, OLD_SERVER } from "../../../persistent/nats_cluster.ts";
import { BOUND_MS } from "../../../waiter.ts";

/** Connects to a server that does this with its connection. */
async function connectTo(serve: (socket: Socket) => void): Promise<JetStream> {
  const server = createServer((socket) => serve(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const servers = [{ host: "127.0.0.1", port: (server.address() as AddressInfo).port }];
  try {
    return await JetStream.connect({ servers, name: "mpcomm", isTls: false });
  } finally {
    await once(server.close(), "close");
  }
}

const INFO = 'INFO {"version":"2.10.0","max_payload":1048576,"proto":1,"headers":true}\r\n';

ioTest("a NATS server that resets its connection doesn't end the process", async () => {
  const reset = (socket: Socket, words: string) =>
    socket.write(words, () => socket.resetAndDestroy());
  for (
    const serve of [
      (socket: Socket) => socket.resetAndDestroy(),
      (socket: Socket) => reset(socket, INFO),
      (socket: Socket) =>
        socket.once("data", () => reset(socket, "-ERR 'Authorization Violation'\r\n")).write(INFO),
    ]
  ) {
    await Promise.all(Array.from({ length: 10 }, () => assert.rejects(connectTo(serve))));
  }
});

ioTest("a connection that ends before the greeting is tried again for the cause", async () => {
  let connections = 0;
  const serve = (socket: Socket) => socket.end(connections++ === 0 ? "" : "SSH-2.0-OpenSSH\r\n");
  await assert.rejects(connectTo((socket) => serve(socket.resume())), /isn't a NATS server/);
});

Deno.test("a missing permission for inboxes has the same reason each time", () => {
  const error = new errors.PermissionViolationError("", "subscription", "_INBOX.xVFkSr0X.*");
  assert.match(describeNatsError(error), /for a subscription on _INBOX\.>$/);
});

ioTest("another program at a server's port is recognized as not being NATS", async () => {
  await assert.rejects(connectTo((socket) => socket.end("SSH-2.0-OpenSSH\r\n")), (error: Error) => {
    assert.match(error.message, /^the program at this port isn't a NATS server/);
    return !(error instanceof UnusableStoreError);
  });
});

for (const server of [NATS_SERVER, OLD_SERVER]) {
  if (server === null || server !== NATS_SERVER && server.version === NATS_SERVER?.version) {
    continue;
  }
  ioTest(`three servers of NATS ${server.version} provide the required guarantees`, async () => {
    await using cluster = await NatsCluster.start({ ...server, syncs: false });
    const place = { servers: cluster.addresses, name: "mpcomm", isTls: false };
    const jetStream = await JetStream.connect(place);
    await using _ = { [Symbol.asyncDispose]: () => jetStream.close() };
    const deadline = performance.now() + BOUND_MS;
    const assertInTime = (what: unknown, outcome: unknown) =>
      assert.ok(performance.now() < deadline, `${inspect(what)} keeps giving ${inspect(outcome)}`);
    // A server may lag, or not have a leader yet.
    const until = async (call: Call, holds: (outcome: unknown) => boolean = () => true) => {
      for (;;) {
        const outcome = await jetStream.perform(call);
        if (!(outcome instanceof StreamFailure) && holds(outcome)) return outcome;
        assertInTime(call, outcome);
      }
    };
    while (
      !await jetStream.admin.create().then(() => true, (error) => assertInTime("create", error))
    );
    const entry = (index: number, term = "a") =>
      emptyEntry({ ...INITIAL_POSITION, index: index - 1 }, term, 5);
    const append = (index: number, term?: string) =>
      until({ type: "append", entry: entry(index, term) });
    const get = (index: number, expected: unknown) =>
      until({ type: "get", index }, (outcome) => isDeepStrictEqual(outcome, expected));

    assert.equal(await append(2), false, "not beyond the end");
    for (const index of [1, 2, 3]) await append(index);
    for (const index of [1, 3]) assert.equal(await append(index, "b"), false, "nor before it");
    await get(3, entry(3));
    assert.equal(await until({ type: "get", index: 4 }), null);
    await until({ type: "purge", before: 1 });
    assert.deepEqual(await until({ type: "bounds" }), {
      first: 1,
      last: 3,
      holes: 0,
      isRestored: false,
    });
    await until({ type: "purge", before: 3 });
    await get(2, null);
    assert.deepEqual(await until({ type: "bounds" }), {
      first: 3,
      last: 3,
      holes: 0,
      isRestored: false,
    });

    const checkpoint = (store: string) => ({
      ...INITIAL_POSITION,
      term: "a",
      store,
      leader: null,
      members: [],
    });
    const put = (store: string, revision: number) =>
      until({ type: "putCheckpoint", checkpoint: checkpoint(store), revision });
    assert.equal(await until({ type: "getCheckpoint" }), null);
    await put("first", 0);
    assert.equal(await put("second", 0), false);
    await put("third", 1);
    assert.equal(await put("fourth", 1), false);
    assert.deepEqual(await until({ type: "getCheckpoint" }), {
      checkpoint: checkpoint("third"),
      revision: 2,
    });
    assert.equal(await until({ type: "ping", name: "nobody" }), null);
  });
}
