/**
 * A participant's offline queue on disk: a file next to the log. The file exists only while
 * messages are queued.
 *
 * A method that changes the queue resolves once the change is on disk. If another program has
 * removed or changed the file, the file is rewritten from memory.
 */

import { statOrNull } from "../../os/best_effort.ts";
import { FileLock } from "../../os/file_lock.ts";
import { inheritPermissions, OWNER_ONLY } from "../../os/file_modes.ts";
import { syncFile } from "../../os/file_sync.ts";
import { describeFileError, isFileAtPath } from "../../os/files.ts";
import { TransientError } from "../../os/transient_error.ts";
import { syncParentFolder } from "../../persistent/host/file_paths.ts";
import type { MemberId } from "../../persistent/protocol/messages.ts";
import { MessageQueue, type QueuedMessage } from "../../persistent/protocol/participant_queue.ts";
import { readRange } from "./participant_log_line.ts";
import {
  checkQueueHeader,
  formatQueueHeader,
  formatQueueLine,
  MAX_QUEUE_HEADER_BYTES,
  parseQueue,
  STATUS_BYTES,
} from "./queue_lines.ts";

const encoder = new TextEncoder();

/**
 * On failure, each method leaves the queue unchanged and throws a one-line error that names the
 * file.
 */
export class QueueFile {
  readonly path: string;
  readonly #id: MemberId;
  readonly #queue = new MessageQueue();
  /** The file offset of the status byte of each message in `#queue`. */
  #offsets: number[] = [];
  /** Held while messages are queued. */
  readonly #lock: FileLock;
  #lengthBytes = 0;
  #isLoaded = false;
  /** The latest change. Changes are serialized through this promise. */
  #lastChange: Promise<unknown> = Promise.resolve();

  /** Creates the queue that belongs to a log. It is empty until it is loaded. */
  constructor(logPath: string, id: MemberId) {
    this.path = `${logPath}.queue`;
    this.#id = id;
    this.#lock = new FileLock(this.path);
  }

  /** The queued messages, oldest first. */
  get messages(): readonly QueuedMessage[] {
    return this.#queue.messages;
  }

