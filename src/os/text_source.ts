/**
 * Decodes text files as editors and other programs save them: UTF-8 or UTF-16, with or without a
 * byte order mark, and optionally gzipped.
 *
 * PowerShell 5 writes UTF-16 with `>` and `Out-File`; Notepad and spreadsheets write byte order
 * marks.
 */

import { concatChunks } from "../base/bytes.ts";
import { peek } from "../history/peek.ts";

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/**
 * How to detect UTF-16: only by a byte order mark, or also by the zero bytes next to ASCII
 * characters. Input that may contain arbitrary bytes, such as messages, must use "mark".
 */
export type Utf16Detection = "mark" | "mark-or-zeros";

const GZIP_MAGIC = [0x1f, 0x8b];
const UTF_8_BOM = [0xef, 0xbb, 0xbf];

/**
 * Decodes a whole text and drops its byte order mark.
 *
 * @throws {TypeError} if it is neither UTF-8 nor UTF-16.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = detectEncoding(bytes, "mark-or-zeros") ?? "utf-8";
  const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  // UTF-16 without a byte order mark may be valid UTF-8, with a zero byte next to each ASCII
  // character.
  if (text.includes("\0")) throw new TypeError("The text contains NUL bytes");
  return text;
}

/**
 * Converts a file's bytes to UTF-8 without a byte order mark. Anything other than UTF-16 passes
 * through unvalidated.
 */
export async function* asUtf8(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const transcoder = new Transcoder("mark-or-zeros");
  for await (const bytes of gunzipIfNeeded(source)) yield transcoder.push(bytes);
  yield transcoder.end();
}

/** Converts a stream of bytes to UTF-8. */
export class Transcoder {
  readonly #detection: Utf16Detection;
  readonly #encoder = new TextEncoder();
  /** Buffers the first bytes until the encoding is known; null afterwards. */
  #head: Uint8Array | null = new Uint8Array();
  /** Null for UTF-8. */
  #decoder: TextDecoder | null = null;

  constructor(detection: Utf16Detection) {
    this.#detection = detection;
  }

  /** Converts a chunk. The result may share memory with `bytes`. */
  push(bytes: Uint8Array): Uint8Array {
    if (this.#head === null) return this.#convert(bytes);
    const head = concatChunks([this.#head, bytes]);
    const encoding = detectEncoding(head, this.#detection);
    if (encoding === null) {
      this.#head = head;
      return new Uint8Array();
    }
    this.#head = null;
    if (encoding !== "utf-8") this.#decoder = new TextDecoder(encoding);
    return this.#convert(startsWith(head, UTF_8_BOM) ? head.subarray(3) : head);
  }

  /** Flushes the remaining bytes. */
  end(): Uint8Array {
    if (this.#head !== null) return this.#head;
    return this.#encoder.encode(this.#decoder?.decode() ?? "");
  }

  #convert(bytes: Uint8Array): Uint8Array {
    if (this.#decoder === null) return bytes;
    return this.#encoder.encode(this.#decoder.decode(bytes, { stream: true }));
  }
}

/** Detects the encoding from the first bytes. Returns null if more are needed. */
function detectEncoding(head: Uint8Array, detection: Utf16Detection): Encoding | null {
  const [a, b, c, d] = head;
  if (a === 0xff && b === 0xfe) return "utf-16le";
  if (a === 0xfe && b === 0xff) return "utf-16be";
  if (head.length < 2 && (a === undefined || a >= 0xef)) return null;
  if (head.length < 3 && a === 0xef && b === 0xbb) return null;
  if (detection === "mark" || (a !== 0 && b !== undefined && b !== 0)) return "utf-8";
  if (d === undefined) return null;
  // In UTF-16, two ASCII characters are alternating zero and nonzero bytes.
  if (a !== 0 && b === 0 && c !== 0 && d === 0) return "utf-16le";
  if (a === 0 && b !== 0 && c === 0 && d !== 0) return "utf-16be";
  return "utf-8";
}

/** Decompresses gzip data, including concatenated members. Other data passes through. */
async function* gunzipIfNeeded(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { head, chunks } = await peek(source, GZIP_MAGIC.length);
  if (!startsWith(head, GZIP_MAGIC)) return yield* chunks;
  // `DecompressionStream` fails on concatenated gzip members.
  const [{ createGunzip }, { pipeline, Readable }] = await Promise.all([
    import("node:zlib"),
    import("node:stream"),
  ]);
  const gunzip = createGunzip();
  pipeline(Readable.from(chunks), gunzip, () => {}); // Errors surface when `gunzip` is read.
  yield* gunzip;
}

function startsWith(bytes: Uint8Array, prefix: readonly number[]): boolean {
  return prefix.every((byte, i) => bytes[i] === byte);
}
