/**
 * Keeps a second process from using a node's state file. Binding the node's port isn't enough,
 * since the other process may listen at another address.
 *
 * The lock is on the file itself. Each write replaces the file, so the new file is locked before it
 * is renamed into place.
 */

/** An advisory lock on a state file, held until it is disposed of. */
export class VoteFileLock implements Disposable {
  #file: Deno.FsFile | null;

  /**
   * Locks the file, if it exists.
   *
   * @throws {Error} if another process holds the lock.
   */
  constructor(path: string, nodeName: string) {
    const file = openAndLock(path);
    if (file === "taken") {
      throw new Error(
        `${nodeName} is already running at another address, with ${path}: stop it first`,
      );
    }
    this.#file = file;
  }

  /**
   * Locks an existing file. Returns null unless the kernel confirms that no other process holds the
   * lock.
   */
  static tryAcquire(path: string): VoteFileLock | null {
    try {
      const lock = new VoteFileLock(path, "");
      return lock.#file === null ? null : lock;
    } catch {
      return null;
    }
  }

  /** Renames `tempPath` to `path`, and moves the lock to the new file. */
  replace(tempPath: string, path: string): void {
    const newFile = openAndLock(tempPath);
    if (newFile === "taken") throw new Error("another process is writing it");
    const oldFile = this.#file;
    this.#file = newFile;
    try {
      Deno.renameSync(tempPath, path);
    } finally {
      oldFile?.close();
    }
  }

  [Symbol.dispose](): void {
    this.#file?.close();
    this.#file = null;
  }
}

/**
 * Opens and locks a file. Returns "taken" if another process holds the lock, and null if the file
 * doesn't exist or can't be locked for another reason. Other problems with the file are reported
 * when it is read or written.
 */
function openAndLock(path: string): Deno.FsFile | "taken" | null {
  // On Windows, the lock would keep even this process from reading the file.
  if (Deno.build.os === "windows") return null;
  let file: Deno.FsFile | null = null;
  try {
    // Opening a pipe would block.
    if (!Deno.statSync(path).isFile) return null;
    file = Deno.openSync(path);
    // A different inode means that the file has just been replaced, so its writer is alive.
    if (file.tryLockSync(true) && file.statSync().ino === Deno.statSync(path).ino) return file;
    file.close();
    return "taken";
  } catch {
    file?.close();
    return null;
  }
}
