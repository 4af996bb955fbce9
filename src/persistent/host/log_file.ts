/**
 * The file of a participant's log: always the one that has the log's name.
 *
 * Other programs may move, delete or empty it at any time, as `logrotate` does. So each write is
 * followed by a check. If another file has the name, or the file has become shorter, the write is
 * undone and repeated in the file that has the name, after a remark that says where this part of
 * the log begins. It can also rotate itself (`log_parts.ts`).
 *
 * @module
 */

import { fileReason } from "../../core/host/files.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import type { MemberId } from "../protocol/messages.ts";
import { type LogState, remarksOf } from "../protocol/log_state.ts";
import { isRotationDue, rotate, type Rotation, undoRotation } from "./log_parts.ts";
import { isNamed, syncFolder } from "./named_file.ts";
import { formatRemarkLine } from "./log_remarks.ts";
import { type LogTail, readLogTail } from "./participant_log_line.ts";

/** How often in a row the file may be replaced during a write. */
const REPLACEMENTS_MAX = 5;

/** How long a log just grows after a failed rotation, in milliseconds. */
const ROTATE_AGAIN_MS = 60_000;

const encoder = new TextEncoder();

/** Another process is using the log. */
class TakenError extends TransientError {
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
  readonly #rotation: Rotation | undefined;
  /** Null after it was replaced, until the one in its place can be used. */
  #file: Deno.FsFile | null = null;
  /** Bytes that are on disk. */
  #length = 0;
  /** When they last changed, in milliseconds since the epoch. */
  #writtenAt = 0;
  /** Permissions for a file that replaces it. */
  #mode: number | null = null;
  /** Why it can't be used: another process had it when it was opened. */
  #taken: string | null = null;
  /** When a rotation last failed; null if the latest didn't. */
  #failedAt: number | null = null;
  /** Told why it can't be rotated, once until it can again. */
  onUnrotated: (reason: string) => void = () => {};

