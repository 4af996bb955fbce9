/**
 * Reads a participant's log from the start, including its rotated parts, in constant memory. It
 * takes no lock, so the log may be written and rotated concurrently.
 */

import { Buffer } from "node:buffer";
import { fileReason, openToRead } from "../../os/files.ts";
import { unlessTransient } from "../../os/transient_error.ts";
import { isAtPath } from "../../persistent/host/file_paths.ts";
import type { LogMarker } from "../../persistent/protocol/log_state.ts";
import { MAX_TEXT_BYTES, type Message } from "../../persistent/protocol/messages.ts";
import { isDamagedMarker, parseMarkerLine } from "./log_markers.ts";
import { listParts } from "./log_rotation.ts";
import {
  hasInnerCr,
  isLinePrefix,
  LINE_ENDS,
  parseMessageLine,
  UNSAFE_BYTES,
} from "./participant_log_line.ts";

export type LogEntry =
  | { readonly type: "message"; readonly message: Message }
  /**
   * `isHead`: the marker starts a file, so it may only repeat the state at the end of the previous
   * one.
   */
  | LogMarker & { readonly isHead: boolean }
  /**
   * The file ends in a torn write, from a crash or from a write in progress. `hidesLines`: there
   * are zero bytes with line breaks after them.
   */
  | {
    readonly type: "torn";
    readonly path: string;
    readonly line: number;
    readonly hidesLines: boolean;
  };

/** A log can't be read. The message is one line that names the file. */
export class UnreadableLog extends Error {}

const CHUNK_BYTES = 64 * 1024;

/** Escaping expands a payload byte to at most four, and the other columns are short. */
const LINE_BYTES_MAX = 4 * MAX_TEXT_BYTES + 1024;

const NEWLINE = 10;
const COLUMNS = "expected number, time, sender and text, with tabs between them";
const NOT_A_LOG = "it isn't the log of a participant";

