/**
 * Checks a store's file. SQLite reads it first, as a coordinator would. If anything is wrong, the pages
 * are read directly, to find out what a repair would save.
 *
 * @module
 */

import { existsSync, realpathSync, rmSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { isTransient } from "../../../core/host/transient_error.ts";
import { type CopyOptions, runSteps, type StoreSink } from "../copy/store_copy.ts";
import { hasChecksum, verifyChecksum } from "../sqlite_backup.ts";
import { type Incompleteness, StoreError, storeError } from "../sqlite_errors.ts";
import { lockWal } from "../sqlite_open.ts";
import { StoreReader } from "../sqlite_reader.ts";
import {
  APPLICATION_ID,
  createIfEmpty,
  hasRowChecksums,
  hasTable,
  IN_MEMORY,
  LATEST_FORMAT,
} from "../sqlite_schema.ts";
import { isBeforeFirstCheckpoint } from "../sqlite_stamp.ts";
import { type Marker, readMarker } from "../store_marker.ts";
import { isWhole, UNKNOWN_MEMBERS } from "./findings.ts";
import { salvageRows, tablesInSchema } from "./salvage.ts";
import { PageFile } from "./sqlite_pages.ts";
import { type Row, type StoreRows, TABLES } from "./store_rows.ts";
import { type FileFindings, surveyRows } from "./survey.ts";

/** How many of SQLite's complaints are passed on. */
const COMPLAINTS_MAX = 5;

const INCOMPLETE: Readonly<Record<Incompleteness, string>> = {
  "missing-wal":
    "it is an incomplete copy: its -wal file, which has the latest changes, is missing",
  "foreign-wal": "its -wal file belongs to another store, or to another state of this one",
  "empty": "the file is empty",
};

/** The result of a check. */
export interface FileCheck {
  readonly findings: FileFindings;
  /** Reads what can be saved into a sink. */
  salvage(sink: StoreSink): Promise<FileFindings>;
}

/** What SQLite makes of a file. */
interface Reading {
  readonly problems: string[];
  incomplete: Incompleteness | null;
  /** Whether it is a backup that has changed since it was made, though SQLite finds nothing wrong. */
  isAltered: boolean;
  /** Null unless it has read everything. */
  findings: FileFindings | null;
}

/**
 * Reads all of a store, and changes nothing.
 *
 * @throws {Error} in one line that names the file, if that is missing, or no store of this version, or
 * can't be read.
 */
export async function checkFile(path: string, options: CopyOptions): Promise<FileCheck> {
  // Before the rows: the marker of a running store is never ahead of them.
  const marker = readMarker(path);
  const pageProblems = checkPages(path);
  const indexPath = `${realpathSync(path)}-shm`;
  const hadIndex = existsSync(indexPath);
  const reading = await readWithSqlite(path, marker, options)
    .finally(() => hadIndex || removeUnusedIndex(path, indexPath));
  const problems = [...pageProblems, ...reading.problems];
  const salvage = async (sink: StoreSink): Promise<FileFindings> => {
    using file = new PageFile(path, reading.incomplete !== "foreign-wal");
    const { application, format } = headerOf(file);
    const evidence = {
      format: application === APPLICATION_ID && format <= LATEST_FORMAT ? format : null,
      marker,
      isEndInDoubt: reading.incomplete !== null || file.walDamagedAt !== null,
    };
    const findings = await surveyRows(salvageRows(file), evidence, sink);
    // The only row that can be missing without a trace is a member's.
    const lost = reading.isAltered && isWhole(findings) ? [UNKNOWN_MEMBERS] : findings.lost;
    return { ...findings, lost, problems: [...new Set([...problems, ...findings.problems])] };
  };
  const findings = problems.length === 0 ? reading.findings! : await salvage(countingSink(options));
  return { findings, salvage };
}

/** SQLite can't read a WAL without creating an index, and a read-only connection leaves that behind. */
function removeUnusedIndex(path: string, indexPath: string): void {
  if (!existsSync(indexPath)) return;
  try {
    using _lock = lockWal(path);
    rmSync(indexPath);
  } catch {
    // A coordinator has started meanwhile, and uses it.
  }
}

/** The damage that SQLite passes over in silence.
 *
 * @throws {Error} if the file is something that a repair must leave alone. */
function checkPages(path: string): string[] {
  if (!Deno.statSync(path).isFile) throw new StoreError(`${path}: not a file`);
  using file = new PageFile(path);
  const { application, format } = headerOf(file);
  const tables = tablesInSchema(file);
  if (application !== APPLICATION_ID && tables?.size && !tables.has("members")) {
    throw new StoreError(`${path}: the database of another program`);
  }
  if (application === APPLICATION_ID && format > LATEST_FORMAT && format < 256) {
    throw new StoreError(`${path}: made by another version of mpcomm`);
  }
  const problems = pageProblems(file);
  if (problems.length === 0) return [];
  // A running coordinator may have been writing there.
  using again = new PageFile(path);
  return pageProblems(again).filter((problem) => problems.includes(problem));
}

function pageProblems({ isCutOff, walDamagedAt }: PageFile): string[] {
  const problems = isCutOff ? ["the file is cut off within a page"] : [];
  if (walDamagedAt !== null) problems.push(`its -wal file is damaged at byte ${walDamagedAt}`);
  return problems;
}

function headerOf(file: PageFile) {
  const view = new DataView((file.read(1) ?? new Uint8Array(100)).buffer);
  return { format: view.getUint32(60), application: view.getUint32(68) };
}

async function readWithSqlite(
  path: string,
  marker: Marker | null,
  options: CopyOptions,
): Promise<Reading> {
  const problems: string[] = [];
  const reading: Reading = { problems, incomplete: null, isAltered: false, findings: null };
  if (Deno.statSync(path).size === 0) {
    return { ...reading, problems: [INCOMPLETE.empty], incomplete: "empty" };
  }
  try {
    using reader = StoreReader.open(path, { acceptsIncomplete: true, isOneSnapshot: true });
    const { db, format } = reader;
    reading.incomplete = reader.incomplete ?? (isBeforeFirstCheckpoint(db) ? "missing-wal" : null);
    if (reading.incomplete !== null) problems.push(INCOMPLETE[reading.incomplete]);
    problems.push(...schemaProblems(reader), ...integrityProblems(db));
    if (problems.length > 0) return reading;
    const evidence = { format, marker, isEndInDoubt: false };
    const findings = await surveyRows(rowsIn(db), evidence, countingSink(options));
    reading.findings = { ...findings, hasChecksums: hasRowChecksums(db) };
    reading.isAltered = true; // Until the next line has succeeded.
    if (hasChecksum(db)) await runSteps(verifyChecksum(db, path), options.signal);
    reading.isAltered = false;
  } catch (error) {
    options.signal.throwIfAborted();
    const described = storeError(error, path);
    if (isTransient(described)) throw described;
    const { message } = (described.cause ?? described) as Error;
    const reason = message.replace(`${path}: `, "").replace(/;.*/, "");
    problems.push(`it can't be opened or read: ${reason}`);
  }
  return reading;
}

/** The schema is text without a checksum, and may still parse after damage. */
function schemaProblems(reader: StoreReader): string[] {
  // These queries name their columns, which covers the tables of format 1 too.
  reader.messages(Number.MAX_SAFE_INTEGER).next();
  reader.answers(Number.MAX_SAFE_INTEGER).next();
  using model = new DatabaseSync(IN_MEMORY);
  createIfEmpty(model);
  const columnsOf = (db: DatabaseSync, table: string) =>
    JSON.stringify(db.prepare("SELECT * FROM pragma_table_info(?)").all(table)).slice(0, -1);
  // Later formats have only added columns.
  return model.prepare("SELECT name FROM sqlite_schema").all()
    .map(({ name }) => String(name))
    .filter((table) => !columnsOf(model, table).startsWith(columnsOf(reader.db, table)))
    .map((table) => `the columns of the table ${table} are wrong`);
}

function integrityProblems(db: DatabaseSync): string[] {
  return db.prepare(`PRAGMA integrity_check(${COMPLAINTS_MAX})`).all()
    .flatMap((row) => String(row.integrity_check).split("\n"))
    .filter((line) => line !== "ok" && !line.startsWith("***"))
    .map((line) => `SQLite's integrity check says: ${line}`);
}

function rowsIn(db: DatabaseSync): StoreRows {
  return function* (kind) {
    const table = TABLES[kind].find((name) => hasTable(db, name));
    if (table === undefined && kind === "history") return;
    if (table === undefined) throw new TypeError(`the table ${TABLES[kind][0]} is missing`);
    for (const row of db.prepare(`SELECT * FROM ${table}`).iterate()) {
      yield Object.values(row) as Row;
    }
  };
}

/** Keeps nothing. It lets signals in. */
function countingSink({ signal, onProgress }: CopyOptions): StoreSink {
  let count = 0;
  const yieldToSignals = async () => {
    await new Promise((resolve) => setTimeout(resolve));
    signal.throwIfAborted();
  };
  return {
    addMessages: async (messages) => {
      onProgress("checked", count += messages.length);
      await yieldToSignals();
    },
    addAnswers: yieldToSignals,
  };
}
