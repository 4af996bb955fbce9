/**
 * The checksum of a backup. SQLite's own checks see neither a flipped payload byte nor every missing row.
 *
 * It covers the schema and all rows, so it survives `VACUUM`. It is in the table `backup`, which a
 * coordinator drops before it writes anything else, and before it starts a write-ahead log.
 *
 * @module
 */

import type { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import { StoreError } from "./sqlite_errors.ts";
import { hasTable, pragma } from "./sqlite_schema.ts";

/** How many bytes one step reads. */
const STEP_BYTES = 4 * 1024 * 1024;

/** Work that yields between its steps, so that its caller can notice a signal. */
export type Steps<T = void> = Generator<void, T>;

/** Whether this is a backup that no coordinator has used yet. */
export function hasChecksum(db: DatabaseSync): boolean {
  return hasTable(db, "backup");
}

/** Adds the checksum to a complete backup. */
export function* addChecksum(db: DatabaseSync): Steps {
  db.exec("CREATE TABLE backup (checksum INTEGER NOT NULL) STRICT");
  db.prepare("INSERT INTO backup VALUES (?)").run(yield* checksumOf(db));
}

/** Makes a backup an ordinary store, in the open transaction. */
export function dropChecksum(db: DatabaseSync): void {
  db.exec("DROP TABLE backup");
}

/** Reads all of a backup.
 *
 * @throws {Error} if it isn't what was written. */
export function* verifyChecksum(db: DatabaseSync, path: string): Steps {
  const isCut = Deno.statSync(path).size < pragma(db, "page_count") * pragma(db, "page_size");
  const stored = db.prepare("SELECT checksum FROM backup").get()?.checksum;
  if (!isCut && stored === (yield* checksumOf(db))) return;
  throw new StoreError(`${path}: the backup is damaged: it doesn't match its checksum`);
}

function* checksumOf(db: DatabaseSync): Steps<number> {
  const schema = db.prepare(
    "SELECT name, sql FROM sqlite_schema WHERE type = 'table' ORDER BY name",
  )
    .all() as { name: string; sql: string }[];
  let checksum = crc32(JSON.stringify(schema.map(({ sql }) => sql)));
  let bytes = 0;
  for (const { name } of schema) {
    if (name === "backup") continue;
    const rows = db.prepare(`SELECT * FROM "${name.replaceAll('"', '""')}" ORDER BY 1`);
    rows.setReadBigInts(true); // A damaged number may be too large for anything else.
    for (const row of rows.iterate()) {
      for (const value of Object.values(row)) {
        const data = value instanceof Uint8Array ? value : `${typeof value} ${value}\n`;
        checksum = crc32(data, checksum);
        bytes += data.length;
      }
      if (bytes < STEP_BYTES) continue;
      bytes = 0;
      yield;
    }
  }
  return checksum;
}
