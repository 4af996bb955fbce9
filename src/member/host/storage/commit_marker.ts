/**
 * A small file beside the database that holds one count. It is written after the commit that it
 * describes, and never synced, so it is never ahead of an intact database. One that is missing or
 * torn proves nothing. A directory has two:
 *
 * - One counts the database's commits. SQLite takes a deleted or shortened write-ahead log for a
 *   crash, and an empty file for a new database; a database that is behind its marker exposes both.
 * - The other has the group's commit index, which would otherwise cost a second sync per message.
 */

import { readFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { OWNER_ONLY } from "../../../os/file_modes.ts";

/** The count as a 64-bit float, then its checksum. */
const COUNT_BYTES = 8;
export const MARKER_BYTES = 12;

/** Returns the count; 0 if there is none, or if it was written with another `seed`. */
export function readCommitMarker(path: string, seed = 0): number {
  let bytes;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return 0;
    throw error;
  }
  const isValid = bytes.length === MARKER_BYTES &&
    crc32(bytes.subarray(0, COUNT_BYTES), seed) === bytes.readUInt32BE(COUNT_BYTES);
  return isValid ? bytes.readDoubleBE(0) : 0;
}

export class CommitMarker {
  readonly #file: Deno.FsFile;
  readonly #bytes = new Uint8Array(MARKER_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);

  constructor(path: string) {
    this.#file = Deno.openSync(path, { write: true, create: true, mode: OWNER_ONLY });
  }

  write(count: number, seed = 0): void {
    this.#view.setFloat64(0, count);
    this.#view.setUint32(COUNT_BYTES, crc32(this.#bytes.subarray(0, COUNT_BYTES), seed));
    this.#file.seekSync(0, Deno.SeekMode.Start);
    this.#file.writeSync(this.#bytes);
  }

  close(): void {
    this.#file.close();
  }
}
