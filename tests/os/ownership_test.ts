/** A store and a data directory in a folder that machines share without sharing its locks. */

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { ReplacedFile } from "../../src/coordinator/host/copy/replaced_file.ts";
import { checkFile } from "../../src/coordinator/host/repair/file_check.ts";
import { repairFile } from "../../src/coordinator/host/repair/file_repair.ts";
import { SqliteMessageLog } from "../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { SqliteReader } from "../../src/coordinator/host/sqlite/sqlite_reader.ts";
import { DataDirectory } from "../../src/member/host/storage/data_directory.ts";
import { inspectDirectory } from "../../src/member/host/storage/offline_directory.ts";
import { describeSelf } from "../../src/os/owner_record.ts";
import { isTransient } from "../../src/os/transient_error.ts";
import { bytesOf, createDirectory, readLog } from "../member/host/storage/directories.ts";
import { ioTest } from "../permissions.ts";
import { canRun, has, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const COPY_OPTIONS = { signal: new AbortController().signal, onProgress: () => {} };

/** Each mount of bindfs has its own locks and caches, as another machine has. */
function sharedFolderTest(name: string, test: (one: string, two: string) => Promise<void> | void) {
  const canMount = has("root") && existsSync("/dev/fuse") && canRun("bindfs", "--version");
  testWith("root and bindfs", canMount)(name, async () => {
    using folder = new TemporaryFolder();
    using mounts = new DisposableStack();
    for (const name of ["disk", "one", "two"]) Deno.mkdirSync(`${folder}/${name}`);
    for (const mount of [`${folder}/one`, `${folder}/two`]) {
      assert.ok(canRun("bindfs", `${folder}/disk`, mount));
      mounts.defer(() => canRun("umount", "--lazy", mount));
    }
    await test(`${folder}/one`, `${folder}/two`);
  });
}

function store(log: SqliteMessageLog): void {
  const seq = log.lastSeq + 1;
  log.append({ seq, at: seq, sender: "ada", payload: bytesOf(seq, 5000) }, `ada ${seq}`);
  log.commit();
}

function put(directory: DataDirectory): void {
  directory.append(bytesOf(directory.lastIndex + 1, 5000));
  directory.sync();
}

/** Writes the owner file of a process that reaches the folder over the network. */
function claimElsewhere(path: string, changes = { host: "far" } as object): void {
  Deno.writeTextFileSync(path, "");
  const owner = { ...describeSelf("."), scope: "boot", pid: 77, isLocal: false, ...changes };
  Deno.writeTextFileSync(path, JSON.stringify({ ...owner, inode: Deno.statSync(path).ino }));
}

/** Does what a refusal tells the operator to do. */
function followRemedy(open: () => unknown): void {
  assert.throws(open, (error: Error) => {
    for (const path of /run: rm (.*)/.exec(error.message)![1].split(" ")) Deno.removeSync(path);
    return true;
  });
}

function contentsOf(folder: string) {
  return readdirSync(folder).sort().map((name) => [name, readFileSync(`${folder}/${name}`)]);
}

function isRefusal(error: Error): boolean {
  assert.match(error.message, /process 77 on far .* rm .*-owner/);
  return !isTransient(error);
}

ioTest("nothing touches a store that another machine owns", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  SqliteMessageLog.open(path).close();
  claimElsewhere(`${path}-owner`);
  const before = contentsOf(`${folder}`);
  assert.throws(() => SqliteMessageLog.open(path), isRefusal);
  assert.throws(() => SqliteMessageLog.open(path, { fresh: true }), isRefusal);
  assert.throws(() => new ReplacedFile(path), isRefusal);
  await assert.rejects(repairFile(path, COPY_OPTIONS), isRefusal);
  await assert.rejects(checkFile(path, COPY_OPTIONS), /process 77 on far/);
  assert.throws(() => SqliteReader.open(path), /process 77 on far/);
  assert.deepEqual(contentsOf(`${folder}`), before);
});

ioTest("nothing touches a data directory that another machine owns", async () => {
  using folder = new TemporaryFolder();
  await createDirectory(`${folder}`).close();
  claimElsewhere(`${folder}/mpcomm-owner`);
  const before = contentsOf(`${folder}`);
  assert.throws(() => DataDirectory.open(`${folder}`), isRefusal);
  assert.throws(() => inspectDirectory(`${folder}`), isRefusal);
  assert.deepEqual(contentsOf(`${folder}`), before);
});

