/** A part of a self-extracting file, compressed. */

import { gzipSync } from "node:zlib";

/**
 * A part as stored in the file: a gzip stream, which may contain other data before and after it,
 * as in a package.
 */
export interface PackedPart {
  /** The gzip stream. */
  readonly gzip: Uint8Array;
  /** How many bytes precede the part in the unpacked stream. */
  readonly skipBytes: number;
  /** The part's size in bytes. */
  readonly sizeBytes: number;
  /**
   * The first half of the part's SHA-256, in hexadecimal: 128 bits identify all builds and keep
   * the path short.
   */
  readonly hash: string;
}

/** gzip's level. 9 would save 3 % and take 2.5 times as long. */
const COMPRESSION_LEVEL = 6;

/** Where a gzip stream names the system that made it, and the value for none. */
const SYSTEM_OFFSET = 9;
const NO_SYSTEM = 255;

/** Compresses `part` as its own stream. */
export async function pack(part: Uint8Array<ArrayBuffer>): Promise<PackedPart> {
  const gzip = gzipSync(part, { level: COMPRESSION_LEVEL });
  gzip[SYSTEM_OFFSET] = NO_SYSTEM;
  return { gzip, skipBytes: 0, sizeBytes: part.length, hash: await shortHash(part) };
}

/** Returns the `hash` of a {@linkcode PackedPart}. */
export async function shortHash(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).slice(0, 16).toHex();
}
