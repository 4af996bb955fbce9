import assert from "node:assert/strict";
import { cp } from "node:fs/promises";
import { formatAddress } from "../../../src/base/address.ts";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import { MAX_PAYLOAD_BYTES } from "../../../src/persistent/protocol/messages.ts";
import { runHere } from "../../cli/run_here.ts";
import { concurrentTests } from "../../concurrent_tests.ts";
import { effort } from "../../effort.ts";
import { ownAuthenticator, ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, runCommands } from "../../persistent/cli/persistent_group.ts";
import { CAN_SYNC, NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { ReplicatedGroup } from "./replicated_group.ts";
import { killReplicated } from "./replicated_kills.ts";

const step = concurrentTests(
  "several coordinators",
  3,
  (name, fn) => ioTest(name, { ignore: NATS_SERVER === null }, fn),
);

/** Runs a test with one server: what coordinators do among themselves needs no more. */
function withServer(name: string, test: (cluster: NatsCluster) => Promise<void>): void {
  step(name, async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    await test(cluster);
  });
}

function msend(request: string, id: string, text: string) {
  return { type: "msend", request, id, payload: new TextEncoder().encode(text) } as const;
}

withServer(
  "each takes requests, and another goes on when the leader is killed",
  async (cluster) => {
    await using group = await ReplicatedGroup.startOn(cluster);
    const [ada, ben] = await group.startAll("ada", "ben");
    await runCommands(ben!, "disconnect");
    const ask = (i: number, request: string) =>
      new CoordinatorClient(group.addresses[i]!, ownAuthenticator()).send(
        msend(request, "ada", request),
      );
    const answers = [await ask(0, "one"), await ask(1, "two"), await ask(2, "three")];
    for (let round = 0; round < 2; round++) await group.kill(await group.leader());
    const last = await group.leader();
    assert.deepEqual(await ask(last, "two"), answers[1], "a repeated request is done once");
    await runCommands(ada!, "msend four");
    await runCommands(ben!, "reconnect");
    await Promise.all([got(ada!, "four"), got(ben!, "four")]);
    assert.deepEqual(group.texts("ben"), ["one", "two", "three", "four"]);
    assert.deepEqual(group.log("ada"), group.log("ben"));
  },
);

withServer("a leader that was stopped answers nothing from what it knew", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 2);
  const old = await group.leader();
  const stopped = group.coordinators[old]!;
  stopped.kill("SIGSTOP");
  await group.coordinators[1 - old]!.event("role", ({ role }) => role === "leader");
  const [ada] = await group.startAll("ada");
  // It doesn't know Ada, and would refuse her.
  const answer = new CoordinatorClient(group.addresses[old]!, ownAuthenticator())
    .send(msend("r", "ada", "hello"), { timeoutMs: 300_000 });
  stopped.kill("SIGCONT");
  assert.equal((await answer).type, "ok");
  await got(ada!, "hello");
  await stopped.event("role", ({ leader }) => leader === formatAddress(group.addresses[1 - old]!));
});

withServer("the td rule holds for messages that only the stream has", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 1, 1);
  const [ada, ben] = await group.startAll("ada", "ben");
  await runCommands(ben!, "disconnect");
  let seq = 0;
  // For longer than td, in many entries.
  do await got(ada!, String((await runCommands(ada!, `msend ${++seq}`)).seq)); while (
    group.log("ada").at(-1)!.at - group.log("ada")[0]!.at < 1500
  );
  await group.kill(0);
  await (await group.startCoordinator(0)).event("role");
  const before = await runCommands(ada!, "msend before");
  const { after } = await runCommands(ben!, "reconnect");
  const end = await runCommands(ada!, "msend after");
  await Promise.all([got(ada!, "after"), got(ben!, "after")]);
  const log = group.log("ada");
  const timeOf = (seq: unknown) => log[Number(seq) - 1]!.at;
  assert.ok(timeOf(after) < timeOf(end.seq) - 1000, "nothing younger than td is left out");
  assert.ok(timeOf(Number(after) + 1) >= timeOf(before.seq) - 1000, "nothing older comes");
  assert.deepEqual(group.log("ben"), log.slice(Number(after)));
});