ioTest("a store opens after a reboot, a power cut, or in a new container", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  const crashes = [
    () => claimElsewhere(`${path}-owner`, {}),
    () => claimElsewhere(`${path}-owner`, { host: "container", isLocal: true }),
    () => Deno.writeTextFileSync(`${path}-owner`, ""),
  ];
  for (const [count, crash] of crashes.entries()) {
    crash();
    using log = SqliteMessageLog.open(path);
    assert.equal(log.lastSeq, count);
    store(log);
  }
  assert.ok(!existsSync(`${path}-owner`));
});

ioTest("an offline command leaves no owner file behind", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  SqliteMessageLog.open(path).close();
  new ReplacedFile(path).release();
  assert.ok(!existsSync(`${path}-owner`));
});

ioTest("a user's file with the name of the owner file is kept", () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/store-owner`, "Ada");
  assert.throws(() => SqliteMessageLog.open(`${folder}/store`), /wasn't created by mpcomm/);
  assert.equal(Deno.readTextFileSync(`${folder}/store-owner`), "Ada");
});

testWith("POSIX files")("a coordinator stops only if another one has taken its owner file", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  using log = SqliteMessageLog.open(path);
  Deno.removeSync(`${path}-owner`);
  store(log);
  Deno.removeSync(`${path}-owner`);
  claimElsewhere(`${path}-owner`);
  const wal = readFileSync(`${path}-wal`);
  assert.throws(() => store(log), /taken over/);
  assert.throws(() => log.file.maintain(), /taken over/);
  log.close();
  assert.deepEqual(readFileSync(`${path}-wal`), wal);
  assert.ok(existsSync(`${path}-owner`));
});

testWith("POSIX files")("a commit during which the owner changes isn't acknowledged", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/store.db`;
  using log = SqliteMessageLog.open(path);
  const takeOver = () => {
    Deno.removeSync(`${path}-owner`);
    claimElsewhere(`${path}-owner`);
  };
  assert.throws(() => log.file.transact(takeOver), /taken over/);
});

sharedFolderTest("a second coordinator is refused until the first has stopped", (one, two) => {
  {
    using first = SqliteMessageLog.open(`${one}/store.db`);
    store(first);
    assert.throws(() => SqliteMessageLog.open(`${two}/store.db`), /shared folder/);
    assert.throws(() => SqliteReader.open(`${two}/store.db`), /shared folder/);
    for (let i = 0; i < 5; i++) store(first);
  }
  using second = SqliteMessageLog.open(`${two}/store.db`);
  assert.equal(second.read(0, 100, 1e9).length, 6);
});

const TAKEOVERS = {
  "an operator": (_ownerFile: string, open: () => unknown) => followRemedy(open),
  "a clone of its machine": (ownerFile: string) => {
    const owner = JSON.parse(Deno.readTextFileSync(ownerFile));
    Deno.writeTextFileSync(ownerFile, JSON.stringify({ ...owner, scope: "boot" }));
  },
};

for (const [who, displace] of Object.entries(TAKEOVERS)) {
  sharedFolderTest(`a coordinator that ${who} has displaced does no harm`, (one, two) => {
    const open = () => SqliteMessageLog.open(`${two}/store.db`);
    {
      using first = SqliteMessageLog.open(`${one}/store.db`);
      using oldWal = Deno.openSync(`${one}/store.db-wal`, { write: true });
      store(first);
      displace(`${two}/store.db-owner`, open);
      using second = open();
      store(second);
      oldWal.writeSync(bytesOf(0, 100_000)); // A write that was in flight.
      assert.throws(() => store(first));
      first.close();
      store(second);
    }
    using third = open();
    assert.equal(third.read(0, 100, 1e9).length, 3);
  });

  sharedFolderTest(`a member that ${who} has displaced does no harm`, async (one, two) => {
    const open = () => DataDirectory.open(two);
    const first = createDirectory(one);
    put(first);
    assert.throws(open, /shared folder/);
    displace(`${two}/mpcomm-owner`, open);
    const second = open();
    put(second);
    assert.throws(() => put(first), /taken over/);
    await first.close();
    put(second);
    assert.ok(existsSync(`${one}/member.db-wal`));
    await second.close();
    const third = DataDirectory.open(one);
    assert.deepEqual(readLog(third), [1, 2, 3].map((seed) => bytesOf(seed, 5000)));
    await third.close();
  });
}
