/**
 * Builds lines of text directly as UTF-8 bytes. When each message becomes a line, intermediate
 * strings would cost more than all other processing.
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
 */

const INITIAL_CAPACITY_BYTES = 4096;
/** A spare buffer above this size is released once it isn't needed. */
const MAX_SPARE_BYTES = 1024 * 1024;
/** The number of digits of the largest safe integer. */
const MAX_DIGITS = 16;
/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
const MAX_BYTES_PER_CODE_UNIT = 3;
/** For a longer text, the native encoder is faster than a loop. */
const MAX_LOOPED_LENGTH = 128;

const encoder = new TextEncoder();

/** Multiplying a byte by this repeats it in all four bytes of a word. */
const EACH_BYTE = 0x0101_0101;
const SPACES = 0x20 * EACH_BYTE;
const HIGH_BITS = 0x80 * EACH_BYTE | 0;

/**
 * The set of bytes that need no escaping: printable ASCII, except for two bytes. Each of the two is
 * repeated four times, to fill a 32-bit word.
 */
export interface UnescapedBytes {
  readonly firstException: number;
  readonly secondException: number;
}

/**
 * Returns the set of printable ASCII bytes, minus up to two exceptions. A space can't be an
 * exception, because `appendIfUnescaped` pads with spaces.
 */
export function printableAscii(
  firstException = "\x7f",
  secondException = firstException,
): UnescapedBytes {
  return {
    firstException: firstException.charCodeAt(0) * EACH_BYTE,
    secondException: secondException.charCodeAt(0) * EACH_BYTE,
  };
}

export class LineBuffer {
  #bytes = new Uint8Array(INITIAL_CAPACITY_BYTES);
  #view = new DataView(this.#bytes.buffer);
  #length = 0;
  /** The spare buffer, for double buffering. */
  #spare = new Uint8Array(0);

  get isEmpty(): boolean {
    return this.#length === 0;
  }

  /** In bytes. */
  get length(): number {
    return this.#length;
  }

  /** Appends a non-negative integer in decimal. */
  number(value: number): void {
    this.#reserve(MAX_DIGITS);
    const bytes = this.#bytes;
    const start = this.#length;
    let end = start;
    do {
      // 32-bit integer division is several times faster than floating-point division.
      const quotient = value < 2 ** 31 ? (value | 0) / 10 | 0 : Math.floor(value / 10);
      bytes[end++] = value - 10 * quotient + 0x30;
      value = quotient;
    } while (value > 0);
    this.#length = end;
    for (let low = start, high = end - 1; low < high; low++, high--) {
      const digit = bytes[low]!;
      bytes[low] = bytes[high]!;
      bytes[high] = digit;
    }
  }

  text(text: string): void {
    this.#reserve(MAX_BYTES_PER_CODE_UNIT * text.length);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80 || text.length > MAX_LOOPED_LENGTH) {
        const { written } = encoder.encodeInto(text.slice(i), this.#bytes.subarray(this.#length));
        this.#length += written;
        return;
      }
      this.#bytes[this.#length++] = code;
    }
  }

  append(other: LineBuffer): void {
    const length = other.#length;
    this.#reserve(length);
    const source = other.#bytes;
    const bytes = this.#bytes;
    const offset = this.#length;
    for (let i = 0; i < length; i++) bytes[offset + i] = source[i]!;
    this.#length += length;
  }

  clear(): void {
    this.#length = 0;
  }

  /** Appends the bytes if none of them needs escaping, and returns whether it did. */
  appendIfUnescaped(
    source: Uint8Array,
    { firstException, secondException }: UnescapedBytes,
  ): boolean {
    const start = this.#length;
    const end = start + source.length;
    this.#reserve(source.length + 4);
    this.#bytes.set(source, start);
    const view = this.#view;
    view.setInt32(end, SPACES); // Pad the last word.
    // Participants run without V8's optimizing compiler (TurboFan), so four bytes are checked per
    // iteration. The terms set a byte's high bit if the byte is above 0x7f, below a space, DEL, or
    // equal to an exception.
    let flags = 0;
    for (let offset = start; offset < end; offset += 4) {
      const word = view.getInt32(offset, true);
      flags |= word | word - SPACES | word + EACH_BYTE |
        (word ^ firstException) - EACH_BYTE | (word ^ secondException) - EACH_BYTE;
    }
    if ((flags & HIGH_BITS) !== 0) return false;
    this.#length = end;
    return true;
  }

  /** Returns a copy of the contents and empties the buffer. */
  take(): Uint8Array<ArrayBuffer> {
    const contents = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    if (this.#bytes.length > MAX_SPARE_BYTES) {
      this.#setBuffer(new Uint8Array(INITIAL_CAPACITY_BYTES));
    }
    return contents;
  }

  /**
   * Like {@linkcode take}, but doesn't copy, because copies would create a lot of garbage under
   * steady load. The returned bytes are valid until the next call.
   */
  borrow(): Uint8Array<ArrayBuffer> {
    const contents = this.#bytes.subarray(0, this.#length);
    const isTooLarge = this.#spare.length > Math.max(MAX_SPARE_BYTES, 16 * contents.length);
    const nextBuffer = isTooLarge ? new Uint8Array(INITIAL_CAPACITY_BYTES) : this.#spare;
    this.#spare = this.#bytes;
    this.#setBuffer(nextBuffer);
    this.#length = 0;
    return contents;
  }

  #reserve(bytes: number): void {
    const neededBytes = this.#length + bytes;
    if (neededBytes <= this.#bytes.length) return;
    const newBuffer = new Uint8Array(Math.max(neededBytes, 2 * this.#bytes.length));
    newBuffer.set(this.#bytes.subarray(0, this.#length));
    this.#setBuffer(newBuffer);
  }

  #setBuffer(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}