withServer("the largest messages go through a follower, and outlive all", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 2);
  const id = "€".repeat(64);
  const [member] = await group.startAll(id);
  await runCommands(member!, "disconnect");
  const [ada] = await group.startAll("ada");
  const follower = new CoordinatorClient(
    group.addresses[1 - await group.leader()]!,
    ownAuthenticator(),
  );
  const texts = ["a", "b", "c"].map((letter) => letter.repeat(MAX_PAYLOAD_BYTES));
  for (const text of texts) {
    assert.equal((await follower.send(msend("€".repeat(63) + text[0], "ada", text))).type, "ok");
  }
  await got(ada!, texts[2]!);
  await Promise.all([group.kill(0), group.kill(1)]);
  await group.startCoordinator(0);
  await runCommands(member!, "reconnect");
  await got(member!, texts[2]!);
  assert.ok(group.texts(id).every((text, i) => text === texts[i]));
});

withServer("a follower treats a client as the leader does", async (cluster) => {
  await using group = new ReplicatedGroup(cluster.words(crypto.randomUUID()), 2);
  group.makeOpen();
  for (const i of [0, 1]) await (await group.startCoordinator(i)).event("role");
  const address = group.addresses[1 - await group.leader()]!;
  // The client names no host, and half-closes after its request.
  using conn = await Deno.connect({ hostname: address.host, port: address.port });
  const register = { type: "register", request: "r", id: "a", address: { host: "::", port: 9 } };
  await conn.write(encodeFrame(register));
  await conn.closeWrite();
  const bytes = new Uint8Array(await new Response(conn.readable).arrayBuffer());
  assert.equal((decodeValue(bytes.subarray(4)) as { type: string }).type, "ok");
  assert.deepEqual((await group.status()).members[0]!.address, { host: "127.0.0.1", port: 9 });

  using connection = await connectTcp("coordinator", address);
  await connection.send({ type: "msend", request: "m", id: "a" });
  assert.match((await connection.receive() as { reason: string }).reason, /Field payload/);
  assert.equal(await connection.receive(), undefined);
});

withServer(
  "a coordinator without the leader's secret exits, so it never takes over",
  async (cluster) => {
    await using group = new ReplicatedGroup(cluster.words(crypto.randomUUID()), 2);
    await (await group.startCoordinator(0)).event("role");
    for (const useOtherSecret of [() => group.makeSecret(), () => group.makeOpen()]) {
      await useOtherSecret();
      const { code, stderr } = await (await group.startCoordinator(1)).end();
      assert.match(stderr, /warning: [^]*doesn't have this coordinator's secret/);
      assert.equal(code, 2);
    }
  },
);

withServer("a closed group is closed at each of them", async (cluster) => {
  await using group = new ReplicatedGroup(cluster.words(), 2);
  await group.makeSecret();
  await (await group.startCoordinator(1)).event("role");
  await (await group.startCoordinator(0)).event("role");
  const [ada] = await group.startAll("ada");
  await runCommands(ada!, "msend hello");
  await got(ada!, "hello");
  const outsider = await runHere(["coordinator", "status", "--coordinator", group.place]);
  assert.equal(outsider.code, 1);
});

withServer("without servers nothing is acknowledged, and status says why", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 2);
  const [ada] = await group.startProcesses("ada");
  const follower = 1 - await group.leader();
  const leader = group.coordinators[1 - follower]!;
  await leader.event("role", ({ role }) => role === "leader");
  const roles = leader.events("role").length;
  await cluster.killServer(0);
  const answer = new CoordinatorClient(group.addresses, ownAuthenticator())
    .send(msend("r", "ada", "hello"), { timeoutMs: 300_000 });
  await group.coordinators[follower]!.event("store", ({ works }) => works === false);
  await leader.count("role", roles + 1); // Until it resigns, it gives an answer of its own.
  const place = formatAddress(group.addresses[follower]!);
  const { code, stderr } = await runHere(["coordinator", "status", "--coordinator", place]);
  assert.equal(code, 1);
  assert.match(stderr, /No coordinator leads at the moment: the (servers|connection)/);
  assert.deepEqual(group.texts("ada"), []);
  await cluster.startServer(0);
  assert.equal((await answer).type, "ok");
  await got(ada!, "hello");
});

