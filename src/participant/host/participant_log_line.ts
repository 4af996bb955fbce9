/**
 * The line format of a participant's log, and the scan of its tail that finds where to resume.
 *
 * A message is a line of four tab-separated columns: sequence number, time (ISO 8601, UTC), sender
 * and text. Characters that would break a line or a terminal are escaped: `\\`, `\t`, `\n`, `\r`,
 * and `\xHH` for each byte of any other control character and for each byte that isn't valid UTF-8.
 * Every payload can therefore be read back exactly.
 *
 * Lines that start with `#` are markers (`log_markers.ts`).
 */

import { LineBuffer, printableAscii } from "../../os/line_buffer.ts";
import {
  applyMarker,
  type LogState,
  storeMarkerNeedsEpochs,
} from "../../persistent/protocol/log_state.ts";
import type { MemberId, Message } from "../../persistent/protocol/messages.ts";
import {
  type Epoch,
  MAX_EPOCH_ID_LENGTH,
  MAX_EPOCHS,
} from "../../persistent/protocol/store_history.ts";
import { isDamagedMarker, parseCheckpointLine, parseMarkerLine } from "./log_markers.ts";

// Matches control characters including C1, the separators that some programs treat as line breaks,
// and the backslash.
// deno-lint-ignore no-control-regex
const NEEDS_ESCAPE = /[\u0000-\u001f\u007f-\u009f\u2028\u2029\\]/;
const NEEDS_ESCAPE_GLOBAL = new RegExp(NEEDS_ESCAPE, "g");

/** The bytes that are written without escaping, which covers nearly all messages. */
const UNESCAPED_BYTES = printableAscii("\\");

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  "\\": "\\\\",
  "\t": "\\t",
  "\n": "\\n",
  "\r": "\\r",
};

