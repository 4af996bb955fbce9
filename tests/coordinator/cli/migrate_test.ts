import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { gunzipSync } from "node:zlib";
import { writeReplicatedStore } from "../../../src/coordinator/host/copy/stream_target.ts";
import { JetStream } from "../../../src/coordinator/host/replication/jet_stream.ts";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import {
  isOutcomeUnknown,
  MAX_PAYLOAD_BYTES,
  type Message,
} from "../../../src/persistent/protocol/messages.ts";
import { runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ownAuthenticator } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, runCommands } from "../../persistent/cli/persistent_group.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { fileSource } from "../host/copy/stores.ts";
import { answersOf } from "../host/repair/damaged_stores.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

function withServer(name: string, test: (cluster: NatsCluster, folder: string) => Promise<void>) {
  ioTest(`coordinator migrate: ${name}`, { ignore: NATS_SERVER === null }, async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    using folder = new TemporaryFolder();
    await test(cluster, `${folder}`);
  });
}

function migrate(from: string, to: string, ...more: string[]) {
  return runToEnd(["coordinator", "migrate", "--from", from, "--to", to, "--json", ...more]);
}

/** A store with every kind of data. */
function makeStore(path: string, messages: number): void {
  using log = SqliteMessageLog.open(path);
  for (let seq = 1; seq <= messages; seq++) {
    const payload = new Uint8Array(seq % 4000 === 0 ? MAX_PAYLOAD_BYTES : seq % 50).fill(seq);
    log.append({ seq, at: 1000 + (seq >> 2), sender: `é${seq % 3}`, payload }, `é ${seq}`);
    if (seq % 100 === 0) log.commit();
  }
  const address = { host: "::1", port: 4000 };
  const queued = { request: "q", seq: 3 };
  log.saveMember({ id: "a", address, state: "offline", session: "s", cursor: 0, offlineSince: 5 });
  log.saveMember(
    { id: "b", address, state: "online", session: "t", cursor: 0, offlineSince: null, queued },
  );
  log.cacheReply("a s", 0, 9000);
  log.commit();
  log.prune(300, 0);
  while (log.clean());
}

function contentsOf(path: string) {
  using log = SqliteMessageLog.open(path);
  const messages: Message[] = [];
  for (let page = log.read(0, 999, 1e6); page.length > 0;) {
    messages.push(...page);
    page = log.read(page.at(-1)!.seq, 999, 1e6);
  }
  const { store, lastSeq, lastAt } = log;
  return {
    store,
    lastSeq,
    lastAt,
    messages,
    members: [...log.members()],
    answers: answersOf(path),
  };
}

withServer("there and back again, nothing has changed", async (cluster, folder) => {
  for (const count of [0, 10_000]) {
    const path = `${folder}/${count}.db`;
    const back = `${folder}/back.db`;
    const url = cluster.url();
    makeStore(path, count);
    const copied = { messages: Math.max(0, count - 300), members: 2, answers: count + 1 };
    for (const [from, to] of [[path, url], [url, back]] as const) {
      const { events, stderr } = await migrate(from, to, "--fresh");
      assert.deepEqual(events, [{ event: "ok", command: "migrate", from, to, ...copied }], stderr);
    }
    assert.deepEqual(contentsOf(back), contentsOf(path));
  }
});

withServer("a file of an earlier version stays as it is", async (cluster, folder) => {
  const path = `${folder}/old.db`;
  const packed = Deno.readFileSync(
    new URL("../host/sqlite/store_of_format_1.db.gz", import.meta.url),
  );
  Deno.writeFileSync(path, gunzipSync(packed));
  assert.equal((await migrate(path, cluster.url())).events[0]!.messages, 697);
  assert.equal((await migrate(cluster.url(), path)).code, 2);
  using db = new DatabaseSync(path);
  assert.equal(db.prepare("PRAGMA user_version").get()!.user_version, 1);
  assert.equal(db.prepare("SELECT count(*) AS n FROM messages").get()!.n, 697);
});

