/**
 * A participant's queue on disk: a file beside its log, which exists while messages wait.
 *
 * Each change is on disk when its method resolves. If somebody has removed or changed the file
 * meanwhile, it is written anew from memory.
 *
 * @module
 */

import { fileReason } from "../../core/host/files.ts";
import { TransientError } from "../../core/host/transient_error.ts";
import type { MemberId } from "../protocol/messages.ts";
import { MessageQueue, type QueuedMessage } from "../protocol/participant_queue.ts";
import { isNamed, syncFolder } from "./named_file.ts";
import { readRange } from "./participant_log_line.ts";
import {
  checkQueueTitle,
  formatQueueLine,
  formatQueueTitle,
  MARKS,
  parseQueue,
  TITLE_BYTES,
} from "./queue_lines.ts";

const encoder = new TextEncoder();

/** A member's queue. All its methods throw errors of one line that name the file; then nothing has
 * changed. */
export class QueueFile {
  readonly path: string;
  readonly #log: string;
  readonly #id: MemberId;
  readonly #queue = new MessageQueue();
  /** Where the mark of each message in `#queue` is. */
  #offsets: number[] = [];
  /** Open and locked while messages wait. */
  #file: Deno.FsFile | null = null;
  #length = 0;
  #isLoaded = false;
  /** The latest change. Each waits for the one before. */
  #changing: Promise<unknown> = Promise.resolve();

  /** The queue that belongs to a log. It is empty until it is loaded. */
  constructor(log: string, id: MemberId) {
    this.path = `${log}.queue`;
    this.#log = log;
    this.#id = id;
  }

  /** Those that wait, oldest first. */
  get messages(): readonly QueuedMessage[] {
    return this.#queue.messages;
  }

  /** Reads the file, unless that was done. Only the process that has the log may. Returns how many
   * bytes of a torn line were cut off. */
  async load(): Promise<number> {
    if (this.#isLoaded) return 0;
    try {
      const tornBytes = await this.#read();
      await Deno.remove(this.#draft).catch(() => {}); // Only a crash leaves one.
      this.#isLoaded = true;
      return tornBytes;
    } catch (error) {
      this.#release();
      const reason = error instanceof SyntaxError ? error.message : fileReason(error);
      throw new Error(`Cannot use ${this.path}: ${reason}`, { cause: error });
    }
  }

  /** Puts a message at the end. Returns why there is no room for it, or null. */
  async add(request: string, payload: Uint8Array): Promise<string | null> {
    await this.load();
    return await this.#change(async () => {
      const refusal = this.#queue.refusal(payload);
      if (refusal !== null) return refusal;
      const message = { request, payload, isTried: false };
      if (await this.#isIntact()) await this.#append(message);
      else await this.#rewrite([...this.messages, message]);
      this.#queue.add(message);
      return null;
    });
  }

  /** Notes that the first message is about to be sent. */
  tried(): Promise<void> {
    return this.#change(async () => {
      await this.#mark(MARKS.tried);
      this.#queue.tried();
    });
  }

  /** Notes that the coordinator has stored the first message. */
  done(): Promise<void> {
    return this.#change(async () => {
      if (this.messages.length > 1) await this.#mark(MARKS.done);
      else await this.#remove();
      this.#queue.done();
      this.#offsets.shift();
    });
  }

  /** Releases the file. */
  async close(): Promise<void> {
    await this.#changing;
    this.#release();
  }

  get #draft(): string {
    return `${this.path}.new`;
  }

  #change<T>(act: () => Promise<T>): Promise<T> {
    const changed = this.#changing.then(act).catch((error) => {
      throw new Error(`Cannot write ${this.path}: ${fileReason(error)}`, { cause: error });
    });
    this.#changing = changed.catch(() => {}); // Its caller is told.
    return changed;
  }

  async #read(): Promise<number> {
    const info = await Deno.stat(this.path).catch((error) => {
      // A name that is too long for a queue is no reason to refuse its log.
      if (error instanceof Deno.errors.NotFound || error.code === "ENAMETOOLONG") return null;
      throw error;
    });
    if (info === null) return 0;
    if (!info.isFile) throw new SyntaxError("it is not a regular file");
    const file = this.#file = await Deno.open(this.path, { read: true, write: true });
    if (!await file.tryLock(true)) throw new TransientError("another process is using it");
    const { size } = await file.stat();
    checkQueueTitle(await readRange(file, 0, TITLE_BYTES), this.#id);
    const { waiting, length } = parseQueue(await readRange(file, 0, size));
    if (waiting.length === 0) await this.#remove();
    else {
      await file.truncate(length);
      // The process before may have been killed between writing a mark and having it on disk.
      await file.syncData();
    }
    for (const { message } of waiting) this.#queue.add(message);
    this.#offsets = waiting.map(({ offset }) => offset);
    this.#length = length;
    return size - length;
  }

  /** Whether the file is under its name, and as it was left. */
  async #isIntact(): Promise<boolean> {
    if (this.#file === null) return false;
    const own = await this.#file.stat();
    return own.size === this.#length && isNamed(own, this.path);
  }

  async #append(message: QueuedMessage): Promise<void> {
    const line = encoder.encode(formatQueueLine(message));
    try {
      await writeAt(this.#file!, this.#length, line);
    } catch (error) {
      await this.#file!.truncate(this.#length).catch(() => {}); // Else it is written anew next time.
      throw error;
    }
    this.#offsets.push(this.#length);
    this.#length += line.length;
  }

  async #mark(mark: string): Promise<void> {
    if (!await this.#isIntact()) await this.#rewrite(this.messages);
    await writeAt(this.#file!, this.#offsets[0]!, encoder.encode(mark));
  }

  /** Makes a file with these messages, which gets its name when it is whole. */
  async #rewrite(messages: readonly QueuedMessage[]): Promise<void> {
    const lines = [formatQueueTitle(this.#id), ...messages.map(formatQueueLine)];
    // Whoever may not read the log may not read this.
    const mode = ((await Deno.stat(this.#log).catch(() => null))?.mode ?? 0o600) & 0o777;
    const file = await Deno.open(this.#draft, { write: true, create: true, truncate: true, mode });
    try {
      await file.tryLock(true);
      await writeAt(file, 0, encoder.encode(lines.join("")));
      await Deno.rename(this.#draft, this.path);
      await syncFolder(this.path);
    } catch (error) {
      // It may have its name already. A message that is refused must not be sent after a restart.
      const kept = lines.slice(0, 1 + this.messages.length).join("");
      await file.truncate(encoder.encode(kept).length).catch(() => {});
      file.close();
      await Deno.remove(this.#draft).catch(() => {}); // The next start removes it.
      throw error;
    }
    this.#release();
    this.#file = file;
    this.#length = 0;
    this.#offsets = lines.map((line) => this.#length += encoder.encode(line).length).slice(0, -1);
  }

  async #remove(): Promise<void> {
    await Deno.remove(this.path).catch(unlessGone);
    this.#release();
    await syncFolder(this.path).catch(unlessGone);
  }

  #release(): void {
    this.#file?.close();
    this.#file = null;
  }
}

/** Somebody else may have removed the file, or its whole folder. */
function unlessGone(error: unknown): void {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}

/** Writes bytes, and has them on disk. */
async function writeAt(file: Deno.FsFile, offset: number, bytes: Uint8Array): Promise<void> {
  await file.seek(offset, Deno.SeekMode.Start);
  for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
  await file.syncData();
}
