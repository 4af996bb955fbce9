/** Finds a file in a tar archive. */

/** The archive consists of blocks of this size; a file has a header of one block, then its data. */
const BLOCK_BYTES = 512;

/** Where a header has the name and the size. */
const NAME = [0, 100] as const;
const SIZE = [124, 136] as const;

/** A file's place in an archive. */
export interface TarEntry {
  /** How many bytes precede it. */
  readonly offsetBytes: number;
  /** Its size in bytes. */
  readonly sizeBytes: number;
}

/** Finds the file `name`, a path of at most 100 bytes. Throws an `Error` if it isn't all there. */
export function findInTar(tar: Uint8Array, name: string): TarEntry {
  for (let at = 0; at + BLOCK_BYTES <= tar.length;) {
    const field = ([from, to]: readonly [number, number]) =>
      textOf(tar.subarray(at + from, at + to));
    const sizeBytes = Number.parseInt(field(SIZE), 8);
    const offsetBytes = at + BLOCK_BYTES;
    if (!(sizeBytes >= 0)) break; // The end of the archive, or no archive.
    if (field(NAME) === name && offsetBytes + sizeBytes <= tar.length) {
      return { offsetBytes, sizeBytes };
    }
    at = offsetBytes + Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES;
  }
  throw new Error(`There is no ${name} in the archive`);
}

/** The text of a zero-terminated field. */
function textOf(field: Uint8Array): string {
  return new TextDecoder().decode(field).split("\0")[0]!;
}
