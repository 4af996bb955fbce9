/**
 * A process's own log file: the events of its runs, appended as JSON lines while they happen.
 *
 * Each run is enclosed by two marks:
 *
 * ```json
 * {"event":"start","run":"1234567890ab","order":"lamport","process":0,"peers":3,"name":"a"}
 * {"event":"end","run":"1234567890ab","process":0,"complete":true}
 * ```
 *
 * A missing end mark means that the process was killed, or the disk was full. The run never waits
 * for the file.
 */

import { dirname } from "node:path";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { Journal } from "../../history/journal.ts";
import { formatJournal } from "../../history/json_lines.ts";
import { fileReason } from "../../os/files.ts";
import { checkWritable } from "../../os/new_paths.ts";
import { pause } from "../../os/pause.ts";

/** The flush interval. A killed process loses the events since the last flush. */
const FLUSH_MS: Millis = 200;

/** A single write that takes longer than this causes a warning. */
const SLOW_MS: Millis = 3000;

const NEWLINE = "\n".charCodeAt(0);

/** The fields of a run's start mark. */
export interface LoggedRunStart {
  /** The run's number, the same at all its processes. */
  readonly run: number;
  readonly order: Order;
  readonly process: ProcessId;
  /** The number of processes. */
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
  /** Null until the file is created. */
  #file: Deno.FsFile | null;
  readonly #onWarning: (reason: string) => void;
  readonly #encoder = new TextEncoder();
  readonly #open = new Map<Journal, OpenRun>();
  #written: Promise<void> = Promise.resolve();
  /** Whether the file ends with an incomplete line. */
  #isMidLine: boolean;
  #isSlow = false;

  /** Whether any write has failed. */
  hasFailed = false;

  /**
   * Opens the file, so that a bad path is noticed before the first run. If the file doesn't exist,
   * this only checks the folder; see {@linkcode create}.
   *
   * @param onWarning Called if a write fails or is slow.
   * @throws {Error} with a one-line message that names the file, if it isn't writable.
   */
  static async open(path: string, onWarning: (reason: string) => void): Promise<JournalFile> {
    try {
      const file = await openExisting(path);
      if (file === null) await checkWritable(dirname(path));
      return new JournalFile(path, file, onWarning, file !== null && await endsMidLine(path));
    } catch (error) {
      throw new Error(cannotWrite(path, error), { cause: error });
    }
  }

  private constructor(
    path: string,
    file: Deno.FsFile | null,
    onWarning: (reason: string) => void,
    isMidLine: boolean,
  ) {
    this.#path = path;
    this.#file = file;
    this.#onWarning = onWarning;
    this.#isMidLine = isMidLine;
  }

  /**
   * Creates the file if necessary, once the process is certain to run. Creating it earlier and
   * removing it on failure would be unsafe, because other processes may append to it too.
   *
   * @throws {Error} with a one-line message that names the file, if it can't be created.
   */
  create(): void {
    try {
      this.#ensureOpen();
    } catch (error) {
      throw new Error(cannotWrite(this.#path, error), { cause: error });
    }
  }

  /** Starts writing a run, after any earlier ones, until {@linkcode end} is called. */
  begin(start: LoggedRunStart, journal: Journal): void {
    const run = { ...start, journal, ended: new AbortController(), isComplete: false };
    this.#open.set(journal, run);
    this.#written = this.#written.then(() => this.#writeRun(run));
  }

  /** Ends a run, whose journal must no longer grow. `isComplete` means that it wasn't cut short. */
  end(journal: Journal, isComplete: boolean): void {
    const run = this.#open.get(journal);
    if (run === undefined) return;
    this.#open.delete(journal);
    run.isComplete = isComplete;
    run.ended.abort();
  }

  /** Flushes all runs and closes the file. */
  async close(): Promise<void> {
    for (const journal of this.#open.keys()) this.end(journal, false);
    await this.#written;
    this.#file?.close();
  }

  #ensureOpen(): Deno.FsFile {
    return this.#file ??= Deno.openSync(this.#path, { append: true, create: true });
  }

  async #writeRun(open: OpenRun): Promise<void> {
    const { journal, ended, order, process, size, name } = open;
    const run = open.run.toString(16).padStart(12, "0");
    try {
      await this.#write(line({ event: "start", run, order, process, peers: size, name }));
      let written = 0;
      let writtenViews = 0;
      while (true) {
        const isOver = ended.signal.aborted;
        const length = journal.length;
        const views = journal.views.slice(writtenViews);
        for (const text of formatJournal(journal, written, length, views)) await this.#write(text);
        written = length;
        writtenViews += views.length;
        if (isOver) break;
        await pause(FLUSH_MS, ended.signal);
      }
      await this.#write(line({ event: "end", run, process, complete: open.isComplete }));
    } catch (error) {
      this.hasFailed = true;
      this.#onWarning(cannotWrite(this.#path, error));
    }
  }

  /** Appends whole lines. */
  async #write(text: string): Promise<void> {
    const bytes = this.#encoder.encode(this.#isMidLine ? `\n${text}` : text);
    this.#isMidLine = true;
    const timer = setTimeout(() => this.#warnSlow(), SLOW_MS);
    try {
      const file = this.#ensureOpen();
      for (let at = 0; at < bytes.length;) at += await file.write(bytes.subarray(at));
    } finally {
      clearTimeout(timer);
    }
    this.#isMidLine = false;
  }

  #warnSlow(): void {
    if (this.#isSlow) return;
    this.#isSlow = true;
    this.#onWarning(`writing ${this.#path} is slow: the log is behind the run`);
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

/** Returns whether the file ends with an incomplete line, as left by a killed process. */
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
    return true; // The file may be write-only; an extra empty line is harmless.
  }
}
