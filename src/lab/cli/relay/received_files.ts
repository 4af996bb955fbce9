/**
 * Receives files from a remote comparison server, and writes them to the paths that the user chose.
 *
 * The file names come from another machine, so only requested files are accepted.
 */

import { REPORT_FILE_NAME } from "../../../cli/lab_relay.ts";
import { quote } from "../../../cli/quote.ts";
import { writeFully } from "../../../cli/terminal/write_fully.ts";
import { RUN_METADATA_FILE } from "../../../multicast/host/log_directory.ts";
import { commitRun, createDraft, isWrittenFile } from "../../../multicast/host/run_folder.ts";
import { OWNER_ONLY } from "../../../os/file_modes.ts";
import { describeFileError, overwriteWithRollback, writeChunks } from "../../../os/files.ts";

/** The files that the user requested. */
export interface RequestedFiles {
  /** The folder for logs, if any. */
  readonly out: string | undefined;
  /** The path of the report, if any. */
  readonly report: string | undefined;
  /** The message orders whose runs may produce logs. */
  readonly order: readonly string[];
}

/**
 * Receives logs and reports. A new run or report replaces an older one only once it is complete.
 * After an error, the rest of that run or report is skipped and the experiment continues; the first
 * error is recorded.
 */
export class ReceivedFiles implements Disposable {
  readonly #requested: RequestedFiles;
  /** The draft folders of incomplete runs, by order. */
  readonly #draftFolders = new Map<string, string>();
  /** The orders whose logs couldn't be written. */
  readonly #failedOrders = new Set<string>();
  readonly #onReport: (path: string) => void;
  #logFile: Deno.FsFile | null = null;
  /** The chunks of the report being received, if any. */
  #reportChunks: Uint8Array<ArrayBuffer>[] | null = null;
  /** The folder and name of the current log file, as sent by the comparison server. */
  #logPath: readonly [order: string, name: string] | null = null;
  #failure: string | null = null;

  /** `onReport` is called when the report has been written. */
  constructor(requested: RequestedFiles, onReport: (path: string) => void = () => {}) {
    this.#requested = requested;
    this.#onReport = onReport;
  }

  /** The first error, as a one-line message. */
  get failure(): string | null {
    return this.#failure;
  }

  async startFile(name: string): Promise<void> {
    this.#closeCurrentFile();
    if (name === REPORT_FILE_NAME && this.#requested.report !== undefined) {
      this.#reportChunks = [];
      return;
    }
    const { out, order: orders } = this.#requested;
    const [order = "", fileName = "", ...extraSegments] = name.split("/");
    if (
      out === undefined || !orders.includes(order) || !isWrittenFile(fileName) ||
      extraSegments.length > 0
    ) {
      this.#failure ??= `the comparison server sent ${quote(name)}, which wasn't requested`;
      return;
    }
    if (this.#failedOrders.has(order)) return;
    this.#logPath = [order, fileName];
    try {
      const draftFolder = this.#draftFolders.get(order) ?? await createDraft(out, order);
      this.#draftFolders.set(order, draftFolder);
      const options = { write: true, create: true, truncate: true, mode: OWNER_ONLY };
      this.#logFile = await Deno.open(`${draftFolder}/${fileName}`, options);
    } catch (error) {
      this.#abandonRun(error);
    }
  }

  append(bytes: Uint8Array): void {
    this.#reportChunks?.push(bytes.slice());
    if (this.#logFile === null) return;
    try {
      writeFully(this.#logFile, bytes);
    } catch (error) {
      this.#abandonRun(error);
    }
  }

  async finishFile(): Promise<void> {
    const reportChunks = this.#reportChunks;
    const logFile = this.#logFile;
    const logPath = this.#logPath;
    this.#closeCurrentFile();
    if (reportChunks !== null) await this.#writeReport(this.#requested.report!, reportChunks);
    if (logFile === null || logPath?.[1] !== RUN_METADATA_FILE) return;
    const [order] = logPath;
    this.#draftFolders.delete(order);
    try {
      await commitRun(this.#requested.out!, order);
    } catch (error) {
      this.#failure ??= (error as Error).message;
    }
  }

  /** Removes incomplete runs. */
  [Symbol.dispose](): void {
    this.#closeCurrentFile();
    for (const draftFolder of this.#draftFolders.values()) {
      try {
        Deno.removeSync(draftFolder, { recursive: true });
      } catch {
        // The next run removes the leftover draft.
      }
    }
  }

  async #writeReport(path: string, chunks: Uint8Array<ArrayBuffer>[]): Promise<void> {
    try {
      // Overwrite the destination, because it may be a file that can't be replaced, such as a
      // device.
      await overwriteWithRollback(path, () => writeChunks(path, chunks));
      this.#onReport(path);
    } catch (error) {
      this.#failure ??= `Cannot write ${path}: ${describeFileError(error)}`;
    }
  }

  #closeCurrentFile(): void {
    this.#reportChunks = null;
    this.#logFile?.close();
    this.#logFile = null;
    this.#logPath = null;
  }

  /** Abandons the current file's run, so that an incomplete run doesn't replace a complete one. */
  #abandonRun(error: unknown): void {
    const [order, name] = this.#logPath!;
    this.#failure ??= `Cannot write ${this.#requested.out}/${order}/${name}: ${
      describeFileError(error)
    }`;
    this.#failedOrders.add(order);
    this.#closeCurrentFile();
  }
}
