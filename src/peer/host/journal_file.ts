/**
 * The log file of one process: the events of its runs, appended as JSON lines as they happen.
 *
 * Each run is enclosed by two markers:
 *
 * ```json
 * {"event":"start","run":"1234567890ab","order":"lamport","process":0,"peers":3,"name":"a"}
 * {"event":"end","run":"1234567890ab","process":0,"complete":true}
 * ```
 *
 * A missing end marker means that the process was killed, or the disk was full. Writing the file
 * never blocks the run.
 */

import { dirname } from "node:path";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { Journal } from "../../history/journal.ts";
import { formatJournal } from "../../history/json_lines.ts";
import { OWNER_ONLY } from "../../os/file_modes.ts";
import { describeFileError, openToWrite } from "../../os/files.ts";
import { checkWritable } from "../../os/new_paths.ts";
import { pause } from "../../os/pause.ts";

/** How often new events are written. A killed process loses the events since the last write. */
const FLUSH_INTERVAL_MS: Millis = 200;

/** A single write that takes longer than this causes a warning. */
const SLOW_WRITE_MS: Millis = 3000;

const NEWLINE = "\n".charCodeAt(0);

/** The fields of a run's start marker. */
export interface LoggedRunStart {
  /** The run's ID, which is the same in all its processes. */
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
  readonly endController: AbortController;
  isComplete: boolean;
}

export class JournalFile {
  readonly #path: string;
  /** Null until the file is created. */
  #file: Deno.FsFile | null;
  readonly #onWarning: (reason: string) => void;
  readonly #encoder = new TextEncoder();
  readonly #openRuns = new Map<Journal, OpenRun>();
  #writeQueue: Promise<void> = Promise.resolve();
  /** Whether the file ends with an incomplete line. */
  #isMidLine: boolean;
  #hasWarnedSlow = false;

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
      throw new Error(describeWriteError(path, error), { cause: error });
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
   * Creates the file if necessary. Call this once the process is certain to run. Creating the file
   * earlier and removing it on failure would be unsafe, because other processes may append to it
   * too.
   *
   * @throws {Error} with a one-line message that names the file, if it can't be created.
   */
  create(): void {
    try {
      this.#ensureOpen();
    } catch (error) {
      throw new Error(describeWriteError(this.#path, error), { cause: error });
    }
  }

  /** Starts writing a run, after any earlier ones, until {@linkcode endRun} is called. */
  startRun(start: LoggedRunStart, journal: Journal): void {
    const run = { ...start, journal, endController: new AbortController(), isComplete: false };
    this.#openRuns.set(journal, run);
    this.#writeQueue = this.#writeQueue.then(() => this.#writeRun(run));
  }

  /**
   * Ends a run, whose journal must no longer grow. `isComplete` is false if the run was aborted.
   */
  endRun(journal: Journal, isComplete: boolean): void {
    const run = this.#openRuns.get(journal);
    if (run === undefined) return;
    this.#openRuns.delete(journal);
    run.isComplete = isComplete;
    run.endController.abort();
  }

  /** Flushes all runs and closes the file. */
  async close(): Promise<void> {
    for (const journal of this.#openRuns.keys()) this.endRun(journal, false);
    await this.#writeQueue;
    this.#file?.close();
  }

  #ensureOpen(): Deno.FsFile {
    return this.#file ??= Deno.openSync(this.#path, {
      append: true,
      create: true,
      mode: OWNER_ONLY,
    });
  }

  async #writeRun(openRun: OpenRun): Promise<void> {
    const { journal, endController, order, process, size, name } = openRun;
    const run = openRun.run.toString(16).padStart(12, "0");
    try {
      await this.#write(toJsonLine({ event: "start", run, order, process, peers: size, name }));
      let writtenEvents = 0;
      let writtenViews = 0;
      while (true) {
        const hasEnded = endController.signal.aborted;
        const length = journal.length;
        const views = journal.views.slice(writtenViews);
        for (const text of formatJournal(journal, writtenEvents, length, views)) {
          await this.#write(text);
        }
        writtenEvents = length;
        writtenViews += views.length;
        if (hasEnded) break;
        await pause(FLUSH_INTERVAL_MS, endController.signal);
      }
      await this.#write(toJsonLine({ event: "end", run, process, complete: openRun.isComplete }));
    } catch (error) {
      this.hasFailed = true;
      this.#onWarning(describeWriteError(this.#path, error));
    }
  }

  /** Appends whole lines. */
  async #write(text: string): Promise<void> {
    const bytes = this.#encoder.encode(this.#isMidLine ? `\n${text}` : text);
    this.#isMidLine = true;
    const timer = setTimeout(() => this.#warnSlow(), SLOW_WRITE_MS);
    try {
      const file = this.#ensureOpen();
      for (let offset = 0; offset < bytes.length;) {
        offset += await file.write(bytes.subarray(offset));
      }
    } finally {
      clearTimeout(timer);
    }
    this.#isMidLine = false;
  }

  #warnSlow(): void {
    if (this.#hasWarnedSlow) return;
    this.#hasWarnedSlow = true;
    this.#onWarning(`writing ${this.#path} is slow: the log is lagging behind the run`);
  }
}

function toJsonLine(event: Readonly<Record<string, unknown>>): string {
  return `${JSON.stringify(event)}\n`;
}

function describeWriteError(path: string, error: unknown): string {
  return `Cannot write ${path}: ${describeFileError(error)}`;
}

async function openExisting(path: string): Promise<Deno.FsFile | null> {
  try {
    return await openToWrite(path, { append: true });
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
    const lastByte = new Uint8Array(1);
    await file.read(lastByte);
    return lastByte[0] !== NEWLINE;
  } catch {
    return true; // The file may be write-only; an extra empty line is harmless.
  }
}
