/**
 * Detects when the files of a running store are moved, overwritten, truncated or deleted. Without
 * this check, SQLite would keep committing to those files, and nothing could be read back.
 */

import { existsSync } from "node:fs";
import { statOrNull } from "../../../os/best_effort.ts";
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
  /** The stamp IDs that are valid for the main file (see `sqlite_stamp.ts`). */
  readonly stampIds: readonly string[];
  /** The main file's schema cookie, or null if the cookie in that file may be stale. */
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
  recordCheckpoint(): void {
    this.#mainInfo = this.#statMain() ?? this.#mainInfo;
  }

  /**
   * Checks the files. This takes three system calls if the main file is unchanged.
   *
   * @param isThorough Whether to read the main file even if it looks unchanged, since a change
   * within one clock tick doesn't alter its timestamp.
   * @returns `checkpointed` if another connection has copied the WAL's stamp to the main file.
   * @throws {StoreLostError}
   */
  check(expected: ExpectedFiles, isThorough: boolean): "unchanged" | "moved" | "checkpointed" {
    const mainInfo = this.#statMain();
    if (mainInfo === null) return "moved";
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
      isThorough || mainInfo.size !== this.#mainInfo.size ||
      mainInfo.mtime?.getTime() !== this.#mainInfo.mtime?.getTime()
    ) {
      isCheckpointed = this.#checkMain(mainInfo, expected);
      if (expected.frames > 0 && !hasFrame(this.#wal, lastFrameOffset)) {
        throw this.#overwrittenError(`${this.#path}-wal was overwritten`);
      }
      this.#mainInfo = mainInfo;
    }
    const isWalAtPath = isThorough
      ? statOrNull(this.#walPath)?.ino === this.#walInode
      : existsSync(this.#walPath);
    if (!isWalAtPath) throw this.#deletedError("wal");
    return isCheckpointed ? "checkpointed" : "unchanged";
  }

  /**
   * Checks that the WAL's index (the `-shm` file) is still in place. Without that file, other
   * processes don't see this process's locks.
   *
   * @throws {StoreLostError}
   */
  checkIndex(): void {
    if (fileIdentity(`${this.#realPath}-shm`) !== this.#shmIdentity) {
      throw this.#deletedError("shm");
    }
  }

  /**
   * Checks the main file's stamp, since a new timestamp may have a harmless cause: `touch` or a
   * checkpoint. Returns whether the stamp marks the file as complete.
   */
  #checkMain(mainInfo: Deno.FileInfo, { stampIds, cookie, minBytes }: ExpectedFiles): boolean {
    // A read may be torn by the checkpoint of another thread or process.
    for (let attempt = 0; attempt < 2 && mainInfo.size >= minBytes(); attempt++) {
      try {
        const { id, state, actualCookie } = readMainStamp(this.#realPath);
        if (stampIds.includes(id) && actualCookie === (cookie ?? actualCookie)) {
          return state !== "partial";
        }
      } catch (error) {
        // The file can't be opened right now (no descriptor or permission), which doesn't mean that
        // it was overwritten.
        if (/^unable to open/.test((error as Error).message)) throw error;
      }
    }
    throw this.#overwrittenError("the file was overwritten or truncated");
  }

  #statMain(): Deno.FileInfo | null {
    const mainInfo = statOrNull(this.#path);
    return mainInfo?.ino === this.#mainInfo.ino && mainInfo.dev === this.#mainInfo.dev
      ? mainInfo
      : null;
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
