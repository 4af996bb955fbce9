/**
 * The file of a participant's log. Like `tail -F`, it always uses whichever file is currently at
 * the log's path.
 *
 * Other programs, such as `logrotate`, may move, delete or truncate the file at any time, so each
 * write is followed by a check. If another file is at the path or the file has shrunk, the write is
 * undone and repeated in the current file, after a marker that records where this part of the log
 * starts. mpcomm can also rotate the log itself (`log_rotation.ts`).
 */

import { Buffer } from "node:buffer";
import { appendOptions, appendSome } from "../../os/append_file.ts";
import { FileLock } from "../../os/file_lock.ts";
import { OWNER_ONLY } from "../../os/file_modes.ts";
import { syncFile } from "../../os/file_sync.ts";
import { describeFileError, isFileAtPath, resolvePath } from "../../os/files.ts";
import { TransientError } from "../../os/transient_error.ts";
import { syncParentFolder } from "../../persistent/host/file_paths.ts";
import { headerMarkers, type LogState } from "../../persistent/protocol/log_state.ts";
import type { MemberId } from "../../persistent/protocol/messages.ts";
import { formatCheckpointLine, formatMarkerLine } from "./log_markers.ts";
import { isRotationDue, rotateLog, type Rotation, undoRotation } from "./log_rotation.ts";
import { type LogTail, readLogTail, readRange } from "./participant_log_line.ts";

/** How many times in a row the file may be replaced during one write. */
const MAX_REPLACEMENTS = 5;

/** How long to wait before retrying a failed rotation. */
const ROTATION_RETRY_MS = 60_000;

/** The bytes between two checkpoints. A start reads the log back to the last one. */
const CHECKPOINT_INTERVAL_BYTES = 4 * 1024 * 1024;

const DAMAGED_SUFFIX = ".damaged";

const NO_LINES = new Uint8Array();

/** A torn write that was removed from the end of a file. */
export interface Repair {
  readonly path: string;
  readonly bytes: number;
  /** The file that has those bytes now, if they included whole lines. */
  readonly savedTo?: string | undefined;
}

interface OpenedLog {
  readonly tail: LogTail;
  readonly repair: Repair | null;
}

/** Another process is using the log. */
class LockedError extends TransientError {
  /** The current end of the log. */
  readonly tail: LogTail;

  constructor(message: string, tail: LogTail) {
    super(message);
    this.tail = tail;
  }
}

/** A log file with an exclusive lock. */
export class LogFile {
  readonly #path: string;
  readonly #id: MemberId;
  readonly #rotation: Rotation | undefined;
  /** Has no file after the file was replaced, until the new one can be used. */
  readonly #lock: FileLock;
  /** The number of bytes on disk. */
  #lengthBytes = 0;
  /** See {@linkcode LogTail.checkpointOffset}. */
  #checkpointOffset = 0;
  /** The time of the last write, in milliseconds since the epoch. */
  #writtenAt = 0;
  /** The permissions for a replacement file. */
  #mode: number | null = null;
  /** The error message if another process held the lock when the file was opened. */
  #lockError: string | null = null;
  /** When rotation last failed, or null if the last rotation succeeded. */
  #rotationFailedAt: number | null = null;
  /** Called when rotation fails. It isn't called again until a rotation has succeeded. */
  onRotationFailed: (reason: string) => void = () => {};

