/**
 * Inspects the destination of a copy, which may be a store (possibly damaged or incomplete), a
 * backup, another file, or nothing.
 */

import { isTransient } from "../../../os/transient_error.ts";
import { lossSince } from "../../../persistent/protocol/progress_marker.ts";
import { hasBackupChecksum } from "../sqlite/sqlite_backup.ts";
import {
  requireWritable,
  StoreError,
  StoreInUseError,
  toFileError,
  transientError,
} from "../sqlite/sqlite_errors.ts";
import { fileIdentity, isOpenInProcess, lockWal } from "../sqlite/sqlite_inspect.ts";
import { SqliteReader } from "../sqlite/sqlite_reader.ts";
import { isStoreFile } from "../sqlite/sqlite_schema.ts";
import { readMarker, type StoreMarker } from "../sqlite/store_marker.ts";
import { lostUpTo, type StoreHead } from "./store_copy.ts";

/**
 * The file that a copy will replace. It is locked until it is released, so that no coordinator can
 * open it.
 */
export class ReplacedFile implements Disposable {
  /** False if the file is missing or empty. */
  readonly hasContents: boolean;
  /** Whether the file is a backup that no coordinator has used. */
  readonly isBackup: boolean = false;
  readonly #path: string;
  readonly #fileIdentity: string | null;
  /** Null if the file is a store, even a damaged one. */
  readonly #notAStoreError: Error | null = null;
  readonly #head: StoreHead | null = null;
  readonly #marker: StoreMarker | null;
  readonly #resources: DisposableStack;

  /**
   * @throws {Error} with a one-line message that names the file, if it isn't a regular file, is
   * read-only, or is in use.
   */
  constructor(path: string) {
    using resources = new DisposableStack();
    this.#path = path;
    this.#fileIdentity = fileIdentity(path);
    this.#marker = readMarker(path);
    this.hasContents = fileSize(path) > 0;
    // A rename would bypass write protection, and could replace another user's store.
    if (!isOpenInProcess(path)) requireWritable(path);
    try {
      // Throws if the file belongs to another program.
      isStoreFile(path);
    } catch (error) {
      if (isTransient(error)) throw error;
      // A file that has a marker file is a store, even if its header is damaged.
      if (this.#marker === null) this.#notAStoreError = error as Error;
    }
    try {
      const reader = resources.use(SqliteReader.open(path, { acceptsIncomplete: true }));
      this.isBackup = hasBackupChecksum(reader.db);
      const { store, history, lastSeq } = reader;
      this.#head = { store, history, lastSeq };
    } catch (error) {
      // Any other error means that the store is missing or damaged.
      if (error instanceof StoreInUseError) throw error;
    }
    resources.use(lockWal(path));
    this.#resources = resources.move();
  }

  /** @throws {Error} if the file belongs to another program. */
  requireStore(): void {
    if (this.#notAStoreError !== null) throw this.#notAStoreError;
  }

  /** Returns the highest sequence number that is known to be lost if `state` replaces the file. */
  lostUpTo(state: StoreHead): number {
    const loss = this.#marker && lossSince(this.#marker, { ...state, changedAt: Infinity });
    return Math.max(lostUpTo(state, this.#head), loss?.upTo ?? 0);
  }

  /**
   * Closes the file. Call this right before replacing the file.
   *
   * @throws {Error} if a different file is now at the path, such as the store of a new coordinator.
   */
  release(): void {
    this.#resources.dispose();
    if (fileIdentity(this.#path) !== this.#fileIdentity) {
      throw transientError(this.#path, "another process has written to it in the meantime");
    }
    lockWal(this.#path)[Symbol.dispose](); // Check again: an empty or damaged file couldn't be locked earlier.
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}

function fileSize(path: string): number {
  let info: Deno.FileInfo;
  try {
    info = Deno.statSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return 0;
    throw toFileError(error, path);
  }
  if (!info.isFile) throw new StoreError(`${path}: not a file`);
  return info.size;
}
