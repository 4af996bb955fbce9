/**
 * Encodes numbers compactly as text for a report, and decodes them.
 *
 * Integers are LEB128 varints: 7 bits per byte, lowest first, with the high bit set on all bytes
 * but the last. Delta-encoded columns compress to almost nothing this way.
 */

const VARINT_BASE = 2 ** 7;
const CHUNK_BYTES = 32_768;

/** Writes numbers into a growing buffer. */
export class ByteWriter {
  #bytes = new Uint8Array(1024);
  #length = 0;

  /** Writes a non-negative safe integer. */
  unsigned(value: number): void {
    this.#ensureCapacity(8);
    let rest = value;
    while (rest >= VARINT_BASE) {
      this.#bytes[this.#length++] = (rest % VARINT_BASE) | VARINT_BASE;
      rest = Math.floor(rest / VARINT_BASE);
    }
    this.#bytes[this.#length++] = rest;
  }

  /** Writes an integer between -2^52 and 2^52 in zigzag encoding. */
  signed(value: number): void {
    this.unsigned(value < 0 ? -2 * value - 1 : 2 * value);
  }

  /** Writes any number, in 8 bytes. */
  float(value: number): void {
    this.#ensureCapacity(8);
    new DataView(this.#bytes.buffer).setFloat64(this.#length, value, true);
    this.#length += 8;
  }

  /** Returns a view of everything written so far. */
  bytes(): Uint8Array<ArrayBuffer> {
    return this.#bytes.subarray(0, this.#length);
  }

  #ensureCapacity(extraBytes: number): void {
    if (this.#length + extraBytes <= this.#bytes.length) return;
    const larger = new Uint8Array(2 * this.#bytes.length);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}

/**
 * Reads the output of a {@linkcode ByteWriter}. Every method throws a RangeError if it reads past
 * the end of the data.
 */
export class ByteReader {
  readonly #bytes: Uint8Array<ArrayBuffer>;
  #offset = 0;

  constructor(bytes: Uint8Array<ArrayBuffer>) {
    this.#bytes = bytes;
  }

  /** Reads a non-negative integer. */
  unsigned(): number {
    let value = 0;
    for (let placeValue = 1;; placeValue *= VARINT_BASE) {
      const byte = this.#bytes[this.#offset++];
      if (byte === undefined) throw new RangeError("Unexpected end of packed data");
      if (byte < VARINT_BASE) return value + byte * placeValue;
      value += (byte - VARINT_BASE) * placeValue;
    }
  }

  /** Reads a zigzag-encoded integer. */
  signed(): number {
    const value = this.unsigned();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }

  /** Reads an 8-byte float. */
  float(): number {
    const { buffer, byteOffset, byteLength } = this.#bytes;
    const value = new DataView(buffer, byteOffset, byteLength).getFloat64(this.#offset, true);
    this.#offset += 8;
    return value;
  }
}

/** Compresses bytes with raw deflate and encodes them as base64. */
export async function compressToBase64(bytes: Uint8Array<ArrayBuffer>): Promise<string> {
  const compressed = await pipeBytes(bytes, new CompressionStream("deflate-raw"));
  let binaryString = "";
  for (let i = 0; i < compressed.length; i += CHUNK_BYTES) {
    binaryString += String.fromCharCode(...compressed.subarray(i, i + CHUNK_BYTES));
  }
  return btoa(binaryString);
}

/** Reverses {@linkcode compressToBase64}. */
export async function decompressBase64(base64: string): Promise<Uint8Array<ArrayBuffer>> {
  const compressed = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  return await pipeBytes(compressed, new DecompressionStream("deflate-raw"));
}

async function pipeBytes(
  bytes: Uint8Array<ArrayBuffer>,
  stream: CompressionStream | DecompressionStream,
): Promise<Uint8Array<ArrayBuffer>> {
  const body = new Blob([bytes]).stream().pipeThrough(stream);
  return new Uint8Array(await new Response(body).arrayBuffer());
}
