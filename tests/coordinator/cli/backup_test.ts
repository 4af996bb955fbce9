import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { gunzipSync } from "node:zlib";
import { writeStoreFile } from "../../../src/coordinator/host/copy/file_target.ts";
import { ReplicatedStore } from "../../../src/coordinator/host/copy/stream_source.ts";
import { JetStream } from "../../../src/coordinator/host/replication/jet_stream.ts";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import type { Message } from "../../../src/persistent/protocol/messages.ts";
import { call } from "../../../src/persistent/protocol/replication/tasks.ts";
import { type Ending, runToEnd } from "../../cli/processes.ts";
import { refuses, runHere, startHere } from "../../cli/run_here.ts";
import { CAN_MOUNT, onTmpfs } from "../../cli/small_disk.ts";
import { ownAuthenticator } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { poll } from "../../waiter.ts";
import {
  contentsOf,
  contentsWith,
  fileSource,
  namesIn,
  sourceOf,
  UNWATCHED,
} from "../host/copy/stores.ts";
import { answersOf } from "../host/repair/damaged_stores.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

const NEEDS_NATS = { ignore: NATS_SERVER === null };

/** Runs `mpcomm coordinator ...`, which must succeed. Returns its event. */
async function succeeds(...words: string[]): Promise<Ending["events"][number]> {
  const { code, events, stderr } = await runHere(["coordinator", ...words, "--json"]);
  assert.deepEqual([code, events.length], [0, 1], stderr);
  return events[0]!;
}

function makeStore(path: string, messages: number, isBackup = false) {
  return writeStoreFile(path, sourceOf(contentsWith(messages)), { ...UNWATCHED, isBackup });
}

/** Every file of a folder, with its bytes. */
function filesIn(folder: unknown) {
  return namesIn(folder).map((name) => [name, Deno.readFileSync(`${folder}/${name}`)]);
}

