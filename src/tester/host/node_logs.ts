/** Writes each node's stderr to a file, unchanged and across restarts. */

import { join } from "node:path";
import { describeFileError } from "../../os/files.ts";

/** Keeps a node that prints in an endless loop from filling the disk. */
export const MAX_LOG_BYTES = 256 * 2 ** 20;

export interface NodeLogListener {
  /** Called once for a log that has reached its size limit. */
  onTruncated(path: string): void;
  /** Called once for a log that can't be written. */
  onError(error: Error): void;
}

interface Log {
  readonly path: string;
  /** Null once nothing more is written. */
  file: Deno.FsFile | null;
  sizeBytes: number;
}

export class NodeLogs implements Disposable {
  readonly #logs: Log[] = [];
  readonly #listener: NodeLogListener;
  readonly #maxBytes: number;

  /** Creates the folder, and an empty log for each node. */
  constructor(
    folder: string,
    names: readonly string[],
    listener: NodeLogListener,
    maxBytes = MAX_LOG_BYTES,
  ) {
    this.#listener = listener;
    this.#maxBytes = maxBytes;
    for (const name of names) {
      const log: Log = { path: join(folder, `${name}.log`), file: null, sizeBytes: 0 };
      this.#logs.push(log);
      try {
        Deno.mkdirSync(folder, { recursive: true });
        log.file = Deno.openSync(log.path, { write: true, createNew: true });
      } catch (error) {
        this.#fail(log, error);
      }
    }
  }

  append(node: number, bytes: Uint8Array): void {
    const log = this.#logs[node]!;
    if (log.file === null) return;
    const kept = bytes.subarray(0, this.#maxBytes - log.sizeBytes);
    try {
      for (let written = 0; written < kept.length;) {
        written += log.file.writeSync(kept.subarray(written));
      }
    } catch (error) {
      return this.#fail(log, error);
    }
    log.sizeBytes += kept.length;
    if (kept.length === bytes.length) return;
    close(log);
    this.#listener.onTruncated(log.path);
  }

  [Symbol.dispose](): void {
    this.#logs.forEach(close);
  }

  #fail(log: Log, cause: unknown): void {
    close(log);
    this.#listener.onError(
      new Error(`Cannot write ${log.path}: ${describeFileError(cause)}`, { cause }),
    );
  }
}

function close(log: Log): void {
  log.file?.close();
  log.file = null;
}
