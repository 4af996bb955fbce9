/**
 * The format of a coordinator's SQLite store: its header, its tables, and the migration of earlier
 * formats. Files of other programs are never modified.
 */

import type { DatabaseSync } from "node:sqlite";
import { directoryPrefix } from "../../../persistent/host/file_paths.ts";
import type { CachedReply } from "../../../persistent/protocol/message_log.ts";
import type { Message } from "../../../persistent/protocol/messages.ts";
import { MAX_LOAD_BYTES, takeMessages } from "../../../persistent/protocol/page_cache.ts";
import { encodeCachedReplies, encodeMessages } from "../../../persistent/wire/stored_data.ts";
import { PAGE_BYTES } from "../../../os/sqlite_wal.ts";
import { damagedError, formatRepairCommand, StoreError, toFileError } from "./sqlite_errors.ts";

/** The path of an in-memory store. */
export const IN_MEMORY = ":memory:";

/** "mpcm", in the file's header, where the `file` utility and mpcomm look for it. */
export const APPLICATION_ID = 0x6d70_636d;

/**
 * A new file has format 3, with a checksum in each row. A file from an earlier version keeps the
 * tables of format 2, and is labeled as format 3 once its metadata has been written.
 */
export const LATEST_FORMAT = 3;

/** The format of a copy that is still being written. */
export const NO_FORMAT = 0;

/** Marks the output of `.recover`, which is a sound database even if rows are missing. */
export const RECOVERED_TABLE = "recovered";
export const RECOVERED_PROBLEM =
  "sqlite3 .recover made it, so rows may be missing, and deleted ones may be back";

/** The offsets of the identifying fields in a SQLite file's header. */
const HEADER_LAYOUT = {
  bytes: 100,
  writeVersion: 18,
  pageCount: 28,
  schemaCookie: 40,
  version: 60,
  application: 68,
} as const;
/** The write version of a database that has no write-ahead log. */
const ROLLBACK_JOURNAL = 1;
const SQLITE_MAGIC = "SQLite format 3\0";

/** Files up to this size are checked when they are opened, which takes less than a second. */
const MAX_QUICK_CHECK_BYTES = 256 * 1024 * 1024;

const SCHEMA = `
  CREATE TABLE store (id TEXT NOT NULL) STRICT;
  CREATE TABLE members (
    id TEXT PRIMARY KEY, host TEXT NOT NULL, port INTEGER NOT NULL, state TEXT NOT NULL,
    session TEXT NOT NULL, cursor INTEGER NOT NULL, offline_since INTEGER
  ) STRICT, WITHOUT ROWID;
`;

/**
 * The additions of format 2. A row holds the data of one commit, since writing a row per message
 * would dominate the cost of handling a message. Each row has the key and time of its last message
 * or answer.
 */
const SCHEMA_2 = `
  CREATE TABLE message_pages (
    seq INTEGER PRIMARY KEY, at INTEGER NOT NULL, messages BLOB NOT NULL
  ) STRICT;
  CREATE TABLE answer_pages (
    n INTEGER PRIMARY KEY, at INTEGER NOT NULL, answers BLOB NOT NULL
  ) STRICT;
  ALTER TABLE members ADD COLUMN queued_request TEXT;
  ALTER TABLE members ADD COLUMN queued_seq INTEGER;
  PRAGMA user_version = 2;
`;

/** The additions for a file that is created in format 3. See `row_checksum.ts`. */
const SCHEMA_3 = `
  ALTER TABLE message_pages ADD COLUMN checksum INTEGER;
  ALTER TABLE answer_pages ADD COLUMN checksum INTEGER;
  ALTER TABLE members ADD COLUMN checksum INTEGER;
  PRAGMA user_version = ${LATEST_FORMAT};
`;

/** Tables of at most one row. A store that lacks them gets them with its next write. */
const OPTIONAL_TABLES = `
  CREATE TABLE IF NOT EXISTS clock (at REAL, up_ms REAL, boot TEXT) STRICT;
  CREATE TABLE IF NOT EXISTS history (
    store TEXT NOT NULL, history BLOB NOT NULL, last_seq INTEGER NOT NULL, last_at INTEGER NOT NULL,
    changed_at INTEGER NOT NULL, is_backup INTEGER NOT NULL, checksum INTEGER
  ) STRICT;
  CREATE TABLE IF NOT EXISTS stamp (stamp TEXT NOT NULL) STRICT;
`;

