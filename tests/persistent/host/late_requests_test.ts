/**
 * Fencing tokens on real connections: requests that a slow path holds up, and streams that overlap.
 */

import assert from "node:assert/strict";
import { CoordinatorHost } from "../../../src/coordinator/host/coordinator_host.ts";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { ParticipantRequests } from "../../../src/participant/host/participant_requests.ts";
import { RequestStream } from "../../../src/participant/host/request_stream.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import type { Reply, Request } from "../../../src/persistent/protocol/messages.ts";
import { FakeCoordinator, ok, SILENCE } from "../../participant/host/fake_coordinator.ts";
import { ioTest } from "../../permissions.ts";
import { inTime } from "../../waiter.ts";

function msend(text: string): Request {
  return { type: "msend", request: text, id: "ben", payload: new TextEncoder().encode(text) };
}

/** A coordinator with the member ben, whose session is `session`. */
async function startGroup() {
  const log = SqliteMessageLog.open(":memory:");
  const host = await CoordinatorHost.listen({ host: "127.0.0.1", port: 0 }, { tdMs: 60_000, log });
  const { address } = host;
  const register = {
    type: "register",
    request: "session",
    id: "ben",
    address,
    takeOver: true,
  } as const;
  await new CoordinatorClient(address).send(register);
  return { host, log, [Symbol.asyncDispose]: () => host.close() };
}

for (
  const late of [
    msend("first"),
    { type: "disconnect", request: "first", id: "ben", session: "session" } as const,
  ]
) {
  ioTest(`an abandoned ${late.type} doesn't take effect after the next msend`, async () => {
    await using group = await startGroup();
    const pass = async (request: unknown) => {
      using connection = await connectTcp("coordinator", group.host.address);
      void connection.send(request);
      return await connection.receive();
    };
    const held = Promise.withResolvers<unknown>();
    await using path = await FakeCoordinator.start((request) => {
      if (request.request !== "first" || "token" in request && request.token === "") {
        return pass(request);
      }
      held.resolve(request);
      return SILENCE;
    });
    const options = { id: "ben", log: "", takeOver: false, timeoutMs: 60_000, onEvent() {} };
    const requests = new ParticipantRequests({ ...options, coordinator: path.address }, () => {});
    await requests.send(msend("before"), undefined);

    const givenUp = assert.rejects(requests.send(late, 300));
    const request = await inTime(held.promise, "held request");
    if (late.type === "msend") requests.cancel();
    await givenUp;
    assert.equal((await requests.send(msend("second"), undefined)).type, "ok");
    await pass(request);

    const { lastSeq, members } = group.host.status();
    assert.deepEqual([lastSeq, members[0]!.state], [2, "online"]);
    await requests.closeStream();
  });
}

ioTest("a stream asks for one token for each member, however they alternate", async () => {
  await using coordinator = await FakeCoordinator.start((request) =>
    "id" in request && "token" in request && request.token !== request.id
      ? { type: "error", request: request.request, reason: "Repeat it", token: request.id }
      : ok(request)
  );
  const stream = new RequestStream(coordinator.address);
  const ids = Array.from({ length: 30 }, (_, i) => `member-${i % 3}`);
  await Promise.all(ids.map((id, i) => stream.send({ ...msend(`${i}`), id })));
  await stream.close();
  assert.equal(coordinator.requests.length, 30 + 3);
});

ioTest("a stream that others keep fencing off stores each request once, in order", async () => {
  await using group = await startGroup();
  const stream = new RequestStream(group.host.address);
  const client = new CoordinatorClient(group.host.address);
  const answers: Promise<Reply>[] = [];
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 200; i++) answers.push(stream.send(msend(`${round} ${i}`)));
    await client.send(msend(`other ${round}`));
  }
  const numbers = (await Promise.all(answers)).map((reply) =>
    reply.type === "ok" ? reply.seq : NaN
  );
  await stream.close();
  assert.ok(numbers.every((seq, i) => seq > (numbers[i - 1] ?? 0)));
  assert.equal(group.log.lastSeq, 2010);
});
