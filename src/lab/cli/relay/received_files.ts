/**
 * Writes the files that a remote comparison server sends to the paths that the user chose.
 *
 * The names come from another machine, so only requested files are accepted.
 */

import { REPORT_FILE_NAME } from "../../../cli/lab_relay.ts";
import { quote } from "../../../cli/quote.ts";
import { writeFully } from "../../../cli/terminal/write_fully.ts";
import { RUN_METADATA_FILE } from "../../../multicast/host/log_directory.ts";
import { commitRun, createDraft, isWrittenFile } from "../../../multicast/host/run_folder.ts";
import { describeFileError, overwrite, writeChunks } from "../../../os/files.ts";

/** The files that the user requested. */
export interface RequestedFiles {
  /** The folder for logs, if any. */
  readonly out: string | undefined;
  /** The path of the report, if any. */
  readonly report: string | undefined;
  /** The orders that may have logs. */
  readonly order: readonly string[];
}

/**
 * Receives logs and reports, which replace older ones only once they are complete. After an error,
 * the rest of that run or report is skipped and the experiment continues; the first error is
 * recorded.
 */
export class ReceivedFiles implements Disposable {
  readonly #requested: RequestedFiles;
  /** The draft folders of incomplete runs, by order. */
  readonly #draftFolders = new Map<string, string>();
  /** The orders whose runs failed to be written. */
  readonly #failedOrders = new Set<string>();
  readonly #onReport: (path: string) => void;
  #file: Deno.FsFile | null = null;
  /** The chunks of the report being received, if any. */
  #reportChunks: Uint8Array<ArrayBuffer>[] | null = null;
  /** The current file's folder and name, as sent. */
  #currentFile: readonly [order: string, name: string] | null = null;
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
    this.#closeCurrent();
    if (name === REPORT_FILE_NAME && this.#requested.report !== undefined) {
      this.#reportChunks = [];
      return;
    }
    const { out, order: orders } = this.#requested;
    const [order = "", file = "", ...extraSegments] = name.split("/");
    if (
      out === undefined || !orders.includes(order) || !isWrittenFile(file) ||
      extraSegments.length > 0
    ) {
      this.#failure ??= `the comparison server sent ${quote(name)}, which wasn't requested`;
      return;
    }
    if (this.#failedOrders.has(order)) return;
    this.#currentFile = [order, file];
    try {
      const draftFolder = this.#draftFolders.get(order) ?? await createDraft(out, order);
      this.#draftFolders.set(order, draftFolder);
      this.#file = await Deno.create(`${draftFolder}/${file}`);
    } catch (error) {
      this.#fail(error);
    }
  }

  append(bytes: Uint8Array): void {
    this.#reportChunks?.push(bytes.slice());
    if (this.#file === null) return;
    try {
      writeFully(this.#file, bytes);
    } catch (error) {
      this.#fail(error);
    }
  }

  async finishFile(): Promise<void> {
    const report = this.#reportChunks;
    const file = this.#file;
    const currentFile = this.#currentFile;
    this.#closeCurrent();
    if (report !== null) await this.#writeReport(this.#requested.report!, report);
    if (file === null || currentFile?.[1] !== RUN_METADATA_FILE) return;
    const [order] = currentFile;
    this.#draftFolders.delete(order);
    try {
      await commitRun(this.#requested.out!, order);
    } catch (error) {
      this.#failure ??= (error as Error).message;
    }
  }

  /** Removes incomplete runs. */
  [Symbol.dispose](): void {
    this.#closeCurrent();
    for (const draftFolder of this.#draftFolders.values()) {
      try {
        Deno.removeSync(draftFolder, { recursive: true });
      } catch {
        // The next run removes the leftover draft.
      }
    }
  }

  async #writeReport(path: string, report: Uint8Array<ArrayBuffer>[]): Promise<void> {
    try {
      // The destination may be something that can't be replaced, such as a device.
      await overwrite(path, () => writeChunks(path, report));
      this.#onReport(path);
    } catch (error) {
      this.#failure ??= `Cannot write ${path}: ${describeFileError(error)}`;
    }
  }

  #closeCurrent(): void {
    this.#reportChunks = null;
    this.#file?.close();
    this.#file = null;
    this.#currentFile = null;
  }

  /** Abandons the current file's run, so that an incomplete run doesn't replace a complete one. */
  #fail(error: unknown): void {
    const [order, name] = this.#currentFile!;
    this.#failure ??= `Cannot write ${this.#requested.out}/${order}/${name}: ${
      describeFileError(error)
    }`;
    this.#failedOrders.add(order);
    this.#closeCurrent();
  }
}
