/**
 * The tables of a coordinator's store, in a SQLite file that one process opens at a time. Other
 * files are left alone.
 *
 * @module
 */

import { statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { DatabaseSync } from "node:sqlite";
import { fileReason } from "../../core/host/files.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import { LOAD_BYTES, upTo } from "../protocol/loaded_messages.ts";
import type { Answer } from "../protocol/message_log.ts";
import type { Message } from "../protocol/messages.ts";
import { encodeAnswers, encodeMessages } from "../wire/stored_data.ts";
import { folderOf, syncFolder } from "./named_file.ts";

/** The path that means a store which ends with the process. */
export const IN_MEMORY = ":memory:";

/** "mpcm", in the file's header, where `file` and we look for it. */
const APPLICATION_ID = 0x6d70_636d;
const FORMAT_VERSION = 2;

/** Where a SQLite file's header has its identifying fields. */
const HEADER = {
  bytes: 100,
  writeVersion: 18,
  pageCount: 28,
  schemaCookie: 40,
  version: 60,
  application: 68,
} as const;
/** The write version of a database that has no write-ahead log. */
const ROLLBACK_JOURNAL = 1;
const MAGIC = "SQLite format 3\0";

/** Files up to this size are checked when opened: that takes less than a second. */
const CHECKED_BYTES = 256 * 1024 * 1024;

/** How to report one of SQLite's errors. Deno passes on its message, but not its number. */
interface Failure {
  readonly pattern: RegExp;
  readonly reason: string;
  /** Whether a retry may succeed. */
  readonly isTransient: boolean;
}

/** SQLite doesn't say why it can't open a file, or only for reading: see {@linkcode accessError}. */
const NO_ACCESS = /^(unable to open database file|attempt to write a readonly database)/;

const FAILURES: readonly Failure[] = [
  {
    pattern: /^(database is locked|locking protocol)/,
    reason: "another process is using this store",
    isTransient: true,
  },
  { pattern: /^database or disk is full/, reason: "the disk is full", isTransient: true },
  { pattern: /^disk I\/O error/, reason: "the disk can't be read or written", isTransient: true },
  { pattern: /^out of memory/, reason: "out of memory", isTransient: true },
  { pattern: NO_ACCESS, reason: "the file can't be opened for writing", isTransient: true },
  {
    pattern: /^(database disk image is malformed|file is not a database)/,
    reason: "the store is damaged",
    isTransient: false,
  },
  {
    pattern: /^(malformed database schema|no such (column|table))/,
    reason: "the store is damaged",
    isTransient: false,
  },
];

const SCHEMA = `
  CREATE TABLE store (id TEXT NOT NULL) STRICT;
  CREATE TABLE members (
    id TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, state TEXT NOT NULL,
    session TEXT NOT NULL, cursor INTEGER NOT NULL, offline_since INTEGER
  ) STRICT, WITHOUT ROWID;
`;

/** What format 2 has added. A row holds what one commit brought, since a row for each message would
 * cost more than all else that is done with it. Rows are known by the number and the time of their
 * last message or answer. */
const SCHEMA_2 = `
  CREATE TABLE message_pages (
    seq INTEGER PRIMARY KEY, at INTEGER NOT NULL, messages BLOB NOT NULL
  ) STRICT;
  CREATE TABLE answer_pages (
    n INTEGER PRIMARY KEY, at INTEGER NOT NULL, answers BLOB NOT NULL
  ) STRICT;
  ALTER TABLE members ADD COLUMN queued_request TEXT;
  ALTER TABLE members ADD COLUMN queued_seq INTEGER;
  PRAGMA user_version = ${FORMAT_VERSION};
`;

/** How many messages or answers of format 1 become one row at most. */
const MIGRATED_ROWS = 256;

/**
 * Opens or creates the store at `path`, and migrates one of an earlier format. A commit is durable when it returns.
 *
 * @param isOnlyRead Then a migration is never committed, so the earlier version can still use it.
 * @throws {Error} in one line that names the file: it is not such a store, or damaged, or in use by
 * another process, or can't be read or written. It is then unchanged.
 */
export function openStoreFile(path: string, isOnlyRead = false): DatabaseSync {
  const isNew = path === IN_MEMORY || !isStore(path);
  let db: DatabaseSync | undefined;
  try {
    db = new DatabaseSync(path);
    // Written into the file at once, so only if it holds nothing yet.
    if (isNew) db.exec("PRAGMA auto_vacuum = INCREMENTAL");
    lockAndCreate(db);
    checkContents(db, path);
    db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
    // On macOS, fsync leaves data in the drive's cache. Elsewhere these do nothing.
    db.exec("PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON");
    db.exec("PRAGMA journal_size_limit = 16777216; PRAGMA cache_size = -4096");
    migrate(db, isOnlyRead);
    return db;
  } catch (error) {
    db?.close();
    const isNoAccess = NO_ACCESS.test((error as Error).message);
    throw (isNoAccess ? accessError(path) : null) ?? storeError(error, path);
  }
}

/** Why SQLite can't write to the store or create its journal beside it: a missing permission, a
 * read-only file system, too many open files. Null if nothing is in the way now. The store must be
 * closed, because closing any descriptor of a file releases the process's locks on it. */
function accessError(path: string): Error | null {
  try {
    Deno.openSync(path, { write: true, create: true }).close();
    for (const journal of [`${path}-wal`, `${path}-journal`]) {
      if (statSync(journal, { throwIfNoEntry: false })) {
        Deno.openSync(journal, { write: true }).close();
      }
    }
    Deno.removeSync(Deno.makeTempFileSync({ dir: folderOf(path) || "." }));
    return null;
  } catch (error) {
    const isForbidden = error instanceof Deno.errors.PermissionDenied;
    const reason = isForbidden ? "no permission to write" : fileReason(error);
    return new StoreError(`${path}: ${reason}`, { cause: error });
  }
}

/** Gives a closed store the name of another one, durably. A write-ahead log of the other would be taken
 * for its own. */
export async function replaceStoreFile(path: string, draft: string): Promise<void> {
  try {
    await rm(`${path}-wal`, { force: true });
    await Deno.rename(draft, path);
    await syncFolder(path);
  } catch (error) {
    throw new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
  }
}

/** What went wrong with the store at `path`, in one line. */
export function storeError(error: unknown, path: string): Error {
  if (error instanceof StoreError) return error;
  const [said] = (error as Error).message.split("\n");
  const isUnreadable = error instanceof SyntaxError || error instanceof TypeError;
  if (isUnreadable) return new StoreError(`${path}: the store is damaged`, { cause: error });
  const failure = FAILURES.find(({ pattern }) => pattern.test(said!));
  const cause = failure?.isTransient ? new TransientError(said, { cause: error }) : error;
  return new StoreError(`${path}: ${failure?.reason ?? said}`, { cause });
}

/** A failure already described. */
class StoreError extends Error {}

/** Whether a store is there; false if nothing is, or an unfinished one. SQLite would write into
 * anything it takes for a database, so we look first.
 *
 * @throws {StoreError} if something else is there. */
function isStore(path: string): boolean {
  const header = new Uint8Array(HEADER.bytes);
  let length = 0;
  try {
    const { isFile, size } = Deno.statSync(path);
    if (!isFile) throw new StoreError(`${path}: not a file`);
    if (size === 0) return false;
    using file = Deno.openSync(path);
    length = file.readSync(header) ?? 0;
  } catch (error) {
    if (error instanceof StoreError) throw error;
    if (error instanceof Deno.errors.NotFound) {
      refuseMissingFolder(path);
      return false;
    }
    throw new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
  }
  const view = new DataView(header.buffer);
  if (length < HEADER.bytes || new TextDecoder().decode(header.subarray(0, 16)) !== MAGIC) {
    throw new StoreError(`${path}: not a coordinator's store`);
  }
  if (isUnfinished(view)) return false;
  if (view.getUint32(HEADER.application) !== APPLICATION_ID) {
    throw new StoreError(`${path}: the database of another program`);
  }
  const version = view.getUint32(HEADER.version);
  if (version < 1 || version > FORMAT_VERSION) {
    throw new StoreError(`${path}: made by another version of mpcomm`);
  }
  return true;
}

/** Whether a database has never had a schema, an application id or a version. Setting `auto_vacuum`
 * commits such a first page, which stays if the disk is too full for the rest. The header of a
 * database with a write-ahead log proves nothing, since it may be out of date. */
function isUnfinished(header: DataView): boolean {
  const fields = [HEADER.schemaCookie, HEADER.version, HEADER.application];
  return header.getUint8(HEADER.writeVersion) === ROLLBACK_JOURNAL &&
    header.getUint32(HEADER.pageCount) === 1 &&
    fields.every((offset) => header.getUint32(offset) === 0);
}

function refuseMissingFolder(path: string): void {
  const folder = path.includes("/") ? path.slice(0, path.lastIndexOf("/") + 1) : ".";
  try {
    Deno.statSync(folder);
  } catch (error) {
    throw new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
  }
}

/** Holds the file until it is closed: the first access takes the lock, then nobody else can. A new
 * file gets its tables and its application id in one transaction. */
function lockAndCreate(db: DatabaseSync): void {
  db.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE");
  if (db.prepare("SELECT 1 FROM sqlite_schema").get() === undefined) {
    db.exec(`PRAGMA application_id = ${APPLICATION_ID}`);
    db.exec(SCHEMA + SCHEMA_2);
    db.prepare("INSERT INTO store VALUES (?)").run(crypto.randomUUID());
  }
  db.exec("COMMIT");
}

/** From format 1, which had a row for each message and answer. It is one transaction, so whatever
 * interrupts it leaves the store as it was. */
function migrate(db: DatabaseSync, isOnlyRead: boolean): void {
  // The header in the file may be older than the one in the write-ahead log.
  if (db.prepare("PRAGMA user_version").get()!.user_version !== 1) return;
  db.exec(`BEGIN; ${SCHEMA_2}`);
  const selectMessages = db.prepare(`SELECT * FROM messages ORDER BY seq LIMIT ${MIGRATED_ROWS}`);
  const selectAnswers = db.prepare(`SELECT * FROM answers ORDER BY n LIMIT ${MIGRATED_ROWS}`);
  const insertMessages = db.prepare("INSERT INTO message_pages VALUES (?, ?, ?)");
  const insertAnswers = db.prepare("INSERT INTO answer_pages VALUES (?, ?, ?)");
  // Old rows go at once, so that the new ones get their space.
  const deleteMessages = db.prepare("DELETE FROM messages WHERE seq <= ?");
  const deleteAnswers = db.prepare("DELETE FROM answers WHERE n <= ?");
  for (;;) {
    const rows = selectMessages.iterate() as Iterable<unknown> as Iterable<Message>;
    const messages = upTo(rows, 0, MIGRATED_ROWS, LOAD_BYTES);
    const last = messages.at(-1);
    if (last === undefined) break;
    insertMessages.run(last.seq, last.at, encodeMessages(messages));
    deleteMessages.run(last.seq);
  }
  for (;;) {
    const answers = selectAnswers.all() as unknown as (Answer & { n: number; at: number })[];
    const last = answers.at(-1);
    if (last === undefined) break;
    insertAnswers.run(last.n, last.at, encodeAnswers(answers));
    deleteAnswers.run(last.n);
  }
  if (isOnlyRead) return;
  db.exec("DROP TABLE messages; DROP TABLE answers; COMMIT; PRAGMA wal_checkpoint(TRUNCATE)");
}

function checkContents(db: DatabaseSync, path: string): void {
  const { bytes } = db.prepare(
    "SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size",
  ).get() as { bytes: number };
  if (bytes > CHECKED_BYTES) return;
  const { quick_check: found } = db.prepare("PRAGMA quick_check(1)").get() as {
    quick_check: string;
  };
  if (found !== "ok") throw new StoreError(`${path}: the store is damaged`);
}
