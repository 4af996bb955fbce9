/** Reads files as logs of opaque entries, within limits on their total size. */

import { Buffer } from "node:buffer";
import type { EntryPattern } from "../../base/entry_pattern.ts";
import { formatInteger } from "../../base/plural.ts";
import { MAX_ENTRIES, readEntryLog } from "../../history/entry_log.ts";
import type { EntryFile } from "../history/entry_folder.ts";

/** Below the length of V8's longest string. */
const MAX_TOTAL_BYTES = 500_000_000;

/** Reads the logs of one run. */
export class EntryFileReader {
  readonly #pattern: EntryPattern | undefined;
  #totalBytes = 0;
  #entryCount = 0;

  constructor(pattern: EntryPattern | undefined) {
    this.#pattern = pattern;
  }

  /** @throws {RangeError} if the logs so far exceed a limit. */
  async read(file: string, name: string, bytes: AsyncIterable<Uint8Array>): Promise<EntryFile> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of bytes) {
      this.#totalBytes += chunk.length;
      if (this.#totalBytes > MAX_TOTAL_BYTES) throw limitError(MAX_TOTAL_BYTES, "bytes");
      chunks.push(chunk.slice());
    }
    const log = readEntryLog(name, Buffer.concat(chunks), {
      source: "file",
      pattern: this.#pattern,
    });
    this.#entryCount += log.entries.length;
    if (this.#entryCount > MAX_ENTRIES) throw limitError(MAX_ENTRIES, "entries");
    return { ...log, file };
  }
}

function limitError(limit: number, unit: string): RangeError {
  return new RangeError(
    `the logs have more than ${formatInteger(limit)} ${unit} together, which is the limit`,
  );
}
