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
  #incompleteBytes: Uint8Array = new Uint8Array(0);
  #hasStarted = false;

  /**
   * Decodes the next chunk; omit `stream` for the last one. A leading byte order mark is dropped.
   */
  decode(chunk: Uint8Array = new Uint8Array(0), { stream = false } = {}): string {
    const bytes = this.#incompleteBytes.length === 0
      ? chunk
      : new Uint8Array([...this.#incompleteBytes, ...chunk]);
    const end = stream ? findLastCharacterEnd(bytes) : bytes.length;
    this.#incompleteBytes = bytes.slice(end);
    const text = this.#decode(bytes.subarray(0, end));
    if (this.#hasStarted || text === "") return text;
    this.#hasStarted = true;
    return text.replace(/^\uFEFF/, "");
  }

  #decode(bytes: Uint8Array): string {
    try {
      return this.#utf8.decode(bytes);
    } catch {
      return decodeEscapingInvalid(bytes);
    }
  }
}

/** The batch size for `String.fromCharCode`, because engines limit the number of arguments. */
const UNITS_PER_CALL = 8192;

/**
 * Decodes UTF-8 without `TextDecoder`, and escapes each invalid byte. Calling `TextDecoder` for
 * each valid stretch would take a second per megabyte of binary data, and users do pass such files.
 */
function decodeEscapingInvalid(bytes: Uint8Array): string {
  const units = new Uint16Array(bytes.length);
  let unitCount = 0;
  for (let offset = 0; offset < bytes.length;) {
    const byte = bytes[offset]!;
    if (byte < 0x80) {
      units[unitCount++] = byte;
      offset++;
      continue;
    }
    const length = validSequenceLength(bytes, offset);
    if (length === 0) {
      units[unitCount++] = 0xdc00 + byte;
      offset++;
      continue;
    }
    const codePoint = codePointAt(bytes, offset, length);
    offset += length;
    if (codePoint < 0x10000) units[unitCount++] = codePoint;
    else {
      units[unitCount++] = 0xd7c0 + (codePoint >> 10);
      units[unitCount++] = 0xdc00 + (codePoint & 0x3ff);
    }
  }
  let text = "";
  for (let batchStart = 0; batchStart < unitCount; batchStart += UNITS_PER_CALL) {
    const batch = units.subarray(batchStart, Math.min(batchStart + UNITS_PER_CALL, unitCount));
    text += Reflect.apply(String.fromCharCode, null, batch);
  }
  return text;
}

/** Decodes a valid sequence of two or more bytes. */
function codePointAt(bytes: Uint8Array, offset: number, length: number): number {
  let codePoint = bytes[offset]! & (0x7f >> length);
  for (let i = 1; i < length; i++) codePoint = codePoint << 6 | bytes[offset + i]! & 0x3f;
  return codePoint;
}

/** Returns the end of the last complete character. */
function findLastCharacterEnd(bytes: Uint8Array): number {
  for (let offset = bytes.length - 1; offset >= Math.max(0, bytes.length - 3); offset--) {
    const byte = bytes[offset]!;
    if (byte < 0x80) break;
    if (byte >= 0xc0) return offset + sequenceLength(byte) > bytes.length ? offset : bytes.length;
  }
  return bytes.length;
}

/**
 * Returns the length of the multi-byte sequence with this lead byte, or 0 if it isn't a lead byte.
 */
function sequenceLength(leadByte: number): number {
  if (leadByte < 0xc2 || leadByte > 0xf4) return 0;
  return leadByte < 0xe0 ? 2 : leadByte < 0xf0 ? 3 : 4;
}

/**
 * Returns the length of the multi-byte sequence at `offset`, or 0 if it is invalid. The bounds come
 * from the Unicode standard's table of well-formed sequences (3.9, table 3-7).
 */
function validSequenceLength(bytes: Uint8Array, offset: number): number {
  const leadByte = bytes[offset]!;
  const length = sequenceLength(leadByte);
  if (length === 0 || offset + length > bytes.length) return 0;
  const min = leadByte === 0xe0 ? 0xa0 : leadByte === 0xf0 ? 0x90 : 0x80;
  const max = leadByte === 0xed ? 0x9f : leadByte === 0xf4 ? 0x8f : 0xbf;
  if (bytes[offset + 1]! < min || bytes[offset + 1]! > max) return 0;
  for (let i = 2; i < length; i++) if ((bytes[offset + i]! & 0xc0) !== 0x80) return 0;
  return length;
}