for (const [from, to] of [["file", "file"], ["file", "nats"], ["nats", "file"], ["nats", "nats"]]) {
  ioTest(
    `a running group is backed up from ${from}, and restored to ${to}`,
    NEEDS_NATS,
    async () => {
      await using cluster = await NatsCluster.start({ size: 1 });
      using folder = new TemporaryFolder();
      const wordsOf = (kind?: string) =>
        kind === "nats" ? cluster.words() : ["--store", `${folder}/group.db`];
      const backup = `${folder}/backup.db`;
      await using group = new ReplicatedGroup(wordsOf(from), 1);
      await group.startCoordinator(0);
      const [ada, ben] = await group.startAll("ada", "ben");
      await runCommands(ben!, "disconnect");
      const send = (request: string) =>
        new CoordinatorClient(group.addresses, ownAuthenticator())
          .send({ type: "msend", request, id: "ada", payload: new TextEncoder().encode(request) });
      await send("saved");
      await succeeds("backup", backup, "--store", wordsOf(from)[1]!);
      const saved = await succeeds("backup", backup, "--coordinator", group.place);
      assert.deepEqual([saved.members, saved.messages, saved.lastSeq], [2, 1, 1]);
      await send("lost");
      await got(ada!, "lost");
      const over = (kind?: string) => ["restore", backup, "--store", wordsOf(kind)[1]!, "--fresh"];
      await refuses(["coordinator", ...over(from)], /--store: .* is using this store/, 1);

      await group.kill(0);
      const restored = await succeeds(...over(to));
      assert.equal(restored.lostUpTo, from === to ? 2 : 1);
      await group.startCoordinator(0, wordsOf(to));
      assert.deepEqual(await send("saved"), {
        type: "ok",
        request: "saved",
        seq: 1,
        store: restored.store,
      });
      await send("new");
      await runCommands(ben!, "reconnect");
      await Promise.all([got(ada!, "new"), got(ben!, "new")]);
      assert.deepEqual(group.texts("ada"), ["saved", "lost", "new"]);
      assert.deepEqual(group.texts("ben"), ["saved", "new"]);
      for (const id of ["ada", "ben"]) {
        assert.match(Deno.readTextFileSync(group.logPath(id)), /^# restored/m);
      }
    },
  );
}

ioTest("a backup keeps the gap of a trimmed stream, once it is recorded", NEEDS_NATS, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  using folder = new TemporaryFolder();
  await using group = new ReplicatedGroup(cluster.words(), 1);
  await group.startCoordinator(0);
  const [ada, ben] = await group.startAll("ada", "ben");
  await runCommands(ben!, "disconnect");
  await runCommands(ada!, "msend trimmed");
  const place = { servers: cluster.addresses, name: "mpcomm", isTls: false };
  const jetStream = await JetStream.connect(place);
  const store = new ReplicatedStore(jetStream);
  const { last } = await store.run(store.stream.bounds());
  await runCommands(ada!, "msend kept", "disconnect");
  await group.kill(0);
  await store.run(call("purge", { before: last + 1 }));
  await jetStream.close();
  const backup = ["coordinator", "backup", `${folder}/b.db`, "--store", cluster.url()];
  const refusal = await runHere(backup);
  assert.match(refusal.stderr, /messages 1 to 1 are missing; .*check --repair/);
  assert.deepEqual([refusal.code, namesIn(folder)], [2, []]);

  // A coordinator records the loss.
  await group.startCoordinator(0);
  await poll("successful backup", async () => (await runHere(backup)).code === 0, 200);
  await group.kill(0);
  const words = cluster.words("new");
  await succeeds("restore", `${folder}/b.db`, "--store", words[1]!);
  await group.startCoordinator(0, words);
  await runCommands(ben!, "reconnect");
  await got(ben!, "kept");
  assert.deepEqual(group.texts("ben"), ["kept"]);
  assert.match(Deno.readTextFileSync(group.logPath("ben")), /^# deleted/m);
});

ioTest("every way to restore a backup is recorded, under a new store name", async () => {
  using folder = new TemporaryFolder();
  const [backup, restored, migrated, copied] = ["b", "r", "m", "c"].map((one) =>
    `${folder}/${one}`
  );
  await makeStore(backup!, 10, true);
  const before = Deno.readFileSync(backup!);
  await succeeds("restore", backup!, "--store", restored!);
  await succeeds("migrate", "--from", backup!, "--to", migrated!);
  assert.deepEqual(Deno.readFileSync(backup!), before);
  Deno.copyFileSync(backup!, copied!);
  const names = new Set(["original"]);
  for (const path of [restored!, migrated!, copied!, backup!]) {
    const words = ["coordinator", "--listen", "127.0.0.1:0", "--td", "60", "--store", path];
    await using coordinator = startHere([...words, "--json"]);
    await coordinator.event("listening");
    await coordinator.stop();
    const { state: { store, history } } = await contentsOf(fileSource(path));
    assert.deepEqual(history.restores.map(({ store, after }) => [store, after]), [[
      "original",
      10,
    ]]);
    names.add(store);
  }
  assert.equal(names.size, 5);
});

ioTest("a migration over a later state of the same store is a restore", async () => {
  using folder = new TemporaryFolder();
  await makeStore(`${folder}/old.db`, 10);
  await makeStore(`${folder}/new.db`, 25);
  const words = ["--from", `${folder}/old.db`, "--to", `${folder}/new.db`, "--fresh"];
  assert.equal((await succeeds("migrate", ...words)).lostUpTo, 25);
});

/** Returns what a coordinator finds in a store. */
function loadedFrom(path: string) {
  using log = SqliteMessageLog.open(path);
  const messages: Message[] = [];
  for (let page; (page = log.read(messages.at(-1)?.seq ?? 0, 999, 1e6)).length > 0;) {
    messages.push(...page);
  }
  return { messages, answers: answersOf(path), members: [...log.members()] };
}

for (
  const fixture of [
    ["../host/sqlite/store_of_format_1.db"],
    ...["b6ae84b", "9f4620cf"].map((commit) =>
      ["group.db", "group.db-wal"].map((name) => `../../released/persistent/${commit}/${name}`)
    ),
  ]
) {
  ioTest(`a released store is backed up completely and left unchanged: ${fixture[0]}`, async () => {
    using stores = new TemporaryFolder();
    using folder = new TemporaryFolder();
    for (const [i, name] of fixture.entries()) {
      const bytes = gunzipSync(Deno.readFileSync(new URL(`${name}.gz`, import.meta.url)));
      Deno.writeFileSync(`${stores}/s.db${i === 0 ? "" : "-wal"}`, bytes);
    }
    const before = filesIn(stores);
    await succeeds("backup", `${folder}/b.db`, "--store", `${stores}/s.db`);
    // SQLite reads the write-ahead log of a crashed store through an index, which holds no data.
    const after = filesIn(stores).filter(([name]) => fixture.length === 1 || name !== "s.db-shm");
    assert.deepEqual(after, before);
    assert.equal(Deno.statSync(`${folder}/b.db`).mode! & 0o077, 0);
    await succeeds("restore", `${folder}/b.db`, "--store", `${folder}/r.db`);
    const original = loadedFrom(`${stores}/s.db`);
    assert.ok(original.messages.length > 0 && original.answers.length > 0);
    assert.deepEqual(loadedFrom(`${folder}/r.db`), original);
  });
}

ioTest("a backup that is copied over a crashed store doesn't get its write-ahead log", async () => {
  await using group = await PersistentGroup.startWithProcess();
  const backup = `${group.folder}/b.db`;
  const store = `${group.folder}/messages.db`;
  const [ada] = await group.startAll("ada");
  await runCommands(ada!, "msend saved");
  await succeeds("backup", backup, "--store", store);
  await runCommands(ada!, "msend lost", "disconnect");
  await group.killCoordinator();
  Deno.writeFileSync(store, Deno.readFileSync(backup));
  await group.restartCoordinator();
  assert.equal((await group.coordinator.event("restored")).after, 1);
  assert.equal((await group.status()).lastSeq, 1);
});

ioTest("a backup or a restore that is refused changes nothing", async () => {
  using folder = new TemporaryFolder();
  await makeStore(`${folder}/store.db`, 20);
  await makeStore(`${folder}/other.db`, 3);
  await makeStore(`${folder}/backup.db`, 10, true);
  const bytes = Deno.readFileSync(`${folder}/backup.db`);
  const payload = bytes.findIndex((_, i) => bytes.subarray(i, i + 20).every((byte) => byte === 7));
  Deno.writeFileSync(`${folder}/flipped.db`, bytes.with(payload + 5, 6));
  Deno.writeFileSync(`${folder}/cut.db`, bytes.subarray(0, -4096));
  Deno.writeFileSync(`${folder}/rowless.db`, bytes);
  {
    using db = new DatabaseSync(`${folder}/rowless.db`);
    db.exec("DELETE FROM members");
  }
  Deno.writeFileSync(`${folder}/empty.db`, new Uint8Array());
  Deno.writeTextFileSync(`${folder}/notes.txt`, "notes");
  Deno.symlinkSync("store.db", `${folder}/link.db`);
  const before = filesIn(folder);
  const rows: readonly (readonly [string, RegExp])[] = [
    ["backup @/b.db --store @/none.db", /--store: .*none\.db: no such store/],
    ["backup @/b.db --store @/notes.txt", /not a coordinator's store/],
    ["backup @/b.db --store :memory:", /in memory can't be copied/],
    ["backup @/b.db --store @/store.db --coordinator 127.0.0.1:1", /can't be used with --store/],
    ["backup @/none/b.db --store @/store.db", /none\/b\.db: no such file or folder/],
    ["backup @/notes.txt/b.db --store @/store.db", /b\.db: not a folder/],
    ["backup @ --store @/store.db --fresh", /not a file/],
    ["backup nats://127.0.0.1:1 --store @/store.db", /a backup is a file/],
    ["backup @/notes.txt --store @/store.db", /isn't a backup; --fresh replaces it/],
    ["backup @/other.db --store @/store.db", /isn't a backup; --fresh replaces it/],
    ["backup @/store.db --store @/store.db --fresh", /is part of the store/],
    ["backup @/link.db --store @/store.db --fresh", /is part of the store/],
    ["backup @/store.db-wal --store @/store.db --fresh", /is part of the store/],
    ["backup @/backup.db --store @/flipped.db", /damaged/],
    ["restore @/backup.db --store @/store.db", /a store already exists at .*; --fresh replaces it/],
    ["restore @/backup.db --store @/notes.txt --fresh", /not a coordinator's store/],
    ["restore @/backup.db --store @/backup.db --fresh", /is part of the store/],
    ["restore @/backup.db --store :memory:", /in memory/],
    ["restore @/none.db --store @/store.db --fresh", /none\.db: no such store/],
    ["restore @/empty.db --store @/store.db --fresh", /empty\.db: /],
    ["restore @/cut.db --store @/store.db --fresh", /cut\.db: .*damaged/],
    ["restore @/rowless.db --store @/store.db --fresh", /rowless\.db: .*its checksum/],
    ["restore @/flipped.db --store @/store.db --fresh", /flipped\.db: .*damaged/],
    ["migrate --from @/flipped.db --to @/store.db --fresh", /flipped\.db: .*damaged/],
    ["--listen 127.0.0.1:0 --td 1 --store @/flipped.db", /flipped\.db: .*damaged/],
  ];
  for (const [line, complaint] of rows) {
    await refuses(["coordinator", ...line.replaceAll("@", `${folder}`).split(" ")], complaint);
    assert.deepEqual(filesIn(folder), before, line);
  }
  await succeeds("backup", `${folder}/notes.txt`, "--store", `${folder}/store.db`, "--fresh");
});

ioTest("a restore replaces a damaged store, and keeps its permissions", async () => {
  using folder = new TemporaryFolder();
  const store = `${folder}/store.db`;
  await makeStore(`${folder}/backup.db`, 10, true);
  await makeStore(store, 2000);
  Deno.writeFileSync(store, Deno.readFileSync(store).fill(0xff, 100));
  Deno.writeTextFileSync(`${store}-wal`, "stale");
  Deno.chmodSync(store, 0o640);
  await succeeds("restore", `${folder}/backup.db`, "--store", store, "--fresh");
  assert.deepEqual(namesIn(folder), ["backup.db", "store.db"]);
  assert.equal(Deno.statSync(store).mode! & 0o777, 0o640);
  assert.deepEqual((await contentsOf(fileSource(store))).messages, contentsWith(10).messages);
});

ioTest("--coordinator needs the secret, and the same store that the coordinator uses", async () => {
  await using group = await PersistentGroup.startClosed();
  const backup = `${group.folder}/b.db`;
  const store = `${group.folder}/messages.db`;
  const words = ["backup", backup, "--coordinator", group.place];
  const key = ["--secret-file", group.secretFile!];
  assert.notEqual((await runHere(["coordinator", ...words])).code, 0);
  assert.equal((await succeeds(...words, ...key)).from, store);
  await refuses(["coordinator", "backup", store, "--store", backup, "--fresh"], /is using this/, 1);
  for (const name of namesIn(group.folder).filter((name) => name.startsWith("messages.db"))) {
    Deno.renameSync(`${group.folder}/${name}`, `${group.folder}/moved-${name}`);
  }
  await refuses(["coordinator", ...words, ...key], /can't be read from here .*no such store/);
  await makeStore(store, 3);
  await refuses(["coordinator", ...words, ...key], /isn't the coordinator's store/);
});

ioTest("--coordinator refuses a store in memory", async () => {
  const words = ["--listen", "127.0.0.1:0", "--td", "1", "--store", ":memory:", "--json"];
  await using coordinator = startHere(["coordinator", ...words]);
  const { address } = await coordinator.event("listening");
  await refuses(["coordinator", "backup", "b.db", "--coordinator", `${address}`], /in memory/);
});

ioTest("a backup to a full disk fails, and leaves nothing", { ignore: !CAN_MOUNT }, async () => {
  using folder = new TemporaryFolder();
  const small = `${folder}/small`;
  Deno.mkdirSync(small);
  await makeStore(`${folder}/store.db`, 20_000);
  const thenList = ["sh", "-c", '"$@"; code=$?; ls -A "$0"; exit $code', small];
  const { code, stdout, stderr } = await runToEnd(
    ["coordinator", "backup", `${small}/b.db`, "--store", `${folder}/store.db`],
    { prefix: [...onTmpfs(small, "size=256k"), ...thenList] },
  );
  assert.match(stderr, /b\.db: the disk is full\n$/);
  assert.deepEqual([code, stdout], [1, ""]);
});
