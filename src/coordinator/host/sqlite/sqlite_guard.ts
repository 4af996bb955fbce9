/**
 * Detects when the files of a running store are moved, overwritten, truncated or deleted. SQLite
 * would keep committing to them, and nothing could be read back.
 */

import { existsSync } from "node:fs";
import { StoreError } from "./sqlite_errors.ts";
import { fileIdentity } from "./sqlite_inspect.ts";
import { hasFrame, readMainStamp, WAL_LAYOUT } from "./sqlite_stamp.ts";

/** A fatal error: the files no longer hold the store that this process has open. */
export class StoreLostError extends StoreError {
  /** Whether the open files are intact, so that a checkpoint saves everything. */
  readonly canCheckpoint: boolean;

  constructor(path: string, reason: string, canCheckpoint: boolean) {
    super(`${path}: ${reason}`);
    this.canCheckpoint = canCheckpoint;
  }
}

/** The expected state of the files. */
export interface ExpectedFiles {
  /** The stamps that the main file may have. */
  readonly stampIds: readonly string[];
  /** The main file's schema cookie, or null if it may be stale. */
  readonly cookie: number | null;
  readonly pageBytes: number;
  /** The number of committed frames in the WAL. */
  readonly frames: number;
  /** The minimum size of the main file. */
  minBytes(): number;
}

export class FileGuard {
  readonly #path: string;
  readonly #realPath: string;
  readonly #walPath: string;
  readonly #wal: Deno.FsFile;
  readonly #walInode: number | null;
  readonly #shmIdentity: string | null;
  /** The main file's metadata at the last successful check. */
  #mainInfo: Deno.FileInfo;

  /** @param wal The WAL, open for reading. */
  constructor(path: string, realPath: string, wal: Deno.FsFile) {
    this.#path = path;
    this.#realPath = realPath;
    this.#walPath = `${realPath}-wal`;
    this.#wal = wal;
    this.#walInode = wal.statSync().ino;
    this.#shmIdentity = fileIdentity(`${realPath}-shm`);
    this.#mainInfo = Deno.statSync(path);
  }

  /** The size of the main file at the last check. */
  get mainBytes(): number {
    return this.#mainInfo.size;
  }

  /** Records that this process has written to the main file. */
  noteCheckpoint(): void {
    this.#mainInfo = this.#statMain() ?? this.#mainInfo;
  }

  /**
   * Checks the files. Unless the main file has changed, this takes three system calls.
   *
   * @param isThorough Reads the main file regardless, since a change within one clock tick doesn't
   * alter its timestamp.
   * @returns `checkpointed` if another connection has copied the WAL's stamp to the main file.
   * @throws {StoreLostError}
   */
  check(expected: ExpectedFiles, isThorough: boolean): "unchanged" | "moved" | "checkpointed" {
    const main = this.#statMain();
    if (main === null) return "moved";
    const frameBytes = WAL_LAYOUT.frameHeaderBytes + expected.pageBytes;
    const lastFrameOffset = WAL_LAYOUT.headerBytes + (expected.frames - 1) * frameBytes;
    // Seek instead of `stat`: after a `stat`, Linux gives the next write a new timestamp, which
    // makes its sync slower.
    if (
      expected.frames > 0 && this.#wal.seekSync(0, Deno.SeekMode.End) < lastFrameOffset + frameBytes
    ) {
      throw this.#overwrittenError(`${this.#path}-wal was truncated`);
    }
    let isCheckpointed = false;
    if (
      isThorough || main.size !== this.#mainInfo.size ||
      main.mtime?.getTime() !== this.#mainInfo.mtime?.getTime()
    ) {
      isCheckpointed = this.#checkMain(main, expected);
      if (expected.frames > 0 && !hasFrame(this.#wal, lastFrameOffset)) {
        throw this.#overwrittenError(`${this.#path}-wal was overwritten`);
      }
      this.#mainInfo = main;
    }
    const isWalAtPath = isThorough
      ? statOrNull(this.#walPath)?.ino === this.#walInode
      : existsSync(this.#walPath);
    if (!isWalAtPath) throw this.#deletedError("wal");
    return isCheckpointed ? "checkpointed" : "unchanged";
  }

  /**
   * Checks the WAL's index, without which other processes don't see this one's locks.
   *
   * @throws {StoreLostError}
   */
  checkIndex(): void {
    if (fileIdentity(`${this.#realPath}-shm`) !== this.#shmIdentity) {
      throw this.#deletedError("shm");
    }
  }

  /**
   * Checks the main file's stamp, since a new timestamp may only be due to `touch` or a checkpoint.
   * Returns whether the stamp marks the file as complete.
   */
  #checkMain(main: Deno.FileInfo, { stampIds, cookie, minBytes }: ExpectedFiles): boolean {
    // A read may be torn by the checkpoint of another thread or process.
    for (let attempt = 0; attempt < 2 && main.size >= minBytes(); attempt++) {
      try {
        const { id, state, actualCookie } = readMainStamp(this.#realPath);
        if (stampIds.includes(id) && actualCookie === (cookie ?? actualCookie)) {
          return state !== "partial";
        }
      } catch (error) {
        // The file can't be opened right now (no descriptor or permission), which proves nothing.
        if (/^unable to open/.test((error as Error).message)) throw error;
      }
    }
    throw this.#overwrittenError("the file was overwritten or truncated");
  }

  #statMain(): Deno.FileInfo | null {
    const main = statOrNull(this.#path);
    return main?.ino === this.#mainInfo.ino && main.dev === this.#mainInfo.dev ? main : null;
  }

  #overwrittenError(problem: string): StoreLostError {
    const reason =
      `${problem} while the coordinator was running. Stop it before you restore a store`;
    return new StoreLostError(this.#path, reason, false);
  }

  #deletedError(suffix: string): StoreLostError {
    const reason = `${this.#path}-${suffix} was deleted or replaced while the coordinator was ` +
      "running. Start it again";
    return new StoreLostError(this.#path, reason, true);
  }
}

function statOrNull(path: string): Deno.FileInfo | null {
  try {
    return Deno.statSync(path);
  } catch {
    return null;
  }
}
