/**
 * Reads a participant's log from the start, including its rotated parts, in constant memory. The
 * reader takes no lock, so the log may be written and rotated concurrently.
 */

import { Buffer } from "node:buffer";
import { describeFileError, isFileAtPath, openToRead } from "../../os/files.ts";
import { fallbackUnlessTransient } from "../../os/transient_error.ts";
import type { LogMarker } from "../../persistent/protocol/log_state.ts";
import { MAX_PAYLOAD_BYTES, type Message } from "../../persistent/protocol/messages.ts";
import { isDamagedMarker, parseMarkerLine } from "./log_markers.ts";
import { listParts } from "./log_rotation.ts";
import {
  BAD_LINE_ENDINGS_REASON,
  hasInnerCr,
  isLinePrefix,
  MAX_UNSYNCED_BYTES,
  parseMessageLine,
} from "./participant_log_line.ts";

export type LogEntry =
  | { readonly type: "message"; readonly message: Message }
  /**
   * `isHead` is true if the marker is the first entry of a file. Such a marker may just repeat the
   * previous file's final state.
   */
  | LogMarker & { readonly isHead: boolean }
  /**
   * The file ends in a torn write, from a crash or from a write in progress. `hasLinesAfterZeros`
   * is true if the torn part contains zero bytes that are followed by more lines.
   */
  | {
    readonly type: "torn";
    readonly path: string;
    readonly line: number;
    readonly hasLinesAfterZeros: boolean;
  };

/** A log can't be read. The message is one line that names the file. */
export class UnreadableLogError extends Error {}

const CHUNK_BYTES = 64 * 1024;

/** Escaping expands a payload byte to at most four, and the other columns are short. */
const MAX_LINE_BYTES = 4 * MAX_PAYLOAD_BYTES + 1024;

const NEWLINE = 10;
const BAD_COLUMNS_REASON = "expected number, time, sender and text, with tabs between them";
const NOT_A_LOG_REASON = "it isn't the log of a participant";

