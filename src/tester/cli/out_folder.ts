/**
 * The folder of `mpcomm test --out`, which keeps each run's history, verdict and logs.
 *
 * A marker file shows that files with our names are from an earlier test, which may be replaced.
 * The marker is locked during a test, so that two tests never mix their files.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeFileError, writeChunks } from "../../os/files.ts";
import { tryToRead } from "../../os/open_files.ts";
import { makeOutputFolder } from "../../report/cli/write_report.ts";
import { MAX_LOG_BYTES, NodeLogs } from "../host/node_logs.ts";
import type { RunWriter } from "./checked_run.ts";
import { printWarning, testCommandLine, testRunEvent } from "./test_output.ts";
import type { SeededTest } from "./test_settings.ts";

const MARKER_FILE = ".mpcomm-test";
const HISTORY_FILE = "history.edn";
const VERDICT_FILE = "verdict.json";
const CAPTURE_FILE = "node-traffic.pcap";

const RUN_FILES = [HISTORY_FILE, VERDICT_FILE, CAPTURE_FILE];
/** The folders with a file for each node, and those files' names. A scenario names its own hosts. */
const LOG_FOLDERS: ReadonlyMap<string, RegExp> = new Map([
  ["node-logs", /^n\d+\.log$/],
  ["node-stdout", /\.log$/],
  ["node-stderr", /\.log$/],
  ["node-deliveries", /\.log$/],
]);
const SEED_FOLDER_PATTERN = /^seed-\d+$/;

/**
 * Locks a folder's marker, and creates it if necessary.
 *
 * @throws {UsageError} If the folder is in use, or has foreign files in the way.
 */
function lockMarker(folder: string): Deno.FsFile {
  const markerPath = join(folder, MARKER_FILE);
  const isOurs = existsSync(markerPath);
  const obstacle = [...Deno.readDirSync(folder)].find(({ name, isFile, isDirectory }) =>
    RUN_FILES.includes(name) ? !(isOurs && isFile) : isRunFolder(name) && !(isOurs && isDirectory)
  );
  if (obstacle !== undefined) {
    throw new UsageError(
      `--out: ${join(folder, obstacle.name)} already exists and is not from mpcomm test, so it ` +
        "won't be overwritten",
    );
  }
  const marker = Deno.openSync(markerPath, { write: true, create: true });
  if (marker.tryLockSync(true)) return marker;
  marker.close();
  throw new UsageError(`--out: another test is writing to ${folder}`);
}

function isRunFolder(name: string): boolean {
  return LOG_FOLDERS.has(name) || SEED_FOLDER_PATTERN.test(name);
}

/** Calls `prepare`, and reports a file error as a problem with the option. */
function preparing<T>(folder: string, prepare: () => T): T {
  try {
    return prepare();
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw inputError(error, "--out", `Cannot write to ${folder}: ${describeFileError(error)}`);
  }
}

/** Removes the files that a test writes, and the subfolders that this leaves empty. */
function removeRunFiles(folder: string, logPattern?: RegExp): void {
  for (const { name, isFile, isDirectory } of [...Deno.readDirSync(folder)]) {
    const path = join(folder, name);
    if (isFile && (logPattern?.test(name) ?? RUN_FILES.includes(name))) {
      Deno.removeSync(path);
    } else if (isDirectory && isRunFolder(name)) {
      removeRunFiles(path, LOG_FOLDERS.get(name));
      if ([...Deno.readDirSync(path)].length === 0) Deno.removeSync(path);
    }
  }
}

/** Writes runs to a folder. A failure to write is reported, and doesn't end the run. */
export class OutFolder implements Disposable {
  #hasFailed = false;
  readonly #seeds = new Set<number>();
  readonly #folder: string;
  readonly #marker: Deno.FsFile;
  readonly #terminal: Terminal;

  /**
   * Creates and locks the folder.
   *
   * @throws {UsageError} If the folder isn't writable, is in use, or has foreign files in the way.
   */
  static async open(folder: string, terminal: Terminal): Promise<OutFolder> {
    await makeOutputFolder(folder, "--out", terminal);
    return new OutFolder(folder, preparing(folder, () => lockMarker(folder)), terminal);
  }

  private constructor(folder: string, marker: Deno.FsFile, terminal: Terminal) {
    this.#folder = folder;
    this.#marker = marker;
    this.#terminal = terminal;
  }

  /** Whether a file couldn't be written. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Removes the files of an earlier test. */
  clear(): void {
    preparing(this.#folder, () => removeRunFiles(this.#folder));
  }

  /** Prints the folder's path, if it has all that it should. */
  announce(label: string): void {
    if (this.#hasFailed || this.#seeds.size === 0) return;
    this.#terminal.event({ event: "out", folder: this.#folder });
    this.#terminal.print(`${label}: ${this.#folder}`);
  }

  /** Unlocks the folder. The marker stays only with the files that it vouches for. */
  [Symbol.dispose](): void {
    try {
      const names = [...Deno.readDirSync(this.#folder)].map(({ name }) => name);
      if (!names.some((name) => RUN_FILES.includes(name) || isRunFolder(name))) {
        Deno.removeSync(join(this.#folder, MARKER_FILE));
      }
    } catch {
      // The folder was removed during the test.
    }
    this.#marker.close();
  }

  /** Creates the writer of a run. One of several runs gets a subfolder. */
  createWriter(test: SeededTest, isOneOfSeveral: boolean): RunWriter {
    const folder = isOneOfSeveral ? join(this.#folder, `seed-${test.seed}`) : this.#folder;
    if (this.#seeds.has(test.seed)) tryToRead(() => removeRunFiles(folder)); // A repeat.
    this.#seeds.add(test.seed);
    return {
      capturePath: join(folder, CAPTURE_FILE),
      openLogs: (kind, names) => this.#openLogs(join(folder, `node-${kind}`), names),
      saveHistory: (chunks) => this.#write(join(folder, HISTORY_FILE), chunks),
      saveVerdict: (run) => {
        const event = run === null ? stoppedRunEvent(test) : testRunEvent(run);
        return this.#write(join(folder, VERDICT_FILE), [`${JSON.stringify(event)}\n`]);
      },
    };
  }

  #openLogs(folder: string, names: readonly string[]): NodeLogs {
    return new NodeLogs(folder, names, {
      onTruncated: (path) =>
        printWarning(
          `--out: ${path} has only the first ${MAX_LOG_BYTES / 2 ** 20} MiB`,
          this.#terminal,
        ),
      onError: (error) => this.#fail(error.message),
    });
  }

  async #write(path: string, chunks: Iterable<string>): Promise<void> {
    try {
      await writeChunks(path, chunks);
    } catch (error) {
      // A history without its end could get a different verdict.
      await Deno.remove(path).catch(() => {});
      this.#fail(`Cannot write ${path}: ${describeFileError(error)}`);
    }
  }

  #fail(message: string): void {
    if (!this.#hasFailed) this.#terminal.error(`--out: ${message}`);
    this.#hasFailed = true;
  }
}

function stoppedRunEvent(test: SeededTest): Readonly<Record<string, unknown>> {
  return {
    event: "trial",
    workload: test.workload,
    seed: test.seed,
    verdict: "inconclusive",
    sentence: "the run was stopped before its end, and wasn't checked",
    command: testCommandLine(test),
  };
}
