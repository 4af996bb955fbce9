/** Whatever happens to one file of a directory is either harmless, or reported. */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { isDeepStrictEqual } from "node:util";
import { Random } from "../../../../src/base/random.ts";
import { DataDirectory } from "../../../../src/member/host/storage/data_directory.ts";
import { inspectDirectory } from "../../../../src/member/host/storage/offline_directory.ts";
import { PAGE_BYTES } from "../../../../src/os/sqlite_wal.ts";
import { ioTest, optionalEnv } from "../../../permissions.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import {
  bytesOf,
  createDirectory,
  type Files,
  readFiles,
  readLog,
  readSnapshot,
  saveSnapshot,
  STATE,
  writeFiles,
} from "./directories.ts";

/** Random bit flips in each file. */
const FLIP_COUNT = Number(optionalEnv("MPCOMM_FLIPS") ?? 100);

function contentsOf(directory: DataDirectory) {
  const { state, firstIndex } = directory;
  const snapshot = state?.snapshot && readSnapshot(directory, state.snapshot);
  return { state, firstIndex, log: readLog(directory), snapshot };
}

/** Returns the files of a directory with a snapshot, free pages, and entries from two starts. */
async function useDirectory(path: string, ending: "killed" | "closed") {
  const first = createDirectory(path);
  for (let i = 0; i < 8; i++) {
    first.append(bytesOf(i, i % 3 === 0 ? 6000 : 900));
    first.sync();
  }
  await saveSnapshot(first, bytesOf(0, 1000));
  await first.close();
  const directory = DataDirectory.open(path);
  directory.prune(4);
  for (let i = 0; i < 3; i++) {
    directory.append(bytesOf(10 + i, 100));
    directory.saveState({ ...directory.state!, startCount: 2 + i });
    directory.sync();
  }
  const contents = contentsOf(directory);
  const killed = readFiles(path);
  await directory.close();
  return { contents, files: ending === "killed" ? killed : readFiles(path) };
}

function flip(bytes: Buffer, offset: number, bit: number): Buffer {
  const flipped = Buffer.from(bytes);
  flipped[offset] ^= 1 << bit;
  return flipped;
}

/** Yields a description and the new content of the file; null deletes it. */
function* accidentsOf(
  name: string,
  bytes: Buffer,
  random: Random,
): Generator<[string, Buffer | null]> {
  yield ["deleted", null];
  yield ["zeroed", Buffer.alloc(bytes.length)];
  const lengths = [1, 31, 32, 100, bytes.length - 1];
  for (let length = 0; length < bytes.length; length += PAGE_BYTES) lengths.push(length);
  for (const length of lengths) yield [`cut to ${length} bytes`, bytes.subarray(0, length)];
  // Random flips would seldom hit the headers and the schema.
  const offsets = Array.from({ length: name === "member.db" ? 120 : 56 }, (_, i) => i);
  for (const { index } of bytes.toString("latin1").matchAll(/PRIMARY|checksum/g)) {
    offsets.push(index);
  }
  const usedOffsets = [...bytes.keys()].filter((offset) => bytes[offset] !== 0);
  for (let i = 0; i < FLIP_COUNT && bytes.length > 0; i++) {
    offsets.push(random.below(bytes.length), usedOffsets[random.below(usedOffsets.length)]);
  }
  for (let page = 0; page < bytes.length; page += PAGE_BYTES) {
    offsets.push(page + random.below(12), page + PAGE_BYTES - 1 - random.below(30));
  }
  for (const offset of new Set(offsets.filter((offset) => offset < bytes.length))) {
    const bit = random.below(8);
    yield [`bit ${bit} of byte ${offset} flipped`, flip(bytes, offset, bit)];
  }
}

/** Opens the files. Unless that fails, they must hold the contents, and take further changes. */
async function tryFiles(path: string, files: Files, contents): Promise<"harmless" | "refused"> {
  writeFiles(path, files);
  let directory;
  try {
    directory = DataDirectory.open(path);
  } catch (error) {
    // A higher number in the format's field can't be told from a newer format.
    if (!/it has format/.test(error.message)) assert.equal(error.kind, "damaged", error.message);
    assert.ok(isDeepStrictEqual(readFiles(path), files), "the files have changed");
    return "refused";
  }
  const state = { ...contents.state, startCount: 99 };
  const entry = bytesOf(99, 9000);
  try {
    assert.deepEqual(contentsOf(directory), contents);
    directory.saveState(state);
    directory.append(entry);
    directory.sync();
  } finally {
    await directory.close();
  }
  const again = DataDirectory.open(path);
  try {
    assert.deepEqual(contentsOf(again), { ...contents, state, log: [...contents.log, entry] });
  } finally {
    await again.close();
  }
  return "harmless";
}

