/**
 * Detects whether a store's main file and its write-ahead log (WAL) are complete and belong
 * together. SQLite can't: it opens a main file without its WAL as an older state, and applies any
 * WAL to any main file.
 *
 * So a store has a **stamp**, a row that changes around each checkpoint:
 *
 * 1. commit a stamp with a new ID and the state `partial`;
 * 2. checkpoint, which copies that stamp to the main file;
 * 3. commit the state `open`, which stays in the WAL.
 *
 * The main file alone therefore reads as `partial`. Anything that includes the WAL reads as `open`:
 * both files together, SQLite's own backups, and a main file that another program has checkpointed.
 * The stamp in the WAL also names the stamps that its main file may have.
 *
 * A flag that is set while the coordinator runs would be simpler, but would also refuse SQLite's
 * own backups, and a crashed store that `sqlite3` has opened.
 */

import { existsSync, statSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { LOCKLESS_VFS, PAGE_BYTES, WAL_MAGIC } from "../../../os/sqlite_wal.ts";
import {
  type Incompleteness,
  isAccessError,
  mayBeDiskFull,
  probeWritable,
} from "./sqlite_errors.ts";
import { hasTable, readPragma } from "./sqlite_schema.ts";
import { readMarker } from "./store_marker.ts";

export interface Stamp {
  readonly id: string;
  /** The previous stamp's ID, which the main file has until a checkpoint has copied this stamp. */
  readonly previous: string;
  /** `closed` after a clean shutdown. */
  readonly state: "partial" | "open" | "closed";
  /**
   * SQLite's schema cookie when the stamp was written. `.backup` and `VACUUM INTO` give their
   * copies a different one.
   */
  readonly cookie: number;
}

/** A stamp as a connection reads it, with the database's current schema cookie. */
export interface ObservedStamp extends Stamp {
  readonly actualCookie: number;
}

/** The stamp ID of a store that has no stamp. */
const NO_STAMP_ID = "0".repeat(16);

/** Stamps have a fixed length, so that SQLite overwrites them in place. */
const STAMP_PATTERN = /mpcomm stamp (\w{16}) (\w{16}) (partial|open|closed) +(-?\d+)\./;

/** The layout of a WAL: see https://sqlite.org/fileformat.html#the_write_ahead_log. */
export const WAL_LAYOUT = {
  headerBytes: 32,
  frameHeaderBytes: 24,
  salts: 16,
  frameSalts: 8,
} as const;

export function newStampId(): string {
  return crypto.getRandomValues(new Uint8Array(8)).toHex();
}

/** Replaces the stamp in the open transaction. */
export function writeStamp(db: DatabaseSync, { id, previous, state }: Omit<Stamp, "cookie">): void {
  const cookie = String(readPragma(db, "schema_version"));
  // An UPDATE that changes nothing wouldn't put the page into the WAL.
  db.exec("DELETE FROM stamp");
  db.prepare("INSERT INTO stamp VALUES (?)")
    .run(`mpcomm stamp ${id} ${previous} ${state.padEnd(7)} ${cookie.padStart(11)}.`);
}

/** Reads the stamp of the store, including its WAL. */
export function readStamp(db: DatabaseSync): ObservedStamp {
  const actualCookie = readPragma(db, "schema_version");
  const row = hasTable(db, "stamp") ? db.prepare("SELECT stamp FROM stamp").get() : undefined;
  const stamp = parseStamp(String(row?.stamp)) ??
    { id: NO_STAMP_ID, previous: NO_STAMP_ID, state: "closed", cookie: actualCookie };
  return { ...stamp, actualCookie };
}

function parseStamp(text: string): Stamp | null {
  const [, id, previous, state, cookie] = STAMP_PATTERN.exec(text) ?? [];
  if (id === undefined) return null;
  return { id, previous: previous!, state: state as Stamp["state"], cookie: Number(cookie) };
}

/**
 * Opens the main file for reading, without its WAL. This takes no locks, and doesn't release the
 * locks that this process holds.
 */
export function openMainFile(path: string): DatabaseSync {
  const options = { readOnly: true, defensive: false };
  const db = new DatabaseSync(`${pathToFileURL(path).href}?immutable=1`, options);
  // During a checkpoint, the header may count pages that the file doesn't have yet.
  db.exec("PRAGMA writable_schema = ON");
  return db;
}

/**
 * Opens a store that has a WAL, inside a read transaction. A read-only connection never
 * checkpoints.
 *
 * @param isSingleSnapshot True if no other transaction will follow. The connection then avoids
 * writing to the WAL's index if possible.
 */
export function openSnapshot(
  path: string,
  timeoutMs: number,
  isSingleSnapshot: boolean,
): DatabaseSync {
  const open = (parameters: string, settings: string = ""): DatabaseSync => {
    using resources = new DisposableStack();
    const uri = `${pathToFileURL(path).href}?${parameters}`;
    const db = resources.use(new DatabaseSync(uri, { readOnly: true, timeout: timeoutMs }));
    db.exec(`${settings} BEGIN; PRAGMA schema_version`);
    resources.move();
    return db;
  };
  const hasIndex = existsSync(`${path}-shm`);
  try {
    // SQLite would mistake an unusable WAL for one that keeps changing, and retry for ten seconds.
    if (hasIndex && isSingleSnapshot && hasUsableWal(path)) return open("readonly_shm=1");
  } catch {
    // The index needs an update. Any other error will occur again in the next attempt.
  }
  try {
    // If another user created the index, the store's owner would be locked out.
    return open(hasIndex || probeWritable(`${path}-wal`) === null ? "" : "readonly_shm=1");
  } catch (error) {
    if (hasIndex || !isAccessError(error)) throw error;
  }
  // No process is using the store, and no index can be created, as in a mounted snapshot. In
  // exclusive mode, SQLite keeps the index in memory. But SQLite can't take an exclusive lock on a
  // read-only file, so use a VFS without locks.
  return open(`vfs=${LOCKLESS_VFS}`, "PRAGMA locking_mode = EXCLUSIVE;");
}

function hasUsableWal(path: string): boolean {
  using wal = Deno.openSync(`${path}-wal`);
  const header = new DataView(readAt(wal, 0, WAL_LAYOUT.headerBytes).buffer);
  return header.getUint32(0) >>> 1 === WAL_MAGIC >>> 1 && header.getUint32(8) === PAGE_BYTES &&
    hasFrame(wal, WAL_LAYOUT.headerBytes);
}

/** Reads the stamp in the main file alone. */
export function readMainStamp(path: string): ObservedStamp {
  using db = openMainFile(path);
  return readStamp(db);
}

/**
 * Whether SQLite made this file as a copy of a running store. Such a copy is recognizable because
 * `VACUUM INTO` makes a file without a WAL, and `.backup` restarts the schema cookie at 1.
 */
export function isCopyOfRunningStore(db: DatabaseSync, path: string): boolean {
  const { state, cookie, actualCookie } = readStamp(db);
  if (state === "closed" || actualCookie === cookie) return false;
  return actualCookie < cookie || (walSizeBytes(path) === null && !usesWal(db));
}

/** Whether a connection is in WAL mode. */
export function usesWal(db: DatabaseSync): boolean {
  return db.prepare("PRAGMA journal_mode").get()!.journal_mode === "wal";
}

/** Returns the size of a store's WAL, or null if there is none. */
export function walSizeBytes(path: string): number | null {
  return statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? null;
}

/**
 * Returns how the files of a store are incomplete, or null if they are complete. Doesn't modify the
 * files. The result may be wrong while a coordinator is checkpointing.
 *
 * @param path The store's path without symbolic links, since the WAL is next to the real file.
 */
export function findIncompleteness(path: string): Incompleteness | null {
  if ((walSizeBytes(path) ?? 0) < WAL_LAYOUT.headerBytes) {
    return needsMissingWal(path) ? "missing-wal" : null;
  }
  const mainStamp = readMainStamp(path);
  const firstStamp = firstStampInWal(path);
  const isCopy = mainStamp.cookie !== mainStamp.actualCookie;
  if (firstStamp !== null && isCopy && firstStamp.cookie !== mainStamp.actualCookie) {
    return "foreign-wal";
  }
  const firstStampMatchesMain = firstStamp === null ||
    [firstStamp.id, firstStamp.previous].includes(mainStamp.id) ||
    mainStamp.previous === firstStamp.id;
  // If the main file has its stamp on another page, or has none, SQLite would never read the WAL's
  // stamp. Otherwise the latest stamp decides, since readers may have kept the WAL from restarting
  // for several checkpoints.
  if (!firstStampMatchesMain && firstStamp.page !== stampPageInMain(path)) return "foreign-wal";
  try {
    using db = openSnapshot(path, 200, true);
    const latestStamp = readStamp(db);
    return [latestStamp.id, latestStamp.previous].includes(mainStamp.id) ? null : "foreign-wal";
  } catch (error) {
    // Without space for the WAL's index, rely on the first frame.
    if (mayBeDiskFull(error) && firstStampMatchesMain) return null;
    throw error;
  }
}

function stampPageInMain(path: string): unknown {
  using db = openMainFile(path);
  return db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'stamp'").get()?.rootpage;
}

/** Whether the main file shows that its latest changes are in a WAL. */
function needsMissingWal(path: string): boolean {
  using db = openMainFile(path);
  const { id, state, cookie, actualCookie } = readStamp(db);
  if (id === NO_STAMP_ID) {
    return readPragma(db, "user_version") === 2 && isBeforeFirstCheckpoint(db);
  }
  // After a crash between steps 1 and 3 (see the module comment), another program may have finished
  // the checkpoint.
  return state === "partial" && cookie === actualCookie && readMarker(path)?.checkpoint !== id;
}

/**
 * Whether the main file is known to be complete without a WAL. This can't be determined from the
 * stamp for an earlier version's file, which has none.
 *
 * @param hasRollbackJournal Whether the file's header shows that the store has no WAL.
 */
export function isCompleteWithoutWal(path: string, hasRollbackJournal: boolean): boolean {
  const { id, state } = readMainStamp(path);
  return id === NO_STAMP_ID ? hasRollbackJournal : state !== "partial";
}

/**
 * Whether the main file of an earlier version's store is still in its initial state, which it keeps
 * until the first checkpoint. In format 2, the first write to the WAL creates the table `clock`. In
 * format 1, the initial state is indistinguishable from a store that has never had a member.
 */
export function isBeforeFirstCheckpoint(db: DatabaseSync): boolean {
  if (hasTable(db, "clock")) return false;
  const isFormat1 = readPragma(db, "user_version") === 1;
  const tables = isFormat1 ? ["messages", "answers"] : ["message_pages", "answer_pages"];
  return ["members", ...tables]
    .every((table) => db.prepare(`SELECT 1 FROM ${table}`).get() === undefined);
}

/**
 * Returns the stamp in the WAL's first frame, or null if that frame has none. Step 3 (see the
 * module comment) restarts the WAL, so a store's WAL usually starts with a stamp.
 */
function firstStampInWal(path: string): (Stamp & { readonly page: number }) | null {
  using file = Deno.openSync(`${path}-wal`);
  if (!hasFrame(file, WAL_LAYOUT.headerBytes)) return null;
  const header = readAt(file, 0, WAL_LAYOUT.headerBytes + WAL_LAYOUT.frameHeaderBytes);
  const pageBytes = Math.min(65_536, new DataView(header.buffer).getUint32(8));
  const page = readAt(file, header.length, pageBytes);
  // Require a table leaf with one short cell, so that a message that quotes a stamp can't match.
  const isOneRow = page[0] === 0x0d && page[3] === 0 && page[4] === 1;
  const cell = isOneRow ? page.subarray(new DataView(page.buffer).getUint16(5)) : null;
  const stamp = cell !== null && cell.length < 80
    ? parseStamp(new TextDecoder().decode(cell))
    : null;
  return stamp && { ...stamp, page: new DataView(header.buffer).getUint32(WAL_LAYOUT.headerBytes) };
}

/** Whether a frame of the WAL's current generation starts at this offset. */
export function hasFrame(wal: Deno.FsFile, offset: number): boolean {
  const salts = readAt(wal, WAL_LAYOUT.salts, 8).toHex();
  return salts !== "0".repeat(16) &&
    readAt(wal, offset + WAL_LAYOUT.frameSalts, 8).toHex() === salts;
}

/** Reads `length` bytes at an offset, padded with zeros past the end of the file. */
function readAt(file: Deno.FsFile, offset: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  file.seekSync(offset, Deno.SeekMode.Start);
  file.readSync(bytes);
  return bytes;
}
