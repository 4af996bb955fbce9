/**
 * Keeps a SQLite database to one machine, in a folder whose locks other machines may not see.
 *
 * The user of the database records itself in an owner file, by an exclusive create, which a file
 * server decides. It checks that the file is still its own before and after each commit. So a
 * process that has been replaced, by an operator or by a clone of its machine, acknowledges nothing more.
 *
 * The caller's own lock excludes the processes that see it. The owner file is only for the others.
 */

import { copyFileSync, existsSync, lstatSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { renameFile, syncFolderSync, syncOptions } from "./durable_file.ts";
import { inheritPermissions, OWNER_ONLY } from "./file_modes.ts";
import { syncFileSync } from "./file_sync.ts";
import { tryToRead } from "./open_files.ts";
import { describeSelf, type Owner, ownerState, parseOwner } from "./owner_record.ts";
import { shellQuote } from "./shell_quote.ts";

/** An owner file that this process must not replace. The message has the remedy. */
export class OwnedError extends Error {}

export const OWNERSHIP_LOST =
  "its owner file was deleted or replaced while in use, so another process may have taken over";

/** Connections that must stay open, even through a garbage collection. */
const abandonedConnections: object[] = [];

export class Ownership implements Disposable {
  readonly #path: string;
  readonly #database: string;
  readonly #self: Owner;
  /** What this process has written to the owner file; null if it has no claim. */
  #text: string | null = null;
  /** The file of an owner that has crashed. A command that changes nothing puts it back. */
  #previousText: string | null = null;
  /** The owner file, which stays open only on a local file system. */
  #file: Deno.FsFile | null = null;

  /** Claims nothing yet. Both paths must be free of symbolic links. */
  constructor(path: string, database: string) {
    this.#path = path;
    this.#database = database;
    this.#self = describeSelf(dirname(path));
  }

  /**
   * Changes nothing. Returns the state of the recorded owner, or "none".
   *
   * @throws {OwnedError} if the owner may be running where the caller's lock doesn't reach.
   */
  inspect(): "none" | "same-locks" | "exited" | "presumed-gone" {
    const text = this.#read();
    if (text === null) return "none";
    const owner = parseOwner(text);
    if (owner === "foreign") {
      throw new OwnedError(`${this.#path} wasn't created by mpcomm; move it elsewhere`);
    }
    const state = ownerState(owner, this.#self, lstatSync(this.#path, { throwIfNoEntry: false }));
    if (state !== "unknown") return state;
    const who = owner === null ? "another process" : `process ${owner.pid} on ${owner.host}`;
    const files = [this.#path, `${this.#database}-shm`].filter(existsSync).map(shellQuote);
    throw new OwnedError(
      `${who} is using it through a shared folder, or has crashed. Stop it first. If it has ` +
        `ended, or its machine is switched off, run: rm ${files.join(" ")}`,
    );
  }

  /**
   * Becomes the owner. The caller must hold its lock.
   *
   * @throws {Error} as {@linkcode inspect} does, or from Deno.
   */
  claim(mayRetry: boolean = true): void {
    if (this.#text !== null && this.isHeld) return;
    const state = this.inspect();
    if (mayRetry && state !== "presumed-gone") this.#previousText = this.#read();
    try {
      if (state === "presumed-gone") rmSync(`${this.#database}-shm`, { force: true });
      if (state !== "none") rmSync(this.#path, { force: true });
      this.#create();
    } catch (error) {
      if (error instanceof Deno.errors.AlreadyExists) {
        if (mayRetry) return this.claim(false);
        throw new OwnedError("another process is starting to use it");
      }
      // A full local disk must not prevent a start. SQLite reports a folder that is unusable.
      if (this.#self.isLocal) return;
      this[Symbol.dispose]();
      throw error;
    }
    const [wal, index] = [`${this.#database}-wal`, `${this.#database}-shm`];
    if (!this.#self.isLocal) [this.#database, wal, index].forEach(revalidate);
    const mayFollowOperator = state === "none" && !this.#self.isLocal;
    const mayHaveWriter = (state === "presumed-gone" || mayFollowOperator) && existsSync(wal) &&
      !existsSync(index);
    // Writes that the old owner has in flight then go to files that nobody reads.
    if (mayHaveWriter) [wal, this.#database].forEach((path) => this.#replaceWithCopy(path));
  }

  /** Records that this process has recovered from the previous owner's crash. */
  markRecovered(): void {
    this.#previousText = null;
  }

  /**
   * False if the claim has been taken away. On a network file system, this asks the server.
   *
   * @throws {Error} from Deno, if the owner file can't be read.
   */
  get isHeld(): boolean {
    if (this.#file !== null) return this.#file.statSync().nlink !== 0;
    return this.#text === null || this.#read() === this.#text;
  }

  /**
   * Recreates a missing owner file on a local file system, and returns whether it has. The caller
   * must find out by itself whether another process has written in the meantime.
   */
  tryRestore(): boolean {
    try {
      if (this.#self.isLocal) this.#create();
    } catch {
      // Another process has the claim, or the folder is gone.
    }
    return this.isHeld;
  }

  /**
   * Closes a connection, unless the claim is lost: SQLite would then checkpoint, and delete the
   * write-ahead log of the new owner.
   */
  close(connection: { close(): void }): void {
    if (tryToRead(() => this.isHeld) === true) connection.close();
    else abandonedConnections.push(connection);
  }

  [Symbol.dispose](): void {
    try {
      // Another process may have put this one's file back.
      if (this.#text !== null && (this.isHeld || this.#read() === this.#text)) {
        if (this.#previousText) Deno.writeTextFileSync(this.#path, this.#previousText);
        else Deno.removeSync(this.#path);
      }
    } catch {
      // The file stays, as after a crash.
    }
    this.#file?.close();
    this.#file = this.#text = null;
  }

  #create(): void {
    const file = Deno.openSync(this.#path, { write: true, createNew: true, mode: OWNER_ONLY });
    this.#file?.close();
    this.#file = file;
    const { ino: inode, ctime } = file.statSync();
    this.#text = `${JSON.stringify({ ...this.#self, inode, createdAt: ctime?.getTime() })}\n`;
    file.writeSync(new TextEncoder().encode(this.#text));
    if (this.#self.isLocal) return;
    syncFileSync(file, this.#path, "all");
    file.close();
    this.#file = null;
  }

  /** Returns null if there is no owner file, and "" if it is another user's. */
  #read(): string | null {
    if (!this.#self.isLocal) revalidate(this.#path);
    try {
      // Opening a pipe would block.
      return Deno.lstatSync(this.#path).isFile ? Deno.readTextFileSync(this.#path) : "not a file";
    } catch (error) {
      if (error instanceof Deno.errors.PermissionDenied) return "";
      if (error instanceof Deno.errors.NotFound) return null;
      throw error;
    }
  }

  #replaceWithCopy(path: string): void {
    if (!existsSync(path)) return;
    const tempPath = `${this.#path}.new`;
    try {
      copyFileSync(path, tempPath);
      inheritPermissions(tempPath, Deno.statSync(path));
      {
        using copy = Deno.openSync(tempPath, syncOptions());
        syncFileSync(copy, tempPath, "all");
      }
      renameFile(tempPath, path);
      syncFolderSync(dirname(path));
    } finally {
      rmSync(tempPath, { force: true });
    }
  }
}

/**
 * Refreshes what the kernel has cached about a file. NFS and FUSE ask the server about a name that
 * is to be created exclusively, as the target of a link is.
 */
export function revalidate(path: string): void {
  try {
    Deno.linkSync(path, path);
  } catch {
    // It always fails.
  }
}