for (const ending of ["killed", "closed"] as const) {
  ioTest(`no damage to a file of a ${ending} member silently loses anything`, async () => {
    using folder = new TemporaryFolder();
    const path = String(folder);
    const { contents, files } = await useDirectory(path, ending);
    assert.equal(files.has("member.db-wal"), ending === "killed");
    assert.equal(await tryFiles(path, files, contents), "harmless");
    const failures: string[] = [];
    for (const [name, bytes] of files) {
      for (const [accident, content] of accidentsOf(name, bytes, new Random(1))) {
        const damaged = new Map(files);
        if (content === null) damaged.delete(name);
        else damaged.set(name, content);
        try {
          const outcome = await tryFiles(path, damaged, contents);
          if (["member.commits", "mpcomm-owner"].includes(name)) assert.equal(outcome, "harmless");
        } catch (error) {
          failures.push(`${name}, ${accident}: ${error.message.slice(0, 150)}`);
        }
      }
    }
    assert.deepEqual(failures, []);
  });
}

ioTest("a directory that has lost its database and its count of commits isn't new", async () => {
  for (const accident of ["deleted", "emptied"]) {
    using folder = new TemporaryFolder();
    const directory = createDirectory(`${folder}`);
    directory.saveState({ ...STATE, startCount: 2 });
    directory.sync();
    if (accident === "emptied") directory.saveCommitIndex(0);
    await directory.close();
    for (const name of readFiles(`${folder}`).keys()) {
      if (accident === "emptied") Deno.truncateSync(`${folder}/${name}`);
      else if (name.startsWith("member.")) Deno.removeSync(`${folder}/${name}`);
    }
    assert.throws(() => DataDirectory.open(`${folder}`), { kind: "damaged" }, accident);
  }
});

ioTest("a torn commit is dropped, and isn't damage", async () => {
  using folder = new TemporaryFolder();
  const path = String(folder);
  const directory = createDirectory(path);
  const before = readFiles(path);
  const contents = contentsOf(directory);
  directory.append(bytesOf(1, 10_000));
  directory.sync();
  const wal = readFiles(path).get("member.db-wal")!;
  await directory.close();
  for (let offset = before.get("member.db-wal")!.length; offset < wal.length; offset += 2000) {
    const hole = Buffer.from(wal).fill(0xff, offset, Math.min(offset + 512, wal.length));
    for (const torn of [wal.subarray(0, offset), hole]) {
      const files = new Map(before).set("member.db-wal", torn);
      assert.equal(await tryFiles(path, files, contents), "harmless", `at byte ${offset}`);
    }
  }
});

ioTest("a crash during the first start leaves an empty directory", async () => {
  using folder = new TemporaryFolder();
  const path = String(folder);
  const directory = createDirectory(path);
  const started = readFiles(path);
  await directory.close();
  const [page, wal] = [started.get("member.db")!, started.get("member.db-wal")!];
  const empty = Buffer.alloc(0);
  // SQLite writes the first page under a rollback journal, which says that the file was empty.
  const journal = Buffer.alloc(512);
  journal.write("d9d505f920a163d7" + "00000000".repeat(3) + "00000200" + "00001000", "hex");
  const stages: Record<string, Buffer>[] = [
    {},
    { "member.db": empty },
    { "member.db": empty, "member.db-journal": empty },
    ...[empty, page.subarray(0, 512), Buffer.alloc(PAGE_BYTES), page].map((written) => (
      { "member.db": written, "member.db-journal": journal }
    )),
    { "member.db": page },
    ...[0, 20, 32, 5000, wal.length - 1].map((length) => (
      { "member.db": page, "member.db-wal": wal.subarray(0, length) }
    )),
  ];
  for (const [i, stage] of stages.entries()) {
    writeFiles(path, new Map(Object.entries({ "member.commits": empty, ...stage })));
    assert.equal(inspectDirectory(path).condition, "empty", `stage ${i}`);
    await createDirectory(path).close();
    const inspection = inspectDirectory(path);
    assert.equal(inspection.condition, "intact");
    assert.equal(inspection.member.diskId, STATE.diskId);
  }
});
