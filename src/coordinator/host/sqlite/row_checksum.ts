/**
 * Row checksums for a store's file. SQLite has no checksums of its own, and returns corrupted bytes
 * without an error.
 *
 * A row's last column is the CRC-32 of the other columns: first the non-blob columns as UTF-8 text
 * separated by line breaks, then the blob. Only a file that was created in format 3 has this column
 * in all tables.
 */

import { crc32 } from "node:zlib";

export type Column = null | number | string | Uint8Array;

/** A row has changed since it was written. */
export class ChecksumError extends TypeError {}

/** Computes the checksum of these columns, of which at most one is a blob. */
export function rowChecksum(columns: readonly Column[]): number {
  let blob: Uint8Array | null = null;
  let text: string | null = null;
  for (const column of columns) {
    if (column instanceof Uint8Array) blob = column;
    else text = text === null ? `${column ?? ""}` : `${text}\n${column ?? ""}`;
  }
  const checksum = crc32(text ?? "");
  return blob === null ? checksum : crc32(blob, checksum);
}

/**
 * Compares the columns of a row with its checksum. `checksum` is undefined if the table has no
 * checksum column.
 *
 * @throws {ChecksumError} if the checksum doesn't match.
 */
export function verifyChecksum(checksum: unknown, columns: readonly unknown[]): void {
  if (checksum === undefined || checksum === rowChecksum(columns as Column[])) return;
  throw new ChecksumError("A row doesn't match its checksum");
}
