import assert from "node:assert/strict";
import { DataDirectory } from "../../../../src/member/host/storage/data_directory.ts";
import { BadSnapshotError } from "../../../../src/member/host/storage/snapshot_files.ts";
import type { SnapshotInfo } from "../../../../src/member/protocol/durable/store.ts";
import { ioTest } from "../../../permissions.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { bytesOf, createDirectory, readFiles, readSnapshot, saveSnapshot } from "./directories.ts";

function snapshotNames(path: string): string[] {
  return [...readFiles(path).keys()].filter((name) => !/^(member\.|commit-)/.test(name));
}

ioTest("a snapshot of any size survives a restart", async () => {
  for (const sizeBytes of [0, 1, 65_535, 65_536, 65_537, 2 ** 20 + 1]) {
    using folder = new TemporaryFolder();
    const content = bytesOf(1, sizeBytes);
    const directory = createDirectory(String(folder));
    const snapshot = await saveSnapshot(directory, content);
    assert.deepEqual(readSnapshot(directory, snapshot), content);
    await directory.close();
    const again = DataDirectory.open(String(folder));
    assert.deepEqual(readSnapshot(again, again.state!.snapshot!), content);
    await again.close();
  }
});

ioTest("a download resumes at any byte, and starts again if its file was altered", async () => {
  using folder = new TemporaryFolder();
  const content = bytesOf(1, 300_000);
  const source = createDirectory(`${folder}/source`);
  const snapshot = await saveSnapshot(source, content);
  const download = (target: DataDirectory) => {
    for (let offset = target.resumeDownload(snapshot); offset < content.length;) {
      const part = source.readSnapshot(snapshot, offset, 1000);
      target.appendDownload(part);
      offset += part.length;
    }
    return target.finishDownload();
  };
  for (const keptBytes of [1, 65_536, 70_001, 300_000]) {
    for (const isAltered of [false, true]) {
      const path = `${folder}/${keptBytes}-${isAltered}`;
      const first = createDirectory(path);
      assert.equal(first.resumeDownload(snapshot), 0);
      first.appendDownload(content.subarray(0, keptBytes));
      await first.close();
      if (isAltered) {
        Deno.writeTextFileSync(`${path}/${snapshotNames(path)[0]}`, "x".repeat(keptBytes));
      }

      const target = DataDirectory.open(path);
      assert.equal(target.resumeDownload(snapshot), keptBytes);
      if (isAltered) assert.equal(download(target), false);
      assert.equal(download(target), true);
      target.publishSnapshot(snapshot, "download");
      assert.deepEqual(readSnapshot(target, snapshot), content);
      await target.close();
      assert.equal(snapshotNames(path).length, 1);
    }
  }
  await source.close();
});

ioTest("obsolete snapshots and downloads are deleted, and other files stay", async () => {
  using folder = new TemporaryFolder();
  const path = String(folder);
  Deno.writeTextFileSync(`${path}/snapshot-notes.txt`, "mine");
  const directory = createDirectory(path);
  const snapshots: SnapshotInfo[] = [];
  for (let i = 0; i < 3; i++) {
    directory.append(bytesOf(i, 10));
    snapshots.push(await saveSnapshot(directory, bytesOf(i, 100)));
  }
  directory.resumeDownload({ ...snapshots[0], index: 9 });
  directory.appendDownload(bytesOf(0, 10));
  assert.equal(directory.resumeDownload({ ...snapshots[0], index: 3 }), 0);
  directory.keepSnapshots(snapshots.slice(1));
  Deno.writeTextFileSync(directory.newSnapshotPath(), "unfinished");
  await directory.close();
  Deno.writeTextFileSync(`${path}/mpcomm-deleted-${crypto.randomUUID()}`, "left by a crash");
  await DataDirectory.open(path).close();
  assert.deepEqual(
    snapshotNames(path).map((name) => name.replace(/-[\da-f]{8}$/, "")),
    ["snapshot-2", "snapshot-3", "snapshot-notes.txt"],
  );
});

ioTest("a snapshot that changes under a running member isn't served", async () => {
  const accidents: [(path: string) => void, RegExp][] = [
    [(path) => Deno.writeFileSync(path, bytesOf(1, 200_000).fill(0, 199_999)), /wrong checksum/],
    [(path) => Deno.truncateSync(path, 199_999), /shortened/],
    [(path) => Deno.removeSync(path), /missing/],
  ];
  for (const [accident, message] of accidents) {
    using folder = new TemporaryFolder();
    const directory = createDirectory(String(folder));
    const snapshot = await saveSnapshot(directory, bytesOf(1, 200_000));
    accident(directory.snapshotPath(snapshot));
    assert.throws(() => readSnapshot(directory, snapshot), { kind: "damaged", message });
    await directory.close();
  }
});

testWith("POSIX files")("a program's snapshot must be a regular file", async () => {
  using folder = new TemporaryFolder();
  const directory = createDirectory(String(folder));
  for (const create of [() => {}, Deno.mkdirSync, (path) => Deno.symlinkSync("member.db", path)]) {
    create(directory.newSnapshotPath());
    await assert.rejects(directory.prepareSnapshot("file", null), BadSnapshotError);
  }
  Deno.writeTextFileSync(directory.newSnapshotPath(), "state");
  assert.equal((await directory.prepareSnapshot("file", null)).sizeBytes, 5);
  await directory.close();
});

testWith("POSIX files")("a snapshot is private, from any writer", async () => {
  using folder = new TemporaryFolder();
  const directory = createDirectory(String(folder));
  const path = directory.newSnapshotPath();
  await directory.prepareSnapshot("bytes", bytesOf(1, 10));
  assert.equal(Deno.statSync(path).mode! & 0o777, 0o600);
  Deno.writeTextFileSync(directory.newSnapshotPath(), "state", { mode: 0o644 });
  await directory.prepareSnapshot("file", null);
  assert.equal(Deno.statSync(path).mode! & 0o777, 0o600);
  await directory.close();
});
