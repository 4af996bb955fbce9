import assert from "node:assert/strict";
import { jetstreamManager, type StreamConfig } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { type Address, formatAddress } from "../../../src/base/address.ts";
import { JetStream } from "../../../src/coordinator/host/replication/jet_stream.ts";
import {
  emptyEntry,
  INITIAL_POSITION,
} from "../../../src/persistent/protocol/replication/entries.ts";
import { StreamFailure } from "../../../src/persistent/protocol/replication/tasks.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { runCommands } from "../../persistent/cli/persistent_group.ts";
import {
  CAN_SYNC,
  NATS_SERVER,
  NatsCluster,
  OLD_SERVER,
  WITHOUT_SYNC,
} from "../../persistent/nats_cluster.ts";
import { inTime, poll } from "../../waiter.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

const WITH_SERVER = { ignore: NATS_SERVER === null };

/** An operator's connection. */
async function administer({ addresses }: NatsCluster, login = {}) {
  const connection = await connect({ servers: addresses.map(formatAddress), ...login });
  const { streams } = await jetstreamManager(connection);
  return {
    streams,
    edit: (name: string, changes: object) => streams.update(name, changes as StreamConfig),
    /** Each stream's name and time of creation. */
    list: async () =>
      (await streams.list().next()).map(({ config, created }) => [config.name, created]).sort(),
    [Symbol.asyncDispose]: () => connection.close(),
  };
}

async function open(servers: readonly Address[]) {
  const place = { servers, name: "mpcomm", isTls: false };
  const jetStream = await inTime(JetStream.connect(place), "connection to NATS");
  const close = () => inTime(jetStream.close(), "end of the connection to NATS");
  return Object.assign(jetStream, { [Symbol.asyncDispose]: close });
}

function append(jetStream: JetStream, index: number): Promise<unknown> {
  const entry = emptyEntry({ ...INITIAL_POSITION, index: index - 1 }, "term", 5);
  return jetStream.perform({ type: "append", entry });
}

function words(store: readonly string[], ...more: string[]): string[] {
  const listen = more.includes("--listen") ? [] : ["--listen", "127.0.0.1:0"];
  return ["coordinator", ...listen, "--td", "60", "--json", ...store, ...more];
}

/** Runs a coordinator until it leads; returns its stderr. */
async function leads(store: readonly string[], ...more: string[]): Promise<string> {
  await using coordinator = startHere(words(store, ...more));
  await coordinator.event("role", ({ role }) => role === "leader");
  return coordinator.stderr;
}

async function isRefused(args: readonly string[], reason: RegExp, code = 2): Promise<void> {
  await using coordinator = startHere(args);
  const ending = await coordinator.end();
  assert.match(ending.stderr, reason);
  assert.equal(ending.code, code);
}

ioTest(
  "a store with an unsafe setting can be copied and replaced, not served",
  WITH_SERVER,
  async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    await using operator = await administer(cluster);
    await leads(cluster.words());
    await operator.edit("mpcomm", { deny_purge: true });
    await isRefused(words(cluster.words()), /the stream mpcomm has deny_purge true, /);
    const copy = `${cluster.storeOf(0)}/copy.db`;
    const { code } = await runHere([
      "coordinator",
      "migrate",
      "--from",
      cluster.url(),
      "--to",
      copy,
    ]);
    assert.equal(code, 0);
    await leads(cluster.words(), "--fresh");
  },
);

ioTest("no write is confirmed after an unsafe change", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  await using operator = await administer(cluster);
  await using jetStream = await open(cluster.addresses);
  await jetStream.admin.create();
  for (const [i, stream] of ["mpcomm", "KV_mpcomm"].entries()) {
    await operator.edit(stream, { max_msg_size: 65536 });
    assert.match(`${await append(jetStream, i + 1)}`, /has max_msg_size 65536/);
    await operator.edit(stream, { max_msg_size: -1 });
    while (await append(jetStream, i + 1) instanceof StreamFailure) await jetStream.describe();
  }
  assert.equal((await jetStream.describe())!.state.last_seq, 2);
});