/** Patterns that identify other file types by their first bytes, decoded as Latin-1. */
const OTHER_FILE_SIGNATURES: readonly (readonly [start: RegExp, reason: string])[] = [
  [/^(?:\xff\xfe|\xfe\xff|\0?(?:[^\0]\0){3})/, "it was saved in UTF-16: save it in UTF-8"],
  // deno-lint-ignore no-control-regex
  [/^\x1f\x8b/, "it is compressed: unpack it first"],
  [/^SQLite format 3/, "it is a database, such as a coordinator's store, not a participant's log"],
  [/^# mpcomm queue /, "it is the queue of a participant, not its log"],
];

const utf8 = new TextDecoder("utf-8", { fatal: true });

type ReadableFile = Awaited<ReturnType<typeof openToRead>>;

/**
 * Yields a log's entries in batches.
 *
 * @throws {UnreadableLogError} after yielding all entries before the error.
 */
export async function* readLog(path: string): AsyncGenerator<readonly LogEntry[]> {
  // Open the current file before listing the parts. A later rotation then only adds parts that are
  // this file or newer than it.
  const fileOrError = await openLogFile(path).catch((error: UnreadableLogError) => error);
  using currentFile = fileOrError instanceof UnreadableLogError ? null : fileOrError;
  const parts = await listPartsBefore(path, currentFile);
  const isMissing = fileOrError instanceof UnreadableLogError &&
    fileOrError.cause instanceof Deno.errors.NotFound;
  if (currentFile === null && !(isMissing && parts.length > 0)) throw fileOrError;
  for (const part of parts) {
    using file = await openLogFile(part);
    yield* readFile(file, part);
  }
  if (currentFile !== null) yield* readFile(currentFile, path);
}

async function openLogFile(path: string): Promise<ReadableFile> {
  try {
    return await openToRead(path);
  } catch (error) {
    throw new UnreadableLogError(`${path}: ${describeFileError(error)}`, { cause: error });
  }
}

async function listPartsBefore(
  path: string,
  currentFile: ReadableFile | null,
): Promise<readonly string[]> {
  const currentInfo = currentFile instanceof Deno.FsFile ? await currentFile.stat() : null;
  if (currentFile !== null && !currentInfo?.isFile) return [];
  // If the folder can't be listed, the participant can't have rotated the log.
  const parts = await listParts(path).catch(fallbackUnlessTransient([]));
  if (currentInfo === null) return parts;
  for (const [i, part] of parts.entries()) {
    if (isFileAtPath(currentInfo, part)) return parts.slice(0, i);
  }
  return parts;
}

async function* readFile(file: ReadableFile, path: string): AsyncGenerator<readonly LogEntry[]> {
  const parser = new LogParser(path);
  const chunk = new Uint8Array(CHUNK_BYTES);
  for (let bytesRead: number | null = 0; bytesRead !== null;) {
    bytesRead = await file.read(chunk).catch((error) => {
      throw new UnreadableLogError(`${path}: ${describeFileError(error)}`, { cause: error });
    });
    const entries: LogEntry[] = [];
    try {
      if (bytesRead === null) parser.end(entries);
      else parser.push(chunk.subarray(0, bytesRead), entries);
    } catch (error) {
      yield entries;
      throw error;
    }
    yield entries;
  }
}

/** Parses the bytes of one file into entries. */
export class LogParser {
  readonly #path: string;
  /** The incomplete last line. */
  #partialLine: Buffer = Buffer.alloc(0);
  #lineNumber = 1;
  #hasEntries = false;
  /**
   * The number of bytes since the first zero byte. A machine crash leaves zeros in place of
   * unsynced data, and the participant receives all messages from that point again.
   */
  #bytesSinceZero = 0;
  #hasLinesAfterZeros = false;

  constructor(path: string) {
    this.#path = path;
  }

  push(bytes: Uint8Array, entries: LogEntry[]): void {
    const zeroIndex = this.#bytesSinceZero > 0 ? 0 : bytes.indexOf(0);
    const validBytes = Buffer.concat([
      this.#partialLine,
      zeroIndex < 0 ? bytes : bytes.subarray(0, zeroIndex),
    ]);
    if (this.#lineNumber === 1) {
      this.#rejectOtherFormats(Buffer.concat([this.#partialLine, bytes.subarray(0, 32)]));
    }
    let start = 0;
    for (
      let end;
      (end = validBytes.indexOf(NEWLINE, start)) >= 0;
      start = end + 1, this.#lineNumber++
    ) {
      const entry = this.#parseLine(validBytes.subarray(start, end));
      if (entry === null) continue;
      entries.push(entry);
      this.#hasEntries = true;
    }
    this.#partialLine = validBytes.subarray(start);
    if (zeroIndex >= 0) {
      this.#bytesSinceZero += bytes.length - zeroIndex;
      this.#hasLinesAfterZeros ||= bytes.includes(NEWLINE, zeroIndex);
    }
    if (this.#partialLine.length > MAX_LINE_BYTES) throw this.#damagedLineError("it is too long");
    if (this.#bytesSinceZero > MAX_UNSYNCED_BYTES) {
      throw this.#damagedLineError("it has zero bytes");
    }
  }

  end(entries: LogEntry[]): void {
    const rest = this.#partialLine.toString().trim();
    const looksLikeLogLine = "# store ".startsWith(rest.slice(0, 8)) || /^\d+\t\d{4}-/.test(rest);
    if (!this.#hasEntries && (!looksLikeLogLine || this.#lineNumber > 1)) {
      throw this.#damagedLineError(NOT_A_LOG_REASON);
    }
    if (rest === "" && this.#bytesSinceZero === 0) return;
    if (rest !== "" && !isLinePrefix(rest)) {
      const hasJoinedLines = /^(?:#|\d+\t)/.test(rest);
      throw hasJoinedLines
        ? new UnreadableLogError(`${this.#path}: ${BAD_LINE_ENDINGS_REASON}`)
        : this.#damagedLineError(BAD_COLUMNS_REASON);
    }
    entries.push({
      type: "torn",
      path: this.#path,
      line: this.#lineNumber,
      hasLinesAfterZeros: this.#hasLinesAfterZeros,
    });
  }

  #rejectOtherFormats(head: Buffer): void {
    const text = head.toString("latin1", 0, 32);
    const [, reason] = OTHER_FILE_SIGNATURES.find(([start]) => start.test(text)) ?? [];
    if (reason !== undefined) throw new UnreadableLogError(`${this.#path}: ${reason}`);
  }

  #parseLine(bytes: Uint8Array): LogEntry | null {
    const text = this.#decode(bytes).replace(/(?<!\r)\r+$/, "");
    if (text.trim() === "") return null;
    if (hasInnerCr(text)) {
      throw new UnreadableLogError(`${this.#path}: ${BAD_LINE_ENDINGS_REASON}`);
    }
    if (text.startsWith("#")) {
      const marker = parseMarkerLine(text.trimEnd());
      if (marker === null && isDamagedMarker(text)) {
        throw this.#damagedLineError("it isn't a valid marker");
      }
      return marker && { ...marker, isHead: !this.#hasEntries };
    }
    const message = parseMessageLine(text);
    if (message !== null) return { type: "message", message };
    throw this.#damagedLineError(BAD_COLUMNS_REASON);
  }

  #decode(bytes: Uint8Array): string {
    try {
      return utf8.decode(bytes);
    } catch {
      throw this.#damagedLineError("it isn't UTF-8: save the file in that encoding");
    }
  }

  #damagedLineError(reason: string): UnreadableLogError {
    if (!this.#hasEntries) return new UnreadableLogError(`${this.#path}: ${NOT_A_LOG_REASON}`);
    return new UnreadableLogError(
      `${this.#path}:${this.#lineNumber}: the line is damaged: ${reason}`,
    );
  }
}
