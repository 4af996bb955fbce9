/**
 * Builds lines of text directly as UTF-8 bytes: where each message is a line, intermediate strings
 * would cost more than all other processing.
 *
 * ```ts
 * import { LineBuffer } from "./line_buffer.ts";
 *
 * const lines = new LineBuffer();
 * lines.number(7);
 * lines.text(" é\n");
 * console.assert(new TextDecoder().decode(lines.take()) === "7 é\n");
 * console.assert(lines.isEmpty);
 * ```
 *
 * @module
 */

const CAPACITY_BYTES = 4096;
/** A larger buffer stays only while it is needed. */
const LARGE_BYTES = 1024 * 1024;
/** Digits of the largest safe integer. */
const MAX_DIGITS = 16;
/** The most bytes that a UTF-16 unit takes. */
const MAX_CHARACTER_BYTES = 3;

const encoder = new TextEncoder();

/** Flags the bytes that need no escaping. */
export type PlainBytes = Readonly<Uint8Array>;

/** The printable ASCII characters not in `except`. */
export function printableAscii(except = ""): PlainBytes {
  const plain = new Uint8Array(256);
  for (let byte = 0x20; byte < 0x7f; byte++) {
    plain[byte] = except.includes(String.fromCharCode(byte)) ? 0 : 1;
  }
  return plain;
}

/** Lines to be written. */
export class LineBuffer {
  #bytes = new Uint8Array(CAPACITY_BYTES);
  #length = 0;
  /** The other of two buffers that take turns. */
  #lent = new Uint8Array(0);

  /** Whether there is nothing to write. */
  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** How many bytes there are to write. */
  get length(): number {
    return this.#length;
  }

  /** Appends a whole number from 0, in decimal. */
  number(value: number): void {
    this.#reserve(MAX_DIGITS);
    const bytes = this.#bytes;
    const start = this.#length;
    let end = start;
    do {
      // Integer division is several times as fast.
      const rest = value < 2 ** 31 ? (value | 0) / 10 | 0 : Math.floor(value / 10);
      bytes[end++] = value - 10 * rest + 0x30;
      value = rest;
    } while (value > 0);
    this.#length = end;
    for (let low = start, high = end - 1; low < high; low++, high--) {
      const digit = bytes[low]!;
      bytes[low] = bytes[high]!;
      bytes[high] = digit;
    }
  }

  /** Any text. */
  text(text: string): void {
    this.#reserve(MAX_CHARACTER_BYTES * text.length);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) {
        const { written } = encoder.encodeInto(text.slice(i), this.#bytes.subarray(this.#length));
        this.#length += written;
        return;
      }
      this.#bytes[this.#length++] = code;
    }
  }

  /** Appends what another one has. */
  append(other: LineBuffer): void {
    const length = other.#length;
    this.#reserve(length);
    const from = other.#bytes;
    const bytes = this.#bytes;
    const at = this.#length;
    for (let i = 0; i < length; i++) bytes[at + i] = from[i]!;
    this.#length += length;
  }

  /** Empties it. */
  clear(): void {
    this.#length = 0;
  }

  /** Appends bytes unchanged if none needs escaping; otherwise nothing.
   *
   * @returns whether it did. */
  plain(from: Uint8Array, plain: PlainBytes): boolean {
    const { length } = from;
    let isPlain = 1;
    let i = 0;
    for (; i + 4 <= length; i += 4) {
      isPlain &= plain[from[i]!]! & plain[from[i + 1]!]! & plain[from[i + 2]!]! &
        plain[from[i + 3]!]!;
    }
    for (; i < length; i++) isPlain &= plain[from[i]!]!;
    if (isPlain === 0) return false;
    this.#reserve(length);
    this.#bytes.set(from, this.#length);
    this.#length += length;
    return true;
  }

  /** Returns everything gathered, in its own memory, and empties the buffer. */
  take(): Uint8Array<ArrayBuffer> {
    const taken = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    if (this.#bytes.length > 16 * CAPACITY_BYTES) this.#bytes = new Uint8Array(CAPACITY_BYTES);
    return taken;
  }

  /** The same without a copy, of which a steady flow would pile up many until the garbage is collected.
   * The bytes stay as they are until the next call. */
  lend(): Uint8Array<ArrayBuffer> {
    const lent = this.#bytes.subarray(0, this.#length);
    const isTooLarge = this.#lent.length > Math.max(LARGE_BYTES, 16 * lent.length);
    const next = isTooLarge ? new Uint8Array(CAPACITY_BYTES) : this.#lent;
    this.#lent = this.#bytes;
    this.#bytes = next;
    this.#length = 0;
    return lent;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = larger;
  }
}