/** The maximum number of format 1 messages or answers that are merged into one row. */
const MIGRATION_BATCH_ROWS = 256;

/**
 * Whether there is a store at `path`. False if the file is missing or its creation never finished.
 * Call this before opening the file with SQLite, which would write into anything that looks like a
 * database. This process must not have the file open, because closing any descriptor of a file
 * releases the process's locks on it.
 *
 * @throws {StoreError} if the file exists but isn't a store that this version can read.
 */
export function isStoreFile(path: string): boolean {
  const header = new Uint8Array(HEADER_LAYOUT.bytes);
  let length = 0;
  try {
    const { isFile, size } = Deno.statSync(path);
    if (!isFile) throw new StoreError(`${path}: not a file`);
    if (size === 0) return false;
    using file = Deno.openSync(path);
    length = file.readSync(header) ?? 0;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) {
      requireParentFolder(path);
      return false;
    }
    throw toFileError(error, path);
  }
  const view = new DataView(header.buffer);
  if (
    length < HEADER_LAYOUT.bytes ||
    new TextDecoder().decode(header.subarray(0, 16)) !== SQLITE_MAGIC
  ) {
    const mayBeStore = Deno.statSync(path).size % PAGE_BYTES === 0;
    const advice = `; if it was one, ${formatRepairCommand(path)} saves what is left`;
    throw new StoreError(`${path}: not a coordinator's store${mayBeStore ? advice : ""}`);
  }
  if (isUnfinished(view)) return false;
  if (view.getUint32(HEADER_LAYOUT.application) !== APPLICATION_ID) {
    throw new StoreError(`${path}: the database of another program`);
  }
  const version = view.getUint32(HEADER_LAYOUT.version);
  if (version === NO_FORMAT) throw new StoreError(`${path}: an incomplete copy of a store`);
  if (version > LATEST_FORMAT) {
    throw new StoreError(`${path}: made by another version of mpcomm`);
  }
  return true;
}

/**
 * Whether a store's header shows that the store has no write-ahead log. As with {@linkcode
 * isStoreFile}, this process must not have the file open.
 */
export function hasRollbackJournal(path: string): boolean {
  using file = Deno.openSync(path);
  const header = new Uint8Array(HEADER_LAYOUT.bytes);
  file.readSync(header);
  return header[HEADER_LAYOUT.writeVersion] === ROLLBACK_JOURNAL;
}

/**
 * Whether a database's creation never finished: it has no schema, application ID or version.
 * Setting `auto_vacuum` commits such a first page, which remains if the disk is too full for the
 * rest. False for a database with a write-ahead log, since its header may be out of date.
 */
function isUnfinished(header: DataView): boolean {
  const fields = [HEADER_LAYOUT.schemaCookie, HEADER_LAYOUT.version, HEADER_LAYOUT.application];
  return header.getUint8(HEADER_LAYOUT.writeVersion) === ROLLBACK_JOURNAL &&
    header.getUint32(HEADER_LAYOUT.pageCount) === 1 &&
    fields.every((offset) => header.getUint32(offset) === 0);
}

function requireParentFolder(path: string): void {
  const folder = directoryPrefix(path) || ".";
  try {
    Deno.statSync(folder);
  } catch (error) {
    throw toFileError(error, path);
  }
}

/** Returns the value of a numeric pragma. */
export function readPragma(db: DatabaseSync, name: string): number {
  return Object.values(db.prepare(`PRAGMA ${name}`).get()!)[0] as number;
}

export function hasTable(db: DatabaseSync, name: string): boolean {
  return db.prepare("SELECT 1 FROM sqlite_schema WHERE name = ?").get(name) !== undefined;
}

/** Whether the rows of messages, answers and members have checksums. */
export function hasRowChecksums(db: DatabaseSync): boolean {
  const query = "SELECT 1 FROM pragma_table_info('members') WHERE name = 'checksum'";
  return db.prepare(query).get() !== undefined;
}

