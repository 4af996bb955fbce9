/** What a member's directory or a backup has acknowledged survives a power cut. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { BackupWriter } from "../../../../src/member/host/backup/backup_file.ts";
import { restoreBackup } from "../../../../src/member/host/backup/restore.ts";
import { DataDirectory } from "../../../../src/member/host/storage/data_directory.ts";
import {
  inspectDirectory,
  recoverDirectory,
} from "../../../../src/member/host/storage/offline_directory.ts";
import { DurableLog } from "../../../../src/member/protocol/durable/durable_log.ts";
import { ioTest } from "../../../permissions.ts";
import { type FileSync, type PowerCutModel, powerCutTest } from "../../../power_cut.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { bytesOf, createDirectory, readFiles, STATE, writeFiles } from "./directories.ts";

const MIB = 2 ** 20;

/** A snapshot at position 2, and two messages. */
const BACKUP = `${import.meta.dirname}/../../../released/durable/format_1.backup`;

/** SQLite syncs its main file by itself, and the commit marker may lag by design. */
const UNSYNCED_BY_DESIGN = /the contents of .*member\.(db|commits)$/;

/** After a process's first commit, so may the sentinel's name. */
const UNSYNCED_LATER = new RegExp(
  `${UNSYNCED_BY_DESIGN.source}|the (name|removal of) .*commit-\\d+$`,
);

function restore(path: string, onIncomplete = () => {}) {
  const { signal } = new AbortController();
  return restoreBackup(BACKUP, path, { mayReplace: false, signal, onProgress() {}, onIncomplete });
}

function commitsOf(disk: PowerCutModel): FileSync[] {
  return disk.fileSyncs.filter(({ name }) => name.endsWith("member.db-wal"));
}

/** A commit may refer to any snapshot, or to the sentinel, so they must be durable before it. */
function assertCommitsFollowTheirFiles(disk: PowerCutModel): void {
  const commits = commitsOf(disk);
  assert.notEqual(commits.length, 0);
  for (const [i, { atRisk }] of commits.entries()) {
    const mayBeLost = i === 0 ? UNSYNCED_BY_DESIGN : UNSYNCED_LATER;
    assert.deepEqual(atRisk.filter((finding) => !mayBeLost.test(finding)), []);
  }
}

powerCutTest("a new directory and each of its commits are durable", async (folder, disk) => {
  const directory = DataDirectory.open(`${folder}/new/data`);
  const log = new DurableLog(directory, STATE);
  disk.assertDurable(UNSYNCED_BY_DESIGN);
  directory.append(bytesOf(1, 100));
  directory.sync();
  disk.assertDurable(UNSYNCED_LATER);
  log.update({ startCount: 7 });
  log.sync();
  disk.assertDurable(UNSYNCED_LATER);
  assert.equal(commitsOf(disk).length, 3);
  assertCommitsFollowTheirFiles(disk);
  await directory.close();
});

powerCutTest("a directory that its user has just made is durable", async (folder, disk) => {
  Deno.mkdirSync(`${folder}/data`);
  const directory = createDirectory(`${folder}/data`);
  disk.assertDurable(UNSYNCED_BY_DESIGN);
  await directory.close();
});

powerCutTest("a process's first commit outdates earlier backups for good", async (folder, disk) => {
  await createDirectory(folder).close();
  disk.writeBack();
  const directory = createDirectory(folder);
  disk.assertDurable(UNSYNCED_BY_DESIGN);
  await directory.close();
});

powerCutTest("a program's snapshot is durable before its commit", async (folder, disk) => {
  const directory = DataDirectory.open(folder);
  const log = new DurableLog(directory, STATE);
  Deno.writeFileSync(directory.newSnapshotPath(), bytesOf(1, 100));
  const file = await directory.prepareSnapshot("file", null);
  log.installSnapshot({ ...file, index: 5, view: 1, senders: [] }, "program");
  disk.assertDurable(UNSYNCED_LATER);
  assert.equal(disk.fileSyncs.at(-1)!.name, "member.db-wal");
  assertCommitsFollowTheirFiles(disk);
  await directory.close();
});

powerCutTest("a download is synced in steps", async (folder, disk) => {
  const directory = createDirectory(folder);
  const sizeBytes = 9 * MIB;
  directory.resumeDownload({
    format: "file",
    sizeBytes,
    checksum: 0,
    index: 5,
    view: 1,
    senders: [],
  });
  for (let i = 0; i < 9; i++) directory.appendDownload(new Uint8Array(MIB));
  const steps = disk.fileSyncs.filter(({ name }) => name.includes("download"));
  assert.deepEqual(steps.map(({ newBytes }) => newBytes), [8 * MIB]);
  await directory.close();
});

powerCutTest("a restore commits its mark first, and its data last", async (folder, disk) => {
  let commitsWhenIncomplete = 0;
  await restore(folder, () => commitsWhenIncomplete = commitsOf(disk).length);
  assert.deepEqual([commitsWhenIncomplete, commitsOf(disk).length], [1, 2]);
  assertCommitsFollowTheirFiles(disk);
});

powerCutTest("a recovery is committed when it returns", async (folder, disk) => {
  await restore(folder);
  const inspection = inspectDirectory(folder);
  assert.ok(inspection.condition === "intact");
  const { groupId } = (await recoverDirectory(folder, inspection.member))!;
  assert.ok(commitsOf(disk).at(-1)!.contents.includes(groupId));
});

powerCutTest("a backup is synced in steps, and is durable when it ends", async (folder, disk) => {
  using writer = new BackupWriter(`${folder}/backup`, false);
  await writer.start();
  for (let i = 0; i < 5; i++) await writer.append({ bytes: bytesOf(i, MIB / 2), checksum: 0 });
  await writer.finish();
  disk.assertDurable();
  assert.ok(disk.fileSyncs.every(({ newBytes }) => newBytes < 1.5 * MIB));
});

testWith("POSIX files")(
  "a start checkpoints the commits that a killed process may not have synced",
  async () => {
    using folder = new TemporaryFolder();
    const killed = createDirectory(`${folder}/killed`);
    killed.append(bytesOf(1, 100));
    killed.sync();
    writeFiles(`${folder}/data`, readFiles(`${folder}/killed`));
    await killed.close();
    const isCheckpointed = () => readFileSync(`${folder}/data/member.db`).includes(bytesOf(1, 100));
    assert.ok(!isCheckpointed());
    const directory = DataDirectory.open(`${folder}/data`);
    assert.ok(isCheckpointed());
    await directory.close();
  },
);

ioTest("SQLite is told to sync a member's checkpoints, also on macOS", async () => {
  using folder = new TemporaryFolder();
  using cleanup = new DisposableStack();
  const { prototype } = DatabaseSync;
  const { exec } = prototype;
  cleanup.defer(() => void (prototype.exec = exec));
  const connections: DatabaseSync[] = [];
  prototype.exec = function (sql) {
    connections.push(this);
    exec.call(this, sql);
  };
  const directory = createDirectory(`${folder}`);
  const settings = ["synchronous", "fullfsync"]
    .map((name) => connections.at(-1)!.prepare(`PRAGMA ${name}`).get()![name]);
  await directory.close();
  assert.deepEqual(settings, [1, 1]); // NORMAL and ON.
});