withServer("if the servers have lost messages, the group goes on and says so", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 1);
  const [ada] = await group.startAll("ada");
  const copy = `${group.folder}/copy`;
  const replaceServer = async (change: () => Promise<void>) => {
    await group.kill(0);
    await cluster.servers[0]!.stop();
    await change();
    await cluster.startServer(0);
    await (await group.startCoordinator(0)).event("role");
  };
  await replaceServer(() => cp(cluster.storeOf(0), copy, { recursive: true }));
  await runCommands(ada!, "msend lost");
  await got(ada!, "lost");
  await replaceServer(async () => {
    await Deno.remove(cluster.storeOf(0), { recursive: true });
    await cp(copy, cluster.storeOf(0), { recursive: true });
  });
  const { reason } = await group.coordinators[0]!.event(
    "warning",
    ({ reason }) => /has lost message 1/.test(String(reason)),
  );
  assert.match(String(reason), /an older copy, which is missing messages that ada has/);
  await ada!.complaint(/restored/);
  await runCommands(ada!, "msend later");
  await got(ada!, "later");
  assert.deepEqual(group.texts("ada"), ["lost", "later"]);
});

withServer("only the leader has metrics of the group", async (cluster) => {
  await using group = new ReplicatedGroup([...cluster.words(), "--metrics", "127.0.0.1:0"], 2);
  for (const i of [0, 1]) {
    const coordinator = await group.startCoordinator(i);
    await coordinator.event("role");
    const text = await (await fetch(String((await coordinator.event("metrics")).url))).text();
    assert.match(text, new RegExp(`^mpcomm_coordinator_leading ${1 - i}$`, "m"));
    assert.equal(/^mpcomm_coordinator_stored_messages_total /m.test(text), i === 0);
  }
});

withServer("a leader whose servers are silent says so when it is asked", async (cluster) => {
  await using group = await ReplicatedGroup.startOn(cluster, 1);
  cluster.servers[0]!.kill("SIGSTOP");
  using connection = await connectTcp("coordinator", group.addresses[0]!, ownSecret());
  await connection.send({ type: "status" });
  const { reason } = await connection.receive() as { reason: string };
  assert.match(reason, /^The leading coordinator waits for its store: /);
});

withServer("a follower doesn't pass requests on to itself", async (cluster) => {
  await using group = new ReplicatedGroup(cluster.words(), 2);
  const follower = formatAddress(group.addresses[1]!);
  await (await group.startCoordinator(0, [...cluster.words(), "--advertise", follower])).event(
    "role",
  );
  await (await group.startCoordinator(1)).event("role");
  const asking = runHere(["coordinator", "status", "--coordinator", follower]);
  await group.coordinators[1]!.complaint(/The leader's address leads to another coordinator/);
  assert.equal((await asking).code, 1);
});

withServer("a follower that can't reach the leader suggests --advertise", async (cluster) => {
  await using group = new ReplicatedGroup(cluster.words(), 3);
  const stale = ["--advertise", formatAddress(group.addresses[2]!)];
  await (await group.startCoordinator(0, [...cluster.words(), ...stale])).event("role");
  await (await group.startCoordinator(1)).event("role");
  using connection = await connectTcp("coordinator", group.addresses[1]!, ownSecret());
  await connection.send({ type: "status" });
  const { reason } = await connection.receive() as { reason: string };
  assert.match(reason, /^No leading coordinator at .* restart it with --advertise/);
});

withServer("--fresh empties a store, but not under another coordinator", async (cluster) => {
  const store = cluster.words();
  await using group = new ReplicatedGroup(store, 2);
  await group.startCoordinator(0);
  await runCommands((await group.startAll("ada"))[0]!, "disconnect");
  const refused = await runHere([
    "coordinator",
    "--listen",
    "127.0.0.1:0",
    "--td",
    "1",
    "--fresh",
    ...store,
  ]);
  assert.equal(refused.code, 2);
  assert.match(refused.stderr, /--fresh: the coordinator at 127\S+ is using this store/);
  await group.kill(0);
  await group.startCoordinator(0, [...store, "--fresh"]);
  assert.deepEqual((await group.status()).members, []);
});

ioTest(
  "several coordinators: kill -9 of them, of servers and of participants loses and doubles nothing",
  { ignore: !CAN_SYNC },
  async () => {
    const { acknowledged } = await killReplicated(effort(4), 1);
    assert.ok(acknowledged > 0);
  },
);
