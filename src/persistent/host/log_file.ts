/**
 * The file of a participant's log: always the one that has the log's name.
 *
 * Other programs may move, delete or empty it at any time, as `logrotate` does. So each write is
 * followed by a check. If another file has the name, or the file has become shorter, the write is
 * undone and repeated in the file that has the name, after a remark that says where this part of
 * the log begins.
 *
 * @module
 */

import { fileReason } from "../../core/host/files.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { LogState } from "../protocol/participant.ts";
import { isNamed, syncFolder } from "./named_file.ts";
import { formatRemarkLine, type LogTail, readLogTail } from "./participant_log_line.ts";

/** How often in a row the file may be replaced during a write. */
const REPLACEMENTS_MAX = 5;

const encoder = new TextEncoder();

/** Another process is using the log. */
class TakenError extends Error {
  /** How the log ends so far. */
  readonly tail: LogTail;

  constructor(message: string, tail: LogTail) {
    super(message);
    this.tail = tail;
  }
}

/** A file that no other process can use while it is open here. */
export class LogFile {
  readonly #path: string;
  readonly #id: MemberId;
  /** Null after it was replaced, until the one in its place can be used. */
  #file: Deno.FsFile | null;
  /** Bytes that are on disk. */
  #length: number;
  /** Permissions for a file that replaces it. */
  #mode: number | null;
  /** Why it can't be used: another process had it when it was opened. */
  #taken: string | null = null;

  /**
   * Opens a member's log, or creates it. If another process has it, it can be claimed later.
   *
   * @throws {Error} in one line that names the file, if it can't be written, or is something else.
   */
  static async open(path: string, id: MemberId) {
    try {
      const { file, tail, size, mode } = await takeOver(path, id, null);
      return { file: new LogFile(path, id, file, tail.length, mode), size, tail };
    } catch (error) {
      if (!(error instanceof TakenError)) throw error;
      const file = new LogFile(path, id, null, 0, null);
      file.#taken = error.message;
      return { file, size: error.tail.length, tail: error.tail };
    }
  }

  private constructor(
    path: string,
    id: MemberId,
    file: Deno.FsFile | null,
    length: number,
    mode: number | null,
  ) {
    this.#path = path;
    this.#id = id;
    this.#file = file;
    this.#length = length;
    this.#mode = mode;
  }

  /** Why it can't be used; null if it can. */
  get taken(): string | null {
    return this.#taken;
  }

  /** Takes it if the other process has ended. Returns what it says now.
   *
   * @throws {Error} in one line that names the file, if that isn't possible. */
  async claim(): Promise<LogState> {
    const { file, tail, mode } = await takeOver(this.#path, this.#id, null);
    this.#file = file;
    this.#length = tail.length;
    this.#mode = mode;
    this.#taken = null;
    return tail.state;
  }

  /**
   * Appends lines, and has them on disk.
   *
   * @param before What the log said before them.
   * @throws {Error} in one line that names the file, if that fails. Then nothing was appended.
   */
  async append(lines: Uint8Array, before: LogState): Promise<void> {
    for (let i = 0; i < REPLACEMENTS_MAX; i++) {
      const head = this.#file === null ? await this.#reopen(before) : "";
      const bytes = head === "" ? lines : join(encoder.encode(head), lines);
      if (await this.#write(bytes)) return;
    }
    throw new Error(`Cannot write ${this.#path}: other programs keep replacing it`);
  }

  /** Releases the file. */
  close(): void {
    this.#file?.close();
    this.#file = null;
  }

  /** Returns false if the file is no longer the one to write to. */
  async #write(bytes: Uint8Array): Promise<boolean> {
    const file = this.#file!;
    let written = 0;
    try {
      while (written < bytes.length) written += await file.write(bytes.subarray(written));
      await file.syncData();
      const own = await file.stat();
      if (own.size >= this.#length + written && await isNamed(own, this.#path)) {
        this.#length = own.size;
        return true;
      }
    } catch (error) {
      await undo(file, written);
      throw new Error(`Cannot write ${this.#path}: ${fileReason(error)}`);
    }
    await undo(file, written);
    this.close();
    return false;
  }

  /** Opens what is under the name now. Returns what must be written first. */
  async #reopen({ store, logged, isMember }: LogState): Promise<string> {
    const { file, tail } = await takeOver(this.#path, this.#id, this.#mode);
    this.#file = file;
    this.#length = tail.length;
    const { state } = tail;
    const isSame = state.store === store && state.logged === logged && state.isMember === isMember;
    if (isSame || store === null) return "";
    const head = formatRemarkLine({ type: "store", store, after: logged, id: this.#id });
    return isMember ? head : head + formatRemarkLine({ type: "deregistered" });
  }
}

/** Removes the last bytes, which we have written, so that the next ones begin on their own line. */
async function undo(file: Deno.FsFile, bytes: number): Promise<void> {
  try {
    const { size } = await file.stat();
    if (bytes > 0) await file.truncate(Math.max(0, size - bytes));
  } catch {
    // The caller reports why it was undone.
  }
}

/** Opens a file, locks it for this process, and reads its end.
 *
 * @throws {Error} naming the file, if it can't be used. */
async function takeOver(path: string, id: MemberId, mode: number | null) {
  const file = await openFile(path, mode);
  try {
    const { size, mode, tail } = await examine(file, path, id);
    await file.truncate(tail.length);
    if (size === 0) await syncFolder(path);
    return { file, size, mode, tail };
  } catch (error) {
    file.close();
    throw error;
  }
}

async function openFile(path: string, mode: number | null): Promise<Deno.FsFile> {
  try {
    const options = { read: true, append: true, create: true };
    return await Deno.open(path, mode === null ? options : { ...options, mode: mode & 0o777 });
  } catch (error) {
    throw new Error(`Cannot write ${path}: ${fileReason(error)}`);
  }
}

async function examine(file: Deno.FsFile, path: string, id: MemberId) {
  const { size, isFile, mode } = await file.stat();
  const refuse = (reason: string) => new Error(`Cannot use ${path}: ${reason}`);
  if (!isFile) throw refuse("it is not a regular file");
  const isFree = await file.tryLock(true);
  const tail: LogTail = await readLogTail(file, size).catch((error) => {
    throw refuse(error instanceof SyntaxError ? error.message : fileReason(error));
  });
  if (tail.id !== null && tail.id !== id) {
    throw refuse(`it is the log of ${tail.id}, not of ${id}`);
  }
  if (isFree) return { size, mode, tail };
  throw new TakenError(refuse("another process is using it").message, tail);
}

function join(one: Uint8Array, other: Uint8Array): Uint8Array {
  const both = new Uint8Array(one.length + other.length);
  both.set(one);
  both.set(other, one.length);
  return both;
}
