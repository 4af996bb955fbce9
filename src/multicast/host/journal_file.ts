/**
 * A process's own log: the events of its runs, appended to a file of JSON lines as they happen.
 *
 * Each run is between two lines about it:
 *
 * ```json
 * {"event":"start","run":"1234567890ab","order":"lamport","process":0,"peers":3,"name":"a"}
 * {"event":"end","run":"1234567890ab","process":0,"complete":true}
 * ```
 *
 * Without the second one, the process was killed, or the disk was full. The run never waits for the
 * file.
 *
 * @module
 */

import { dirname } from "node:path";
import type { Journal } from "../../core/history/journal.ts";
import { formatJournal } from "../../core/history/json_lines.ts";
import { fileReason } from "../../core/host/files.ts";
import { checkWritable } from "../../core/host/new_paths.ts";
import { pause } from "../../core/host/pause.ts";
import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";

/** How often new events are written. Who is killed loses the last ones. */
const FLUSH_MS: Millis = 200;

/** A single write that takes longer is worth a word. */
const SLOW_MS: Millis = 3000;

const NEWLINE = "\n".charCodeAt(0);

/** A run, and this process's place in it. */
export interface LoggedRunStart {
  /** The run's number, the same at all its processes. */
  readonly run: number;
  readonly order: Order;
  readonly process: ProcessId;
  /** How many processes take part. */
  readonly size: number;
  /** This process's name. */
  readonly name: string;
}

/** A run being written. */
interface OpenRun extends LoggedRunStart {
  readonly journal: Journal;
  readonly ended: AbortController;
  isComplete: boolean;
}

/** A file open for appending. */
export class JournalFile {
  readonly #path: string;
  /** Null until it is created. */
  #file: Deno.FsFile | null;
  readonly #onTrouble: (reason: string) => void;
  readonly #encoder = new TextEncoder();
  readonly #open = new Map<Journal, OpenRun>();
  #written: Promise<void> = Promise.resolve();
  /** Whether the file ends with a part of a line. */
  #isMidLine: boolean;
  #isSlow = false;

  /** Whether some of it couldn't be written. */
  hasFailed = false;

  /**
   * Opens the file, so that a bad path is noticed before the first run. If there is none, it only checks
   * the folder: see {@linkcode create}.
   *
   * @param onTrouble Called if the file can't be written or is slow, with a line that names it.
   * @throws {Error} in one line that names the file, if it can't be written.
   */
  static async open(path: string, onTrouble: (reason: string) => void): Promise<JournalFile> {
    try {
      const file = await openExisting(path);
      if (file === null) await checkWritable(dirname(path));
      return new JournalFile(path, file, onTrouble, file !== null && await endsMidLine(path));
    } catch (error) {
      throw new Error(cannotWrite(path, error), { cause: error });
    }
  }

  private constructor(
    path: string,
    file: Deno.FsFile | null,
    onTrouble: (reason: string) => void,
    isMidLine: boolean,
  ) {
    this.#path = path;
    this.#file = file;
    this.#onTrouble = onTrouble;
    this.#isMidLine = isMidLine;
  }

  /**
   * Creates the file if there is none, once the process is sure to run. It can't be created earlier and
   * removed after a failure, because other processes may append to it too.
   *
   * @throws {Error} in one line that names the file, if that isn't possible.
   */
  create(): void {
    try {
      this.#created();
    } catch (error) {
      throw new Error(cannotWrite(this.#path, error), { cause: error });
    }
  }

  /** Writes a run from now on, after the earlier ones, until {@linkcode end} is called. */
  begin(start: LoggedRunStart, journal: Journal): void {
    const run = { ...start, journal, ended: new AbortController(), isComplete: false };
    this.#open.set(journal, run);
    this.#written = this.#written.then(() => this.#follow(run));
  }

  /** Ends a run, whose journal no longer grows. `isComplete` means that it has reached its end. */
  end(journal: Journal, isComplete: boolean): void {
    const run = this.#open.get(journal);
    if (run === undefined) return;
    this.#open.delete(journal);
    run.isComplete = isComplete;
    run.ended.abort();
  }

  /** Waits until all is written, and closes the file. */
  async close(): Promise<void> {
    for (const journal of this.#open.keys()) this.end(journal, false);
    await this.#written;
    this.#file?.close();
  }

  #created(): Deno.FsFile {
    return this.#file ??= Deno.openSync(this.#path, { append: true, create: true });
  }

  async #follow(open: OpenRun): Promise<void> {
    const { journal, ended, order, process, size, name } = open;
    const run = open.run.toString(16).padStart(12, "0");
    try {
      await this.#write(line({ event: "start", run, order, process, peers: size, name }));
      let written = 0;
      let told = 0;
      while (true) {
        const isOver = ended.signal.aborted;
        const length = journal.length;
        const views = journal.views.slice(told);
        for (const text of formatJournal(journal, written, length, views)) await this.#write(text);
        written = length;
        told += views.length;
        if (isOver) break;
        await pause(FLUSH_MS, ended.signal);
      }
      await this.#write(line({ event: "end", run, process, complete: open.isComplete }));
    } catch (error) {
      this.hasFailed = true;
      this.#onTrouble(cannotWrite(this.#path, error));
    }
  }

  /** Appends whole lines. */
  async #write(text: string): Promise<void> {
    const bytes = this.#encoder.encode(this.#isMidLine ? `\n${text}` : text);
    this.#isMidLine = true;
    const timer = setTimeout(() => this.#tellSlow(), SLOW_MS);
    try {
      const file = this.#created();
      for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
    } finally {
      clearTimeout(timer);
    }
    this.#isMidLine = false;
  }

  #tellSlow(): void {
    if (this.#isSlow) return;
    this.#isSlow = true;
    this.#onTrouble(`${this.#path} takes long to write: the log is behind the run`);
  }
}

function line(event: Readonly<Record<string, unknown>>): string {
  return `${JSON.stringify(event)}\n`;
}

function cannotWrite(path: string, error: unknown): string {
  return `Cannot write ${path}: ${fileReason(error)}`;
}

async function openExisting(path: string): Promise<Deno.FsFile | null> {
  try {
    return await Deno.open(path, { append: true });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** Whether an earlier process was killed while it wrote a line. */
async function endsMidLine(path: string): Promise<boolean> {
  const { isFile, size } = await Deno.stat(path);
  if (!isFile || size === 0) return false;
  try {
    using file = await Deno.open(path);
    await file.seek(-1, Deno.SeekMode.End);
    const last = new Uint8Array(1);
    await file.read(last);
    return last[0] !== NEWLINE;
  } catch {
    return true; // If it can only be written: an empty line does no harm.
  }
}