/**
 * Returns the store's format. It is read through SQLite, since the main file's header may be older
 * than the header in the write-ahead log.
 *
 * @throws {StoreError} if this version doesn't support the format.
 */
export function readFormat(db: DatabaseSync, path: string): number {
  const format = readPragma(db, "user_version");
  if (format >= 1 && format <= LATEST_FORMAT) return format;
  throw new StoreError(`${path}: made by another version of mpcomm`);
}

/**
 * Initializes an empty database as a store, in the open transaction. Returns whether it was empty.
 */
export function createIfEmpty(db: DatabaseSync): boolean {
  if (db.prepare("SELECT 1 FROM sqlite_schema").get() !== undefined) return false;
  db.exec(`PRAGMA application_id = ${APPLICATION_ID}`);
  db.exec(SCHEMA + SCHEMA_2 + SCHEMA_3 + OPTIONAL_TABLES);
  db.prepare("INSERT INTO store VALUES (?)").run(crypto.randomUUID());
  return true;
}

/** Adds the tables that an earlier version's store doesn't have, in the open transaction. */
export function addOptionalTables(db: DatabaseSync): void {
  db.exec(OPTIONAL_TABLES);
}

/** Migrates format 1, which had a row for each message and answer, in the open transaction. */
export function migrateFormat1(db: DatabaseSync): void {
  db.exec(SCHEMA_2);
  const selectMessages = db.prepare(
    `SELECT * FROM messages ORDER BY seq LIMIT ${MIGRATION_BATCH_ROWS}`,
  );
  const selectReplies = db.prepare(
    `SELECT * FROM answers ORDER BY n LIMIT ${MIGRATION_BATCH_ROWS}`,
  );
  const insertMessages = db.prepare("INSERT INTO message_pages VALUES (?, ?, ?)");
  const insertReplies = db.prepare("INSERT INTO answer_pages VALUES (?, ?, ?)");
  // Delete old rows immediately, so that the new ones reuse their space.
  const deleteMessages = db.prepare("DELETE FROM messages WHERE seq <= ?");
  const deleteReplies = db.prepare("DELETE FROM answers WHERE n <= ?");
  // Unlike `iterate`, `get` throws at a page that can't be read.
  while (selectMessages.get() !== undefined) {
    const rows = selectMessages.iterate() as Iterable<unknown> as Iterable<Message>;
    const messages = takeMessages(rows, 0, MIGRATION_BATCH_ROWS, MAX_LOAD_BYTES);
    const last = messages.at(-1);
    if (last === undefined) break;
    insertMessages.run(last.seq, last.at, encodeMessages(messages));
    deleteMessages.run(last.seq);
  }
  for (;;) {
    const answers = selectReplies.all() as unknown as (CachedReply & { n: number; at: number })[];
    const last = answers.at(-1);
    if (last === undefined) break;
    insertReplies.run(last.n, last.at, encodeCachedReplies(answers));
    deleteReplies.run(last.n);
  }
  db.exec("DROP TABLE messages; DROP TABLE answers");
}

/** @throws {StoreError} if the file is the output of `.recover`, and hasn't been repaired. */
export function requireRepaired(db: DatabaseSync, path: string): void {
  if (!hasTable(db, RECOVERED_TABLE)) return;
  throw new StoreError(`${path}: ${RECOVERED_PROBLEM}; run ${formatRepairCommand(path)} first`);
}

/** The size of the database, including the pages that are only in the write-ahead log. */
export function databaseBytes(db: DatabaseSync): number {
  return readPragma(db, "page_count") * readPragma(db, "page_size");
}

export function passesQuickCheck(db: DatabaseSync): boolean {
  return db.prepare("PRAGMA quick_check(1)").get()!.quick_check === "ok";
}

/** @throws {StoreError} if SQLite finds damage in a small file. */
export function quickCheck(db: DatabaseSync, path: string): void {
  if (databaseBytes(db) <= MAX_QUICK_CHECK_BYTES && !passesQuickCheck(db)) throw damagedError(path);
}