ioTest(
  "a coordinator pauses while a setting is unsafe, also without advisories",
  WITH_SERVER,
  async () => {
    const limited =
      '{ user: ada, password: p, permissions: { subscribe: ["mpcomm.>", "_INBOX.>"] } }';
    const more = `authorization { users: [${limited}, { user: root, password: p }] }`;
    await using cluster = await NatsCluster.start({ size: 1, more });
    await using operator = await administer(cluster, { user: "root", pass: "p" });
    const store = cluster.url().replace("//", "//ada:p@");
    await using group = new ReplicatedGroup([
      "--store",
      store,
      "--monitor",
      `127.0.0.1:${freePort()}`,
      ...WITHOUT_SYNC,
    ], 1);
    const coordinator = await group.startCoordinator(0);
    const [ben] = await group.startAll("ben");
    await operator.edit("mpcomm", { max_age: 3600e9 });
    await coordinator.complaint(/can't be stored at the moment: .* has max_age .*: set it to 0/);
    const sent = runCommands(ben!, "msend hello");
    const status = await runHere(["coordinator", "status", "--coordinator", group.place]);
    assert.match(status.stderr, /has max_age/);
    assert.equal(ben!.events("ok").length, 1, "only register is answered");
    await operator.edit("mpcomm", { max_age: 0 });
    await sent;
    await coordinator.event("store", ({ works }) => works === true);
  },
);

ioTest("a start warns if the store couldn't recover from being full", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start();
  await using operator = await administer(cluster);
  const monitor = `127.0.0.1:${freePort()}`;
  const unmonitored = ["--store", cluster.url(), "--monitor", monitor, ...WITHOUT_SYNC];
  assert.doesNotMatch(await leads(cluster.words()), /the group (?:may )?stop/);
  assert.match(await leads(unmonitored), /max_file_store: give them monitoring endpoints/);
  await operator.edit("mpcomm", { deny_delete: true, max_msgs: 100, max_bytes: 10_000_000 });
  const stderr = await leads(unmonitored);
  assert.match(stderr, /has deny_delete true, .* restore it with --fresh/);
  assert.match(stderr, /has max_msgs 100, .* 128 or more/);
  assert.doesNotMatch(stderr, /max_file_store/);
});

ioTest("an old server drops no entry at max_bytes", { ignore: !OLD_SERVER }, async () => {
  await using cluster = await NatsCluster.start({ size: 1, syncs: false, ...OLD_SERVER });
  await using operator = await administer(cluster);
  await using jetStream = await open(cluster.addresses);
  await jetStream.admin.create();
  await append(jetStream, 1);
  const { bytes } = (await jetStream.describe())!.state;
  await operator.edit("mpcomm", { max_bytes: 2 * bytes - 1 });
  await jetStream.describe();
  assert.match(`${await append(jetStream, 2)}`, /full/);
  assert.equal((await jetStream.describe())!.state.first_seq, 1);
});

ioTest("a group never takes or deletes the streams of another", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  await using operator = await administer(cluster);
  for (const name of ["shop", "KV_bank"]) await leads(cluster.words(name));
  const before = await operator.list();
  for (const more of [[], ["--fresh"]]) {
    await isRefused(words(cluster.words("KV_shop"), ...more), /the bucket of the group shop/);
    await isRefused(words(cluster.words("bank"), ...more), /the stream of the group KV_bank/);
    await isRefused(words(cluster.words("Shop"), ...more), /differs only in case/);
  }
  assert.deepEqual(await operator.list(), before);
  await operator.streams.add({ name: "SHOP", subjects: ["other"] });
  for (const name of ["shop", "KV_bank"]) await leads(cluster.words(name), "--fresh");
});

ioTest("a start that fails neither deletes nor creates a stream", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1, syncs: false });
  await using operator = await administer(cluster);
  await leads(cluster.words("old"));
  const before = await operator.list();
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const address = `127.0.0.1:${taken.addr.port}`;
  for (const store of [[...cluster.words("old"), "--fresh"], cluster.words("new")]) {
    await isRefused(words(store, "--listen", address), /in use/, 1);
    await isRefused(words(store, "--metrics", address), /in use/, 1);
    await isRefused(
      words(store.filter((word) => !WITHOUT_SYNC.includes(word))),
      /a power cut may lose/,
    );
    await isRefused(words(store, "--secret-file", "/no/such.key"), /no such file/);
  }
  assert.deepEqual(await operator.list(), before);
});

