/**
 * The checksum of a whole backup, needed because row checksums don't reveal a missing row.
 *
 * The checksum is computed from the schema and the rows rather than the file's bytes, so it
 * survives `VACUUM`. Pages of messages and answers (stored replies) are represented by their row
 * checksums. The checksum is stored in the table `backup`, which a coordinator drops before it
 * writes anything else or starts a write-ahead log.
 */

import type { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import { verifyChecksum as verifyRow } from "./row_checksum.ts";
import { StoreError } from "./sqlite_errors.ts";
import {
  iterateRows,
  type PageRow,
  prepareMessageQuery,
  prepareReplyQuery,
} from "./sqlite_queries.ts";
import { databaseBytes, hasTable, passesQuickCheck } from "./sqlite_schema.ts";

const ROWS_PER_STEP = 256;

/** The columns that the checksum covers in the page tables. */
const PAGE_COLUMNS: ReadonlyMap<string, string> = new Map([
  ["message_pages", "seq, at, checksum"],
  ["answer_pages", "n, at, checksum"],
]);

/** Work that yields between steps, so that its caller can handle signals. */
export type Steps<T = void> = Generator<void, T>;

/** Whether this is a backup that no coordinator has used yet. */
export function hasBackupChecksum(db: DatabaseSync): boolean {
  return hasTable(db, "backup");
}

/** Adds the checksum to a complete backup. */
export function* addBackupChecksum(db: DatabaseSync): Steps {
  db.exec("CREATE TABLE backup (checksum INTEGER NOT NULL) STRICT");
  db.prepare("INSERT INTO backup VALUES (?)").run(yield* computeBackupChecksum(db));
}

/** Turns a backup into an ordinary store, in the open transaction. */
export function dropBackupChecksum(db: DatabaseSync): void {
  db.exec("DROP TABLE backup");
}

/**
 * Verifies a backup, except for its pages of messages and answers, which are verified when they are
 * read.
 *
 * @throws {Error} if the backup has changed.
 */
export function* verifyBackupChecksum(db: DatabaseSync, path: string): Steps {
  const isTruncated = Deno.statSync(path).size < databaseBytes(db);
  const storedChecksum = db.prepare("SELECT checksum FROM backup").get()?.checksum;
  // A corrupt key in a b-tree would make a search skip rows that a scan finds.
  const isIntact = !isTruncated && passesQuickCheck(db);
  if (isIntact && storedChecksum === (yield* computeBackupChecksum(db))) return;
  throw new StoreError(`${path}: the backup is damaged: it doesn't match its checksum`);
}

/**
 * Verifies a whole backup synchronously.
 *
 * @throws {Error} if the backup has changed.
 */
export function verifyBackup(db: DatabaseSync, path: string): void {
  Array.from(verifyBackupChecksum(db, path));
  for (const query of [prepareMessageQuery(db), prepareReplyQuery(db)]) {
    for (const { last, at, page, checksum } of iterateRows<PageRow>(query, 0)) {
      verifyRow(checksum, [last, at, page]);
    }
  }
}

function* computeBackupChecksum(db: DatabaseSync): Steps<number> {
  const schema = db.prepare(
    "SELECT name, sql FROM sqlite_schema WHERE type = 'table' ORDER BY name",
  )
    .all() as { name: string; sql: string }[];
  let checksum = crc32(JSON.stringify(schema.map(({ sql }) => sql)));
  let rowCount = 0;
  for (const { name } of schema) {
    if (name === "backup") continue;
    const table = `"${name.replaceAll('"', '""')}"`;
    const query = db.prepare(`SELECT ${PAGE_COLUMNS.get(name) ?? "*"} FROM ${table} ORDER BY 1`);
    query.setReadBigInts(true); // A corrupt integer may not fit a `number`.
    for (const row of query.iterate()) {
      for (const value of Object.values(row)) {
        const data = value instanceof Uint8Array ? value : `${typeof value} ${value}\n`;
        checksum = crc32(data, checksum);
      }
      if (++rowCount % ROWS_PER_STEP === 0) yield;
    }
  }
  return checksum;
}
