/** A coordinator's side of the delivery connections that participants open. */

import assert from "node:assert/strict";
import type { CoordinatorEvent } from "../../../src/coordinator/host/coordinator_events.ts";
import { CoordinatorHost } from "../../../src/coordinator/host/coordinator_host.ts";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import type { MemberSummary } from "../../../src/persistent/protocol/coordinator.ts";
import type { Reply, Request } from "../../../src/persistent/protocol/messages.ts";
import { ioTest } from "../../permissions.ts";
import { delivered, hear, OutboundMember } from "../../persistent/host/outbound_member.ts";
import { TcpProxy } from "../../persistent/host/tcp_proxy.ts";

async function startCoordinator() {
  const events: CoordinatorEvent[] = [];
  const host = await CoordinatorHost.listen({ host: "127.0.0.1", port: 0 }, {
    tdMs: 60_000,
    log: SqliteMessageLog.open(":memory:"),
    onEvent: (event) => events.push(event),
  });
  const ask = (request: Record<string, unknown>): Promise<Reply> =>
    new CoordinatorClient(host.address).send(
      { request: crypto.randomUUID(), ...request } as Request,
    );
  return {
    host,
    events,
    ask,
    member: (id: string) => new OutboundMember(id, host.address),
    async msend(id: string, text: string): Promise<void> {
      const reply = await ask({ type: "msend", id, payload: new TextEncoder().encode(text) });
      assert.equal(reply.type, "ok");
    },
    [Symbol.asyncDispose]: () => host.close(),
  };
}

ioTest(
  "a member with an outbound address is awaited, not dialled or reported as lost",
  async () => {
    await using coordinator = await startCoordinator();
    const ada = await coordinator.member("ada").register();
    await coordinator.msend("ada", "before");
    using link = await ada.connect();
    assert.deepEqual(await delivered(link), ["before"]);
    assert.deepEqual(coordinator.events.map(({ type }) => type), ["register", "connected"]);
    await coordinator.ask({ type: "disconnect", id: "ada", session: ada.session });
    assert.deepEqual(await hear(link), { type: "close", why: "left" });
  },
);

ioTest(
  "receive without the member's session gets nothing, and disturbs no other connection",
  async () => {
    await using coordinator = await startCoordinator();
    const ada = await coordinator.member("ada").register();
    using link = await ada.connect();
    const wrong = [
      [{ session: "guessed" }, /ada isn't online with this session/],
      [{ session: ada.address.host.split(".")[0] }, /ada isn't online with this session/],
      [{ id: "ben" }, /ben isn't online with this session/],
      [{ session: null }, /Field session/],
    ] as const;
    for (const [fields, reason] of wrong) {
      using other = await ada.offer(fields);
      assert.match((await other.receive() as { reason: string }).reason, reason);
      assert.equal(await other.receive(), undefined);
    }
    await coordinator.msend("ada", "hello");
    assert.deepEqual(await delivered(link), ["hello"]);
  },
);

ioTest("a session's new connection replaces one that the coordinator considers alive", async () => {
  await using coordinator = await startCoordinator();
  const ada = await coordinator.member("ada").register();
  using unanswered = await ada.offer();
  assert.equal((await hear(unanswered))?.type, "open");
  using old = await ada.connect();
  assert.equal(await hear(unanswered), null);
  await coordinator.msend("ada", "unacknowledged");
  await delivered(old);
  using link = await ada.connect();
  assert.equal(await hear(old), null);
  assert.deepEqual(await delivered(link), ["unacknowledged"]);
});

ioTest("receive is refused at a port's address, and accepted after move", async () => {
  await using coordinator = await startCoordinator();
  using blackHole = await TcpProxy.start(null);
  const ada = await coordinator.member("ada").register(blackHole.address);
  using early = await ada.offer();
  assert.equal((await early.receive() as { type: string }).type, "error");
  await coordinator.msend("ada", "meanwhile");
  await coordinator.ask({ type: "move", id: "ada", session: ada.session, address: ada.address });
  using link = await ada.connect();
  assert.deepEqual(await delivered(link), ["meanwhile"]);
  // The attempt at the port was dropped: it hasn't timed out.
  assert.deepEqual(coordinator.events.map(({ type }) => type), ["register", "connected"]);
});

ioTest("a second outbound process with the same ID is refused, unless it takes over", async () => {
  await using coordinator = await startCoordinator();
  const first = await coordinator.member("ada").register();
  using link = await first.connect();
  const second = coordinator.member("ada");
  await assert.rejects(second.register(), /ada is already online over an outbound connection/);
  await second.register(second.address, true);
  assert.deepEqual(await hear(link), { type: "close", why: "replaced" });
  using late = await first.offer();
  assert.equal((await late.receive() as { type: string }).type, "error");
  using next = await second.connect();
  await coordinator.msend("ada", "hello");
  assert.deepEqual(await delivered(next), ["hello"]);
});

ioTest("an outbound member whose log is ahead of the store gets a new open", async () => {
  await using coordinator = await startCoordinator();
  const ada = await coordinator.member("ada").register();
  using ahead = await ada.connect({ logged: 5 });
  assert.deepEqual(await hear(ahead), { type: "close", why: "invalid" });
  using link = await ada.offer();
  const open = await hear(link);
  assert.ok(open?.type === "open");
  assert.equal(open.history?.restores.length, 1);
});

ioTest("an outbound member has the same window as any other", async () => {
  await using coordinator = await startCoordinator();
  const ada = await coordinator.member("ada").register();
  const texts = ["a", "b"].map((letter) => letter.repeat(600_000));
  for (const text of texts) await coordinator.msend("ada", text);
  using link = await ada.connect();
  assert.deepEqual(await delivered(link), texts.slice(0, 1));
  const [{ backlog, inFlight }] = coordinator.host.status().members as [MemberSummary];
  assert.deepEqual([backlog, inFlight], [2, 1]);
  void link.send({ type: "logged", seq: 1 });
  assert.deepEqual(await delivered(link), texts.slice(1));
});
