import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { writeStoreFile } from "../../../../src/coordinator/host/copy/file_target.ts";
import {
  lostUpTo,
  SourceError,
  withRestore,
} from "../../../../src/coordinator/host/copy/store_copy.ts";
import { SqliteMessageLog } from "../../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { EMPTY_HISTORY } from "../../../../src/persistent/protocol/store_history.ts";
import { ioTest } from "../../../permissions.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import {
  contentsOf,
  contentsWith,
  fileSource,
  interleaved,
  memberAt,
  messageOf,
  namesIn,
  sourceOf,
  UNWATCHED,
} from "./stores.ts";

const AS_BACKUP = { ...UNWATCHED, isBackup: true };

/** Large enough that a few dozen take several reads. */
const LARGE_BYTES = 200_000;

function appendLarge(log: SqliteMessageLog, count: number): void {
  for (let i = 0; i < count; i++) {
    log.append(messageOf(log.lastSeq + 1, LARGE_BYTES), `ada ${log.lastSeq + 1}`);
  }
  log.commit();
}

ioTest("a copy in a file has everything, with gaps in the middle and at the end", async () => {
  using folder = new TemporaryFolder();
  const gaps = [{ first: 10, last: 19 }, { first: 48, last: 50 }];
  for (const contents of [contentsWith(0), contentsWith(50), contentsWith(50, gaps)]) {
    for (const options of [UNWATCHED, AS_BACKUP]) {
      const copy = await writeStoreFile(`${folder}/a.db`, sourceOf(contents), options);
      assert.equal(copy.messages, contents.messages.length);
      assert.deepEqual(await contentsOf(fileSource(`${folder}/a.db`)), contents);
      assert.deepEqual(namesIn(folder), ["a.db"]);
    }
  }
});

ioTest("a source that lacks messages without having recorded it isn't copied", async () => {
  using folder = new TemporaryFolder();
  for (const gap of [{ first: 1, last: 2 }, { first: 4, last: 5 }, { first: 9, last: 10 }]) {
    const contents = contentsWith(10, [gap]);
    const source = sourceOf({ ...contents, state: { ...contents.state, history: EMPTY_HISTORY } });
    await assert.rejects(writeStoreFile(`${folder}/a.db`, source, AS_BACKUP), (error) => {
      assert.ok(error instanceof SourceError);
      return error.message.includes(`messages ${gap.first} to ${gap.last} are missing`);
    });
    assert.deepEqual(namesIn(folder), []);
  }
});

ioTest("a store that is written and pruned meanwhile is copied as of one moment", async () => {
  using folder = new TemporaryFolder();
  using log = SqliteMessageLog.open(`${folder}/live.db`);
  log.saveMember(memberAt(0));
  appendLarge(log, 80);
  let reads = 0;
  const source = interleaved(fileSource(`${folder}/live.db`), () => {
    if (++reads !== 1) return;
    log.saveMember(memberAt(70));
    appendLarge(log, 5);
    log.prune(70, 0);
    while (log.clean());
  });
  await writeStoreFile(`${folder}/backup.db`, source, AS_BACKUP);
  const backup = await contentsOf(fileSource(`${folder}/backup.db`));
  assert.deepEqual(backup, await contentsOf(fileSource(`${folder}/live.db`)));
  assert.deepEqual([backup.messages[0]!.seq, backup.state.lastSeq], [71, 85]);
});

ioTest("a store that is emptied meanwhile isn't mixed with the new one", async () => {
  using folder = new TemporaryFolder();
  let log = SqliteMessageLog.open(`${folder}/live.db`);
  appendLarge(log, 10);
  let reads = 0;
  const source = interleaved(fileSource(`${folder}/live.db`), () => {
    if (++reads !== 1) return;
    log.close();
    log = SqliteMessageLog.open(`${folder}/live.db`, { fresh: true });
    appendLarge(log, 10);
  });
  await assert.rejects(writeStoreFile(`${folder}/backup.db`, source, AS_BACKUP), /replaced/);
  log.close();
});