  /**
   * Opens or creates a member's log. If another process holds the lock, call {@linkcode claim}
   * later to acquire it.
   *
   * @param beforeRepair Runs once the log is locked and found usable. If it throws, the log is
   * unchanged.
   * @throws {Error} with a one-line message that names the file, if the file isn't writable or
   * isn't this member's log.
   */
  static async open(
    path: string,
    id: MemberId,
    rotation?: Rotation,
    beforeRepair?: () => Promise<void>,
  ): Promise<OpenedLog & { readonly file: LogFile }> {
    const file = new LogFile(path, id, rotation);
    try {
      return { file, ...await file.#start(beforeRepair) };
    } catch (error) {
      if (!(error instanceof LockedError)) throw error;
      file.#lockError = error.message;
      return { file, tail: error.tail, repair: null };
    }
  }

  private constructor(path: string, id: MemberId, rotation: Rotation | undefined) {
    this.#path = path;
    this.#id = id;
    this.#lock = new FileLock(path);
    this.#rotation = rotation;
  }

  /** The error message if another process holds the lock, otherwise null. */
  get lockError(): string | null {
    return this.#lockError;
  }

  /**
   * Acquires the lock after the other process has exited, and returns the log's current state.
   *
   * @throws {Error} with a one-line message that names the file.
   */
  async claim(): Promise<LogState> {
    const { tail } = await this.#start();
    this.#lockError = null;
    return tail.state;
  }

  /**
   * Appends lines and syncs them, after a checkpoint if one is due.
   *
   * @param previousState The log's state before these lines.
   * @throws {Error} with a one-line message that names the file. Nothing is appended then.
   */
  async append(lines: Uint8Array, previousState: LogState): Promise<void> {
    const checkpoint = this.#isCheckpointDue ? formatCheckpointLine(previousState, this.#id) : "";
    lines = prependText(checkpoint, lines);
    if (this.#isRotationDue(lines.length) && await this.#rotate(lines, previousState)) return;
    for (let i = 0; i < MAX_REPLACEMENTS; i++) {
      const header = this.#lock.file === null ? await this.#reopen(previousState) : "";
      if (!await this.#write(prependText(header, lines))) continue;
      if (checkpoint !== "") this.#checkpointOffset = this.#lengthBytes - lines.length;
      return;
    }
    throw new Error(`Cannot write ${this.#path}: other programs keep replacing it`);
  }

  close(): void {
    this.#lock.release();
  }

  get #isCheckpointDue(): boolean {
    return this.#lengthBytes - this.#checkpointOffset >= CHECKPOINT_INTERVAL_BYTES;
  }

  /** Opens the file, and writes a checkpoint if one is due, since no message may ever follow. */
  async #start(beforeRepair?: () => Promise<void>): Promise<OpenedLog> {
    const opened = await this.#openAndLock(beforeRepair);
    // The log is usable without it. The next write retries whatever failed here, and reports that.
    if (this.#isCheckpointDue) await this.append(NO_LINES, opened.tail.state).catch(() => {});
    this.#rotationFailedAt = null;
    return opened;
  }

  /**
   * Writes and syncs the bytes. If the file has been replaced or truncated, undoes the write and
   * returns false.
   */
  async #write(bytes: Uint8Array): Promise<boolean> {
    const file = this.#lock.file!;
    let written = 0;
    try {
      // Write synchronously: handing the write to another thread would cost more than any step
      // except the sync.
      while (written < bytes.length) written += appendSome(file, bytes.subarray(written));
      await syncFile(file, this.#path, "data");
      const info = file.statSync();
      if (info.size >= this.#lengthBytes + written && isFileAtPath(info, this.#path)) {
        this.#lengthBytes = info.size;
        this.#writtenAt = Date.now();
        return true;
      }
    } catch (error) {
      await undoWrite(file, written);
      throw toWriteError(this.#path, error);
    }
    await undoWrite(file, written);
    this.close();
    return false;
  }

  #isRotationDue(appendedBytes: number): boolean {
    if (this.#rotation === undefined || this.#lock.file === null) return false;
    if (
      this.#rotationFailedAt !== null &&
      performance.now() - this.#rotationFailedAt < ROTATION_RETRY_MS
    ) {
      return false;
    }
    const fileStats = { length: this.#lengthBytes, writtenAt: this.#writtenAt };
    return isRotationDue(this.#rotation, fileStats, appendedBytes, Date.now());
  }

  /**
   * Starts a new file that contains these lines. Returns false if the log wasn't rotated, in which
   * case the caller must still write them.
   */
  async #rotate(lines: Uint8Array, previousState: LogState): Promise<boolean> {
    const bytes = prependText(this.#formatHeader(previousState), lines);
    try {
      const info = await this.#lock.file!.stat();
      // Another program may have just rotated the file.
      if (info.size < this.#lengthBytes || !isFileAtPath(info, this.#path)) return false;
      await rotateLog(this.#path, this.#lock, { info, writtenAt: this.#writtenAt }, bytes);
    } catch (error) {
      if (this.#rotationFailedAt === null) {
        this.onRotationFailed(`Cannot rotate ${this.#path}: ${describeFileError(error)}`);
      }
      this.#rotationFailedAt = performance.now();
      return false;
    }
    this.#lengthBytes = bytes.length;
    this.#checkpointOffset = 0;
    this.#writtenAt = Date.now();
    this.#rotationFailedAt = null;
    return true;
  }

  /**
   * Opens and locks the file, reads its tail, and removes a torn write.
   *
   * @throws {Error} naming the file, if it can't be used.
   */
  async #openAndLock(beforeRepair?: () => Promise<void>): Promise<OpenedLog> {
    const path = this.#path;
    for (let attempt = 1;; attempt++) {
      const file = await openFile(path, this.#mode);
      using cleanup = new DisposableStack();
      cleanup.defer(() => this.#lock.release());
      const { info, tail } = await lockAndReadTail(this.#lock, file, path, this.#id);
      // The previous lock holder may have rotated the file and released the lock after this process
      // opened the file.
      if (attempt < MAX_REPLACEMENTS && !isFileAtPath(info, path)) continue;
      await beforeRepair?.();
      await undoRotation(path, info);
      const savedTo = await saveLinesAfter(tail.length, file, info.size, path);
      const bytes = info.size - tail.length;
      // Truncate only if necessary, because daily rotation relies on the modification time.
      if (bytes > 0) await file.truncate(tail.length);
      // The file may be new, or its last writer may have been killed before a sync.
      await syncFile(file, path, "data")
        .then(() => syncParentFolder(resolvePath(path)))
        .catch((error) => Promise.reject(toWriteError(path, error)));
      cleanup.move();
      this.#lengthBytes = tail.length;
      this.#checkpointOffset = tail.checkpointOffset;
      this.#writtenAt = info.mtime?.getTime() ?? Date.now();
      this.#mode ??= info.mode;
      return { tail, repair: bytes > 0 ? { path, bytes, savedTo } : null };
    }
  }

  /** Opens the file that is now at the path. Returns the header that must be written first. */
  async #reopen(previousState: LogState): Promise<string> {
    const { state } = (await this.#openAndLock()).tail;
    const header = this.#formatHeader(previousState);
    return header === this.#formatHeader(state) ? "" : header;
  }

  /** Returns the markers that start a new file of the log. */
  #formatHeader(state: LogState): string {
    return headerMarkers(state, this.#id).map(formatMarkerLine).join("");
  }
}

/** Removes the bytes just written, so that the next write starts on a new line. */
async function undoWrite(file: Deno.FsFile, byteCount: number): Promise<void> {
  try {
    const { size } = await file.stat();
    if (byteCount > 0) await file.truncate(Math.max(0, size - byteCount));
  } catch {
    // The caller reports the original error.
  }
}

/**
 * Appends the end of a log to another file before it is truncated, if it has whole lines. They follow
 * zeros, which a crash leaves in unsynced data. But a damaged disk leaves them anywhere, and the
 * coordinator won't deliver acknowledged messages again. Returns that file's path, if it was written.
 */
async function saveLinesAfter(
  offset: number,
  log: Deno.FsFile,
  size: number,
  logPath: string,
): Promise<string | undefined> {
  const bytes = await readRange(log, offset, size);
  if (!bytes.includes(0) || !bytes.includes("\n".charCodeAt(0))) return undefined;
  const path = logPath + DAMAGED_SUFFIX;
  try {
    await Deno.writeFile(path, bytes, { append: true, mode: OWNER_ONLY });
    using file = await Deno.open(path, { write: true });
    await syncFile(file, path, "data");
    await syncParentFolder(path);
  } catch (error) {
    throw toWriteError(path, error);
  }
  return path;
}

async function openFile(path: string, mode: number | null): Promise<Deno.FsFile> {
  try {
    const options = { ...appendOptions(), create: true, mode: (mode ?? OWNER_ONLY) & 0o777 };
    return await Deno.open(path, options);
  } catch (error) {
    throw toWriteError(path, error);
  }
}

function toWriteError(path: string, cause: unknown): Error {
  return new Error(`Cannot write ${path}: ${describeFileError(cause)}`, { cause });
}

async function lockAndReadTail(lock: FileLock, file: Deno.FsFile, path: string, id: MemberId) {
  const unusableError = (reason: string, options?: ErrorOptions) =>
    new Error(`Cannot use ${path}: ${reason}`, options);
  if (!file.statSync().isFile) {
    file.close();
    throw unusableError("it is not a regular file");
  }
  const hasLock = lock.tryAcquire(file);
  const info = await file.stat();
  const tail: LogTail = await readLogTail(file, info.size).catch((error) => {
    throw unusableError(error instanceof SyntaxError ? error.message : describeFileError(error), {
      cause: error,
    });
  });
  if (tail.id !== null && tail.id !== id) {
    throw unusableError(`it is the log of ${tail.id}, not of ${id}`);
  }
  if (hasLock) return { info, tail };
  throw new LockedError(unusableError("another process is using it").message, tail);
}

function prependText(text: string, bytes: Uint8Array): Uint8Array {
  return text === "" ? bytes : Buffer.concat([Buffer.from(text), bytes]);
}
