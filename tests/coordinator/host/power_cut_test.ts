/** A coordinator's store, and each copy or repair of it that has succeeded, survives a power cut. */

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { writeStoreFile } from "../../../src/coordinator/host/copy/file_target.ts";
import { repairFile } from "../../../src/coordinator/host/repair/file_repair.ts";
import { WriterConnection } from "../../../src/coordinator/host/sqlite/sqlite_connection.ts";
import { NO_FORMAT } from "../../../src/coordinator/host/sqlite/sqlite_schema.ts";
import { PAGE_BYTES } from "../../../src/os/sqlite_wal.ts";
import { ioTest } from "../../permissions.ts";
import { powerCutTest } from "../../power_cut.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import {
  contentsOf,
  contentsWith,
  fileSource,
  memberAt,
  messageOf,
  sourceOf,
  UNWATCHED,
} from "./copy/stores.ts";

/** Where SQLite's header has `user_version`. */
const FORMAT_OFFSET = 60;

ioTest("SQLite is told to sync each commit and checkpoint of a store, also on macOS", () => {
  using folder = new TemporaryFolder();
  const connection = WriterConnection.open(`${folder}/group.db`, {}, (connection) => {
    connection.commitOpening();
    return connection;
  });
  const settings = ["synchronous", "fullfsync", "checkpoint_fullfsync"]
    .map((name) => connection.db.prepare(`PRAGMA ${name}`).get()![name]);
  connection.close();
  assert.deepEqual(settings, [2, 1, 1]); // FULL, ON and ON.
});

powerCutTest("a new or replaced copy of a store is durable when it ends", async (folder, disk) => {
  for (const isBackup of [false, true]) {
    const source = sourceOf(contentsWith(5));
    await writeStoreFile(`${folder}/copy.db`, source, { ...UNWATCHED, isBackup });
    disk.assertDurable();
    assert.deepEqual(await contentsOf(fileSource(`${folder}/copy.db`)), contentsWith(5));
  }
});

powerCutTest(
  "a copy is synced in steps, and gets its format last",
  async (folder, disk) => {
    const { state } = contentsWith(12);
    const messages = Array.from({ length: 12 }, (_, i) => messageOf(i + 1, 250_000));
    const members = [memberAt(0, "the-last-row")];
    const source = sourceOf({ state: { ...state, members }, messages, answers: [] });
    await writeStoreFile(`${folder}/copy.db`, source, UNWATCHED);
    assert.ok(disk.fileSyncs.every(({ newBytes }) => newBytes < 1.5 * 2 ** 20));
    const unfinished = disk.fileSyncs
      .findLast(({ contents }) => contents.readUInt32BE(FORMAT_OFFSET) === NO_FORMAT);
    assert.ok(unfinished?.contents.includes("the-last-row"));
  },
);

for (const hasLinks of [true, false]) {
  const how = hasLinks ? "linked" : "copied";
  powerCutTest(`a repair replaces a store only once it is ${how} durably`, async (folder, disk) => {
    const path = `${folder}/group.db`;
    await writeStoreFile(path, sourceOf(contentsWith(5)), UNWATCHED);
    const offset = (findRootPage(path, "message_pages") - 1) * PAGE_BYTES;
    Deno.writeFileSync(path, Deno.readFileSync(path).fill(0, offset, offset + PAGE_BYTES));
    disk.writeBack();
    using cleanup = new DisposableStack();
    const { linkSync } = Deno;
    cleanup.defer(() => void (Deno.linkSync = linkSync));
    if (!hasLinks) Deno.linkSync = () => assert.fail("this file system has no hard links");
    assert.equal((await repairFile(path, UNWATCHED)).result, "repaired");
    disk.assertDurable();
  });
}

function findRootPage(path: string, table: string): number {
  using db = new DatabaseSync(path);
  return Number(
    db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").get(table)!.rootpage,
  );
}
