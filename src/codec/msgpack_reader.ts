/**
 * A msgpack cursor for hot paths that expect a fixed shape.
 *
 * It supports only the common formats. An unexpected or truncated value makes the cursor fail, and
 * the failure is sticky, so a caller can read a whole message and check `isDone` once. It then
 * drops the message or falls back to the library.
 */

const FLOAT = new DataView(new ArrayBuffer(8));

/** A reusable cursor; see {@linkcode MsgpackReader.begin}. */
export class MsgpackReader {
  #bytes: Uint8Array = new Uint8Array();
  /** The buffer and offset of `#bytes`, cached on first use because their getters are slow. */
  #buffer: ArrayBufferLike | null = null;
  #offset = 0;
  /**
   * Beyond `#end` after a failure. Later reads may touch bytes there, but their results don't
   * count.
   */
  #at = 0;
  #end = 0;
  /** A scratch array of character codes for each string length. */
  readonly #codes: number[][] = [];

  /** Starts reading the message from `begin` to `end`. */
  begin(bytes: Uint8Array, begin: number, end: number): this {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#buffer = null;
    }
    this.#at = begin;
    this.#end = end;
    return this;
  }

  /** Whether every read has succeeded and the whole message is consumed. */
  get isDone(): boolean {
    return this.#at === this.#end;
  }

  /** Whether every read so far has succeeded. */
  get isOk(): boolean {
    return this.#at <= this.#end;
  }

  /** The index of the next byte to read. */
  get position(): number {
    return this.#at;
  }

  /** Marks the message as invalid. Returns 0, like every read of a number that fails. */
  fail(): 0 {
    this.#at = this.#end + 1;
    return 0;
  }

  /** Ignores the rest of the message, unless a read has failed. */
  skipRest(): void {
    if (this.isOk) this.#at = this.#end;
  }

  /** Reads the header of a map with fewer than 16 entries, and returns their number. */
  map(): number {
    const token = this.#bytes[this.#at++]!;
    return token >> 4 === 0x8 ? token & 0x0f : this.fail();
  }

  /** Reads an array header and returns the number of elements. */
  array(): number {
    const token = this.#bytes[this.#at++]!;
    if (token >> 4 === 0x9) return token & 0x0f;
    if (token === 0xdc) return this.#unsigned(2);
    return token === 0xdd ? this.#unsigned(4) : this.fail();
  }

  /** Consumes the given string of fewer than 32 bytes if it is next, and returns whether it was. */
  skip(utf8: Uint8Array): boolean {
    const bytes = this.#bytes;
    const at = this.#at + 1;
    const { length } = utf8;
    if (bytes[at - 1] !== (0xa0 | length)) return false;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== utf8[i]) return false;
    this.#at = at + length;
    return true;
  }

  /**
   * Reads a string of fewer than 256 printable ASCII characters, or returns null.
   *
   * @param likely Returned if it equals the string, which saves an allocation.
   */
  ascii(likely: string | null = null): string | null {
    const bytes = this.#bytes;
    const token = bytes[this.#at++]!;
    const length = token >> 5 === 0x5 ? token & 0x1f : token === 0xd9 ? this.#unsigned(1) : -1;
    const at = this.#at;
    if (length < 0 || at + length > this.#end) return this.#failWithNull();
    this.#at += length;
    const codes = this.#codes[length] ??= new Array(length).fill(0);
    let isLikely = likely?.length === length;
    for (let i = 0; i < length; i++) {
      const code = codes[i] = bytes[at + i]!;
      if (code < 0x20 || code > 0x7e) return this.#failWithNull();
      isLikely &&= likely!.charCodeAt(i) === code;
    }
    return isLikely ? likely : String.fromCharCode.apply(null, codes);
  }

  /** Reads a binary as a view, or returns null. */
  binary(): Uint8Array | null {
    const token = this.#bytes[this.#at++]!;
    if (!(token >= 0xc4 && token <= 0xc6)) return this.#failWithNull();
    const length = this.#unsigned(1 << token - 0xc4);
    const at = this.#at;
    if (at + length > this.#end) return this.#failWithNull();
    this.#at += length;
    if (this.#buffer === null) {
      this.#buffer = this.#bytes.buffer;
      this.#offset = this.#bytes.byteOffset;
    }
    return new Uint8Array(this.#buffer, this.#offset + at, length);
  }

  /**
   * Reads a non-negative safe integer as the library writes it: as an integer of up to 32 bits, or
   * as a float.
   */
  count(): number {
    const token = this.#bytes[this.#at++]!;
    if (token < 0x80) return token;
    if (token >= 0xcc && token <= 0xce) return this.#unsigned(1 << token - 0xcc);
    const value = token === 0xcb ? this.#float64() : this.fail();
    return Number.isSafeInteger(value) && value >= 0 ? value : this.fail();
  }

  /** Reads an unsigned integer of any width, up to `max`. */
  uint(max: number): number {
    const token = this.#bytes[this.#at++]!;
    if (token < 0x80) return token <= max ? token : this.fail();
    const value = token >= 0xcc && token <= 0xcf ? this.#unsigned(1 << token - 0xcc) : this.fail();
    return value <= max ? value : this.fail();
  }

  /** Reads a finite 64-bit float. */
  float(): number {
    const value = this.#bytes[this.#at++] === 0xcb ? this.#float64() : this.fail();
    return Number.isFinite(value) ? value : this.fail();
  }

  #float64(): number {
    FLOAT.setUint32(0, this.#unsigned(4));
    FLOAT.setUint32(4, this.#unsigned(4));
    return FLOAT.getFloat64(0);
  }

  /**
   * Reads a big-endian integer of 1, 2, 4 or 8 bytes. A DataView per message would cost more than
   * reading all its numbers.
   */
  #unsigned(width: number): number {
    const bytes = this.#bytes;
    const at = this.#at;
    if (at + width > this.#end) return this.fail();
    this.#at = at + width;
    if (width === 1) return bytes[at]!;
    if (width === 2) return (bytes[at]! << 8) | bytes[at + 1]!;
    if (width === 4) return uint32(bytes, at);
    return uint32(bytes, at) * 2 ** 32 + uint32(bytes, at + 4);
  }

  #failWithNull(): null {
    this.fail();
    return null;
  }
}

function uint32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>>
    0;
}