const HEX_ESCAPES = Array.from(
  { length: 256 },
  (_, byte) => `\\x${byte.toString(16).padStart(2, "0")}`,
);

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export class MessageLineWriter {
  readonly #lines: LineBuffer;
  #cachedAt = NaN;
  #cachedSender = "";
  /** The cached time and sender columns, which consecutive messages often share. */
  readonly #cachedColumns = new LineBuffer();
  /** `#cachedAt` rounded down to a whole second, and that time as text without the milliseconds. */
  #secondStartMs = NaN;
  #secondText = "";

  constructor(lines: LineBuffer) {
    this.#lines = lines;
  }

  /** Writes a message's line and line break. */
  write({ seq, at, sender, payload }: Message): void {
    const lines = this.#lines;
    if (at !== this.#cachedAt || sender !== this.#cachedSender) this.#cacheColumns(at, sender);
    lines.number(seq);
    lines.append(this.#cachedColumns);
    if (!lines.appendIfUnescaped(payload, UNESCAPED_BYTES)) lines.text(formatPayload(payload));
    lines.text("\n");
  }

  #cacheColumns(at: number, sender: string): void {
    const ms = at % 1000;
    if (at - ms !== this.#secondStartMs) {
      this.#secondText = `\t${new Date(at).toISOString().slice(0, -"000Z".length)}`;
      this.#secondStartMs = at - ms;
    }
    this.#cachedAt = at;
    this.#cachedSender = sender;
    this.#cachedColumns.clear();
    this.#cachedColumns.text(this.#secondText);
    this.#cachedColumns.text(ms < 10 ? "00" : ms < 100 ? "0" : "");
    this.#cachedColumns.number(ms);
    this.#cachedColumns.text("Z\t");
    this.#cachedColumns.text(sender);
    this.#cachedColumns.text("\t");
  }
}

/** Parses a message line without its line break. Returns null if it isn't one. */
export function parseMessageLine(line: string): Message | null {
  // Some editors remove the trailing tab if the text column is empty. Tabs in the text are escaped,
  // so an extra tab means that lines were joined or columns were added.
  const [, seq, time = "", sender, text = ""] =
    /^(\d{1,15})\t([\d+-]+T[\d:.]+Z)\t([^\t]+)(?:\t([^\t]*))?$/.exec(line) ?? [];
  const at = Date.parse(time);
  if (sender === undefined || Number.isNaN(at)) return null;
  return { seq: Number(seq), at, sender, payload: parsePayload(text) };
}

/**
 * Whether a line continues after a CR. A CR in a payload is escaped, so such a line is really
 * several lines.
 */
export function hasInnerCr(line: string): boolean {
  return /^(?:#|\d+\t)[^\r]*\r+[^\r]/.test(line);
}

/** Whether a text could be the start of a line whose rest was never written. */
export function isLinePrefix(text: string): boolean {
  if (text.startsWith("#")) return !/[\t\r]/.test(text) && text.lastIndexOf("# store ") <= 0;
  return /^\d+(?:\t[\d+:.TZ-]*(?:\t[^\t\r]*){0,2})?$/.test(text);
}

/** Escapes a payload as a single line of text. */
export function formatPayload(payload: Uint8Array): string {
  const text = decodeUtf8(payload);
  return text === null ? formatInvalidUtf8(payload) : formatText(text);
}

/** Reverses {@linkcode formatPayload}. */
export function parsePayload(text: string): Uint8Array {
  if (!text.includes("\\")) return encoder.encode(text);
  const characterByEscape: Readonly<Record<string, string>> = {
    "\\": "\\",
    t: "\t",
    n: "\n",
    r: "\r",
  };
  const bytes: number[] = [];
  for (
    const [piece, hex, shortEscape] of text.matchAll(/\\(?:x([0-9a-f]{2})|([\\tnr]))|[^\\]+|\\/g)
  ) {
    if (hex !== undefined) bytes.push(parseInt(hex, 16));
    else {for (
        const byte of encoder.encode(shortEscape && characterByEscape[shortEscape] || piece)
      ) {
        bytes.push(byte);
      }}
  }
  return Uint8Array.from(bytes);
}

/** Returns null if the bytes aren't valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | null {
  try {
    return utf8.decode(bytes);
  } catch {
    return null;
  }
}

function formatText(text: string): string {
  return NEEDS_ESCAPE.test(text) ? text.replace(NEEDS_ESCAPE_GLOBAL, escapeCharacter) : text;
}

/**
 * Escapes a payload that contains invalid UTF-8. The decoder would throw once per invalid byte,
 * which takes a minute for the longest payload, so this function finds those bytes itself.
 */
function formatInvalidUtf8(bytes: Uint8Array): string {
  const pieces: string[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const start = offset;
    for (let size; (size = utf8CharacterLength(bytes, offset)) > 0;) offset += size;
    if (offset > start) pieces.push(formatText(utf8.decode(bytes.subarray(start, offset))));
    else pieces.push(HEX_ESCAPES[bytes[offset++]!]!);
  }
  return pieces.join("");
}

/**
 * Returns the length of the UTF-8 character at `offset`, or 0 if it is invalid (RFC 3629, section
 * 4).
 */
function utf8CharacterLength(bytes: Uint8Array, offset: number): number {
  const first = bytes[offset] ?? 0xff;
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  const size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  // The second byte rules out overlong forms, surrogates, and values beyond Unicode.
  const second = bytes[offset + 1] ?? 0;
  if (second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80)) return 0;
  if (second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf)) return 0;
  for (let i = 2; i < size; i++) if ((bytes[offset + i] ?? 0) >> 6 !== 0b10) return 0;
  return size;
}

function escapeCharacter(character: string): string {
  return SHORT_ESCAPES[character] ??
    Array.from(encoder.encode(character), (byte) => HEX_ESCAPES[byte]).join("");
}

export type SeekableFile = Pick<Deno.FsFile, "read" | "seek">;

export interface LogTail {
  /** The log's owner, or null if the log is new. */
  readonly id: MemberId | null;
  readonly state: LogState;
  /** The length of the intact part, in bytes. Anything after it is a torn write. */
  readonly length: number;
  /** Where the last checkpoint or `store` marker starts. */
  readonly checkpointOffset: number;
}

const CHUNK_BYTES = 64 * 1024;

/** How much of a line to read: enough for the longest checkpoint, which lists epochs. */
const MAX_LINE_HEAD_BYTES = 1024 + 2 * MAX_EPOCHS * (MAX_EPOCH_ID_LENGTH + 17);

/** The maximum length of a log's first line, which is a `store` marker. */
const MAX_FIRST_LINE_BYTES = 400;