/** The signatures of other file types, in Latin-1. */
const SIGNATURES: readonly (readonly [start: RegExp, reason: string])[] = [
  [/^(?:\xff\xfe|\xfe\xff|\0?(?:[^\0]\0){3})/, "it was saved in UTF-16: save it in UTF-8"],
  // deno-lint-ignore no-control-regex
  [/^\x1f\x8b/, "it is compressed: unpack it first"],
  [/^SQLite format 3/, "it is a database, such as a coordinator's store, not a participant's log"],
  [/^# mpcomm queue /, "it is the queue of a participant, not its log"],
];

const utf8 = new TextDecoder("utf-8", { fatal: true });

type Source = Awaited<ReturnType<typeof openToRead>>;

/**
 * Yields a log's entries in batches.
 *
 * @throws {UnreadableLog} After yielding all entries before the error.
 */
export async function* readLog(path: string): AsyncGenerator<readonly LogEntry[]> {
  // Open the current file first: any part that is rotated afterwards is this file or a later one.
  const opened = await open(path).catch((error: UnreadableLog) => error);
  using current = opened instanceof UnreadableLog ? null : opened;
  const parts = await partsBefore(path, current);
  const isMissing = opened instanceof UnreadableLog && opened.cause instanceof Deno.errors.NotFound;
  if (current === null && !(isMissing && parts.length > 0)) throw opened;
  for (const part of parts) {
    using file = await open(part);
    yield* readFile(file, part);
  }
  if (current !== null) yield* readFile(current, path);
}

async function open(path: string): Promise<Source> {
  try {
    return await openToRead(path);
  } catch (error) {
    throw new UnreadableLog(`${path}: ${fileReason(error)}`, { cause: error });
  }
}

async function partsBefore(path: string, current: Source | null): Promise<readonly string[]> {
  const own = current instanceof Deno.FsFile ? await current.stat() : null;
  if (current !== null && !own?.isFile) return [];
  // A participant can't rotate in a folder that it may not list.
  const parts = await listParts(path).catch(unlessTransient([]));
  if (own === null) return parts;
  for (const [i, part] of parts.entries()) if (isAtPath(own, part)) return parts.slice(0, i);
  return parts;
}

async function* readFile(file: Source, path: string): AsyncGenerator<readonly LogEntry[]> {
  const lines = new LogParser(path);
  const chunk = new Uint8Array(CHUNK_BYTES);
  for (let count: number | null = 0; count !== null;) {
    count = await file.read(chunk).catch((error) => {
      throw new UnreadableLog(`${path}: ${fileReason(error)}`, { cause: error });
    });
    const entries: LogEntry[] = [];
    try {
      if (count === null) lines.end(entries);
      else lines.push(chunk.subarray(0, count), entries);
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
  #rest: Buffer = Buffer.alloc(0);
  #line = 1;
  #hasEntries = false;
  /**
   * Bytes since the first zero. A machine crash leaves zeros in place of unsynced data, and the
   * participant receives everything after that again.
   */
  #unsafeBytes = 0;
  #hidesLines = false;

  constructor(path: string) {
    this.#path = path;
  }

  push(bytes: Uint8Array, entries: LogEntry[]): void {
    const zero = this.#unsafeBytes > 0 ? 0 : bytes.indexOf(0);
    const known = Buffer.concat([this.#rest, zero < 0 ? bytes : bytes.subarray(0, zero)]);
    if (this.#line === 1) {
      this.#rejectOtherFormats(Buffer.concat([this.#rest, bytes.subarray(0, 32)]));
    }
    let start = 0;
    for (let end; (end = known.indexOf(NEWLINE, start)) >= 0; start = end + 1, this.#line++) {
      const entry = this.#parse(known.subarray(start, end));
      if (entry === null) continue;
      entries.push(entry);
      this.#hasEntries = true;
    }
    this.#rest = known.subarray(start);
    if (zero >= 0) {
      this.#unsafeBytes += bytes.length - zero;
      this.#hidesLines ||= bytes.includes(NEWLINE, zero);
    }
    if (this.#rest.length > LINE_BYTES_MAX) throw this.#damagedError("it is too long");
    if (this.#unsafeBytes > UNSAFE_BYTES) throw this.#damagedError("it has zero bytes");
  }

  end(entries: LogEntry[]): void {
    const rest = this.#rest.toString().trim();
    const isPartialLine = "# store ".startsWith(rest.slice(0, 8)) || /^\d+\t\d{4}-/.test(rest);
    if (!this.#hasEntries && (!isPartialLine || this.#line > 1)) {
      throw this.#damagedError(NOT_A_LOG);
    }
    if (rest === "" && this.#unsafeBytes === 0) return;
    if (rest !== "" && !isLinePrefix(rest)) {
      const isSeveral = /^(?:#|\d+\t)/.test(rest);
      throw isSeveral
        ? new UnreadableLog(`${this.#path}: ${LINE_ENDS}`)
        : this.#damagedError(COLUMNS);
    }
    entries.push({
      type: "torn",
      path: this.#path,
      line: this.#line,
      hidesLines: this.#hidesLines,
    });
  }

  #rejectOtherFormats(head: Buffer): void {
    const text = head.toString("latin1", 0, 32);
    const [, reason] = SIGNATURES.find(([start]) => start.test(text)) ?? [];
    if (reason !== undefined) throw new UnreadableLog(`${this.#path}: ${reason}`);
  }

  #parse(bytes: Uint8Array): LogEntry | null {
    const text = this.#decode(bytes).replace(/(?<!\r)\r+$/, "");
    if (text.trim() === "") return null;
    if (hasInnerCr(text)) {
      throw new UnreadableLog(`${this.#path}: ${LINE_ENDS}`);
    }
    if (text.startsWith("#")) {
      const marker = parseMarkerLine(text.trimEnd());
      if (marker === null && isDamagedMarker(text)) {
        throw this.#damagedError("it isn't a valid marker");
      }
      return marker && { ...marker, isHead: !this.#hasEntries };
    }
    const message = parseMessageLine(text);
    if (message !== null) return { type: "message", message };
    throw this.#damagedError(COLUMNS);
  }

  #decode(bytes: Uint8Array): string {
    try {
      return utf8.decode(bytes);
    } catch {
      throw this.#damagedError("it isn't UTF-8: save the file in that encoding");
    }
  }

  #damagedError(reason: string): UnreadableLog {
    if (!this.#hasEntries) return new UnreadableLog(`${this.#path}: ${NOT_A_LOG}`);
    return new UnreadableLog(`${this.#path}:${this.#line}: the line is damaged: ${reason}`);
  }
}
