import assert from "node:assert/strict";
import { DeliveryConnections } from "../../../src/coordinator/host/delivery_connections.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { ownIdentity } from "../../../src/os/process_identity.ts";
import { outboundAddress } from "../../../src/persistent/protocol/outbound_address.ts";
import type { OpenMessage } from "../../../src/persistent/wire/persistent_messages.ts";
import { ioTest } from "../../permissions.ts";
import { inTime } from "../../waiter.ts";

ioTest(
  "a coordinator that stops doesn't wait for participants that are just answering",
  async () => {
    let opened = 0;
    const closed = Promise.withResolvers<void>();
    const connections = new DeliveryConnections({
      expectsConnection: () => false,
      linkOpened: () => opened++,
      linkFailed() {},
      acknowledged() {},
      linkClosed() {},
    });
    const participant = await TcpServer.listen(
      { host: "127.0.0.1", port: 0 },
      async (connection) => {
        const { id, session } = await connection.receive() as OpenMessage;
        connections.close().then(closed.resolve, closed.reject);
        await connection.send({ type: "opened", id, session, logged: 0 });
        await connection.receive();
      },
    );
    connections.connect(participant.address, { store: "store", id: "ann", session: "s", after: 0 });
    await inTime(closed.promise, "closed connection");
    assert.equal(opened, 0);
    await participant.close();
  },
);

/**
 * Connects to a participant with this identity, and again after `then`. Returns whether the second
 * attempt's failure counts as proof that the participant has exited.
 */
async function isGoneAfter(
  process: unknown,
  then: "close" | "answer as another",
): Promise<boolean> {
  const closed = Promise.withResolvers<void>();
  const failed = Promise.withResolvers<boolean>();
  const connections = new DeliveryConnections({
    expectsConnection: () => false,
    linkOpened() {},
    acknowledged() {},
    linkClosed: () => closed.resolve(),
    linkFailed: (_id, _session, _reason, isGone) => failed.resolve(isGone),
  });
  const answers = [
    { type: "opened", id: "ann", session: "s", logged: 0, process },
    { type: "error", reason: "This is ben, not ann" },
  ];
  const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
    await connection.receive();
    await connection.send(answers.shift());
  });
  const opening = { store: "store", id: "ann", session: "s", after: 0 };
  connections.connect(server.address, opening);
  await inTime(closed.promise, "closed connection");
  if (then === "close") await server.close();
  connections.connect(server.address, opening);
  const isGone = await inTime(failed.promise, "failure");
  await Promise.all([connections.close(), server.close()]);
  return isGone;
}

ioTest("a refusal doesn't prove that a participant has exited", async () => {
  const elsewhere = { scope: "another machine", pid: 1, startTicks: 1 };
  for (const process of [undefined, elsewhere, ownIdentity() ?? undefined]) {
    assert.equal(await isGoneAfter(process, "close"), false);
    assert.equal(await isGoneAfter(process, "answer as another"), false);
  }
});

ioTest(
  "the local kernel proves that a participant has exited",
  { ignore: ownIdentity() === null },
  async () => {
    const child = new Deno.Command(Deno.execPath(), { args: ["--version"], stdout: "null" })
      .spawn();
    await child.status;
    assert.equal(await isGoneAfter({ ...ownIdentity(), pid: child.pid }, "close"), true);
  },
);

ioTest(
  "the local kernel also proves the exit of an outbound participant",
  { ignore: ownIdentity() === null },
  async () => {
    const child = new Deno.Command(Deno.execPath(), { args: ["--version"], stdout: "null" })
      .spawn();
    await child.status;
    const failed = Promise.withResolvers<[string | null, boolean]>();
    const address = outboundAddress("ann");
    const opening = { store: "store", id: "ann", session: "s", after: 0 };
    const connections: DeliveryConnections = new DeliveryConnections({
      expectsConnection: () => true,
      linkOpened() {},
      acknowledged() {},
      linkClosed: () => connections.connect(address, opening),
      linkFailed: (_id, _session, reason, isGone) => failed.resolve([reason, isGone]),
    });
    connections.connect(address, opening);
    const server = await TcpServer.listen(
      { host: "127.0.0.1", port: 0 },
      async (connection) => await connections.accept(connection, await connection.receive()),
    );
    const participant = await connectTcp("coordinator", server.address);
    void participant.send({ type: "receive", id: "ann", session: "s" });
    await participant.receive();
    const process = { ...ownIdentity(), pid: child.pid };
    void participant.send({ type: "opened", id: "ann", session: "s", logged: 0, process });
    await participant.finish();
    assert.deepEqual(await inTime(failed.promise, "failure"), [null, true]);
    await Promise.all([connections.close(), server.close()]);
  },
);

/** Starts a second attempt while a participant holds the first `open`, and returns what it hears. */
async function hearAfterSecondAttempt(isOutbound: boolean): Promise<unknown> {
  const heard = Promise.withResolvers<unknown>();
  const connections: DeliveryConnections = new DeliveryConnections({
    expectsConnection: () => true,
    linkOpened: (link) => connections.closeLink(link, "replaced"),
    linkFailed() {},
    acknowledged() {},
    linkClosed() {},
  });
  const opening = { store: "store", id: "ann", session: "first", after: 0 };
  const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
    if ((await connection.receive() as OpenMessage)?.session !== "first") return;
    if (isOutbound) connections.connect(outboundAddress("ann"), opening);
    else connections.connect(server.address, { ...opening, session: "second" });
    void connection.send({ type: "opened", id: "ann", session: "first", logged: 0 });
    heard.resolve(await connection.receive());
  });
  connections.connect(server.address, opening);
  const message = await inTime(heard.promise, "message");
  await Promise.all([connections.close(), server.close()]);
  return message;
}

ioTest("a process that is replaced while it answers a dial is told so", async () => {
  assert.deepEqual(await hearAfterSecondAttempt(false), { type: "close", why: "replaced" });
});

ioTest("a fallback to an outbound connection cancels the pending dial", async () => {
  assert.equal(await hearAfterSecondAttempt(true), undefined);
});