/**
 * The maximum number of bytes that a machine crash can leave unwritten: the escaped size of all
 * unacknowledged messages.
 */
export const MAX_UNSYNCED_BYTES = 5 * 1024 * 1024;

const NEWLINE = 10;
const EMPTY_STATE: LogState = { store: null, logged: 0, isMember: false };

/** The error for a log whose last line is really several lines. */
export const BAD_LINE_ENDINGS_REASON =
  "its lines don't end in LF or CRLF: save it with one of those line endings";

/**
 * Reads a log of `size` bytes backwards to the last checkpoint or `store` marker, so that long logs
 * open quickly. Doesn't modify the file.
 *
 * @throws {SyntaxError} with a short reason if this isn't a participant's log.
 */
export async function readLogTail(file: SeekableFile, size: number): Promise<LogTail> {
  const [first, second] = await readRange(file, 0, 2);
  if (first === 0xff && second === 0xfe || first === 0xfe && second === 0xff) {
    throw new SyntaxError("it was saved in UTF-16: save it in UTF-8");
  }
  const intactLength = await endOfCompleteLines(file, size);
  await rejectJoinedLines(file, intactLength, size);
  const tail = await readTailAt(file, intactLength);
  if (tail.id === null) await rejectForeignTail(file, intactLength, size);
  return await readTailBeforeTornMarker(file, tail) ?? tail;
}

/** If the log ends in a `store` marker that has lost its epochs, returns the tail without it. */
async function readTailBeforeTornMarker(
  file: SeekableFile,
  { id, length }: Pick<LogTail, "id" | "length">,
): Promise<LogTail | null> {
  const bytes = await readRange(file, Math.max(0, length - MAX_LINE_HEAD_BYTES), length);
  const line = bytes.subarray(bytes.lastIndexOf(NEWLINE, -2) + 1);
  const type = parseMarkerLine(new TextDecoder().decode(line).trimEnd())?.type;
  if (type === "abandoned") {
    return await readTailBeforeTornMarker(file, { id, length: length - line.length });
  }
  if (type !== "store") return null;
  try {
    const previous = await readTailAt(file, length - line.length);
    return previous.id === id && storeMarkerNeedsEpochs(previous.state) ? previous : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null; // Damage before the last `store` is tolerated.
    throw error;
  }
}

/** Reads the state after the complete lines in the first `intactLength` bytes. */
async function readTailAt(file: SeekableFile, intactLength: number): Promise<LogTail> {
  let lastSeq: number | null = null;
  let lastMessageAt: number | undefined;
  let isMember = true;
  let epochs: readonly Epoch[] | undefined;
  let abandoned: readonly Epoch[] | undefined;
  for await (const { head, offset } of readLineHeadsBackwards(file, intactLength)) {
    if (hasInnerCr(head)) throw new SyntaxError(BAD_LINE_ENDINGS_REASON);
    const [, digits, time] = /^(\d{1,15})\t(\S*)/.exec(head) ?? [];
    if (digits !== undefined) {
      if (lastSeq === null) lastMessageAt = Date.parse(time!) || undefined;
      lastSeq ??= Number(digits);
      continue;
    }
    if (head.trim() === "") continue; // An editor or a user may have added it.
    if (!head.startsWith("#")) throw notALogError();
    const marker = parseMarkerLine(head.trimEnd());
    if (marker === null && isDamagedMarker(head)) {
      throw new SyntaxError("a marker in it is damaged");
    }
    if (marker?.type === "deregistered") isMember = false;
    if (marker?.type === "epochs") epochs ??= marker.epochs;
    if (marker?.type === "abandoned") abandoned ??= marker.epochs;
    const base = marker?.type === "store"
      ? { id: marker.id, state: applyMarker(EMPTY_STATE, marker) }
      : parseCheckpointLine(head.trimEnd());
    if (base === null) continue;
    const state = {
      ...base.state,
      logged: Math.max(base.state.logged, lastSeq ?? 0),
      isMember: isMember && base.state.isMember,
      ...(epochs === undefined ? {} : { epochs }),
      ...(abandoned === undefined ? {} : { abandoned }),
      ...(lastSeq === null ? {} : { at: lastMessageAt }),
    };
    return { id: base.id, state, length: intactLength, checkpointOffset: offset };
  }
  if (lastSeq !== null) throw notALogError();
  return { id: null, state: EMPTY_STATE, length: intactLength, checkpointOffset: intactLength };
}

