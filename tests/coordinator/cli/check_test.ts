import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { type JetStreamManager, jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { refuses, runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { got, runCommands } from "../../persistent/cli/persistent_group.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { contentsOf, filesIn, makeStore } from "../host/repair/damaged_stores.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

const NEEDS_NATS = { ignore: NATS_SERVER === null };

/** Runs the command, which must end with this code. Returns its losses and its last event. */
async function check(code: number, ...words: string[]) {
  const ending = await runHere(["coordinator", "check", ...words, "--json"]);
  assert.equal(ending.code, code, ending.stderr);
  const lost = ending.events.filter(({ event }) => event === "lost")
    .map(({ event: _, ...loss }) => loss);
  return { lost, verdict: ending.events.at(-1)!, events: ending.events, text: ending.stderr };
}

function execute(path: string, sql: string): void {
  using db = new DatabaseSync(path);
  db.exec(sql);
}

/** Ada has the messages m1 to m6 and is online. Ben has been away since before the first one. */
async function withBacklog(group: ReplicatedGroup) {
  await group.startCoordinator(0);
  const [ada, ben] = await group.startAll("ada", "ben");
  await runCommands(ben!, "disconnect");
  for (let seq = 1; seq <= 6; seq++) await runCommands(ada!, `msend m${seq}`);
  await got(ada!, "m6");
  await runCommands(ada!, "disconnect", "reconnect"); // Now its cursor is stored.
  return { ada: ada!, ben: ben! };
}

/** Starts a coordinator on the repaired store. Both members get a new message. */
async function goOn(group: ReplicatedGroup, members: Awaited<ReturnType<typeof withBacklog>>) {
  await group.startCoordinator(0);
  await runCommands(members.ben, "join", "msend new");
  await got(members.ada, "new");
  await got(members.ben, "new");
  assert.deepEqual(group.texts("ada"), ["m1", "m2", "m3", "m4", "m5", "m6", "new"]);
  return { texts: group.texts("ben").join(" "), log: Deno.readTextFileSync(group.logPath("ben")) };
}

for (
  const [what, sql, lost, texts, remark] of [
    [
      "messages",
      "DELETE FROM message_pages WHERE seq IN (1, 4)",
      [1, 4].map((seq) => ({ what: "messages", first: seq, last: seq, affected: ["ben"] })),
      "m2 m3 m5 m6 new",
      /# deleted.*# deleted/s,
    ],
    [
      "a member",
      "UPDATE members SET port = 9 WHERE id = 'ben'",
      [{ what: "members", ids: ["ben"], hasUnknown: false, affected: ["ben"] }],
      "m1 m2 m3 m4 m5 m6 new",
      /# restored/,
    ],
    [
      "its last message",
      "UPDATE message_pages SET at = 0 WHERE seq = 6",
      [
        { what: "messages", first: 6, last: 6, affected: ["ben"] },
        { what: "end", after: 6, upTo: 6, affected: ["ada", "ben"] },
      ],
      "m1 m2 m3 m4 m5 new",
      /# deleted/,
    ],
  ] as const
) {
  ioTest(`coordinator check: a group continues after its file has lost ${what}`, async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/group.db`;
    await using group = new ReplicatedGroup(["--store", path], 1);
    const members = await withBacklog(group);
    const { verdict } = await check(0, "--coordinator", group.place);
    assert.deepEqual([verdict.result, verdict.members, verdict.lastSeq], ["whole", 2, 6]);
    await refuses(["coordinator", "check", path, "--repair"], /another process is using/, 1);
    await group.kill(0);
    const files = filesIn(`${folder}`);
    await check(0, path, "--repair");
    assert.deepEqual(filesIn(`${folder}`), files);

    execute(path, sql);
    assert.deepEqual((await check(2, path)).lost, lost);
    assert.deepEqual((await check(3, "--store", path, "--repair")).lost, lost);
    assert.ok((await check(0, path)).events.some(({ event }) => event === "recorded"));
    const ben = await goOn(group, members);
    assert.equal(ben.texts, texts);
    assert.match(ben.log, remark);
    await check(0, path);
  });
}

ioTest(
  "coordinator check: a file that isn't a store is neither accepted nor repaired",
  async () => {
    using folder = new TemporaryFolder();
    Deno.writeTextFileSync(`${folder}/empty`, "");
    Deno.writeTextFileSync(`${folder}/text`, "Dear Ada,\n".repeat(2000));
    execute(
      `${folder}/other`,
      "CREATE TABLE cookies (name TEXT); INSERT INTO cookies VALUES ('a')",
    );
    makeStore(`${folder}/newer`);
    execute(`${folder}/newer`, "PRAGMA user_version = 9");
    const files = filesIn(`${folder}`);
    for (const more of [[], ["--repair"]]) {
      const words = (store: string) => ["coordinator", "check", store, ...more];
      await refuses(words(`${folder}/missing`), /missing: no such file/);
      await refuses(words(`${folder}`), /not a file/);
      await refuses(words(`${folder}/other`), /the database of another program/);
      await refuses(words(`${folder}/newer`), /another version/);
      await refuses(words(":memory:"), /in memory can't be checked/);
      for (const name of ["empty", "text"]) {
        assert.match(
          (await check(2, `${folder}/${name}`, ...more)).text,
          /nothing in it can be saved/,
        );
      }
    }
    assert.deepEqual(filesIn(`${folder}`), files);
  },
);

ioTest("coordinator check: a repaired backup is still a backup", async () => {
  using folder = new TemporaryFolder();
  const backup = `${folder}/backup.db`;
  makeStore(`${folder}/group.db`);
  await runHere(["coordinator", "backup", backup, "--store", `${folder}/group.db`]);
  await check(0, backup);
  // Only the checksum of the whole backup shows that.
  execute(backup, "DELETE FROM members WHERE id = 'ben'");
  assert.match((await check(2, backup)).text, /doesn't match its checksum/);
  const { lost } = await check(3, backup, "--repair");
  assert.deepEqual(lost.map(({ what }) => what), ["members"]);
  await check(0, backup);
  const restored = `${folder}/restored.db`;
  assert.equal((await runHere(["coordinator", "restore", backup, "--store", restored])).code, 0);
  assert.equal(contentsOf(restored).messages.length, 140);
});

/** Does what an operator can do with the `nats` tool. */
async function administer<T>(cluster: NatsCluster, act: (manager: JetStreamManager) => Promise<T>) {
  const connection = await connect({ servers: cluster.url() });
  try {
    return await act(await jetstreamManager(connection));
  } finally {
    await connection.close();
  }
}

/** The index of the entry that has this text. */
async function indexOf({ streams }: JetStreamManager, text: string): Promise<number> {
  for (let seq = 1;; seq++) {
    const { data } = (await streams.getMessage("mpcomm", { seq }))!;
    if (new TextDecoder().decode(data).includes(`\x02${text}`)) return seq;
  }
}

const STREAM_DAMAGE: Record<string, [(manager: JetStreamManager) => Promise<unknown>, string]> = {
  "an entry is deleted": [
    async (manager) => await manager.streams.deleteMessage("mpcomm", await indexOf(manager, "m3")),
    "m1 m2 m4 m5 m6 new",
  ],
  "the stream is trimmed": [
    async (manager) => await manager.streams.purge("mpcomm", { seq: await indexOf(manager, "m3") }),
    "m3 m4 m5 m6 new",
  ],
  "the stream is purged": [({ streams }) => streams.purge("mpcomm"), "new"],
  "the stream is deleted": [({ streams }) => streams.delete("mpcomm"), "new"],
  "the bucket is deleted": [({ streams }) => streams.delete("KV_mpcomm"), "m1 m2 m3 m4 m5 m6 new"],
};

for (const [what, [damage, texts]] of Object.entries(STREAM_DAMAGE)) {
  ioTest(`coordinator check: a group continues after ${what}`, NEEDS_NATS, async () => {
    await using cluster = await NatsCluster.start({ size: 1 });
    const url = cluster.url();
    await using group = new ReplicatedGroup(cluster.words(), 1);
    const members = await withBacklog(group);
    await check(0, url);
    await refuses(["coordinator", "check", url, "--repair"], /is using this store/, 1);
    await group.kill(0);
    const states = () =>
      administer(
        cluster,
        async ({ streams }) =>
          (await Array.fromAsync(streams.list())).map(({ state }) => JSON.stringify(state)).sort(),
      );
    const whole = await states();
    await check(0, url, "--repair");
    assert.deepEqual(await states(), whole);

    await administer(cluster, damage);
    const damaged = await states();
    const { lost } = await check(2, url);
    assert.deepEqual(await states(), damaged);
    const isLossy = !texts.startsWith("m1 m2 m3");
    assert.equal(lost.length > 0, isLossy);
    assert.deepEqual((await check(isLossy ? 3 : 0, url, "--repair")).lost, lost);
    await check(0, url);
    const ben = await goOn(group, members);
    assert.equal(ben.texts, texts);
    assert.equal(/# (deleted|restored)/.test(ben.log), isLossy);
    await check(0, url);
  });
}

ioTest("coordinator check: a missing stream, and unsafe settings", NEEDS_NATS, async () => {
  await using cluster = await NatsCluster.start({ size: 1 });
  const url = cluster.url();
  await refuses(["coordinator", "check", url, "--repair"], /there is no such store/);
  await using group = new ReplicatedGroup(cluster.words(), 1);
  await group.startCoordinator(0);
  await group.leader();
  await group.kill(0);
  await administer(cluster, ({ streams }) => streams.update("mpcomm", { max_age: 1e15 }));
  assert.match((await check(2, url)).text, /max_age/);
  await refuses(["coordinator", "check", url, "--repair"], /can't repair the store.*max_age/);
});