ioTest("a login that lacks a permission changes no stream", WITH_SERVER, async () => {
  const denials = [
    ["publish", "mpcomm.*.entries"],
    ["publish", "$KV.>"],
    ["publish", "$JS.API.STREAM.CREATE.>"],
    ["publish", "$JS.API.STREAM.DELETE.old"],
    ["subscribe", "mpcomm.>"],
  ] as const;
  const users = denials.map(([operation, subject], i) =>
    `{ user: u${i}, password: p, permissions: { ${operation}: { deny: "${subject}" } } }`
  );
  const more = `authorization { users: [${users}, { user: root, password: p }] }`;
  await using cluster = await NatsCluster.start({ size: 1, syncs: false, more });
  await using operator = await administer(cluster, { user: "root", pass: "p" });
  const as = (user: string, name: string) =>
    cluster.words(name).map((word) => word.replace("//", `//${user}:p@`));
  await leads(as("root", "old"));
  const backup = `${cluster.storeOf(0)}/backup.db`;
  const storeOf = (user: string) => as(user, "old").slice(0, 2);
  assert.equal((await runHere(["coordinator", "backup", backup, ...storeOf("root")])).code, 0);
  const before = await operator.list();
  for (const [i, [operation, subject]] of denials.entries()) {
    const commands = [words(as(`u${i}`, "old"), "--fresh")];
    if (!subject.includes("DELETE")) commands.push(words(as(`u${i}`, "new")));
    if (operation === "publish") {
      commands.push(["coordinator", "restore", backup, ...storeOf(`u${i}`), "--fresh"]);
    }
    for (const command of commands) {
      await isRefused(command, /lacks the permission/, 1);
      assert.deepEqual(await operator.list(), before, `${subject}: ${command}`);
    }
  }
});

ioTest("one unsuitable server of three doesn't stop a start", { ignore: !CAN_SYNC }, async () => {
  await using cluster = await NatsCluster.start();
  await leads(cluster.words());
  // A follower, so that the test waits for no election of the stream's leader.
  const { leader } = await (async () => {
    await using jetStream = await open(cluster.addresses);
    return (await jetStream.describe())!.cluster!;
  })();
  const odd = leader === "n1" ? 1 : 0;
  await using moving = await open([cluster.addresses[odd]!]);
  await cluster.killServer(odd);
  await cluster.startServer(odd, { more: "max_payload: 65536" });
  // It was given only that server, and finds the others.
  const name = `n${odd + 1}`;
  await poll(`server other than ${name}`, () => (moving.server?.server_name ?? name) !== name, 20);
  for (let i = 0; i < 12; i++) {
    await using jetStream = await open(cluster.addresses);
    assert.notEqual(jetStream.server!.server_name, `n${odd + 1}`);
  }
  await cluster.killServer(odd);
  await cluster.startServer(odd, { more: "jetstream: disabled" });
  for (let i = 0; i < 12; i++) await (await open(cluster.addresses))[Symbol.asyncDispose]();
  await leads(cluster.words());
  await leads(["--store", `nats://${formatAddress(cluster.addresses[odd]!)}`, ...WITHOUT_SYNC]);

  await using fresh = startHere(words(cluster.words("", "majority"), "--fresh"));
  await fresh.complaint(/nothing was deleted, because no stream can be created on 3 servers/);
  await fresh.stop();
  await using jetStream = await open(cluster.addresses);
  assert.ok((await jetStream.describe())!.state.last_seq > 0);
});

ioTest("a server that comes back with a small max_payload isn't used", WITH_SERVER, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  await using coordinator = startHere(words(cluster.words()));
  await coordinator.event("role");
  await cluster.killServer(0);
  await cluster.startServer(0, { more: "max_payload: 65536" });
  await coordinator.complaint(/can't be stored at the moment: the server's max_payload is 65536/);
  await cluster.killServer(0);
  await cluster.startServer(0);
  await coordinator.event("store", ({ works }) => works === true);
});