function notALogError(): SyntaxError {
  return new SyntaxError("it isn't the log of a participant");
}

/**
 * Returns the end of the last complete line. A machine crash may have left zeros in place of
 * unsynced data; valid lines contain no zeros.
 */
async function endOfCompleteLines(file: SeekableFile, size: number): Promise<number> {
  const from = Math.max(0, size - MAX_UNSYNCED_BYTES);
  const bytes = await readRange(file, from, size);
  const zeroIndex = bytes.indexOf(0);
  const intactBytes = zeroIndex < 0 ? bytes : bytes.subarray(0, zeroIndex);
  const end = intactBytes.lastIndexOf(NEWLINE) + 1;
  if (end > 0 || from === 0) return from + end;
  throw notALogError(); // The last line is too long.
}

/**
 * Throws if the bytes after the last LF are really several lines, because those bytes are about to
 * be truncated.
 */
async function rejectJoinedLines(
  file: SeekableFile,
  intactLength: number,
  size: number,
): Promise<void> {
  const [rest = ""] = new TextDecoder().decode(await readRange(file, intactLength, size)).split(
    "\0",
    1,
  );
  if (!/^(?:# store |\d+\t)/.test(rest) || isLinePrefix(rest.trimEnd())) return;
  throw new SyntaxError(BAD_LINE_ENDINGS_REASON);
}

/** Throws if mpcomm can't have written the bytes that are about to be truncated. */
async function rejectForeignTail(file: SeekableFile, intactLength: number, size: number) {
  if (size - intactLength > MAX_FIRST_LINE_BYTES) throw notALogError();
  const rest = await readRange(file, intactLength, size);
  const text = new TextDecoder().decode(rest).replace(/\0+$/, "");
  const markerPrefix = "# store ";
  if (!text.startsWith(markerPrefix.slice(0, text.length)) || text.includes("\n")) {
    throw notALogError();
  }
}

/** Yields the start of each line before `end`, last line first. */
async function* readLineHeadsBackwards(
  file: SeekableFile,
  end: number,
): AsyncGenerator<{ head: string; offset: number }> {
  const decoder = new TextDecoder();
  /** The start of the previously read chunk, into which this chunk's last line may extend. */
  let carryOver = new Uint8Array(0);
  for (let to = end; to > 0;) {
    const from = Math.max(0, to - CHUNK_BYTES);
    const chunk = await readRange(file, from, to);
    const buffer = new Uint8Array(chunk.length + carryOver.length);
    buffer.set(chunk);
    buffer.set(carryOver, chunk.length);
    // A line starts after the previous line break, or at the start of the file.
    for (
      let newlineIndex = chunk.length - 1;
      newlineIndex >= (from === 0 ? -1 : 0);
      newlineIndex--
    ) {
      if (newlineIndex >= 0) newlineIndex = chunk.lastIndexOf(NEWLINE, newlineIndex);
      if (newlineIndex < 0 && from > 0) break;
      const offset = from + newlineIndex + 1;
      if (offset < end) yield { head: decoder.decode(lineHeadAt(buffer, offset - from)), offset };
    }
    carryOver = buffer.slice(0, MAX_LINE_HEAD_BYTES);
    to = from;
  }
}

function lineHeadAt(buffer: Uint8Array, start: number): Uint8Array {
  const head = buffer.subarray(start, start + MAX_LINE_HEAD_BYTES);
  const end = head.indexOf(NEWLINE);
  return end < 0 ? head : head.subarray(0, end);
}

/** Reads the bytes from `from` to `to`, or fewer if the file is shorter. */
export async function readRange(file: SeekableFile, from: number, to: number) {
  const bytes = new Uint8Array(Math.max(0, to - from));
  await file.seek(from, Deno.SeekMode.Start);
  for (let offset = 0; offset < bytes.length;) {
    const bytesRead = await file.read(bytes.subarray(offset));
    if (bytesRead === null) return bytes.subarray(0, offset); // The file has shrunk.
    offset += bytesRead;
  }
  return bytes;
}