  /**
   * Opens a member's log, or creates it. If another process has it, it can be claimed later.
   *
   * @param beforeRepair Runs once the log is locked and found usable. If it throws, the log is unchanged.
   * @throws {Error} in one line that names the file, if it can't be written, or is something else.
   */
  static async open(
    path: string,
    id: MemberId,
    rotation?: Rotation,
    beforeRepair?: () => Promise<void>,
  ) {
    const file = new LogFile(path, id, rotation);
    try {
      return { file, ...await file.#takeOver(beforeRepair) };
    } catch (error) {
      if (!(error instanceof TakenError)) throw error;
      file.#taken = error.message;
      return { file, size: error.tail.length, tail: error.tail };
    }
  }

  private constructor(path: string, id: MemberId, rotation: Rotation | undefined) {
    this.#path = path;
    this.#id = id;
    this.#rotation = rotation;
  }

  /** Why it can't be used; null if it can. */
  get taken(): string | null {
    return this.#taken;
  }

  /** Takes it if the other process has ended. Returns what it says now.
   *
   * @throws {Error} in one line that names the file, if that isn't possible. */
  async claim(): Promise<LogState> {
    const { tail } = await this.#takeOver();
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
    if (this.#isRotationDue(lines.length) && await this.#rotate(lines, before)) return;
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
      // Only what waits for the disk goes to another thread, which costs more than each other step.
      while (written < bytes.length) written += file.writeSync(bytes.subarray(written));
      await file.syncData();
      const own = file.statSync();
      if (own.size >= this.#length + written && isNamed(own, this.#path)) {
        this.#length = own.size;
        this.#writtenAt = Date.now();
        return true;
      }
    } catch (error) {
      await undo(file, written);
      throw cannotWrite(this.#path, error);
    }
    await undo(file, written);
    this.close();
    return false;
  }

  #isRotationDue(moreBytes: number): boolean {
    if (this.#rotation === undefined || this.#file === null) return false;
    if (this.#failedAt !== null && performance.now() - this.#failedAt < ROTATE_AGAIN_MS) {
      return false;
    }
    const file = { length: this.#length, writtenAt: this.#writtenAt };
    return isRotationDue(this.#rotation, file, moreBytes, Date.now());
  }

  /** Begins a new file with these lines. Returns false if they are still to be written. */
  async #rotate(lines: Uint8Array, before: LogState): Promise<boolean> {
    const bytes = join(encoder.encode(this.#head(before)), lines);
    try {
      const own = await this.#file!.stat();
      // Another program may just have rotated it.
      if (own.size < this.#length || !isNamed(own, this.#path)) return false;
      const file = await rotate(this.#path, { mode: own.mode, writtenAt: this.#writtenAt }, bytes);
      this.close();
      this.#file = file;
    } catch (error) {
      if (this.#failedAt === null) {
        this.onUnrotated(`Cannot rotate ${this.#path}: ${fileReason(error)}`);
      }
      this.#failedAt = performance.now();
      return false;
    }
    this.#length = bytes.length;
    this.#writtenAt = Date.now();
    this.#failedAt = null;
    return true;
  }

  async #takeOver(
    beforeRepair?: () => Promise<void>,
  ): Promise<{ readonly size: number; readonly tail: LogTail }> {
    const { file, info, tail } = await takeOver(this.#path, this.#id, this.#mode, beforeRepair);
    this.#file = file;
    this.#length = tail.length;
    this.#writtenAt = info.mtime?.getTime() ?? Date.now();
    this.#mode ??= info.mode;
    return { size: info.size, tail };
  }

  /** Opens what is under the name now. Returns what must be written first. */
  async #reopen(before: LogState): Promise<string> {
    const { state } = (await this.#takeOver()).tail;
    const head = this.#head(before);
    return head === this.#head(state) ? "" : head;
  }

  /** The remarks with which a file continues a log. */
  #head(state: LogState): string {
    return remarksOf(state, this.#id).map(formatRemarkLine).join("");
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
async function takeOver(
  path: string,
  id: MemberId,
  mode: number | null,
  beforeRepair?: () => Promise<void>,
) {
  for (let attempt = 1;; attempt++) {
    const file = await openFile(path, mode);
    try {
      const { info, tail } = await examine(file, path, id);
      // The process that had it may have rotated it, and so let go of it, since it was opened here.
      if (attempt === REPLACEMENTS_MAX || isNamed(info, path)) {
        await beforeRepair?.();
        await undoRotation(path, info);
        // Only if need be: the time of its last change says to which day it belongs.
        if (tail.length < info.size) await file.truncate(tail.length);
        if (info.size === 0) {
          await syncFolder(path).catch((error) => Promise.reject(cannotWrite(path, error)));
        }
        return { file, info, tail };
      }
    } catch (error) {
      file.close();
      throw error;
    }
    file.close();
  }
}

async function openFile(path: string, mode: number | null): Promise<Deno.FsFile> {
  try {
    const options = { read: true, append: true, create: true };
    return await Deno.open(path, mode === null ? options : { ...options, mode: mode & 0o777 });
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

function cannotWrite(path: string, cause: unknown): Error {
  return new Error(`Cannot write ${path}: ${fileReason(cause)}`, { cause });
}

async function examine(file: Deno.FsFile, path: string, id: MemberId) {
  const refuse = (reason: string, options?: ErrorOptions) =>
    new Error(`Cannot use ${path}: ${reason}`, options);
  if (!(await file.stat()).isFile) throw refuse("it is not a regular file");
  const isFree = await file.tryLock(true);
  const info = await file.stat();
  const tail: LogTail = await readLogTail(file, info.size).catch((error) => {
    throw refuse(error instanceof SyntaxError ? error.message : fileReason(error), {
      cause: error,
    });
  });
  if (tail.id !== null && tail.id !== id) {
    throw refuse(`it is the log of ${tail.id}, not of ${id}`);
  }
  if (isFree) return { info, tail };
  throw new TakenError(refuse("another process is using it").message, tail);
}

function join(one: Uint8Array, other: Uint8Array): Uint8Array {
  const both = new Uint8Array(one.length + other.length);
  both.set(one);
  both.set(other, one.length);
  return both;
}