withServer("participants go on, and nothing is stored twice", async (cluster, folder) => {
  const file = ["--store", `${folder}/group.db`];
  await using group = new ReplicatedGroup(file, 1);
  await group.startCoordinator(0);
  const [ada, ben] = await group.startAll("ada", "ben");
  await runCommands(ben!, "disconnect");
  const texts = ["one", "two", "three"];
  const send = (request: string) =>
    new CoordinatorClient(group.addresses, ownAuthenticator())
      .send({ type: "msend", request, id: "ada", payload: new TextEncoder().encode(request) });
  const first = await send("one");
  for (const [i, [from, to]] of [[file, cluster.words()], [cluster.words(), file]].entries()) {
    const busy = await migrate(from![1]!, to![1]!, "--fresh");
    assert.equal(busy.code, 1);
    assert.match(busy.stderr, /--from: .* is using this store/);
    await group.kill(0);
    assert.equal((await migrate(from![1]!, to![1]!, "--fresh")).code, 0);
    await group.startCoordinator(0, to);
    assert.deepEqual(await send("one"), first);
    // A copy renumbers its answers, so it can't tell which ones it lacks.
    const retry = { type: "disconnect", request: "lost", id: "ben", since: 2 } as const;
    assert.ok(
      isOutcomeUnknown(
        await new CoordinatorClient(group.addresses, ownAuthenticator()).send(retry),
      ),
    );
    await send(texts[i + 1]!);
    await got(ada!, texts[i + 1]!);
  }
  await runCommands(ben!, "reconnect");
  await got(ben!, "three");
  assert.deepEqual(group.texts("ben"), texts);
  assert.deepEqual(group.log("ada"), group.log("ben"));
  assert.deepEqual([...ada!.events("warning"), ...ben!.events("warning")], []);
});

withServer(
  "a store is replaced only when asked, and nothing else ever",
  async (cluster, folder) => {
    const path = `${folder}/a.db`;
    const text = `${folder}/notes.txt`;
    const url = cluster.url();
    makeStore(path, 10);
    Deno.writeTextFileSync(text, "notes");
    const refused = async (pattern: RegExp, ...words: [string, string, ...string[]]) => {
      const { code, stderr } = await migrate(...words);
      assert.equal(code, 2, stderr);
      assert.match(stderr, pattern);
    };
    await refused(/--from: there is no store at nats:/, url, `${folder}/b.db`);
    await refused(/--from: .*none\.db: no such store/, `${folder}/none.db`, url);
    assert.equal((await migrate(path, url)).code, 0);
    await refused(/--to: a store already exists at nats:.*/, path, url);
    await refused(/--to: a store already exists at .*a\.db/, url, path);
    await refused(/--to: .*notes\.txt: not a coordinator's store/, url, text, "--fresh");
    assert.deepEqual([...Deno.readDirSync(folder)].map(({ name }) => name).sort(), [
      "a.db",
      "notes.txt",
    ]);
  },
);

withServer("half a copy serves nobody, and is made again", async (cluster, folder) => {
  const path = `${folder}/a.db`;
  makeStore(path, 10_000);
  const place = { servers: cluster.addresses, name: "mpcomm", isTls: false };
  const jetStream = await JetStream.connect(place);
  const stop = new AbortController();
  await assert.rejects(writeReplicatedStore(jetStream, fileSource(path), {
    signal: stop.signal,
    onProgress: (step) => step === "copied" && stop.abort(),
  }));
  await jetStream.close();
  await using group = new ReplicatedGroup(cluster.words(), 1);
  const coordinator = await group.startCoordinator(0);
  await coordinator.complaint(/a restore or a migration to it hasn't finished/);
  assert.deepEqual(coordinator.events("role"), []);
  await group.kill(0);
  assert.equal((await migrate(path, cluster.url())).code, 0);
  await group.startCoordinator(0);
  assert.equal((await group.status()).lastSeq, 10_000);
});

ioTest("coordinator migrate needs a file on one side", async () => {
  for (const [from, to] of [["nats://a", "nats://b"], [":memory:", "nats://b"]]) {
    const { code, stderr } = await runHere([
      "coordinator",
      "migrate",
      "--from",
      from!,
      "--to",
      to!,
    ]);
    assert.equal(code, 2);
    assert.match(stderr, /must be a file|in memory can't be copied/);
  }
});