  /**
   * Reads the file, unless it is already loaded. The caller must hold the log's lock. Returns the
   * size of a torn last line that was removed.
   */
  async load(): Promise<number> {
    if (this.#isLoaded) return 0;
    try {
      const tornBytes = await this.#read();
      await Deno.remove(this.#tempPath).catch(() => {}); // Left over from a crash, if it exists.
      this.#isLoaded = true;
      return tornBytes;
    } catch (error) {
      this.#lock.release();
      const reason = error instanceof SyntaxError ? error.message : describeFileError(error);
      throw new Error(`Cannot use ${this.path}: ${reason}`, { cause: error });
    }
  }

  /** Appends a message. Returns an error message if the queue is full, otherwise null. */
  async add(requestId: string, payload: Uint8Array): Promise<string | null> {
    await this.load();
    return await this.#applyChange(async () => {
      const refusal = this.#queue.refusalReason(payload);
      if (refusal !== null) return refusal;
      const message = { request: requestId, payload, mayHaveBeenSent: false };
      if (await this.#isIntact()) await this.#append(message);
      else await this.#rewrite([...this.messages, message]);
      this.#queue.add(message);
      return null;
    });
  }

  /** Records that the first message is about to be sent, or takes that back. */
  markSending(mayHaveBeenSent: boolean = true): Promise<void> {
    return this.#applyChange(async () => {
      await this.#writeStatus(mayHaveBeenSent ? STATUS_BYTES.tried : STATUS_BYTES.waiting);
      this.#queue.markSending(mayHaveBeenSent);
    });
  }

  /** Removes the first message, which must not be sent again. */
  removeFirst(): Promise<void> {
    return this.#applyChange(async () => {
      if (this.messages.length > 1) await this.#writeStatus(STATUS_BYTES.done);
      else await this.#removeFile();
      this.#queue.removeFirst();
      this.#offsets.shift();
    });
  }

  async close(): Promise<void> {
    await this.#lastChange;
    this.#lock.release();
  }

  get #tempPath(): string {
    return `${this.path}.new`;
  }

  #applyChange<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#lastChange.then(action).catch((error) => {
      throw new Error(`Cannot write ${this.path}: ${describeFileError(error)}`, { cause: error });
    });
    this.#lastChange = result.catch(() => {}); // The caller gets the error.
    return result;
  }

  async #read(): Promise<number> {
    const info = await Deno.stat(this.path).catch((error) => {
      // The queue's file name may be too long even though the log's isn't. The log is still usable
      // then.
      if (error instanceof Deno.errors.NotFound || error.code === "ENAMETOOLONG") return null;
      throw error;
    });
    if (info === null) return 0;
    if (!info.isFile) throw new SyntaxError("it is not a regular file");
    const file = await Deno.open(this.path, { read: true, write: true });
    if (!this.#lock.tryAcquire(file)) throw new TransientError("another process is using it");
    const { size } = await file.stat();
    checkQueueHeader(await readRange(file, 0, MAX_QUEUE_HEADER_BYTES), this.#id);
    const { waiting, length } = parseQueue(await readRange(file, 0, size));
    if (waiting.length === 0) await this.#removeFile();
    else {
      await file.truncate(length);
      // The previous process may have been killed before it synced a status byte or a rename.
      await syncFile(file, this.path, "data");
      await syncParentFolder(this.path);
    }
    for (const { message } of waiting) this.#queue.add(message);
    this.#offsets = waiting.map(({ offset }) => offset);
    this.#lengthBytes = length;
    return size - length;
  }

  /** Whether the file is still at its path and has the expected size. */
  async #isIntact(): Promise<boolean> {
    if (this.#lock.file === null) return false;
    const info = await this.#lock.file.stat();
    return info.size === this.#lengthBytes && isFileAtPath(info, this.path);
  }

  async #append(message: QueuedMessage): Promise<void> {
    const line = encoder.encode(formatQueueLine(message));
    try {
      await writeAndSync(this.#lock.file!, this.path, this.#lengthBytes, line);
    } catch (error) {
      await this.#lock.file!.truncate(this.#lengthBytes).catch(() => {}); // If this fails, the file is rewritten next time.
      throw error;
    }
    this.#offsets.push(this.#lengthBytes);
    this.#lengthBytes += line.length;
  }

  async #writeStatus(status: string): Promise<void> {
    if (!await this.#isIntact()) await this.#rewrite(this.messages);
    await writeAndSync(this.#lock.file!, this.path, this.#offsets[0]!, encoder.encode(status));
  }

  /** Atomically replaces the file with one that holds these messages. */
  async #rewrite(messages: readonly QueuedMessage[]): Promise<void> {
    const lines = [formatQueueHeader(this.#id), ...messages.map(formatQueueLine)];
    const original = statOrNull(this.path);
    const file = await Deno.open(this.#tempPath, {
      write: true,
      create: true,
      truncate: true,
      mode: OWNER_ONLY,
    });
    try {
      if (original !== null) inheritPermissions(this.#tempPath, original);
      await writeAndSync(file, this.#tempPath, 0, encoder.encode(lines.join("")));
      this.#lock.replace(file, this.#tempPath);
      await syncParentFolder(this.path);
    } catch (error) {
      // The file may already have been renamed. Truncate it, so that a refused message isn't sent
      // after a restart.
      const previousContents = lines.slice(0, 1 + this.messages.length).join("");
      await file.truncate(encoder.encode(previousContents).length).catch(() => {});
      if (this.#lock.file === file) this.#lock.release();
      else file.close();
      await Deno.remove(this.#tempPath).catch(() => {}); // If this fails, the next start removes it.
      throw error;
    }
    this.#lengthBytes = 0;
    this.#offsets = lines.map((line) => this.#lengthBytes += encoder.encode(line).length).slice(
      0,
      -1,
    );
  }

  async #removeFile(): Promise<void> {
    await Deno.remove(this.path).catch(ignoreNotFound);
    this.#lock.release();
    await syncParentFolder(this.path).catch(ignoreNotFound);
  }
}

/**
 * Rethrows any error but `NotFound`, since another program may have removed the file or its folder.
 */
function ignoreNotFound(error: unknown): void {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}

/** Writes bytes and syncs them. */
async function writeAndSync(
  file: Deno.FsFile,
  path: string,
  offset: number,
  bytes: Uint8Array,
): Promise<void> {
  await file.seek(offset, Deno.SeekMode.Start);
  for (let bytesWritten = 0; bytesWritten < bytes.length;) {
    bytesWritten += await file.write(bytes.subarray(bytesWritten));
  }
  await syncFile(file, path, "data");
}
