/**
 * Whatever is at the place of a copy: a store, perhaps damaged or incomplete, a backup, another file, or
 * nothing.
 *
 * @module
 */

import { fileReason } from "../../../core/host/files.ts";
import { isTransient } from "../../../core/host/transient_error.ts";
import { hasChecksum } from "../sqlite_backup.ts";
import { IN_USE, requireWritable, StoreError, transientError } from "../sqlite_errors.ts";
import { fileUnder, isOpenHere, lockWal } from "../sqlite_open.ts";
import { StoreReader } from "../sqlite_reader.ts";
import { isStore } from "../sqlite_schema.ts";
import { lossSince, type Marker, readMarker } from "../store_marker.ts";
import { lostUpTo, type StoreHead } from "./store_copy.ts";

/** The file that a copy will replace. Until this is released, no coordinator can start with it. */
export class ReplacedFile implements Disposable {
  /** False if there is no file, or an empty one. */
  readonly hasContents: boolean;
  /** Whether it is a backup that no coordinator has used. */
  readonly isBackup: boolean = false;
  readonly #path: string;
  readonly #file: string | null;
  /** Why it is no store, not even a damaged one; null if it is one. */
  readonly #foreign: Error | null = null;
  readonly #head: StoreHead | null = null;
  readonly #marker: Marker | null;
  readonly #resources: DisposableStack;

  /** @throws {Error} in one line that names the file, if it isn't a regular one, is read-only, or is in use. */
  constructor(path: string) {
    using resources = new DisposableStack();
    this.#path = path;
    this.#file = fileUnder(path);
    this.#marker = readMarker(path);
    this.hasContents = sizeOf(path) > 0;
    // Renaming would get past a write protection, and take another user's store from them.
    if (!isOpenHere(path)) requireWritable(path);
    try {
      isStore(path);
    } catch (error) {
      if (isTransient(error)) throw error;
      // Only a store has a marker, whatever has become of its header.
      if (this.#marker === null) this.#foreign = error as Error;
    }
    try {
      const reader = resources.use(StoreReader.open(path, { acceptsIncomplete: true }));
      this.isBackup = hasChecksum(reader.db);
      const { store, history, lastSeq } = reader;
      this.#head = { store, history, lastSeq };
    } catch (error) {
      // Otherwise there is no store, or a damaged one.
      if ((error as Error).message.endsWith(IN_USE)) throw error;
    }
    resources.use(lockWal(path));
    this.#resources = resources.move();
  }

  /** @throws {Error} if it is the file of another program. */
  requireStore(): void {
    if (this.#foreign !== null) throw this.#foreign;
  }

  /** The highest message number that is known to be lost if this state replaces it. */
  lostUpTo(state: StoreHead): number {
    const loss = this.#marker && lossSince(this.#marker, { ...state, changedAt: Infinity });
    return Math.max(lostUpTo(state, this.#head), loss?.upTo ?? 0);
  }

  /** Closes it, just before it is replaced.
   *
   * @throws {Error} if another file has got its name, such as the store of a new coordinator. */
  release(): void {
    this.#resources.dispose();
    if (fileUnder(this.#path) !== this.#file) {
      throw transientError(this.#path, "another process has written it meanwhile");
    }
    lockWal(this.#path)[Symbol.dispose](); // An empty or damaged file had nothing to lock.
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}

function sizeOf(path: string): number {
  let info: Deno.FileInfo;
  try {
    info = Deno.statSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return 0;
    throw new StoreError(`${path}: ${fileReason(error)}`, { cause: error });
  }
  if (!info.isFile) throw new StoreError(`${path}: not a file`);
  return info.size;
}