ioTest("a copy doesn't keep the store's write-ahead log from being checkpointed", async () => {
  using folder = new TemporaryFolder();
  using log = SqliteMessageLog.open(`${folder}/live.db`);
  appendLarge(log, 40);
  using db = new DatabaseSync(`${folder}/live.db`);
  const source = interleaved(fileSource(`${folder}/live.db`), () => {
    appendLarge(log, 1);
    const { log: frames, checkpointed } = db.prepare("PRAGMA wal_checkpoint(PASSIVE)").get()!;
    assert.equal(checkpointed, frames);
  });
  const { state } = await writeStoreFile(`${folder}/backup.db`, source, AS_BACKUP);
  assert.equal(state.lastSeq, 40);
});

ioTest("a cancelled copy leaves nothing, and its temporary file is never a store", async () => {
  using folder = new TemporaryFolder();
  using elsewhere = new TemporaryFolder();
  await writeStoreFile(`${folder}/a.db`, sourceOf(contentsWith(3)), AS_BACKUP);
  const stop = new AbortController();
  const source = interleaved(sourceOf(contentsWith(9)), () => {
    for (const name of namesIn(folder)) {
      if (name !== "a.db") Deno.copyFileSync(`${folder}/${name}`, `${elsewhere}/${name}`);
    }
    stop.abort();
  });
  await assert.rejects(
    writeStoreFile(`${folder}/a.db`, source, { ...AS_BACKUP, signal: stop.signal }),
    { name: "AbortError" },
  );
  assert.deepEqual(namesIn(folder), ["a.db"]);
  assert.deepEqual(await contentsOf(fileSource(`${folder}/a.db`)), contentsWith(3));
  const draft = `${elsewhere}/.a.db.partial`;
  assert.throws(() => SqliteMessageLog.open(draft), /incomplete/);
  await assert.rejects(contentsOf(fileSource(draft)), /incomplete/);
  await writeStoreFile(`${elsewhere}/a.db`, sourceOf(contentsWith(3)), AS_BACKUP);
  assert.deepEqual(namesIn(elsewhere), ["a.db"]);
});

ioTest("two copies to one name don't mix", async () => {
  using folder = new TemporaryFolder();
  const second = () => writeStoreFile(`${folder}/a.db`, sourceOf(contentsWith(9)), AS_BACKUP);
  const source = interleaved(
    sourceOf(contentsWith(1)),
    () => assert.rejects(second(), /another command is writing/),
  );
  await writeStoreFile(`${folder}/a.db`, source, AS_BACKUP);
  assert.deepEqual(await contentsOf(fileSource(`${folder}/a.db`)), contentsWith(1));
});

ioTest("a truncated or damaged backup is refused, unless its contents are intact", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.db`;
  const contents = contentsWith(200);
  await writeStoreFile(path, sourceOf(contents), AS_BACKUP);
  const whole = Deno.readFileSync(path);
  const isRefused = async (bytes: Uint8Array) => {
    Deno.writeFileSync(path, bytes);
    const read = await contentsOf(fileSource(path)).catch(() => null);
    if (read !== null) assert.deepEqual(read, contents);
    else assert.throws(() => SqliteMessageLog.open(path));
    return read === null;
  };
  for (const length of [50, 100, 4096, whole.length - 4096, whole.length - 1]) {
    assert.ok(await isRefused(whole.slice(0, length)), `cut at ${length}`);
  }
  const used = [...whole.keys()].filter((i) => whole[i] !== 0);
  let refused = 0;
  for (let i = 0; i < used.length; i += 97) {
    if (await isRefused(whole.with(used[i]!, whole[used[i]!]! ^ 1))) refused++;
  }
  assert.ok(refused > 50, `only ${refused} were refused`);
});

Deno.test("a restore loses what a later state of the same store had, and nothing of another", () => {
  const { state } = contentsWith(10);
  assert.equal(lostUpTo(state, null), 10);
  assert.equal(lostUpTo(state, { ...state, lastSeq: 25 }), 25);
  assert.equal(lostUpTo(state, { ...state, lastSeq: 4 }), 10);
  assert.equal(
    lostUpTo(state, { ...withRestore(state, { after: state.lastSeq, upTo: 10 }), lastSeq: 25 }),
    25,
  );
  assert.equal(lostUpTo(state, { store: "other", history: EMPTY_HISTORY, lastSeq: 25 }), 10);
});
