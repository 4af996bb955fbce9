/** A store and a data directory return their free space. */

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { SqliteMessageLog } from "../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { DataDirectory } from "../../src/member/host/storage/data_directory.ts";
import { LogDatabase } from "../../src/member/host/storage/log_database.ts";
import { inspectDirectory } from "../../src/member/host/storage/offline_directory.ts";
import { vacuumPages } from "../../src/os/sqlite_vacuum.ts";
import { bytesOf, createDirectory, readLog, STATE } from "../member/host/storage/directories.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { poll } from "../waiter.ts";

const MIB = 2 ** 20;

function sizeWithWal(path: string): number {
  return Deno.statSync(path).size + Deno.statSync(`${path}-wal`).size;
}

function append(log: Pick<LogDatabase, "append" | "lastIndex">, mebibytes: number): void {
  for (let i = 0; i < mebibytes; i++) log.append(bytesOf(log.lastIndex + 1, MIB));
}

function prune(log: Pick<LogDatabase, "prune">, index: number): void {
  while (log.prune(index));
}

ioTest("a vacuum removes as many pages as it is asked to", () => {
  using db = new DatabaseSync(":memory:");
  db.exec("PRAGMA auto_vacuum = INCREMENTAL; CREATE TABLE t AS SELECT zeroblob(2e6); DROP TABLE t");
  const freePages = () => Number(db.prepare("PRAGMA freelist_count").get()!.freelist_count);
  const before = freePages();
  vacuumPages(db, 256);
  assert.equal(freePages(), before - 256);
});

ioTest("a store returns all of its free space once it is idle", () => {
  using folder = new TemporaryFolder();
  using log = SqliteMessageLog.open(`${folder}/store.db`);
  for (let seq = 1; seq <= 50; seq++) {
    log.append({ seq, at: seq, sender: "ada", payload: bytesOf(seq, 1e6) }, `ada ${seq}`);
    log.commit();
  }
  log.prune(20, 0);
  while (log.clean());
  assert.ok(Deno.statSync(`${folder}/store.db`).size > 45e6, "it was busy until now");
  for (let steps = 0; log.clean(); steps++) assert.ok(steps < 100);
  assert.ok(Deno.statSync(`${folder}/store.db`).size < 31e6);
  for (let seq = 21; seq <= 50; seq++) {
    assert.ok(bytesOf(seq, 1e6).equals(log.read(seq - 1, 1, Infinity)[0].payload));
  }
});

for (const age of ["a new", "an earlier release's"]) {
  ioTest(`${age} data directory shrinks while its member is idle`, async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/member.db`;
    const first = createDirectory(`${folder}`);
    append(first, 1);
    first.sync();
    await first.close();
    if (age !== "a new") {
      using db = new DatabaseSync(path);
      db.exec("PRAGMA auto_vacuum = NONE; VACUUM");
    }
    const directory = DataDirectory.open(`${folder}`);
    assert.equal(directory.isCopy, false);
    append(directory, 39);
    directory.sync();
    prune(directory, 38);
    directory.sync();
    await poll("the directory to shrink", () => sizeWithWal(path) < 10 * MIB);
    assert.deepEqual(readLog(directory), [bytesOf(39, MIB), bytesOf(40, MIB)]);
    await directory.close();
    assert.equal(inspectDirectory(`${folder}`).condition, "intact");
  });
}

ioTest("a busy member keeps the space that its log will need again, and no more", () => {
  using folder = new TemporaryFolder();
  using cleanup = new DisposableStack();
  const path = `${folder}/member.db`;
  const database = cleanup.adopt(new LogDatabase(path, "write"), (database) => database.close());
  const commit = () => database.commit();
  database.saveState({ state: STATE, fileIdentity: "" });
  append(database, 40);
  prune(database, 20);
  commit();
  assert.equal(database.shrink(() => assert.fail("it has shrunk")), false);

  append(database, 1);
  prune(database, 39);
  assert.equal(database.shrink(() => assert.fail("it has committed a caller's changes")), false);
  commit();
  while (database.shrink(commit));
  assert.ok(Deno.statSync(path).size < 7 * MIB);
  database.verify();
});
