/** The temporary file of a long copy, which replaces its destination once it is complete. */

import { realpathSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { FileLock } from "./file_lock.ts";
import { OWNER_ONLY } from "./file_modes.ts";
import { isFileAtPath } from "./files.ts";
import { TransientError } from "./transient_error.ts";

/**
 * Its name is fixed, so that crashes leave at most one file behind; a lock distinguishes the file of
 * a running copy from a leftover file. Disposal removes the file, unless it has been renamed.
 */
export class PartialFile implements Disposable {
  readonly #resources: DisposableStack;

  /** With symbolic links resolved, so that a rename replaces a link's target rather than the link. */
  readonly destination: string;
  readonly path: string;
  readonly file: Deno.FsFile;

  /** @throws {Error} from Deno, or a `TransientError` if another process is writing the file. */
  constructor(destination: string) {
    using resources = new DisposableStack();
    const exists = statSync(destination, { throwIfNoEntry: false }) !== undefined;
    this.destination = exists ? realpathSync(destination) : destination;
    this.path = join(dirname(this.destination), `.${basename(this.destination)}.partial`);
    const lock = resources.use(new FileLock(this.path));
    const openLocked = (options?: Deno.OpenOptions) => {
      if (lock.tryAcquire(Deno.openSync(this.path, options))) return lock.file!;
      throw new TransientError("another command is writing it");
    };
    if (statSync(this.path, { throwIfNoEntry: false })?.isFile()) openLocked();
    lock.release();
    rmSync(this.path, { force: true });
    this.file = openLocked({ write: true, createNew: true, mode: OWNER_ONLY });
    resources.defer(() => this.isAtPath && rmSync(this.path));
    this.#resources = resources.move();
  }

  /** False once the file has been renamed or removed. */
  get isAtPath(): boolean {
    return isFileAtPath(this.file.statSync(), this.path);
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }
}
