/** The log of a socket program: one of its output streams, or a file in its working folder. */

import { closeSync, constants, openSync, readdirSync, readSync } from "node:fs";
import { dirname, join } from "node:path";
import { briefJson } from "../../../base/json_text.ts";
import { formatInteger } from "../../../base/plural.ts";
import type { Millis } from "../../../base/process.ts";
import { isFileOpen, tryToRead } from "../../../os/open_files.ts";
import type { Diagnostic } from "../../protocol/replies.ts";
import type { NodeError } from "../../protocol/run_record.ts";
import type { HostLog } from "../../protocol/sockets/socket_record.ts";

const MAX_LOG_BYTES = 16 * 2 ** 20;
const MAX_STREAM_LINES = 1_000_000;
const NEWLINE = 0x0a;

const TOO_MANY_BYTES: Diagnostic = {
  sentence: `wrote a log of more than ${MAX_LOG_BYTES / 2 ** 20} MiB`,
  advice: "Look for a loop that keeps writing, or send fewer messages",
};
const TOO_MANY_LINES: Diagnostic = {
  sentence: `wrote a log of more than ${formatInteger(MAX_STREAM_LINES)} lines`,
  advice: TOO_MANY_BYTES.advice,
};

/** The warning omits its subject, the program. */
export type LogContent = Omit<HostLog, "grewAt">;

export type ErrorListener = (kind: NodeError["kind"], diagnostic: Diagnostic) => void;

export interface ProgramLog {
  sizeBytes(): number;
  /** Whether a program that hasn't exited may be in the middle of writing to the log. */
  isOpen(): boolean;
  /** @param isOpen If true, an unterminated last line is left out. */
  read(isOpen: boolean): LogContent;
}

export class StreamLog implements ProgramLog {
  readonly #onError: ErrorListener;
  readonly #buffer = new ArrayBuffer(0, { maxByteLength: MAX_LOG_BYTES });
  /** Tracks the buffer's length. */
  readonly #bytes = new Uint8Array(this.#buffer);
  readonly #lineTimes: Millis[] = [];
  #appendedAt: Millis = 0;
  #isFull = false;

  constructor(onError: ErrorListener) {
    this.#onError = onError;
  }

  append(bytes: Uint8Array, now: Millis): void {
    if (this.#isFull) return;
    const offset = this.#bytes.length;
    if (offset + bytes.length > MAX_LOG_BYTES) return this.#overflow(TOO_MANY_BYTES);
    this.#buffer.resize(offset + bytes.length);
    this.#bytes.set(bytes, offset);
    this.#appendedAt = now;
    for (let end = 0; (end = bytes.indexOf(NEWLINE, end) + 1) > 0;) this.#lineTimes.push(now);
    if (this.#lineTimes.length > MAX_STREAM_LINES) this.#overflow(TOO_MANY_LINES);
  }

  sizeBytes(): number {
    return this.#bytes.length;
  }

  isOpen(): boolean {
    return true;
  }

  read(isOpen: boolean): LogContent {
    const bytes = this.#bytes.slice();
    const lines = completeLines(bytes);
    const lineTimes = this.#lineTimes;
    if (lines.length === bytes.length) return { bytes, lineTimes, warning: null };
    if (!isOpen) return { bytes, lineTimes: [...lineTimes, this.#appendedAt], warning: null };
    const rest = briefJson(new TextDecoder().decode(bytes.subarray(lines.length)));
    const warning = `was killed before it ended the line ${rest}, which isn't an entry`;
    return { bytes: lines, lineTimes, warning };
  }

  #overflow(diagnostic: Diagnostic): void {
    this.#isFull = true;
    this.#onError("excess", diagnostic);
  }
}

interface LogFile {
  readonly path: string;
  readonly sizeBytes: number;
}

export class FileLog implements ProgramLog {
  readonly #folder: string;
  readonly #pattern: string;
  readonly #onError: ErrorListener;

  /** @param folder The working folder, as a path without symbolic links. */
  constructor(folder: string, pattern: string, onError: ErrorListener) {
    this.#folder = folder;
    this.#pattern = pattern;
    this.#onError = onError;
  }

  sizeBytes(): number {
    return this.#find()?.sizeBytes ?? 0;
  }

  isOpen(): boolean {
    const file = this.#find();
    return file !== null && isFileOpen(file.path);
  }

  read(isOpen: boolean): LogContent {
    const name = briefJson(this.#pattern);
    const file = this.#find();
    const bytes = file && tryToRead(() => readFile(file));
    if (bytes === null) {
      return {
        bytes: new Uint8Array(),
        lineTimes: null,
        warning: `wrote no readable file ${name}`,
      };
    }
    if (!isOpen) return { bytes, lineTimes: null, warning: null };
    const warning =
      `was killed with ${name} open: only the complete lines that it had flushed count`;
    return { bytes: completeLines(bytes), lineTimes: null, warning };
  }

  /** If the log is missing, returns a file that the program has written since then instead. */
  findSubstitute(since: Date): string | undefined {
    const names = this.#find() === null ? tryToRead(() => readdirSync(this.#folder)) : null;
    return names?.find((name) => {
      const info = tryToRead(() => Deno.lstatSync(join(this.#folder, name)));
      return info?.isFile && info.size > 0 && info.mtime! > since;
    });
  }

  /** Returns null if there is no file yet, or after reporting why it can't be a log. */
  #find(): LogFile | null {
    const parent = dirname(this.#pattern);
    const names = tryToRead(() => readdirSync(join(this.#folder, parent))) ?? [];
    const [name, otherName] = names.map((entry) => join(parent, entry))
      .filter((path) => matchesWildcard(this.#pattern, path)).sort();
    if (name === undefined) return null;
    if (otherName !== undefined) {
      return this.#reject("setUp", {
        sentence: `wrote more than one log: ${briefJson(name)} and ${briefJson(otherName)}`,
        advice: `Make the role's "log" in the scenario match only one file`,
      });
    }
    const path = join(this.#folder, name);
    const info = tryToRead(() => Deno.lstatSync(path));
    if (info === null) return null;
    if (info.size > MAX_LOG_BYTES) return this.#reject("excess", TOO_MANY_BYTES);
    return info.isFile ? { path, sizeBytes: info.size } : this.#reject("output", {
      sentence: `has a log that isn't a regular file: ${briefJson(name)}`,
      advice: "A log can't be a folder, a link, a pipe or a device",
    });
  }

  #reject(kind: NodeError["kind"], diagnostic: Diagnostic): null {
    this.#onError(kind, diagnostic);
    return null;
  }
}

/** Whether a path matches a pattern with at most one `*`, which stands for a part of a name. */
export function matchesWildcard(pattern: string, path: string): boolean {
  const [prefix = "", suffix] = pattern.split("*");
  if (suffix === undefined) return path === pattern;
  const rest = path.slice(prefix.length);
  return path.startsWith(prefix) && rest.endsWith(suffix) && !rest.includes("/");
}

/** Reads a file without blocking, even if it has just been replaced by a FIFO. */
function readFile({ path, sizeBytes }: LogFile): Uint8Array {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    // A program may replace a folder with a link to files that it can't read itself.
    if (Deno.readLinkSync(`/proc/self/fd/${fd}`) !== path) throw new Error(`${path} has a link`);
    const bytes = new Uint8Array(sizeBytes);
    return bytes.subarray(0, readSync(fd, bytes));
  } finally {
    closeSync(fd);
  }
}

function completeLines(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(0, bytes.lastIndexOf(NEWLINE) + 1);
}
