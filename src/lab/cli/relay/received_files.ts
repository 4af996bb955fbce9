/**
 * The files that a comparison server on another host sends, written where the user wants them.
 *
 * Their names come from another machine, so only files that were asked for are accepted.
 *
 * @module
 */

import { REPORT_NAME } from "../../../core/cli/lab_relay.ts";
import { quote } from "../../../core/cli/quote.ts";
import { writeFully } from "../../../core/cli/terminal/write_fully.ts";
import { fileReason, overwrite, writeChunks } from "../../../core/host/files.ts";
import { FACTS_FILE } from "../../../multicast/host/log_directory.ts";
import { beginRun, finishRun, isOfRun } from "../../../multicast/host/run_folder.ts";

/** The files that the user wants. */
export interface WantedFiles {
  /** The folder for logs; undefined for none. */
  readonly out: string | undefined;
  /** The file for a report; undefined for none. */
  readonly report: string | undefined;
  /** The orders that may have logs. */
  readonly order: readonly string[];
}

/** Receives the files. The first error is remembered, and the rest of that run or report skipped: the
 * experiment continues. Logs and reports take the place of older ones when they are complete. */
export class ReceivedFiles implements Disposable {
  readonly #wanted: WantedFiles;
  /** The folders of runs that aren't complete, by order. */
  readonly #drafts = new Map<string, string>();
  /** The orders of runs that can't be written. */
  readonly #failed = new Set<string>();
  readonly #onReport: (path: string) => void;
  #file: Deno.FsFile | null = null;
  /** The parts of a report that have arrived; null if none is being received. */
  #report: Uint8Array<ArrayBuffer>[] | null = null;
  /** The current file's folder and name, as sent. */
  #place: readonly [order: string, name: string] | null = null;
  #failure: string | null = null;

  /** `onReport` is called when the report has been written. */
  constructor(wanted: WantedFiles, onReport: (path: string) => void = () => {}) {
    this.#wanted = wanted;
    this.#onReport = onReport;
  }

  /** The first error, in one line; null if there is none. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Begins a file. */
  async begin(name: string): Promise<void> {
    this.#abandon();
    if (name === REPORT_NAME && this.#wanted.report !== undefined) {
      this.#report = [];
      return;
    }
    const { out, order: orders } = this.#wanted;
    const [order = "", file = "", ...more] = name.split("/");
    if (out === undefined || !orders.includes(order) || !isOfRun(file) || more.length > 0) {
      this.#failure ??= `the comparison server sent ${quote(name)}, which nobody asked for`;
      return;
    }
    if (this.#failed.has(order)) return;
    this.#place = [order, file];
    try {
      const draft = this.#drafts.get(order) ?? await beginRun(out, order);
      this.#drafts.set(order, draft);
      this.#file = await Deno.create(`${draft}/${file}`);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Adds to the current file. */
  append(bytes: Uint8Array): void {
    this.#report?.push(bytes.slice());
    if (this.#file === null) return;
    try {
      writeFully(this.#file, bytes);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Completes the current file. */
  async end(): Promise<void> {
    const report = this.#report;
    const file = this.#file;
    const place = this.#place;
    this.#abandon();
    if (report !== null) await this.#writeReport(this.#wanted.report!, report);
    if (file === null || place?.[1] !== FACTS_FILE) return;
    const [order] = place;
    this.#drafts.delete(order);
    try {
      await finishRun(this.#wanted.out!, order);
    } catch (error) {
      this.#failure ??= (error as Error).message;
    }
  }

  /** Removes incomplete runs. */
  [Symbol.dispose](): void {
    this.#abandon();
    for (const draft of this.#drafts.values()) {
      try {
        Deno.removeSync(draft, { recursive: true });
      } catch {
        // The next run removes it.
      }
    }
  }

  async #writeReport(path: string, report: Uint8Array<ArrayBuffer>[]): Promise<void> {
    try {
      // The destination may be something that can't be replaced, such as a device.
      await overwrite(path, () => writeChunks(path, report));
      this.#onReport(path);
    } catch (error) {
      this.#failure ??= `Cannot write ${path}: ${fileReason(error)}`;
    }
  }

  #abandon(): void {
    this.#report = null;
    this.#file?.close();
    this.#file = null;
    this.#place = null;
  }

  /** Gives up the current file's run: without all of its logs, it would replace a complete one. */
  #fail(error: unknown): void {
    const [order, name] = this.#place!;
    this.#failure ??= `Cannot write ${this.#wanted.out}/${order}/${name}: ${fileReason(error)}`;
    this.#failed.add(order);
    this.#abandon();
  }
}
