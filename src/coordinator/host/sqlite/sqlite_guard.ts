/**
 * Detects when the files of a running store are moved, overwritten, truncated or deleted. SQLite
 * would keep committing to them, and nothing could be read back.
 */

import { existsSync } from "node:fs";
import { StoreError } from "./sqlite_errors.ts";
import { fileIdentity } from "./sqlite_open.ts";
import { hasFrame, readMainStamp, WAL } from "./sqlite_stamp.ts";

/** The files permanently no longer hold the store that this process has open. */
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
  readonly #walIno: number | null;
  readonly #shm: string | null;
  /** The main file's metadata at the last successful check. */
  #main: Deno.FileInfo;

  /** @param wal The WAL, open for reading. */
  constructor(path: string, realPath: string, wal: Deno.FsFile) {
    this.#path = path;
    this.#realPath = realPath;
    this.#walPath = `${realPath}-wal`;
    this.#wal = wal;
    this.#walIno = wal.statSync().ino;
    this.#shm = fileIdentity(`${realPath}-shm`);
    this.#main = Deno.statSync(path);
  }

  /** The size of the main file at the last check. */
  get mainBytes(): number {
    return this.#main.size;
  }

  /** Records that this process has written to the main file. */
  noteCheckpoint(): void {
    this.#main = this.#statMain() ?? this.#main;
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
    const frameBytes = WAL.frameHeaderBytes + expected.pageBytes;
    const lastFrame = WAL.headerBytes + (expected.frames - 1) * frameBytes;
    // Seek instead of `stat`: after a `stat`, Linux gives the next write a new timestamp, which
    // makes its sync slower.
    if (expected.frames > 0 && this.#wal.seekSync(0, Deno.SeekMode.End) < lastFrame + frameBytes) {
      throw this.#overwritten(`${this.#path}-wal was truncated`);
    }
    let isCheckpointed = false;
    if (
      isThorough || main.size !== this.#main.size ||
      main.mtime?.getTime() !== this.#main.mtime?.getTime()
    ) {
      isCheckpointed = this.#checkMain(main, expected);
      if (expected.frames > 0 && !hasFrame(this.#wal, lastFrame)) {
        throw this.#overwritten(`${this.#path}-wal was overwritten`);
      }
      this.#main = main;
    }
    const isAtPath = isThorough
      ? statOrNull(this.#walPath)?.ino === this.#walIno
      : existsSync(this.#walPath);
    if (!isAtPath) throw this.#deleted("wal");
    return isCheckpointed ? "checkpointed" : "unchanged";
  }

  /**
   * Checks the WAL's index, without which other processes don't see this one's locks.
   *
   * @throws {StoreLostError}
   */
  checkIndex(): void {
    if (fileIdentity(`${this.#realPath}-shm`) !== this.#shm) throw this.#deleted("shm");
  }

  /**
   * Checks the file's contents, because `touch` and checkpoints change its timestamp too. Returns
   * whether it claims to be complete.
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
        // Without a free descriptor or permission, leave it to the next check.
        if (/^unable to open/.test((error as Error).message)) throw error;
      }
    }
    throw this.#overwritten("the file was overwritten or truncated");
  }

  #statMain(): Deno.FileInfo | null {
    const main = statOrNull(this.#path);
    return main?.ino === this.#main.ino && main.dev === this.#main.dev ? main : null;
  }

  #overwritten(what: string): StoreLostError {
    const reason = `${what} while the coordinator was running. Stop it before you restore a store`;
    return new StoreLostError(this.#path, reason, false);
  }

  #deleted(suffix: string): StoreLostError {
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
