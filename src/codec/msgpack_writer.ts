/**
 * Writes msgpack value by value, for hot paths. The msgpackr library would first need an object
 * that holds all values.
 */

/** Up to this length, a loop copies bytes faster than `set`. */
const MAX_LOOP_COPY_BYTES = 16;

const encoder = new TextEncoder();

/** A fixed, reusable buffer. Set `length` to 0 to start over. */
export class MsgpackWriter {
  readonly buffer: Uint8Array<ArrayBuffer>;
  readonly view: DataView;
  /** The number of bytes written. */
  length = 0;

  /**
   * Allocates a buffer that never grows. Writing a binary or a string that doesn't fit throws a
   * `RangeError`, but the caller must leave room for numbers.
   */
  constructor(size: number) {
    this.buffer = new Uint8Array(size);
    this.view = new DataView(this.buffer.buffer);
  }

  /** Writes an array header. */
  array(length: number): void {
    if (length < 16) {
      this.buffer[this.length++] = 0x90 | length;
    } else if (length <= 0xffff) {
      this.buffer[this.length] = 0xdc;
      this.view.setUint16(this.length + 1, length);
      this.length += 3;
    } else {
      this.buffer[this.length] = 0xdd;
      this.view.setUint32(this.length + 1, length);
      this.length += 5;
    }
  }

  /** Writes the header of a map with fewer than 16 entries. */
  map(length: number): void {
    this.buffer[this.length++] = 0x80 | length;
  }

  /** Writes a non-negative integer as msgpackr does: as a float if it exceeds 32 bits. */
  number(value: number): void {
    if (value > 0xffff_ffff) this.float(value);
    else this.uint(value);
  }

  uint(value: number): void {
    const offset = this.length;
    if (value < 0x80) {
      this.buffer[offset] = value;
      this.length = offset + 1;
    } else if (value <= 0xff) {
      this.buffer[offset] = 0xcc;
      this.buffer[offset + 1] = value;
      this.length = offset + 2;
    } else if (value <= 0xffff) {
      this.buffer[offset] = 0xcd;
      this.buffer[offset + 1] = value >> 8;
      this.buffer[offset + 2] = value;
      this.length = offset + 3;
    } else if (value <= 0xffff_ffff) {
      this.buffer[offset] = 0xce;
      this.view.setUint32(offset + 1, value);
      this.length = offset + 5;
    } else {
      this.buffer[offset] = 0xcf;
      this.view.setUint32(offset + 1, value / 2 ** 32);
      this.view.setUint32(offset + 5, value % 2 ** 32);
      this.length = offset + 9;
    }
  }

  float(value: number): void {
    this.buffer[this.length] = 0xcb;
    this.view.setFloat64(this.length + 1, value);
    this.length += 9;
  }

  binary(bytes: Uint8Array): void {
    const { length } = bytes;
    if (length <= 0xff) {
      this.buffer[this.length] = 0xc4;
      this.buffer[this.length + 1] = length;
      this.length += 2;
    } else if (length <= 0xffff) {
      this.buffer[this.length] = 0xc5;
      this.view.setUint16(this.length + 1, length);
      this.length += 3;
    } else {
      this.buffer[this.length] = 0xc6;
      this.view.setUint32(this.length + 1, length);
      this.length += 5;
    }
    this.raw(bytes);
  }

  /** Writes a UTF-8 string of fewer than 2^16 bytes. */
  string(utf8: Uint8Array): void {
    const { length } = utf8;
    if (length < 32) {
      this.buffer[this.length++] = 0xa0 | length;
    } else if (length <= 0xff) {
      this.buffer[this.length] = 0xd9;
      this.buffer[this.length + 1] = length;
      this.length += 2;
    } else {
      this.buffer[this.length] = 0xda;
      this.view.setUint16(this.length + 1, length);
      this.length += 3;
    }
    this.raw(utf8);
  }

  /** Encodes and writes a string of fewer than 2^16 bytes. */
  text(text: string): void {
    const { length } = text;
    if (length > 0xff) return this.string(encoder.encode(text));
    const headerBytes = length < 32 ? 1 : 2;
    const offset = this.length + headerBytes;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) return this.string(encoder.encode(text));
      this.buffer[offset + i] = code;
    }
    this.buffer[offset - headerBytes] = length < 32 ? 0xa0 | length : 0xd9;
    if (headerBytes === 2) this.buffer[offset - 1] = length;
    this.length = offset + length;
  }

  /** Appends bytes verbatim. */
  raw(bytes: Uint8Array): void {
    const { buffer, length: offset } = this;
    if (bytes.length > MAX_LOOP_COPY_BYTES || offset + bytes.length > buffer.length) {
      buffer.set(bytes, offset);
    } else for (let i = 0; i < bytes.length; i++) buffer[offset + i] = bytes[i]!;
    this.length += bytes.length;
  }
}

/** The size of an unsigned integer in its shortest format. */
export function uintBytes(value: number): number {
  return value < 0x80 ? 1 : value <= 0xff ? 2 : value <= 0xffff ? 3 : value <= 0xffff_ffff ? 5 : 9;
}

/** The size of the shortest header for a byte string of this length. */
export function binaryHeaderBytes(length: number): number {
  return length <= 0xff ? 2 : length <= 0xffff ? 3 : 5;
}
