/**
 * A msgpack cursor for hot paths that expect a fixed shape.
 *
 * It supports only the common formats. An unexpected or truncated value makes the cursor fail, and
 * the failure is sticky, so a caller can read a whole message and check `isDone` once. After a
 * failure, the caller drops the message or falls back to the msgpackr library.
 */

import { readUint32 } from "../base/bytes.ts";

const FLOAT_SCRATCH_VIEW = new DataView(new ArrayBuffer(8));

/** A reusable cursor; see {@linkcode MsgpackReader.reset}. */
export class MsgpackReader {
  #bytes: Uint8Array = new Uint8Array();
  /** The buffer and offset of `#bytes`, cached on first use because their getters are slow. */
  #buffer: ArrayBufferLike | null = null;
  #byteOffset = 0;
  /**
   * The read position. After a failure it is beyond `#end`; later reads may touch bytes there, but
   * their results are ignored.
   */
  #position = 0;
  #end = 0;
  /** A scratch array of character codes for each string length. */
  readonly #scratchByLength: number[][] = [];

  /** Starts reading the message from `start` to `end`. */
  reset(bytes: Uint8Array, start: number, end: number): this {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#buffer = null;
    }
    this.#position = start;
    this.#end = end;
    return this;
  }

  /** Whether every read has succeeded and the whole message is consumed. */
  get isDone(): boolean {
    return this.#position === this.#end;
  }

  /** Whether every read so far has succeeded. */
  get isOk(): boolean {
    return this.#position <= this.#end;
  }

  /** The index of the next byte to read. */
  get position(): number {
    return this.#position;
  }

  /** Marks the message as invalid. Returns 0, which is the result of every failed numeric read. */
  fail(): 0 {
    this.#position = this.#end + 1;
    return 0;
  }

  /** Ignores the rest of the message, unless a read has failed. */
  skipRest(): void {
    if (this.isOk) this.#position = this.#end;
  }

  /** Reads the header of a map with fewer than 16 entries, and returns the number of entries. */
  map(): number {
    const token = this.#bytes[this.#position++]!;
    return token >> 4 === 0x8 ? token & 0x0f : this.fail();
  }

  /** Reads an array header and returns the number of elements. */
  array(): number {
    const token = this.#bytes[this.#position++]!;
    if (token >> 4 === 0x9) return token & 0x0f;
    if (token === 0xdc) return this.#readUnsigned(2);
    return token === 0xdd ? this.#readUnsigned(4) : this.fail();
  }

  /**
   * Consumes the next value if it is the given string, and returns whether it matched. The string
   * must be shorter than 32 bytes.
   */
  matchString(utf8: Uint8Array): boolean {
    const bytes = this.#bytes;
    const at = this.#position + 1;
    const { length } = utf8;
    if (bytes[at - 1] !== (0xa0 | length)) return false;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== utf8[i]) return false;
    this.#position = at + length;
    return true;
  }

  /**
   * Reads a string of fewer than 256 printable ASCII characters, or returns null.
   *
   * @param cached A string to return if it equals the one that is read, which saves an allocation.
   */
  ascii(cached: string | null = null): string | null {
    const bytes = this.#bytes;
    const token = bytes[this.#position++]!;
    const length = token >> 5 === 0x5 ? token & 0x1f : token === 0xd9 ? this.#readUnsigned(1) : -1;
    const at = this.#position;
    if (length < 0 || at + length > this.#end) return this.#failWithNull();
    this.#position += length;
    const codes = this.#scratchByLength[length] ??= new Array(length).fill(0);
    let matchesCached = cached?.length === length;
    for (let i = 0; i < length; i++) {
      const code = codes[i] = bytes[at + i]!;
      if (code < 0x20 || code > 0x7e) return this.#failWithNull();
      matchesCached &&= cached!.charCodeAt(i) === code;
    }
    return matchesCached ? cached : String.fromCharCode.apply(null, codes);
  }

  /** Reads a binary value without copying it, or returns null. */
  binary(): Uint8Array | null {
    const token = this.#bytes[this.#position++]!;
    if (!(token >= 0xc4 && token <= 0xc6)) return this.#failWithNull();
    const length = this.#readUnsigned(1 << token - 0xc4);
    const at = this.#position;
    if (at + length > this.#end) return this.#failWithNull();
    this.#position += length;
    if (this.#buffer === null) {
      this.#buffer = this.#bytes.buffer;
      this.#byteOffset = this.#bytes.byteOffset;
    }
    return new Uint8Array(this.#buffer, this.#byteOffset + at, length);
  }

  /**
   * Reads a non-negative safe integer as msgpackr writes it: as an integer of up to 32 bits, or as
   * a float.
   */
  count(): number {
    const token = this.#bytes[this.#position++]!;
    if (token < 0x80) return token;
    if (token >= 0xcc && token <= 0xce) return this.#readUnsigned(1 << token - 0xcc);
    const value = token === 0xcb ? this.#readFloat64() : this.fail();
    return Number.isSafeInteger(value) && value >= 0 ? value : this.fail();
  }

  /** Reads an unsigned integer of any width, up to `max`. */
  uint(max: number): number {
    const token = this.#bytes[this.#position++]!;
    if (token < 0x80) return token <= max ? token : this.fail();
    const value = token >= 0xcc && token <= 0xcf
      ? this.#readUnsigned(1 << token - 0xcc)
      : this.fail();
    return value <= max ? value : this.fail();
  }

  /** Reads a finite 64-bit float. */
  float(): number {
    const value = this.#bytes[this.#position++] === 0xcb ? this.#readFloat64() : this.fail();
    return Number.isFinite(value) ? value : this.fail();
  }

  #readFloat64(): number {
    FLOAT_SCRATCH_VIEW.setUint32(0, this.#readUnsigned(4));
    FLOAT_SCRATCH_VIEW.setUint32(4, this.#readUnsigned(4));
    return FLOAT_SCRATCH_VIEW.getFloat64(0);
  }

  /**
   * Reads a big-endian integer of 1, 2, 4 or 8 bytes. Creating a DataView for each message would
   * cost more than reading all of the message's numbers this way.
   */
  #readUnsigned(width: number): number {
    const bytes = this.#bytes;
    const at = this.#position;
    if (at + width > this.#end) return this.fail();
    this.#position = at + width;
    if (width === 1) return bytes[at]!;
    if (width === 2) return (bytes[at]! << 8) | bytes[at + 1]!;
    if (width === 4) return readUint32(bytes, at);
    return readUint32(bytes, at) * 2 ** 32 + readUint32(bytes, at + 4);
  }

  #failWithNull(): null {
    this.fail();
    return null;
  }
}
