/** Members without a port, in front of several coordinators. */

import assert from "node:assert/strict";
import { formatAddress } from "../../../src/base/address.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { MAX_MEMBERS } from "../../../src/persistent/protocol/messages.ts";
import { ownAuthenticator, ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";
import { delivered, OutboundMember } from "../../persistent/host/outbound_member.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { BOUND_MS } from "../../waiter.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

ioTest("outbound members get everything through a follower and across leaders", {
  ignore: NATS_SERVER === null,
}, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  await using group = await ReplicatedGroup.startOn(cluster, 3, 0.2);
  const leader = await group.leader();
  const [first, second, third] = [0, 1, 2].map((i) =>
    formatAddress(group.addresses[(leader + i) % 3]!)
  );
  const start = (id: string, coordinators: string) =>
    group.run([
      "participant",
      "--id",
      id,
      "--log",
      group.logPath(id),
      "--no-listen",
      "--json",
      "--coordinator",
      coordinators,
    ]);
  const relayed = start("relayed", second!);
  const direct = start("direct", `${first},${third},${second}`);
  await Promise.all([runCommands(relayed, "join"), runCommands(direct, "join")]);
  const texts: string[] = [];
  const exchange = async (text: string) => {
    await runCommands(relayed, `msend ${text}`);
    await Promise.all([got(relayed, text), got(direct, text)]);
    texts.push(text);
  };
  await exchange("x".repeat(1_000_000));
  // A suspended leader keeps its connections open, and accepts new ones.
  group.coordinators[leader]!.kill("SIGSTOP");
  await exchange("suspended");
  await group.kill(leader);
  await group.kill((leader + 2) % 3);
  await exchange("killed");
  for (const id of ["relayed", "direct"]) assert.deepEqual(group.texts(id), texts);
});

ioTest("a full group of outbound members leaves room for requests", async () => {
  await using group = await PersistentGroup.startWithProcess();
  using connections = new DisposableStack();
  const connect = async (id: string) => {
    const member = await new OutboundMember(id, group.address, ownAuthenticator()).register();
    const link = connections.use(await member.connect());
    const heartbeat = setInterval(() => link.send({ type: "logged", seq: 0 }), 1000);
    connections.defer(() => clearInterval(heartbeat));
    return link;
  };
  const keepConnection = async () => {
    const options = { ...ownSecret(), timeoutMs: BOUND_MS };
    const connection = connections.use(await connectTcp("coordinator", group.address, options));
    void connection.send({ type: "msend", request: "r", id: "nobody", payload: new Uint8Array() });
    assert.notEqual(await connection.receive(), undefined);
  };
  const links: TcpConnection[] = [];
  // On a busy machine, a larger burst would keep its last members from answering `open` in time.
  for (let first = 1; first < MAX_MEMBERS; first += 9) {
    links.push(...await Promise.all(Array.from({ length: 9 }, (_, i) => connect(`m${first + i}`))));
    // Each member keeps one for msend, and a third of them is in the middle of another request.
    await Promise.all(Array.from({ length: 12 }, keepConnection));
  }
  await runCommands(group.start("last", "--no-listen"), "join", "msend hello");
  for (const link of links) assert.deepEqual(await delivered(link), ["hello"]);
  const { members } = await group.status();
  assert.equal(members.filter(({ connected }) => connected).length, MAX_MEMBERS);
});
