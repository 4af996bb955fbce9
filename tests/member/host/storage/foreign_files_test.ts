/** A member deletes or overwrites only files that it has created. */

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { setImmediate } from "node:timers/promises";
import { openStreams } from "../../../../src/member/host/program_streams.ts";
import { DataDirectory } from "../../../../src/member/host/storage/data_directory.ts";
import { ioTest } from "../../../permissions.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { poll } from "../../../waiter.ts";
import { bytesOf, createDirectory, readFiles, saveSnapshot } from "./directories.ts";

const SIMILAR_NAMES = [
  "snapshot-2024-01-01",
  "snapshot-1",
  "snapshot-1-20240101",
  "snapshot.new",
  "download-1",
  "download-1-20240101",
  "deleted-abc",
  "lost+found",
  "commit-2",
  "commit-02",
  "commit-3",
];

const NEEDED_NAMES = ["member.db", "member.db-wal", "member.db-journal", "member.commits"];

const CREATORS = {
  "file": (path: string) => Deno.writeTextFileSync(path, "mine"),
  "empty file": (path: string) => Deno.writeTextFileSync(path, ""),
  "folder": (path: string) => Deno.mkdirSync(`${path}/mine`, { recursive: true }),
  "symbolic link": (path: string) => Deno.symlinkSync("elsewhere", path),
};

function describe(path: string) {
  const { ino, size, mtime } = Deno.lstatSync(path);
  return { path, ino, size, mtime };
}

function namesIn(path: string): string[] {
  return [...Deno.readDirSync(path)].map(({ name }) => name);
}

async function takeSnapshot(directory: DataDirectory) {
  directory.append(bytesOf(0, 10));
  const snapshot = await saveSnapshot(directory, bytesOf(directory.lastIndex, 100));
  directory.resumeDownload(snapshot);
  return snapshot;
}

for (const [kind, create] of Object.entries(CREATORS)) {
  const test = kind === "symbolic link" ? testWith("POSIX files") : ioTest;

  test(`a user's ${kind} with a name like the member's stays`, async () => {
    for (const isInUse of [false, true]) {
      using folder = new TemporaryFolder();
      const running = isInUse ? createDirectory(`${folder}`) : null;
      const paths = SIMILAR_NAMES.map((name) => `${folder}/${name}`);
      for (const path of paths) create(path);
      const before = paths.map(describe);
      const first = running ?? createDirectory(`${folder}`);
      await takeSnapshot(first);
      await takeSnapshot(first);
      await first.close();
      const second = DataDirectory.open(`${folder}`);
      second.keepSnapshots([await takeSnapshot(second)]);
      await second.close();

      assert.equal(second.isCopy, false);
      assert.deepEqual(paths.map(describe), before);
      const own = namesIn(`${folder}`).filter((name) => !SIMILAR_NAMES.includes(name));
      assert.match(own.sort().join(), /^commit-4,member.commits,member.db,snapshot-3-\w+$/);
    }
  });

  if (kind === "empty file") continue; // A crash leaves those too.

  test(`a user's ${kind} with a name that the member needs is refused`, () => {
    for (const name of NEEDED_NAMES) {
      using folder = new TemporaryFolder();
      create(`${folder}/${name}`);
      const before = describe(`${folder}/${name}`);
      assert.throws(() => DataDirectory.open(`${folder}`), new RegExp(`${name} .*wasn't created`));
      assert.deepEqual(namesIn(`${folder}`).map((each) => describe(`${folder}/${each}`)), [before]);
    }
  });
}

ioTest("a user's file in place of one of a stopped member is refused", async () => {
  for (const name of NEEDED_NAMES) {
    using folder = new TemporaryFolder();
    await createDirectory(`${folder}`).close();
    Deno.writeTextFileSync(`${folder}/${name}`, "a few of my notes");
    const before = readFiles(`${folder}`);
    assert.throws(() => DataDirectory.open(`${folder}`), new RegExp(`${name} .*wasn't created`));
    assert.deepEqual(readFiles(`${folder}`), before);
  }
});

ioTest("another program's database is refused", () => {
  using folder = new TemporaryFolder();
  const database = new DatabaseSync(`${folder}/member.db`);
  database.exec("CREATE TABLE members (name)");
  database.close();
  const before = readFiles(`${folder}`);
  assert.throws(() => DataDirectory.open(`${folder}`), /member.db isn't the database of a member/);
  assert.deepEqual(readFiles(`${folder}`), before);
});

ioTest("the empty sentinel of an earlier release is taken over", async () => {
  using folder = new TemporaryFolder();
  await createDirectory(`${folder}`).close();
  const before = readFiles(`${folder}`).get("commit-1");
  Deno.truncateSync(`${folder}/commit-1`);
  const directory = DataDirectory.open(`${folder}`);
  await directory.close();
  assert.equal(directory.isCopy, false);
  assert.deepEqual(readFiles(`${folder}`).get("commit-1"), before);
});

testWith("Unix sockets")("a file that has replaced the member's socket stays", async () => {
  using folder = new TemporaryFolder();
  const stop = new AbortController();
  const streams = openStreams(`${folder}/s`, stop.signal);
  await poll("file", () => namesIn(`${folder}`).length > 0);
  Deno.removeSync(`${folder}/s`);
  Deno.writeTextFileSync(`${folder}/s`, "mine");
  stop.abort();
  await streams;
  await setImmediate();
  assert.deepEqual(namesIn(`${folder}`), ["s"]);
});
