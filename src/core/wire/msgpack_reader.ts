/**
 * Reads msgpack value by value, for hot paths that expect a certain shape.
 *
 * It knows only the usual forms. Anything else, and anything cut off, spoils the reading: then
 * `isDone` never holds, and the caller gives the bytes to the library.
 *
 * @module
 */

const FLOAT = new DataView(new ArrayBuffer(8));

/** Reads one message after the other. */
export class MsgpackReader {
  #bytes: Uint8Array = new Uint8Array();
  /** Of `#bytes`: to ask for them each time would cost more than all else. */
  #buffer: ArrayBufferLike = this.#bytes.buffer;
  #offset = 0;
  /** Beyond the end once the reading is spoilt. Bytes there may be read, but never count. */
  #at = 0;
  #end = 0;
  /** For each length, room for the characters of a string. */
  readonly #codes: number[][] = [];

  /** Begins to read the message from `begin` to `end`. */
  begin(bytes: Uint8Array, begin: number, end: number): this {
    if (bytes !== this.#bytes) {
      this.#bytes = bytes;
      this.#buffer = bytes.buffer;
      this.#offset = bytes.byteOffset;
    }
    this.#at = begin;
    this.#end = end;
    return this;
  }

  /** Whether all was as expected, and nothing is left. */
  get isDone(): boolean {
    return this.#at === this.#end;
  }

  /** How many entries a map of fewer than 16 has. */
  map(): number {
    const token = this.#bytes[this.#at++]!;
    return token >> 4 === 0x8 ? token & 0x0f : this.#spoil();
  }

  /** How many elements an array of fewer than 2^16 has. */
  array(): number {
    const token = this.#bytes[this.#at++]!;
    if (token >> 4 === 0x9) return token & 0x0f;
    return token === 0xdc ? this.#unsigned(2) : this.#spoil();
  }

  /** Goes past this string of fewer than 32 bytes if it comes next. Returns whether it does. */
  skip(utf8: Uint8Array): boolean {
    const bytes = this.#bytes;
    const at = this.#at + 1;
    const { length } = utf8;
    if (bytes[at - 1] !== (0xa0 | length)) return false;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== utf8[i]) return false;
    this.#at = at + length;
    return true;
  }

  /** A string of fewer than 256 printable ASCII characters; null for anything else.
   *
   * @param likely Returned itself if the string is equal to it, which saves making one. */
  ascii(likely: string | null = null): string | null {
    const bytes = this.#bytes;
    const token = bytes[this.#at++]!;
    const length = token >> 5 === 0x5 ? token & 0x1f : token === 0xd9 ? this.#unsigned(1) : -1;
    const at = this.#at;
    if (length < 0 || at + length > this.#end) return this.#nothing();
    this.#at += length;
    const codes = this.#codes[length] ??= new Array(length).fill(0);
    let isLikely = likely?.length === length;
    for (let i = 0; i < length; i++) {
      const code = codes[i] = bytes[at + i]!;
      if (code < 0x20 || code > 0x7e) return this.#nothing();
      isLikely &&= likely!.charCodeAt(i) === code;
    }
    return isLikely ? likely : String.fromCharCode.apply(null, codes);
  }

  /** A binary, as a view; null for anything else. */
  binary(): Uint8Array | null {
    const token = this.#bytes[this.#at++]!;
    if (token < 0xc4 || token > 0xc6) return this.#nothing();
    const length = this.#unsigned(1 << token - 0xc4);
    const at = this.#at;
    if (at + length > this.#end) return this.#nothing();
    this.#at += length;
    return new Uint8Array(this.#buffer, this.#offset + at, length);
  }

  /** A whole number from 0 to 2^53 - 1, written as an integer of up to 32 bits or as a float. */
  count(): number {
    const token = this.#bytes[this.#at++]!;
    if (token < 0x80) return token;
    if (token >= 0xcc && token <= 0xce) return this.#unsigned(1 << token - 0xcc);
    if (token !== 0xcb || this.#at + 8 > this.#end) return this.#spoil();
    FLOAT.setUint32(0, this.#unsigned(4));
    FLOAT.setUint32(4, this.#unsigned(4));
    const value = FLOAT.getFloat64(0);
    return Number.isSafeInteger(value) && value >= 0 ? value : this.#spoil();
  }

  #unsigned(size: number): number {
    if (this.#at + size > this.#end) return this.#spoil();
    let value = 0;
    for (let i = 0; i < size; i++) value = 256 * value + this.#bytes[this.#at++]!;
    return value;
  }

  #spoil(): 0 {
    this.#at = this.#end + 1;
    return 0;
  }

  #nothing(): null {
    this.#spoil();
    return null;
  }
}
