/**
 * Exclusive advisory locks on files and folders, which end with the process that holds them.
 *
 * On Unix, the lock is a flock(2) on the file or folder itself, as in every release. Windows can't
 * lock a folder, and its locks are mandatory: nobody could read a locked log, and SQLite couldn't
 * write a locked store. So there the lock is on an empty lock file, which its holder removes.
 */

import { join } from "node:path";
import { removeQuietly } from "./best_effort.ts";
import { renameFile } from "./durable_file.ts";
import { isFileAtPath, resolvePath } from "./files.ts";

/** The lock on the file at a path. It owns the open file, and moves to a file that replaces it. */
export class FileLock implements Disposable {
  readonly #path: string;
  #file: Deno.FsFile | null = null;
  /** Only on Windows. */
  #lockFile: Disposable | null = null;

  /** Locks nothing yet. */
  constructor(path: string) {
    this.#path = path;
  }

  /** The locked file, if it is open. */
  get file(): Deno.FsFile | null {
    return this.#file;
  }

  /**
   * Locks the open file or folder, unless another process has the lock. Either way, `file` stays
   * open until {@linkcode release}.
   *
   * @throws {Error} from Deno, if the file system has no locks.
   */
  tryAcquire(file: Deno.FsFile): boolean {
    this.#setFile(file);
    return this.#tryLock(file);
  }

  /**
   * Renames `tempPath`, which is open as `newFile`, over the file. The path is locked throughout.
   *
   * @throws {Error} if that fails. The caller must then close `newFile`, and {@linkcode file} may be
   * null.
   */
  replace(newFile: Deno.FsFile, tempPath: string, path = this.#path): void {
    if (this.#isTaken(newFile)) throw new Error("another process is writing it");
    // Not every file system on Windows can replace an open file.
    if (Deno.build.os === "windows") this.#setFile(null);
    renameFile(tempPath, path);
    this.#setFile(newFile);
  }

  /** Closes the file and releases the lock, which may be acquired again. */
  release(): void {
    this.#setFile(null);
    this.#lockFile?.[Symbol.dispose]();
    this.#lockFile = null;
  }

  [Symbol.dispose](): void {
    this.release();
  }

  #setFile(file: Deno.FsFile | null): void {
    this.#file?.close();
    this.#file = file;
  }

  #tryLock(file: Deno.FsFile): boolean {
    if (Deno.build.os !== "windows") return file.tryLockSync(true);
    const path = resolvePath(this.#path);
    this.#lockFile ??= tryHoldLockFile(
      file.statSync().isDirectory ? join(path, ".mpcomm-lock") : `${path}-lock`,
    );
    return this.#lockFile !== null;
  }

  #isTaken(file: Deno.FsFile): boolean {
    try {
      return !this.#tryLock(file);
    } catch {
      return false; // The file system has no locks, which only `tryAcquire` reports.
    }
  }
}

/**
 * Locks an existing file or folder. Returns null if another process has the lock.
 *
 * @throws {Error} from Deno, if it can't be opened or locked.
 */
export function tryLockPath(path: string): FileLock | null {
  using cleanup = new DisposableStack();
  const lock = cleanup.use(new FileLock(path));
  if (!lock.tryAcquire(Deno.openSync(path))) return null;
  cleanup.move();
  return lock;
}

/** Creates and locks a lock file, or takes over one that a killed process has left. */
function tryHoldLockFile(path: string): Disposable | null {
  for (;;) {
    using resources = new DisposableStack();
    const file = resources.use(Deno.openSync(path, { write: true, create: true }));
    if (!file.tryLockSync(true)) return null;
    const info = file.statSync();
    // The previous holder may have removed the file since it was opened.
    if (!isFileAtPath(info, path)) continue;
    // A file with contents is the user's.
    if (info.size === 0) resources.defer(() => removeQuietly(path));
    return resources.move();
  }
}
