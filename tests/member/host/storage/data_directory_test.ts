/** `DataDirectory` against the contract of `DurableStore`, and in unusual surroundings. */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { cpSync, existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../../../../src/base/random.ts";
import { sumBy } from "../../../../src/base/sum.ts";
import { DataDirectory } from "../../../../src/member/host/storage/data_directory.ts";
import { inspectDirectory } from "../../../../src/member/host/storage/offline_directory.ts";
import { SENTINEL_INTERVAL_MS } from "../../../../src/member/protocol/durable/copy_detector.ts";
import type { MemberState } from "../../../../src/member/protocol/durable/store.ts";
import { isTransient } from "../../../../src/os/transient_error.ts";
import { effort } from "../../../effort.ts";
import { ioTest } from "../../../permissions.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { bytesOf, createDirectory, readFiles, readLog, STATE, writeFiles } from "./directories.ts";

interface Model {
  readonly state: MemberState;
  readonly firstIndex: number;
  readonly entries: readonly Buffer[];
}

const sizeOf = (entries: readonly Uint8Array[]) => sumBy(entries, (entry) => entry.length);

/** Makes one random change to the directory, and returns the model after the same change. */
function change(directory: DataDirectory, model: Model, random: Random): Model {
  const { firstIndex, entries } = model;
  const count = random.below(entries.length + 1);
  const index = firstIndex - 1 + count;
  const kind = random.below(20);
  if (kind === 0) {
    const next = random.below(2 * index + 10);
    directory.reset(next);
    return { ...model, firstIndex: next + 1, entries: [] };
  }
  if (kind < 4) {
    directory.truncate(index);
    return { ...model, entries: entries.slice(0, count) };
  }
  if (kind < 7) {
    const hasMore = directory.prune(index);
    const prunedCount = directory.firstIndex - firstIndex;
    assert.ok(prunedCount >= Number(hasMore) && prunedCount <= count);
    return { ...model, firstIndex: directory.firstIndex, entries: entries.slice(prunedCount) };
  }
  if (kind < 9) {
    const state = { ...STATE, startCount: random.below(1e6) };
    directory.saveState(state);
    return { ...model, state };
  }
  const added = Array.from(
    { length: 1 + random.below(6) },
    () => bytesOf(random.below(1e9), random.below(random.chance(0.1) ? 100_000 : 100)),
  );
  for (const entry of added) directory.append(entry);
  return { ...model, entries: [...entries, ...added] };
}

function assertReads(directory: DataDirectory, { firstIndex, entries }: Model, random: Random) {
  const count = random.below(entries.length + 1);
  const rest = entries.slice(count);
  assert.equal(directory.bytesAfter(firstIndex - 1 + count), sizeOf(rest));
  if (rest.length === 0) return;
  const maxBytes = random.below(random.chance(0.5) ? 200 : 200_000);
  const last = rest.findIndex((_, i) => sizeOf(rest.slice(0, i + 1)) >= maxBytes);
  const read = directory.read(firstIndex + count, maxBytes).map((entry) => Buffer.from(entry));
  assert.deepEqual(read, last === -1 ? rest : rest.slice(0, last + 1));
}

ioTest("a directory behaves like a list, and a restart returns it to its last sync", async () => {
  for (let seed = 1; seed <= effort(10); seed++) {
    using folder = new TemporaryFolder();
    const path = String(folder);
    const random = new Random(seed);
    let directory = createDirectory(path);
    let model: Model = { state: STATE, firstIndex: 1, entries: [] };
    let synced = model;
    for (let step = 0; step < 300; step++) {
      model = change(directory, model, random);
      // Reading ends the open batch, so most steps don't.
      if (random.chance(0.3)) assertReads(directory, model, random);
      if (random.chance(0.3)) {
        directory.sync();
        synced = model;
      }
      if (random.chance(0.04)) {
        const killed = random.chance(0.5) ? readFiles(path) : null;
        await directory.close();
        if (killed !== null) writeFiles(path, killed);
        directory = DataDirectory.open(path);
        model = synced;
        assert.deepEqual(readLog(directory), model.entries);
      }
      assert.deepEqual(
        [directory.state, directory.firstIndex, directory.lastIndex],
        [model.state, model.firstIndex, model.firstIndex + model.entries.length - 1],
        `seed ${seed}, step ${step}`,
      );
    }
    await directory.close();
  }
});

ioTest("a long log is pruned in steps, and its space is used again", async () => {
  using folder = new TemporaryFolder();
  const sizes: number[] = [];
  await createDirectory(String(folder)).close();
  for (let round = 0; round < 3; round++) {
    const directory = DataDirectory.open(String(folder));
    for (let i = 0; i < 400; i++) directory.append(bytesOf(i, 10_000));
    directory.sync();
    let stepCount = 1;
    while (directory.prune(directory.lastIndex)) stepCount++;
    assert.ok(stepCount > 2);
    assert.equal(directory.firstIndex, directory.lastIndex + 1);
    directory.sync();
    await directory.close();
    sizes.push(Deno.statSync(`${folder}/member.db`).size);
  }
  assert.ok(sizes[2] < 1.1 * sizes[0], String(sizes));
});

ioTest("unsynced changes that overflow SQLite's cache are dropped too", async () => {
  using folder = new TemporaryFolder();
  const directory = createDirectory(`${folder}/a`);
  for (let i = 0; i < 60; i++) directory.append(bytesOf(i, 100_000));
  const files = readFiles(`${folder}/a`);
  await directory.close();
  assert.ok(files.get("member.db-wal")!.length > 1e6);
  writeFiles(`${folder}/a`, files);
  const again = DataDirectory.open(`${folder}/a`);
  assert.equal(again.lastIndex, 0);
  await again.close();
});

ioTest("a sync before the first state leaves a new directory", async () => {
  using folder = new TemporaryFolder();
  const directory = DataDirectory.open(String(folder));
  directory.sync();
  await directory.close();
  assert.equal(inspectDirectory(String(folder)).condition, "empty");
});

ioTest("a directory is a copy until a state is synced in its new files", async () => {
  using folder = new TemporaryFolder();
  const isCopy = async (name: string, { saves = false } = {}) => {
    const directory = DataDirectory.open(`${folder}/${name}`);
    if (saves) directory.saveState(STATE);
    directory.sync();
    await directory.close();
    return directory.isCopy;
  };
  assert.equal(await isCopy("a", { saves: true }), false);
  Deno.renameSync(`${folder}/a`, `${folder}/renamed`);
  assert.equal(await isCopy("renamed"), false);
  cpSync(`${folder}/renamed`, `${folder}/copy`, { recursive: true, preserveTimestamps: true });
  assert.equal(await isCopy("copy"), true);
  assert.equal(await isCopy("copy", { saves: true }), true);
  assert.equal(await isCopy("copy"), false);
});

for (const moment of ["while the member ran", "between two runs"]) {
  ioTest(
    `a backup taken ${moment} is a copy even if it overwrites the files in place`,
    async () => {
      using folder = new TemporaryFolder();
      const path = String(folder);
      let directory = createDirectory(path);
      let backup = readFiles(path);
      if (moment === "between two runs") {
        await directory.close();
        backup = readFiles(path);
        directory = DataDirectory.open(path);
      }
      directory.saveState({ ...STATE, startCount: 2 });
      directory.sync();
      await directory.close();
      for (const [name, bytes] of backup) Deno.writeFileSync(`${path}/${name}`, bytes);
      // The first start crashes before it has stored anything.
      for (let start = 0; start < 2; start++) {
        const restored = DataDirectory.open(path);
        await restored.close();
        assert.deepEqual([restored.state!.startCount, restored.isCopy], [1, true]);
      }
    },
  );
}

ioTest("a backup is a copy if it overwrites a message that was stored 100 ms later", async () => {
  using folder = new TemporaryFolder();
  const path = String(folder);
  const directory = createDirectory(path);
  const backup = readFiles(path);
  await delay(110);
  directory.append(bytesOf(1, 10));
  directory.sync();
  await directory.close();
  for (const [name, bytes] of backup) Deno.writeFileSync(`${path}/${name}`, bytes);
  const restored = DataDirectory.open(path);
  await restored.close();
  assert.deepEqual([restored.lastIndex, restored.isCopy], [0, true]);
});

testWith("POSIX files")("a directory in use is refused until it is closed", async () => {
  using folder = new TemporaryFolder();
  const directory = createDirectory(`${folder}/a`);
  Deno.symlinkSync(`${folder}/a`, `${folder}/link`);
  assert.throws(
    () => DataDirectory.open(`${folder}/link`),
    (error: Error) => isTransient(error) && /link: another process is using it/.test(error.message),
  );
  await directory.close();
  await DataDirectory.open(`${folder}/link`).close();
});

ioTest("a file isn't taken for a directory", () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/file`, "mine");
  assert.throws(() => DataDirectory.open(`${folder}/file`), /file: not a folder/);
  assert.throws(() => DataDirectory.open(`${folder}/file/a`), /file\/a: not a folder/);
  assert.equal(Deno.readTextFileSync(`${folder}/file`), "mine");
});

testWith("POSIX files")("a path may have any characters, and missing parents", async () => {
  for (const name of ["a b?mode=ro#c", "100%41", "é'\"\\", "two\nlines\t", ":memory:", "file:a "]) {
    using folder = new TemporaryFolder();
    const path = `${folder}/parent/${name}`;
    const directory = createDirectory(path);
    directory.append(bytesOf(1, 10));
    directory.sync();
    await directory.close();
    assert.ok(existsSync(`${path}/member.db`), name);
    const inspection = inspectDirectory(path);
    assert.equal(inspection.condition, "intact");
    assert.equal(inspection.member.position, 1);
  }
});

ioTest("a newer format is refused and left alone, but isn't called damage", async () => {
  using folder = new TemporaryFolder();
  await createDirectory(String(folder)).close();
  const database = new DatabaseSync(`${folder}/member.db`);
  database.exec("PRAGMA user_version = 2; DROP TABLE head");
  database.close();
  const before = readFiles(String(folder));
  for (const open of [DataDirectory.open, inspectDirectory]) {
    assert.throws(() => open(String(folder)), { kind: "failed", message: /has format 2, and/ });
  }
  assert.deepEqual(readFiles(String(folder)), before);
});

testWith("POSIX files")("a member notices that its files are deleted or replaced", async () => {
  const accidents = [
    (path) => Deno.removeSync(path, { recursive: true }),
    (path) => Deno.removeSync(`${path}/member.db`),
    (path) => Deno.removeSync(`${path}/member.db-wal`),
    (path) => writeFiles(path, readFiles(path)),
  ];
  for (const accident of accidents) {
    for (const isFirstSync of [true, false]) {
      using folder = new TemporaryFolder();
      await createDirectory(`${folder}/a`).close();
      const directory = DataDirectory.open(`${folder}/a`);
      directory.append(bytesOf(1, 10));
      if (!isFirstSync) directory.sync();
      accident(`${folder}/a`);
      await delay(SENTINEL_INTERVAL_MS + 10);
      directory.append(bytesOf(2, 10));
      assert.throws(() => directory.sync(), { message: /deleted.* or replaced while in use/ });
      await directory.close();
    }
  }
});

ioTest("no checkpoint delays a view change, or the first write after it", async () => {
  using folder = new TemporaryFolder();
  const directory = createDirectory(`${folder}`);
  const isCheckpointed = () => Deno.statSync(`${folder}/member.db`).size > 2 ** 22;
  for (let i = 0; i < 6; i++) directory.append(bytesOf(i, 2 ** 20));
  // The promise, the acceptance, the view, and the write.
  for (const promisedBallot of [256, 256, 0, 0]) {
    directory.saveState({ ...STATE, vote: { promisedBallot, accepted: null } });
    directory.append(bytesOf(0, 2 ** 17));
    directory.sync();
    assert.ok(!isCheckpointed());
  }
  for (let i = 0; i < 2; i++) {
    directory.append(bytesOf(0, 2 ** 17));
    directory.sync();
  }
  assert.ok(isCheckpointed());
  await directory.close();
});

ioTest("the commit index survives the process, but only in its group and its view", async () => {
  using folder = new TemporaryFolder();
  const view = { number: 1, members: [], roster: [], baseIndex: 0, recoveries: [], lineage: [] };
  const state = { ...STATE, groupId: "1".repeat(32), view };
  const reopen = async (changes: Partial<MemberState>, index = 2) => {
    const directory = DataDirectory.open(`${folder}`);
    directory.saveState(state);
    directory.reset(0);
    for (let i = 0; i < 3; i++) directory.append(bytesOf(i, 20));
    directory.sync();
    directory.saveCommitIndex(index);
    directory.saveState({ ...state, ...changes });
    directory.sync();
    await directory.close();
    const reopened = DataDirectory.open(`${folder}`);
    await reopened.close();
    return reopened.commitIndex;
  };
  assert.equal(await reopen({}), 2);
  assert.equal(await reopen({}, 9), 3);
  assert.equal(await reopen({ groupId: "2".repeat(32) }), 0);
  assert.equal(await reopen({ view: { ...view, number: 2 } }), 0);
});
