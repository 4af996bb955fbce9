/**
 * Keeps a second process from using a node's state file. Binding the node's port isn't enough,
 * since the other process may listen at another address.
 */

import { FileLock } from "../../os/file_lock.ts";

/** An advisory lock on a state file, held until it is disposed of. */
export class VoteFileLock implements Disposable {
  readonly #lock: FileLock;

  /**
   * Locks the file, if it exists.
   *
   * @throws {Error} if another process holds the lock.
   */
  constructor(path: string, nodeName: string) {
    this.#lock = new FileLock(path);
    if (!lockUnlessTaken(this.#lock, path)) {
      this.#lock.release();
      throw new Error(
        `${nodeName} is already running at another address, with ${path}: stop it first`,
      );
    }
  }

  /** Renames `tempPath` to `path`, and moves the lock to the new file. */
  replace(tempPath: string, path: string): void {
    const newFile = Deno.openSync(tempPath);
    try {
      this.#lock.replace(newFile, tempPath, path);
    } catch (error) {
      newFile.close();
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#lock.release();
  }
}

/**
 * Locks a file, and returns false if another process holds the lock. A file that doesn't exist, or
 * can't be locked for another reason, stays unlocked. Its problems are reported when it is read or
 * written.
 */
function lockUnlessTaken(lock: FileLock, path: string): boolean {
  try {
    // Opening a pipe would block.
    if (!Deno.statSync(path).isFile) return true;
    const file = Deno.openSync(path);
    // A different inode means that the file has just been replaced, so its writer is alive.
    return lock.tryAcquire(file) && file.statSync().ino === Deno.statSync(path).ino;
  } catch {
    lock.release();
    return true;
  }
}
