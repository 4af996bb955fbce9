/**
 * What operators do to a store's files: read, copy, restore and damage them, while it runs or not.
 */

import assert from "node:assert/strict";
import { copyFileSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { gunzipSync } from "node:zlib";
import { CheckpointThread } from "../../../../src/coordinator/host/sqlite/sqlite_checkpoint_thread.ts";
import { WRITER_PRAGMAS } from "../../../../src/coordinator/host/sqlite/sqlite_connection.ts";
import { IncompleteStoreError } from "../../../../src/coordinator/host/sqlite/sqlite_errors.ts";
import { SqliteMessageLog } from "../../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { SqliteReader } from "../../../../src/coordinator/host/sqlite/sqlite_reader.ts";
import { MarkerWriter } from "../../../../src/coordinator/host/sqlite/store_marker.ts";
import { recordDeletion } from "../../../../src/persistent/protocol/store_history.ts";
import { ioTest } from "../../../permissions.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { poll } from "../../../waiter.ts";
import { copyReleasedStore } from "../repair/damaged_stores.ts";

/** Runs a test with the paths of two stores that don't exist yet. */
function withPaths(
  name: string,
  test: (path: string, copy: string) => void | Promise<void>,
  declare = ioTest,
): void {
  declare(`a store's file: ${name}`, async () => {
    using folder = new TemporaryFolder();
    await test(`${folder}/store.db`, `${folder}/copy.db`);
  });
}

function open(path: string): SqliteMessageLog {
  return SqliteMessageLog.open(path, { repliesKept: 1024 });
}

function message(seq: number, sizeBytes = 10) {
  return { seq, at: 1000 + seq, sender: "ada", payload: new Uint8Array(sizeBytes).fill(seq) };
}

function store(log: SqliteMessageLog, count: number, sizeBytes?: number): void {
  for (let i = 0; i < count; i++) {
    log.append(message(log.lastSeq + 1, sizeBytes), `ada ${log.lastSeq + 1}`);
  }
  log.commit();
}

/** Makes a store that was stopped cleanly. */
function make(path: string, count: number): void {
  using log = open(path);
  store(log, count);
}

function lastSeqOf(path: string): number {
  using log = open(path);
  return log.lastSeq;
}

/** Copies the files of a running store, which gives what a crash leaves. */
function copyBoth(from: string, to: string): void {
  for (const suffix of ["", "-wal"]) copyFileSync(from + suffix, to + suffix);
}

function sql(path: string, statements: string): void {
  using db = new DatabaseSync(path);
  db.exec(statements);
}

function formatOf(path: string): number {
  return readFileSync(path).readUInt32BE(60);
}

/** Readers and writers refuse it, and leave it as it is. */
function assertIncomplete(path: string, kind: string): void {
  const contents = () =>
    [path, `${path}-wal`].map((file) => existsSync(file) && readFileSync(file));
  const before = contents();
  for (const attempt of [open, SqliteReader.open]) {
    assert.throws(() => attempt(path), (error) => {
      assert.ok(error instanceof IncompleteStoreError, String(error));
      return error.kind === kind;
    });
  }
  assert.deepEqual(contents(), before);
}

// --- readers and writers

withPaths("a reader sees one moment of a running store", (path) => {
  using log = open(path);
  store(log, 3);
  using reader = SqliteReader.open(path);
  store(log, 2);
  assert.deepEqual([reader.store, reader.lastSeq, reader.isBackup], [log.store, 3, false]);
  assert.deepEqual([...reader.messages(1)], [message(2), message(3)]);
  assert.deepEqual([...reader.answers()].at(-1), { request: "ada 3", seq: 3, at: 1003, n: 3 });
});

withPaths("a reader changes nothing, in any format, even after a crash", (path, copy) => {
  const packed = readFileSync(new URL("store_of_format_1.db.gz", import.meta.url));
  writeFileSync(path, gunzipSync(packed));
  {
    using reader = SqliteReader.open(path);
    assert.deepEqual([reader.format, reader.lastSeq, reader.members().length], [1, 700, 2]);
    assert.equal([...reader.messages()].length, 697);
  }
  assert.deepEqual(readFileSync(path), gunzipSync(packed));
  assert.ok(!existsSync(`${path}-wal`));

  using log = open(path);
  store(log, 1);
  copyBoth(path, copy);
  const before = readFileSync(copy);
  {
    using reader = SqliteReader.open(copy);
    assert.equal(reader.lastSeq, 701);
  }
  assert.deepEqual(readFileSync(copy), before);
});

withPaths(
  "a coordinator starts while another process reads, and keeps other writers out",
  (path) => {
    make(path, 1);
    using _reader = SqliteReader.open(path);
    using log = open(path);
    assert.throws(() => sql(path, "DELETE FROM message_pages"), /database is locked/);
    store(log, 1);
    assert.throws(() => sql(path, "BEGIN IMMEDIATE"), /database is locked/);
  },
);

withPaths(
  "a program that locks it exclusively and a coordinator exclude each other",
  (path) => {
    const lock = "PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT";
    {
      using _log = open(path);
      assert.throws(() => sql(path, lock), /database is locked/);
    }
    using earlier = new DatabaseSync(path);
    earlier.exec(lock);
    assert.throws(() => open(path), /another process is using this store$/);
  },
);

withPaths(
  "a second coordinator is refused between two transactions, and by another name",
  (path, copy) => {
    using log = open(path);
    log.file.db.exec("ROLLBACK");
    Deno.symlinkSync(path, copy);
    for (const name of [path, copy]) assert.throws(() => open(name), /another process is using/);
    store(log, 1);
  },
  testWith("POSIX files"),
);

withPaths("a writer that gets in between two transactions is noticed", (path) => {
  using log = open(path);
  store(log, 2);
  log.file.db.exec("ROLLBACK");
  sql(path, "DELETE FROM message_pages");
  assert.throws(() => store(log, 1), /another program has written to it/);
  assert.throws(() => log.file.maintain(), /another program has written to it/);
});

withPaths("the work after a commit may wait, even until after others or the end", (path, copy) => {
  using log = open(path);
  const waiting: (() => void)[] = [];
  let checkpoints = 0;
  log.file.afterCommit = (work) => waiting.push(work);
  log.file.onCheckpoint = (id) => checkpoints += id === null ? 0 : 1;
  for (let i = 0; i < 5; i++) store(log, 1, 1_000_000);
  assert.equal(checkpoints, 0);
  for (const work of waiting.splice(0)) work();
  assert.equal(checkpoints, 1);
  assert.throws(() => sql(path, "BEGIN IMMEDIATE"), /database is locked/);

  store(log, 1);
  sql(path, "PRAGMA wal_checkpoint(TRUNCATE)");
  store(log, 1);
  copyFileSync(path, copy);
  assertIncomplete(copy, "missing-wal");
  log.close();
  for (const work of waiting) work();
  assert.equal(lastSeqOf(path), 7);
});

for (const mode of ["PASSIVE", "TRUNCATE"]) {
  withPaths(`another program's ${mode} checkpoint does no harm`, (path, copy) => {
    using log = open(path);
    store(log, 2, 10_000);
    log.file.db.exec("ROLLBACK");
    sql(path, `PRAGMA wal_checkpoint(${mode})`);
    store(log, 1);
    copyFileSync(path, copy);
    assertIncomplete(copy, "missing-wal");
    copyBoth(path, copy);
    assert.equal(lastSeqOf(copy), 3);
  });
}

withPaths("what a long reader has held back is copied by another thread", async (path, copy) => {
  const { prototype } = CheckpointThread;
  const { run } = prototype;
  using cleanup = new DisposableStack();
  cleanup.defer(() => void (prototype.run = run));
  let threadSql = "";
  prototype.run = function (path, sql, onDone) {
    threadSql = sql;
    run.call(this, path, sql, onDone);
  };
  using log = open(path);
  {
    using _reader = SqliteReader.open(path);
    for (let i = 0; i < 20; i++) store(log, 1, 1_000_000);
  }
  // This thread sees the WAL before any result of the other one.
  const generation = () => readFileSync(`${path}-wal`).readUInt32BE(16);
  const before = generation();
  log.file.maintain();
  assert.equal(generation(), before);
  await poll("new generation", () => {
    log.file.maintain();
    return generation() !== before;
  }, 50);
  assert.ok(threadSql.startsWith(WRITER_PRAGMAS), "the thread syncs like the writer");
  store(log, 1);
  copyFileSync(path, copy);
  assertIncomplete(copy, "missing-wal");
  copyBoth(path, copy);
  assert.equal(lastSeqOf(copy), 21);
});

withPaths("readers may keep the WAL from restarting over many checkpoints", (path, copy) => {
  using log = open(path);
  using reader = new DatabaseSync(path, { readOnly: true });
  for (let i = 1; i <= 3; i++) {
    store(log, 1);
    // The reader begins after the stamp is committed, and before it is copied.
    const { db } = log.file;
    const { prepare } = db;
    db.prepare = (statement) => {
      if (statement.includes("PASSIVE")) reader.exec("BEGIN; SELECT * FROM store");
      return prepare.call(db, statement);
    };
    log.file.checkpoint();
    db.prepare = prepare;
    reader.exec("COMMIT");
    copyBoth(path, copy);
    assert.equal(lastSeqOf(copy), i);
  }
});

// --- gaps and backups

withPaths("recorded gaps are skipped, also at the end", (path) => {
  {
    using log = open(path);
    for (const seq of [1, 2, 5, 6]) log.append(message(seq), `request ${seq}`);
    recordDeletion(log, { first: 3, last: 4 });
    recordDeletion(log, { first: 7, last: 9 });
    log.commit();
  }
  assert.equal(formatOf(path), 3);
  using log = open(path);
  const seqs = (after: number) => log.read(after, 100, 1e6).map(({ seq }) => seq);
  assert.deepEqual([log.lastSeq, log.lastAt, log.kept], [9, 1006, 4]);
  assert.deepEqual([0, 2, 3, 6, 8].map(seqs), [[1, 2], [5, 6], [5, 6], [], []]);
  assert.deepEqual([1002, 1003, 1007].map((at) => log.firstSince(at)), [2, 5, 10]);
  store(log, 1);
  assert.deepEqual([seqs(6), log.kept], [[10], 5]);
  log.prune(9, 0);
  while (log.clean());
  assert.deepEqual([seqs(0), log.kept], [[10], 1]);
});

withPaths("a gap that isn't recorded is damage", (path) => {
  for (let i = 0; i < 3; i++) make(path, 2);
  sql(path, "DELETE FROM message_pages WHERE seq = 4");
  using reader = SqliteReader.open(path);
  using log = open(path);
  assert.equal(log.read(0, 100, 1e6).length, 2);
  assert.throws(() => log.read(2, 100, 1e6), /damaged; `mpcomm coordinator check --repair \S+`/);
  assert.throws(() => [...reader.messages()], /damaged/);
});

withPaths(
  "a store of format 1 can be marked as a backup, and is then labeled as format 3",
  (path) => {
    const packed = readFileSync(new URL("store_of_format_1.db.gz", import.meta.url));
    writeFileSync(path, gunzipSync(packed));
    for (const isBackup of [true, false]) {
      using log = open(path);
      assert.equal(log.isBackup, !isBackup);
      log.markAsBackup(isBackup);
      log.commit();
    }
    assert.equal(formatOf(path), 3);
  },
);

// --- copies

withPaths(
  "the main file of a running store is refused until the loss is accepted",
  (path, copy) => {
    using log = open(path);
    for (const count of [0, 1, 400]) {
      for (let i = 0; i < count; i++) store(log, 1, 10_000);
      copyFileSync(path, copy);
      assertIncomplete(copy, "missing-wal");
    }
    sql(copy, "SELECT * FROM members");
    assertIncomplete(copy, "missing-wal");
    writeFileSync(`${copy}-wal`, "");
    assertIncomplete(copy, "missing-wal");

    using accepted = SqliteReader.open(copy, { acceptsIncomplete: true });
    assert.ok(accepted.lastSeq > 1 && accepted.lastSeq < 401);
  },
);

withPaths(
  "what a crash leaves opens whole, also after another program has opened it",
  (path, copy) => {
    using log = open(path);
    for (let i = 1; i <= 12; i++) {
      store(log, 1, 500_000);
      copyBoth(path, copy);
      if (i % 2 === 0) sql(copy, i % 4 === 0 ? "VACUUM" : "SELECT * FROM members");
      using recovered = open(copy);
      assert.deepEqual([recovered.lastSeq, recovered.isBackup], [i, false]);
    }
  },
);

withPaths("so does what a crash during a checkpoint leaves", (path, copy) => {
  using log = open(path);
  store(log, 3);
  const marker = new MarkerWriter(path, log, assert.fail);
  log.file.onCheckpoint = (id) => marker.recordCheckpoint(id);
  const { db } = log.file;
  const { exec } = db;
  db.exec = (statement) => {
    // The WAL has just been copied, and the stamp is still `partial`.
    if (statement.includes("journal_size_limit")) {
      for (const to of [copy, `${copy}2`]) copyBoth(path, to);
      copyFileSync(`${path}-marker`, `${copy}2-marker`);
    }
    exec.call(db, statement);
  };
  log.file.checkpoint();
  sql(`${copy}2`, "SELECT * FROM members");
  assert.deepEqual([copy, `${copy}2`].map(lastSeqOf), [3, 3]);
});

withPaths(
  "SQLite's copy of a running store is a backup, and that of a stopped one isn't",
  (path, copy) => {
    {
      using log = open(path);
      store(log, 3);
      sql(path, `VACUUM INTO '${copy}'`);
    }
    sql(path, `VACUUM INTO '${copy}2'`);
    for (const [name, isBackup] of [[copy, true], [`${copy}2`, false]] as const) {
      using reader = SqliteReader.open(name);
      assert.equal(reader.isBackup, isBackup);
      reader.close();
      using log = open(name);
      assert.deepEqual([log.lastSeq, log.isBackup], [3, isBackup]);
    }
  },
);

withPaths("the main file of an earlier version that was never checkpointed is refused", (path) => {
  make(path, 0);
  sql(path, "DROP TABLE clock; DROP TABLE history; DROP TABLE stamp; PRAGMA user_version = 2");
  assertIncomplete(path, "missing-wal");
});

withPaths(
  "the same in format 1, where an unused store looks alike, opens with a warning",
  (path) => {
    copyReleasedStore(1, path);
    sql(path, "DELETE FROM members; DELETE FROM messages; DELETE FROM answers");
    using log = open(path);
    assert.match(
      log.file.opening.warnings.join(),
      /has no members or messages.* \S+-wal is missing/,
    );
  },
);

/** Puts the WAL of a run of the store at `path` beside another file. Returns its bytes. */
function leaveWal(path: string, beside: string): Uint8Array {
  using log = open(path);
  store(log, 5);
  copyFileSync(`${path}-wal`, `${beside}-wal`);
  return readFileSync(`${beside}-wal`);
}

const COMPLETE_COPIES: Readonly<Record<string, (path: string, copy: string) => void>> = {
  "a copy of the stopped store": copyFileSync,
  "a copy by VACUUM INTO": (path, copy) => sql(path, `VACUUM INTO '${copy}'`),
  "a copy of the running store by VACUUM INTO": (path, copy) => {
    using _log = open(path);
    sql(path, `VACUUM INTO '${copy}'`);
  },
  "another store": (_, copy) => make(copy, 2),
};

for (const [what, makeCopy] of Object.entries(COMPLETE_COPIES)) {
  withPaths(`a WAL that is left beside ${what} is kept, and shows a restore`, (path, copy) => {
    make(path, 2);
    makeCopy(path, copy);
    const wal = leaveWal(path, copy);
    writeFileSync(`${copy}-wal.foreign`, "an earlier one");
    {
      using reader = SqliteReader.open(copy);
      assert.deepEqual([reader.lastSeq, reader.isBackup], [2, true]);
    }
    using log = open(copy);
    assert.deepEqual([log.lastSeq, log.isBackup], [2, true]);
    assert.match(
      log.file.opening.warnings.join(),
      /was replaced.* kept as \S+copy\.db-wal\.foreign\.2$/,
    );
    assert.equal(readFileSync(`${copy}-wal.foreign`, "utf8"), "an earlier one");
    assert.deepEqual(readFileSync(`${copy}-wal.foreign.2`), wal);
  });
}

const DOUBTFUL_COPIES: Readonly<Record<string, (path: string, copy: string) => void>> = {
  "the main file of the running store": (path, copy) => {
    using _log = open(path);
    copyFileSync(path, copy);
  },
  "a copy from an earlier version": (path, copy) => {
    copyFileSync(path, copy);
    sql(copy, "DROP TABLE stamp");
  },
};

for (const [what, makeCopy] of Object.entries(DOUBTFUL_COPIES)) {
  withPaths(`a WAL that is left beside ${what} is refused`, (path, copy) => {
    make(path, 2);
    makeCopy(path, copy);
    leaveWal(path, copy);
    assertIncomplete(copy, "foreign-wal");
    using log = SqliteMessageLog.open(copy, { fresh: true });
    assert.equal(log.lastSeq, 0);
  });
}

withPaths("a truncated copy is refused, and the WAL beside it keeps its name", (path, copy) => {
  {
    using log = open(path);
    store(log, 2, 20_000);
  }
  const bytes = readFileSync(path);
  const wal = leaveWal(path, copy);
  for (const missingBytes of [1, 4096, 20_000, bytes.length - 4096]) {
    writeFileSync(copy, bytes.subarray(0, -missingBytes));
    assert.throws(() => open(copy), /check --repair/);
    assert.deepEqual(readFileSync(copy), bytes.subarray(0, -missingBytes));
    assert.deepEqual(readFileSync(`${copy}-wal`), wal);
    assert.ok(!existsSync(`${copy}-wal.foreign`));
  }
});

withPaths(
  "a WAL that was copied before a checkpoint doesn't fit the main file after it",
  (path, copy) => {
    using log = open(path);
    store(log, 2);
    copyFileSync(`${path}-wal`, `${copy}-wal`);
    store(log, 2);
    log.file.checkpoint();
    copyFileSync(path, copy);
    assertIncomplete(copy, "foreign-wal");
  },
);

withPaths(
  "an empty file is refused where a store has been, unless that is to be discarded",
  (path) => {
    {
      using log = open(path);
      new MarkerWriter(path, log, assert.fail);
    }
    writeFileSync(path, "");
    assertIncomplete(path, "empty");
    SqliteMessageLog.open(path, { fresh: true }).close();
    assert.equal(lastSeqOf(path), 0);
  },
);

withPaths("a changed byte is reported with the command that repairs this store", (path) => {
  const name = `${path} 2`;
  for (let i = 0; i < 3; i++) make(name, 1);
  const bytes = readFileSync(name);
  bytes[bytes.indexOf(message(2).payload)] = 0;
  writeFileSync(name, bytes);
  using log = open(name);
  assert.throws(() => log.read(1, 100, 1e6), {
    message: `${name}: the store is damaged: a row doesn't match its checksum; ` +
      `\`mpcomm coordinator check --repair '${name}'\` saves what is left`,
  });
});

withPaths("a copy that lacks its last bytes is refused", (path) => {
  make(path, 2);
  Deno.truncateSync(path, Deno.statSync(path).size - 1);
  assert.throws(() => open(path), /damaged/);
});

// --- while it runs

withPaths(
  "nothing is stored in a file that was overwritten, nor written into it at the end",
  (path, copy) => {
    make(path, 2);
    copyFileSync(path, copy);
    {
      using log = open(path);
      store(log, 3);
      // Times are compared in milliseconds.
      const { mtimeMs } = statSync(path);
      while (statSync(path).mtimeMs < mtimeMs + 2) copyFileSync(copy, path);
      assert.throws(
        () => store(log, 1),
        /overwritten or truncated while the coordinator was running/,
      );
    }
    assert.deepEqual(readFileSync(path), readFileSync(copy));
    using restored = open(path);
    assert.deepEqual([restored.lastSeq, restored.isBackup], [2, true]);
  },
  testWith("POSIX files"),
);

for (const suffix of ["", "-wal"]) {
  withPaths(`nothing is stored after store.db${suffix} was truncated`, (path) => {
    using log = open(path);
    store(log, 3);
    Deno.truncateSync(path + suffix, 8192);
    assert.throws(() => store(log, 1), /truncated/);
    assert.throws(() => log.file.maintain(), /truncated/);
  });
}

withPaths("nothing is stored after the WAL was deleted, and what it held is saved", (path) => {
  {
    using log = open(path);
    store(log, 3);
    rmSync(`${path}-wal`);
    assert.throws(() => store(log, 1), /store\.db-wal was deleted/);
  }
  assert.equal(lastSeqOf(path), 3);
}, testWith("POSIX files"));

withPaths("a new modification time does no harm", (path) => {
  using log = open(path);
  Deno.utimeSync(path, 1, 1);
  store(log, 1);
  log.file.maintain();
  assert.equal(log.failure, null);
});

withPaths("a WAL whose main file was moved away is kept, and completes that file", (path, copy) => {
  using log = open(`${path}.running`);
  store(log, 3);
  copyBoth(`${path}.running`, path);
  Deno.renameSync(path, copy);
  assert.throws(() => open(path), /the file is missing or empty, but used to contain a store/);
  Deno.renameSync(`${path}-wal`, `${copy}-wal`);
  assert.equal(lastSeqOf(copy), 3);
});
