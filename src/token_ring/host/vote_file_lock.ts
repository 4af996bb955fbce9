/**
 * Keeps a second process from using a node's state file. The node's port doesn't ensure that, since the
 * other process may listen at another address.
 *
 * The lock is on the file itself. Each write replaces the file, so the new one is locked before it gets
 * the name.
 *
 * @module
 */

/** An advisory lock on a state file, until it is disposed of. */
export class VoteFileLock implements Disposable {
  #file: Deno.FsFile | null;

  /**
   * Locks the file, if it exists yet.
   *
   * @throws {Error} in one line, if another process has it.
   */
  constructor(path: string, node: string) {
    const file = lock(path);
    if (file === "taken") {
      throw new Error(`${node} runs already at another address, with ${path}: stop that first`);
    }
    this.#file = file;
  }

  /** Locks a file that exists. Returns null unless the kernel confirms that no process has it. */
  static ifFree(path: string): VoteFileLock | null {
    try {
      const lock = new VoteFileLock(path, "");
      return lock.#file === null ? null : lock;
    } catch {
      return null;
    }
  }

  /** Renames `draft` to `path`, and moves the lock to it. */
  replace(draft: string, path: string): void {
    const next = lock(draft);
    if (next === "taken") throw new Error("another process is writing it");
    const before = this.#file;
    this.#file = next;
    try {
      Deno.renameSync(draft, path);
    } finally {
      before?.close();
    }
  }

  [Symbol.dispose](): void {
    this.#file?.close();
    this.#file = null;
  }
}

/** Null if there is nothing to lock, or no way to. Whatever is wrong with the file is reported by those
 * that read or write it. */
function lock(path: string): Deno.FsFile | "taken" | null {
  // Windows would keep even this process from reading the file.
  if (Deno.build.os === "windows") return null;
  let file: Deno.FsFile | null = null;
  try {
    // Opening a pipe would block.
    if (!Deno.statSync(path).isFile) return null;
    file = Deno.openSync(path);
    // If the file has just been replaced, its writer is alive.
    if (file.tryLockSync(true) && file.statSync().ino === Deno.statSync(path).ino) return file;
    file.close();
    return "taken";
  } catch {
    file?.close();
    return null;
  }
}
