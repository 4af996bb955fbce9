/**
 * The SQLite database of a data directory: the member's state, and its log in batches. SQLite makes
 * a commit atomic, and a checksum in each row exposes what changes afterwards.
 *
 * Changes go into one open transaction, so they can be read at once, and `commit` syncs them all.
 */

import { Buffer } from "node:buffer";
import { basename } from "node:path";
import { DatabaseSync, type StatementSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { crc32 } from "node:zlib";
import { assert } from "../../../base/assert.ts";
import { sumBy } from "../../../base/sum.ts";
import { createDatabaseFile } from "../../../os/file_modes.ts";
import { syncFileSync } from "../../../os/file_sync.ts";
import {
  checkpoint,
  NO_AUTOMATIC_CHECKPOINTS,
  WAL_POSITION_QUERY,
} from "../../../os/sqlite_checkpoint.ts";
import { MIN_VACUUM_PAGES, vacuumStep } from "../../../os/sqlite_vacuum.ts";
import { LOCKLESS_VFS, PAGE_BYTES } from "../../../os/sqlite_wal.ts";
import { decodeStoredState, encodeStoredState, type StoredState } from "../../wire/stored_state.ts";
import { Damage } from "./storage_errors.ts";

export const DATA_FORMAT = 1;

/** "mpcd" in ASCII. */
const APPLICATION_ID = 0x6d70_6364;

/** The exact text is part of the format; see `verify`. */
const TABLES: readonly string[] = [
  "CREATE TABLE head (id INTEGER PRIMARY KEY, commits, first, last, end_offset, checksum)",
  "CREATE TABLE state (id INTEGER PRIMARY KEY, data, checksum)",
  "CREATE TABLE batches (last INTEGER PRIMARY KEY, first, start_offset, checksum, data)",
];

/** It takes effect only in an empty file, or through a `VACUUM`. */
const AUTO_VACUUM = "PRAGMA auto_vacuum = INCREMENTAL";

const SCHEMA = `
  PRAGMA application_id = ${APPLICATION_ID};
  PRAGMA user_version = ${DATA_FORMAT};
  ${TABLES.join(";")};
`;

/**
 * A checkpoint costs the commit that triggers it three more syncs. With this many pages between
 * two, fewer than one message in a hundred waits for one. More pages would make a restart slower.
 */
const CHECKPOINT_PAGES = 1000;

/**
 * The group waits for a view change and the first write after it. So this many commits from a vote
 * on make no checkpoint, unless the write-ahead log has grown to the second number of pages.
 */
const URGENT_COMMITS = 4;
const MAX_WAL_PAGES = 8 * CHECKPOINT_PAGES;

/**
 * Asking SQLite for the length of the write-ahead log would add a sixth to the CPU time of a small
 * commit. So it is asked once per this many bytes of entries, where each commit adds a page.
 */
const WAL_CHECK_BYTES = 16 * PAGE_BYTES;

/**
 * A log is pruned up to the snapshot before the last, so it regrows to about twice its size. While
 * it grows, this many free pages are kept for each page in use.
 */
const SPARE_PAGE_FACTOR = 2;

/** A batch ends at this size, so that reading an entry never reads much else. */
const BATCH_BYTES = 64 * 1024;

/** One call of `prune` ends at this size, or this many rows. */
const PRUNE_BYTES = 2 ** 20;
const PRUNE_ROWS = 1024;

/** Each entry in a batch is preceded by its length. */
const LENGTH_BYTES = 4;

/** The extent of the log. Offsets count the bytes of all entries since the log was last reset. */
interface Head {
  commits: number;
  first: number;
  last: number;
  endOffset: number;
}

interface Batch {
  readonly first: number;
  readonly startOffset: number;
  readonly entries: Uint8Array[];
}

type Row = Readonly<Record<string, unknown>>;

/**
 * The reading modes leave every file as it is, and need no permission to write. `read-file` ignores
 * the write-ahead log.
 */
export type OpenMode = "write" | "read-file" | "read-with-wal";

/**
 * Without these, a read-only connection creates a write-ahead log and a file for its index. Neither
 * takes SQLite's locks; the directory's lock keeps writers out.
 */
const URI_PARAMETERS: Readonly<Record<OpenMode, string>> = {
  "write": "",
  "read-file": "?immutable=1",
  "read-with-wal": `?vfs=${LOCKLESS_VFS}`,
};

/** A database of a later release. */
export class NewerFormatError extends Error {}

export class LogDatabase {
  readonly #path: string;
  readonly #database: DatabaseSync;
  readonly #verifyOwnership: () => void;
  /** The write-ahead log, once there has been a commit. */
  #wal: Deno.FsFile | undefined;
  readonly #statements = new Map<string, StatementSync>();
  readonly #head: Head = { commits: 0, first: 1, last: 0, endOffset: 0 };
  /** The last entries of the log, which aren't in a row yet. */
  #openEntries: Uint8Array[] = [];
  #openBytes = 0;
  #bytesSinceWalCheck = 0;
  /** The number of the last commit that counts as urgent. */
  #urgentUntil = 0;
  #isInTransaction = false;
  #isStateDirty = false;
  /** The last index when `shrink` last looked for free pages, and how many it has yet to remove. */
  #lastIndexAtCheck = -1;
  #excessPages = 0;

  /** Null in a new database. */
  stored: StoredState | null = null;

  /**
   * Opens the database. For writing, also creates it, and syncs what an earlier process
   * has left in the page cache.
   *
   * @param verifyOwnership Throws if another process has claimed the directory.
   */
  constructor(path: string, mode: OpenMode, verifyOwnership: () => void = () => {}) {
    this.#verifyOwnership = verifyOwnership;
    this.#path = path;
    const isReadOnly = mode !== "write";
    if (!isReadOnly) createDatabaseFile(path);
    const uri = pathToFileURL(path).href + URI_PARAMETERS[mode];
    const database = this.#database = new DatabaseSync(uri, { readOnly: isReadOnly });
    try {
      // This keeps the index of the write-ahead log in memory.
      database.exec("PRAGMA locking_mode = EXCLUSIVE");
      if (!isReadOnly) {
        // Preparing it is enough for a new file. Running it would write the first page twice.
        database.prepare(AUTO_VACUUM);
        database.exec(`
          PRAGMA page_size = ${PAGE_BYTES};
          PRAGMA journal_mode = WAL;
          PRAGMA journal_size_limit = ${MAX_WAL_PAGES * PAGE_BYTES};
          PRAGMA synchronous = NORMAL;
          PRAGMA fullfsync = ON;
          ${NO_AUTOMATIC_CHECKPOINTS};
        `);
        checkpoint(database, "RESTART");
      }
      if (this.#hasSchema()) this.#load();
      else if (!isReadOnly) {
        this.#begin();
        database.exec(SCHEMA);
      }
      if (!isReadOnly && this.stored !== null && this.#pragma("auto_vacuum") === 0) this.#rebuild();
    } catch (error) {
      database.close();
      throw error;
    }
  }

  get commitCount(): number {
    return this.#head.commits;
  }

  get firstIndex(): number {
    return this.#head.first;
  }

  get lastIndex(): number {
    return this.#head.last;
  }

  /** Reads the whole log. @throws {Damage} */
  verify(): void {
    const { first, last, endOffset, commits } = this.#head;
    if (commits === 0) return;
    // A misspelt PRIMARY KEY is still valid SQL, and REPLACE would then leave the old row first.
    const tables = this.#statement("SELECT sql FROM sqlite_schema ORDER BY rowid").all();
    if (tables.map(({ sql }) => sql).join() !== TABLES.join()) {
      throw new Damage("the database's schema is altered");
    }
    // Free pages have no checksum, and a damaged list of them would have live pages overwritten.
    const { quick_check: finding } = this.#statement("PRAGMA quick_check(1)").get()!;
    if (finding !== "ok") throw new Damage("the database is corrupt");
    let next = first;
    while (next <= last) {
      const { first: batchFirst, entries, startOffset } = this.#batchAt(next);
      if (batchFirst !== next) throw new Damage(`the log overlaps at entry ${next}`);
      next += entries.length;
      if (next > last && startOffset + sizeOf(entries) !== endOffset) {
        throw new Damage("the log has a wrong length");
      }
    }
    const { count } = this.#statement(
      "SELECT count(*) AS count FROM batches WHERE last < ? OR last > ?",
    ).get(first, last)!;
    if (count !== 0) throw new Damage("the log has entries outside its range");
  }

  saveState(stored: StoredState): void {
    this.stored = stored;
    this.#isStateDirty = true;
    if (stored.state.vote.promisedBallot > 0) {
      this.#urgentUntil = this.#head.commits + URGENT_COMMITS;
    }
  }

  append(entry: Uint8Array): void {
    this.#openEntries.push(entry);
    this.#openBytes += entry.length;
    this.#head.last++;
    this.#head.endOffset += entry.length;
    if (this.#openBytes < BATCH_BYTES) return;
    this.#verifyOwnership(); // SQLite writes a large transaction before its commit.
    this.#closeBatch();
  }

  read(index: number, maxBytes: number): Uint8Array[] {
    this.#closeBatch();
    const result: Uint8Array[] = [];
    let bytes = 0;
    while (index + result.length <= this.#head.last) {
      const next = index + result.length;
      const { first, entries } = this.#batchAt(next);
      for (const entry of entries.slice(next - first)) {
        result.push(entry);
        bytes += entry.length;
        if (bytes >= maxBytes) return result;
      }
    }
    return result;
  }

  bytesAfter(index: number): number {
    if (index >= this.#head.last) return 0;
    this.#closeBatch();
    const { first, startOffset, entries } = this.#batchAt(index + 1);
    return this.#head.endOffset - startOffset - sizeOf(entries.slice(0, index + 1 - first));
  }

  truncate(index: number): void {
    if (index >= this.#head.last) return;
    this.#closeBatch();
    const { first, startOffset, entries } = this.#batchAt(index + 1);
    this.#run("DELETE FROM batches WHERE last > ?", index);
    this.#head.last = first - 1;
    this.#head.endOffset = startOffset;
    for (const entry of entries.slice(0, index + 1 - first)) this.append(entry);
  }

  prune(index: number): boolean {
    const rows = this.#statement(
      "SELECT last, length(data) AS bytes FROM batches WHERE last <= ? ORDER BY last LIMIT ?",
    ).all(index, PRUNE_ROWS);
    let bytes = 0;
    const limit = rows.findIndex((row) => (bytes += Number(row.bytes)) >= PRUNE_BYTES);
    const last = rows.at(limit)?.last as number | undefined;
    if (last === undefined) return false;
    this.#run("DELETE FROM batches WHERE last <= ?", last);
    this.#head.first = last + 1;
    return limit !== -1 || rows.length === PRUNE_ROWS;
  }

  reset(index: number): void {
    this.#run("DELETE FROM batches");
    this.#openEntries = [];
    this.#openBytes = 0;
    Object.assign(this.#head, { first: index + 1, last: index, endOffset: 0 });
  }

  /** Syncs all changes in one transaction. Returns false if there were none. */
  commit(): boolean {
    if (this.stored === null) {
      // A database without a state counts as damaged, so the schema waits for the first one.
      assert(this.#head.last === 0, "a log needs a state");
      return false;
    }
    this.#closeBatch();
    if (this.#isStateDirty) {
      const data = encodeStoredState(this.stored);
      this.#run("REPLACE INTO state VALUES (1, ?, ?)", data, crc32(data));
      this.#isStateDirty = false;
    }
    if (!this.#isInTransaction) return false;
    this.#verifyOwnership();
    this.#head.commits++;
    const { commits, first, last, endOffset } = this.#head;
    const fields = [commits, first, last, endOffset];
    this.#run("REPLACE INTO head VALUES (1, ?, ?, ?, ?, ?)", ...fields, checksumOf(fields));
    this.#run("COMMIT");
    // With `synchronous = FULL`, SQLite would call fsync, which also waits for the file system's
    // journal to record the time of the change. It still syncs around checkpoints by itself.
    this.#wal ??= Deno.openSync(`${this.#path}-wal`, { write: true });
    syncFileSync(this.#wal, `${this.#path}-wal`, "data");
    this.#isInTransaction = false;
    this.#verifyOwnership(); // A new owner may have read the log before this commit arrived.
    this.#checkpointIfDue();
    return true;
  }

  /**
   * Returns some unneeded space to the file system, unless changes await their commit. Call it
   * about once per second, and again soon if it returns true.
   *
   * @param commit Must call {@linkcode commit}.
   */
  shrink(commit: () => void): boolean {
    if (this.#isInTransaction || this.#isStateDirty || this.#openEntries.length > 0) return false;
    if (this.#excessPages === 0) {
      const freePages = this.#pragma("freelist_count");
      const isIdle = this.#head.last === this.#lastIndexAtCheck;
      this.#lastIndexAtCheck = this.#head.last;
      if (isIdle) this.#truncateLargeWal();
      const sparePages = isIdle ? 0 : SPARE_PAGE_FACTOR * (this.#pragma("page_count") - freePages);
      if (freePages - sparePages < MIN_VACUUM_PAGES || this.#pragma("auto_vacuum") === 0) {
        return false;
      }
      this.#excessPages = freePages - sparePages;
    }
    this.#verifyOwnership();
    this.#begin();
    this.#excessPages = vacuumStep(this.#database, this.#excessPages);
    commit();
    checkpoint(this.#database, "PASSIVE");
    return this.#excessPages > 0;
  }

  /** Drops what hasn't been committed, and runs the checkpoint whose failure `close` would hide. */
  finish(): void {
    if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
    checkpoint(this.#database, "PASSIVE");
  }

  /** Closes the database, and drops what hasn't been committed. */
  close(): void {
    this.#database.close();
    this.#wal?.close();
  }

  #checkpointIfDue(): void {
    this.#bytesSinceWalCheck += PAGE_BYTES;
    if (this.#bytesSinceWalCheck < WAL_CHECK_BYTES) return;
    this.#bytesSinceWalCheck = 0;
    const walPages = this.#statement(WAL_POSITION_QUERY).get()!.log as number;
    const maxPages = this.#head.commits <= this.#urgentUntil ? MAX_WAL_PAGES : CHECKPOINT_PAGES;
    if (walPages >= maxPages) checkpoint(this.#database, "PASSIVE");
  }

  #truncateLargeWal(): void {
    if ((this.#wal?.statSync().size ?? 0) < MIN_VACUUM_PAGES * PAGE_BYTES) return;
    this.#verifyOwnership();
    checkpoint(this.#database, "TRUNCATE");
  }

  /** Lets the database of an earlier release shrink, by rewriting it in one transaction. */
  #rebuild(): void {
    try {
      this.#database.exec(`${AUTO_VACUUM}; VACUUM`);
    } catch {
      // There is no space for a copy of the log. The database is usable, and the next start retries.
    }
    checkpoint(this.#database, "TRUNCATE");
  }

  #pragma(name: string): number {
    return this.#statement(`PRAGMA ${name}`).get()![name] as number;
  }

  #hasSchema(): boolean {
    const [applicationId, format] = [this.#pragma("application_id"), this.#pragma("user_version")];
    if (applicationId === 0 && format === 0 && this.#pragma("schema_version") === 0) return false;
    if (applicationId !== APPLICATION_ID || format < 1) {
      throw new Damage(`${basename(this.#path)} isn't the database of a member`);
    }
    if (format > DATA_FORMAT) {
      throw new NewerFormatError(
        `it has format ${format}, and this version of mpcomm reads up to ${DATA_FORMAT}`,
      );
    }
    return true;
  }

  #load(): void {
    const head: Row = this.#statement("SELECT * FROM head").get() ?? {};
    const fields = [head.commits, head.first, head.last, head.end_offset] as const;
    if (head.checksum !== checksumOf(fields)) throw new Damage("the log's extent is unreadable");
    const [commits, first, last, endOffset] = fields as readonly number[];
    Object.assign(this.#head, { commits, first, last, endOffset });
    const { data, checksum }: Row = this.#statement("SELECT * FROM state").get() ?? {};
    if (!(data instanceof Uint8Array) || checksum !== crc32(data)) {
      throw new Damage("the member's state has a wrong checksum");
    }
    this.stored = decodeStoredState(data);
  }

  /** Returns the batch that holds an entry. */
  #batchAt(index: number): Batch {
    const { first, last, start_offset: startOffset, checksum, data }: Row =
      this.#statement("SELECT * FROM batches WHERE last >= ? ORDER BY last LIMIT 1").get(index) ??
        {};
    const isIntact = data instanceof Uint8Array &&
      checksum === crc32(data, checksumOf([first, last, startOffset]));
    if (!isIntact || (first as number) > index || (last as number) < index) {
      throw new Damage(`entry ${index} of the log is missing, or has a wrong checksum`);
    }
    return { first: first as number, startOffset: startOffset as number, entries: unpack(data) };
  }

  #closeBatch(): void {
    if (this.#openEntries.length === 0) return;
    const { last, endOffset } = this.#head;
    const first = last - this.#openEntries.length + 1;
    const startOffset = endOffset - this.#openBytes;
    const data = pack(this.#openEntries);
    this.#bytesSinceWalCheck += data.length;
    const checksum = crc32(data, checksumOf([first, last, startOffset]));
    this.#run(
      "INSERT INTO batches VALUES (?, ?, ?, ?, ?)",
      last,
      first,
      startOffset,
      checksum,
      data,
    );
    this.#openEntries = [];
    this.#openBytes = 0;
  }

  #begin(): void {
    if (!this.#isInTransaction) this.#statement("BEGIN").run();
    this.#isInTransaction = true;
  }

  #run(sql: string, ...parameters: (number | Uint8Array)[]): void {
    this.#begin();
    this.#statement(sql).run(...parameters);
  }

  #statement(sql: string): StatementSync {
    return this.#statements.getOrInsertComputed(sql, () => this.#database.prepare(sql));
  }
}

function checksumOf(fields: readonly unknown[]): number {
  return crc32(fields.join());
}

function sizeOf(entries: readonly Uint8Array[]): number {
  return sumBy(entries, (entry) => entry.length);
}

function pack(entries: readonly Uint8Array[]): Uint8Array {
  const data = Buffer.allocUnsafe(sizeOf(entries) + LENGTH_BYTES * entries.length);
  let offset = 0;
  for (const entry of entries) {
    offset = data.writeUInt32BE(entry.length, offset);
    data.set(entry, offset);
    offset += entry.length;
  }
  return data;
}

function unpack(data: Uint8Array): Uint8Array[] {
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  const entries: Uint8Array[] = [];
  for (let offset = 0; offset < data.length;) {
    const start = offset + LENGTH_BYTES;
    offset = start + view.getUint32(offset);
    entries.push(data.subarray(start, offset));
  }
  return entries;
}
