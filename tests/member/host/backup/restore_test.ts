import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { BackupFileError, BackupWriter } from "../../../../src/member/host/backup/backup_file.ts";
import { restoreBackup } from "../../../../src/member/host/backup/restore.ts";
import { inspectDirectory } from "../../../../src/member/host/storage/offline_directory.ts";
import { readStoredMessage } from "../../../../src/member/host/storage/stored_message.ts";
import { isTransient } from "../../../../src/os/transient_error.ts";
import { ioTest } from "../../../permissions.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";

/** A snapshot at position 2, and two messages. */
const BACKUP = `${import.meta.dirname}/../../../released/durable/format_1.backup`;

function restore(file: string, path: string, options = {}) {
  return restoreBackup(file, path, {
    mayReplace: false,
    signal: new AbortController().signal,
    onProgress() {},
    onIncomplete() {},
    ...options,
  });
}

/** Stops a restore once it has copied the snapshot. */
function interruptRestore(path: string) {
  const controller = new AbortController();
  const onProgress = (step) => step === "copied" && controller.abort();
  const options = { mayReplace: true, signal: controller.signal, onProgress };
  return assert.rejects(restore(BACKUP, path, options), { name: "AbortError" });
}

ioTest("a backup with any changed, missing or added byte is refused", async () => {
  using folder = new TemporaryFolder();
  const bytes = readFileSync(BACKUP);
  const variants = [...bytes].flatMap((byte, i) => [bytes.subarray(0, i), bytes.with(i, byte ^ 2)]);
  for (const variant of [...variants, Buffer.concat([bytes, Buffer.of(0)])]) {
    writeFileSync(`${folder}/backup`, variant);
    await assert.rejects(
      restore(`${folder}/backup`, `${folder}/data`),
      (error) => error instanceof BackupFileError && !isTransient(error),
    );
  }
  assert.ok(!existsSync(`${folder}/data`));
});

ioTest("an interrupted restore marks an empty directory, and keeps a group's data", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}`;
  writeFileSync(`${path}/notes.txt`, "mine");
  await interruptRestore(path);
  assert.equal(inspectDirectory(path).condition, "damaged");
  await restore(BACKUP, path);
  const before = inspectDirectory(path);
  await interruptRestore(path);
  assert.deepEqual(inspectDirectory(path), before);
  assert.equal(readFileSync(`${path}/notes.txt`, "utf8"), "mine");
});

ioTest("only the messages in a directory's log can be read", async () => {
  using folder = new TemporaryFolder();
  await restore(BACKUP, `${folder}`);
  assert.equal(readStoredMessage(`${folder}`, 3).content, "first");
  assert.throws(() => readStoredMessage(`${folder}`, 2), /snapshot has replaced .* position 2$/);
  assert.throws(() => readStoredMessage(`${folder}`, 5), /the log ends at position 4$/);
});

ioTest("a backup replaces neither a member's file, a user's, nor one being written", async () => {
  using folder = new TemporaryFolder();
  await restore(BACKUP, `${folder}`);
  assert.throws(() => new BackupWriter(`${folder}/member.db`, true), /a member uses that name/);
  const path = `${folder}/notes.txt`;
  writeFileSync(path, "mine");
  assert.throws(() => new BackupWriter(path, false), /--fresh replaces it/);
  using _writer = new BackupWriter(path, true);
  assert.throws(() => new BackupWriter(path, true), /another command is writing it/);
});

testWith("root")("restored files belong to the owner of their directory", async () => {
  using folder = new TemporaryFolder();
  Deno.chownSync(`${folder}`, 1234, 1234);
  await restore(BACKUP, `${folder}`);
  const owners = readdirSync(`${folder}`).map((name) => statSync(`${folder}/${name}`).uid);
  assert.deepEqual(new Set(owners), new Set([1234]));
});
