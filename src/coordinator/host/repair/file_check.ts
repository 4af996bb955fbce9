/**
 * Checks a store's file. The file is first read with SQLite, as a coordinator would read it. If
 * that reveals damage, the pages are read directly to determine what a repair would recover.
 */

import { existsSync, realpathSync, rmSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { isTransient } from "../../../os/transient_error.ts";
import { type CopyOptions, runSteps, type StoreSink } from "../copy/store_copy.ts";
import { hasBackupChecksum, verifyBackupChecksum } from "../sqlite/sqlite_backup.ts";
import { type Incompleteness, StoreError, toStoreError } from "../sqlite/sqlite_errors.ts";
import { lockWal } from "../sqlite/sqlite_inspect.ts";
import { SqliteReader } from "../sqlite/sqlite_reader.ts";
import {
  APPLICATION_ID,
  createIfEmpty,
  hasRowChecksums,
  hasTable,
  IN_MEMORY,
  LATEST_FORMAT,
} from "../sqlite/sqlite_schema.ts";
import { isBeforeFirstCheckpoint } from "../sqlite/sqlite_stamp.ts";
import { readMarker, type StoreMarker } from "../sqlite/store_marker.ts";
import { isIntact, UNKNOWN_MEMBERS } from "./findings.ts";
import { type FileFindings, scanRows } from "./row_scan.ts";
import { readSchemaTables, salvageRows } from "./salvage.ts";
import { PageFile } from "./sqlite_pages.ts";
import { type Row, type StoreRows, TABLES } from "./store_rows.ts";

/** The maximum number of SQLite integrity errors that are reported. */
const MAX_INTEGRITY_ERRORS = 5;

const INCOMPLETENESS_DESCRIPTIONS: Readonly<Record<Incompleteness, string>> = {
  "missing-wal":
    "it is an incomplete copy: its -wal file, which has the latest changes, is missing",
  "foreign-wal": "its -wal file belongs to another store, or to another state of this one",
  "empty": "the file is empty",
};

export interface FileCheck {
  readonly findings: FileFindings;
  /** Copies the recoverable data into a sink. */
  salvage(sink: StoreSink): Promise<FileFindings>;
}

/** The result of reading a file with SQLite. */
interface SqliteCheck {
  readonly problems: string[];
  incomplete: Incompleteness | null;
  /**
   * Whether the file is a backup that has changed since it was made, although SQLite finds no
   * damage.
   */
  isAltered: boolean;
  /** Null unless the whole store could be read. */
  findings: FileFindings | null;
}

/**
 * Reads a whole store without modifying it.
 *
 * @throws {Error} with a one-line message that names the file, if it is missing, unreadable, or not
 * a store of this version.
 */
export async function checkFile(path: string, options: CopyOptions): Promise<FileCheck> {
  // Read the marker file before the rows, so that the marker is never newer than the rows, even if
  // a coordinator is running.
  const marker = readMarker(path);
  const pageProblems = checkPages(path);
  const indexPath = `${realpathSync(path)}-shm`;
  const hadIndex = existsSync(indexPath);
  const sqliteCheck = await readWithSqlite(path, marker, options)
    .finally(() => hadIndex || removeUnusedIndex(path, indexPath));
  const problems = [...pageProblems, ...sqliteCheck.problems];
  const salvage = async (sink: StoreSink): Promise<FileFindings> => {
    using file = new PageFile(path, sqliteCheck.incomplete !== "foreign-wal");
    const { application, format } = readHeader(file);
    const hints = {
      format: application === APPLICATION_ID && format <= LATEST_FORMAT ? format : null,
      marker,
      mayBeTruncated: sqliteCheck.incomplete !== null || file.walDamagedAt !== null,
    };
    const findings = await scanRows(salvageRows(file), hints, sink);
    // The checksum shows that the backup has changed, and a member's row is the only kind that can
    // disappear undetected.
    const lost = sqliteCheck.isAltered && isIntact(findings) ? [UNKNOWN_MEMBERS] : findings.lost;
    return { ...findings, lost, problems: [...new Set([...problems, ...findings.problems])] };
  };
  const findings = problems.length === 0
    ? sqliteCheck.findings!
    : await salvage(countingSink(options));
  return { findings, salvage };
}

/** Removes the WAL index (`-shm`), which a read-only connection creates and leaves behind. */
function removeUnusedIndex(path: string, indexPath: string): void {
  if (!existsSync(indexPath)) return;
  try {
    using _lock = lockWal(path);
    rmSync(indexPath);
  } catch {
    // A coordinator has started in the meantime and is using the index.
  }
}

/**
 * Returns descriptions of any damage that SQLite silently ignores.
 *
 * @throws {Error} if the file must not be repaired, for example because it belongs to another
 * program.
 */
function checkPages(path: string): string[] {
  if (!Deno.statSync(path).isFile) throw new StoreError(`${path}: not a file`);
  using file = new PageFile(path);
  const { application, format } = readHeader(file);
  const tables = readSchemaTables(file);
  if (application !== APPLICATION_ID && tables?.size && !tables.has("members")) {
    throw new StoreError(`${path}: the database of another program`);
  }
  if (application === APPLICATION_ID && format > LATEST_FORMAT && format < 256) {
    throw new StoreError(`${path}: made by another version of mpcomm`);
  }
  const problems = pageProblems(file);
  if (problems.length === 0) return [];
  // Check again, because a running coordinator may have been writing during the first check.
  using reopenedFile = new PageFile(path);
  return pageProblems(reopenedFile).filter((problem) => problems.includes(problem));
}

function pageProblems({ isTruncated, walDamagedAt }: PageFile): string[] {
  const problems = isTruncated ? ["the file is truncated within a page"] : [];
  if (walDamagedAt !== null) problems.push(`its -wal file is damaged at byte ${walDamagedAt}`);
  return problems;
}

function readHeader(file: PageFile) {
  const view = new DataView((file.read(1) ?? new Uint8Array(100)).buffer);
  return { format: view.getUint32(60), application: view.getUint32(68) };
}

async function readWithSqlite(
  path: string,
  marker: StoreMarker | null,
  options: CopyOptions,
): Promise<SqliteCheck> {
  const problems: string[] = [];
  const check: SqliteCheck = { problems, incomplete: null, isAltered: false, findings: null };
  if (Deno.statSync(path).size === 0) {
    return { ...check, problems: [INCOMPLETENESS_DESCRIPTIONS.empty], incomplete: "empty" };
  }
  try {
    using reader = SqliteReader.open(path, { acceptsIncomplete: true, isSingleSnapshot: true });
    const { db, format } = reader;
    check.incomplete = reader.incomplete ?? (isBeforeFirstCheckpoint(db) ? "missing-wal" : null);
    if (check.incomplete !== null) problems.push(INCOMPLETENESS_DESCRIPTIONS[check.incomplete]);
    problems.push(...schemaProblems(reader), ...integrityProblems(db));
    if (problems.length > 0) return check;
    const hints = { format, marker, mayBeTruncated: false };
    const findings = await scanRows(readRows(db), hints, countingSink(options));
    check.findings = { ...findings, hasChecksums: hasRowChecksums(db) };
    check.isAltered = true; // Stays set if the next line throws.
    if (hasBackupChecksum(db)) await runSteps(verifyBackupChecksum(db, path), options.signal);
    check.isAltered = false;
  } catch (error) {
    options.signal.throwIfAborted();
    const storeError = toStoreError(error, path);
    if (isTransient(storeError)) throw storeError;
    const { message } = (storeError.cause ?? storeError) as Error;
    const reason = message.replace(`${path}: `, "").replace(/;.*/, "");
    problems.push(`it can't be opened or read: ${reason}`);
  }
  return check;
}

/**
 * Checks the tables' columns. The schema is stored as text without a checksum, so a damaged schema
 * may still parse.
 */
function schemaProblems(reader: SqliteReader): string[] {
  // These queries name their columns, so running them checks the tables of format 1 too.
  reader.messages(Number.MAX_SAFE_INTEGER).next();
  reader.answers(Number.MAX_SAFE_INTEGER).next();
  using referenceDb = new DatabaseSync(IN_MEMORY);
  createIfEmpty(referenceDb);
  const describeColumns = (db: DatabaseSync, table: string) =>
    JSON.stringify(db.prepare("SELECT * FROM pragma_table_info(?)").all(table)).slice(0, -1);
  // Later formats have only added columns.
  return referenceDb.prepare("SELECT name FROM sqlite_schema").all()
    .map(({ name }) => String(name))
    .filter((table) =>
      !describeColumns(referenceDb, table).startsWith(describeColumns(reader.db, table))
    )
    .map((table) => `the columns of the table ${table} are wrong`);
}

function integrityProblems(db: DatabaseSync): string[] {
  return db.prepare(`PRAGMA integrity_check(${MAX_INTEGRITY_ERRORS})`).all()
    .flatMap((row) => String(row.integrity_check).split("\n"))
    .filter((line) => line !== "ok" && !line.startsWith("***"))
    .map((line) => `SQLite's integrity check reports: ${line}`);
}

function readRows(db: DatabaseSync): StoreRows {
  return function* (kind) {
    const table = TABLES[kind].find((name) => hasTable(db, name));
    if (table === undefined && kind === "history") return;
    if (table === undefined) throw new TypeError(`the table ${TABLES[kind][0]} is missing`);
    for (const row of db.prepare(`SELECT * FROM ${table}`).iterate()) {
      yield Object.values(row) as Row;
    }
  };
}

/**
 * Returns a sink that only counts messages, and yields to the event loop so that signal handlers
 * can run.
 */
function countingSink({ signal, onProgress }: CopyOptions): StoreSink {
  let count = 0;
  const yieldToEventLoop = async () => {
    await new Promise((resolve) => setTimeout(resolve));
    signal.throwIfAborted();
  };
  return {
    addMessages: async (messages) => {
      onProgress("checked", count += messages.length);
      await yieldToEventLoop();
    },
    addAnswers: yieldToEventLoop,
  };
}
