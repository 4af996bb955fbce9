/**
 * Decodes UTF-8 without losing information: each invalid byte becomes a lone surrogate, U+DC80 to
 * U+DCFF, as with Python's `surrogateescape`. So two names in a corrupt log, or in one written in a
 * Windows code page, never become equal.
 *
 * ```ts
 * import { LosslessDecoder } from "./lossless_decoder.ts";
 *
 * const decoder = new LosslessDecoder();
 * console.assert(decoder.decode(new Uint8Array([0x61, 0xc3]), { stream: true }) === "a");
 * console.assert(decoder.decode(new Uint8Array([0xa9, 0xff])) === "é\udcff");
 * ```
 */

/** A streaming decoder for one text. */
export class LosslessDecoder {
  readonly #utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  /** The bytes of an incomplete character at the end of the last chunk. */
  #rest: Uint8Array = new Uint8Array(0);
  #hasStarted = false;

  /**
   * Decodes the next chunk; omit `stream` for the last one. A leading byte order mark is dropped.
   */
  decode(chunk: Uint8Array = new Uint8Array(0), { stream = false } = {}): string {
    const bytes = this.#rest.length === 0 ? chunk : new Uint8Array([...this.#rest, ...chunk]);
    const end = stream ? endOfComplete(bytes) : bytes.length;
    this.#rest = bytes.slice(end);
    const text = this.#decode(bytes.subarray(0, end));
    if (this.#hasStarted || text === "") return text;
    this.#hasStarted = true;
    return text.replace(/^\uFEFF/, "");
  }

  #decode(bytes: Uint8Array): string {
    try {
      return this.#utf8.decode(bytes);
    } catch {
      return escapeInvalid(bytes);
    }
  }
}

/** The batch size for `String.fromCharCode`, because engines limit the number of arguments. */
const UNITS_PER_CALL = 8192;

/**
 * Decodes by hand. Calling `TextDecoder` for each valid run would take a second per megabyte of
 * binary data, and users do pass such files.
 */
function escapeInvalid(bytes: Uint8Array): string {
  const units = new Uint16Array(bytes.length);
  let count = 0;
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at]!;
    if (byte < 0x80) {
      units[count++] = byte;
      at++;
      continue;
    }
    const length = characterLength(bytes, at);
    if (length === 0) {
      units[count++] = 0xdc00 + byte;
      at++;
      continue;
    }
    const code = codePointAt(bytes, at, length);
    at += length;
    if (code < 0x10000) units[count++] = code;
    else {
      units[count++] = 0xd7c0 + (code >> 10);
      units[count++] = 0xdc00 + (code & 0x3ff);
    }
  }
  let text = "";
  for (let from = 0; from < count; from += UNITS_PER_CALL) {
    const batch = units.subarray(from, Math.min(from + UNITS_PER_CALL, count));
    text += Reflect.apply(String.fromCharCode, null, batch);
  }
  return text;
}

/** Decodes a valid sequence of two or more bytes. */
function codePointAt(bytes: Uint8Array, at: number, length: number): number {
  let code = bytes[at]! & (0x7f >> length);
  for (let i = 1; i < length; i++) code = code << 6 | bytes[at + i]! & 0x3f;
  return code;
}

/** Returns the end of the last complete character. */
function endOfComplete(bytes: Uint8Array): number {
  for (let at = bytes.length - 1; at >= Math.max(0, bytes.length - 3); at--) {
    const byte = bytes[at]!;
    if (byte < 0x80) break;
    if (byte >= 0xc0) return at + sequenceLength(byte) > bytes.length ? at : bytes.length;
  }
  return bytes.length;
}

/**
 * Returns the length of the multi-byte sequence with this lead byte, or 0 if it isn't a lead byte.
 */
function sequenceLength(first: number): number {
  if (first < 0xc2 || first > 0xf4) return 0;
  return first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

/**
 * Returns the length of the multi-byte sequence at `at`, or 0 if it is invalid. The bounds come
 * from the Unicode standard's table of well-formed sequences (3.9, table 3-7).
 */
function characterLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  const length = sequenceLength(first);
  if (length === 0 || at + length > bytes.length) return 0;
  const min = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const max = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (bytes[at + 1]! < min || bytes[at + 1]! > max) return 0;
  for (let i = 2; i < length; i++) if ((bytes[at + i]! & 0xc0) !== 0x80) return 0;
  return length;
}
