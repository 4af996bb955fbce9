/**
 * Length-prefixed framing for byte streams: a four-byte big-endian length, then that many bytes of
 * msgpack.
 *
 * ```ts
 * import { encodeFrame, FrameReader } from "./framing.ts";
 * import { decodeValue } from "./msgpack.ts";
 *
 * const frame = encodeFrame({ type: "list" });
 * const reader = new FrameReader();
 * reader.push(frame.subarray(0, 3));
 * console.assert(reader.read() === undefined);
 * reader.push(frame.subarray(3));
 * console.assert((decodeValue(reader.read()!) as { type: string }).type === "list");
 * ```
 */

import { SEALED_PROLOGUE } from "./encryption/envelope.ts";
import { encodeValueToCopy } from "./msgpack.ts";

/**
 * The default size limit of a message, excluding its length field. Reading needs twice a message's
 * size in memory, so this bounds what an attacker can make a process allocate. Larger contents are
 * split into several messages.
 */
export const MAX_FRAME_BYTES = 1024 * 1024;

/** Size of the length field. */
export const HEADER_BYTES = 4;

/** The prologue of an encrypted connection, read as a frame length. */
const PROLOGUE_AS_LENGTH = readFrameLength(new TextEncoder().encode(SEALED_PROLOGUE));

/**
 * The capacity that an idle reader keeps, which is enough for a steady stream. A larger buffer is
 * freed.
 */
const IDLE_CAPACITY_BYTES = 256 * 1024;

/**
 * Encodes one message as a newly allocated frame.
 *
 * @throws {TypeError} if the value isn't made of null, booleans, numbers, strings, `Uint8Array`s,
 * arrays and plain objects.
 * @throws {RangeError} if the message is larger than `maxFrameBytes`.
 */
export function encodeFrame(value: unknown, maxFrameBytes = MAX_FRAME_BYTES): Uint8Array {
  return frameBody(encodeBody(value, maxFrameBytes));
}

/**
 * Encodes many messages into one buffer, which is much cheaper than one buffer per message.
 *
 * @throws Like {@linkcode encodeFrame}.
 */
export function encodeFrames(values: readonly unknown[]): Uint8Array {
  let frames = new Uint8Array(0);
  let length = 0;
  for (const value of values) {
    const body = encodeBody(value, MAX_FRAME_BYTES);
    const end = length + HEADER_BYTES + body.length;
    if (end > frames.length) {
      const writtenFrames = frames.subarray(0, length);
      frames = new Uint8Array(Math.max(end, 2 * frames.length));
      frames.set(writtenFrames);
    }
    writeFrameLength(frames, body.length, length);
    frames.set(body, length + HEADER_BYTES);
    length = end;
  }
  return frames.subarray(0, length);
}

function encodeBody(value: unknown, maxFrameBytes: number): Uint8Array {
  const body = encodeValueToCopy(value);
  if (body.length <= maxFrameBytes) return body;
  throw new RangeError(`A message of ${body.length} bytes exceeds the limit of ${maxFrameBytes}`);
}

/** Frames an already encoded message, in newly allocated memory. */
export function frameBody(body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(HEADER_BYTES + body.length);
  writeFrameLength(frame, body.length);
  frame.set(body, HEADER_BYTES);
  return frame;
}

/** Writes a frame's header at this offset; the message follows the header. */
export function writeFrameLength(bytes: Uint8Array, length: number, offset = 0): void {
  bytes[offset] = length >>> 24;
  bytes[offset + 1] = length >>> 16;
  bytes[offset + 2] = length >>> 8;
  bytes[offset + 3] = length;
}

/** Returns the message length in the frame header at this offset. */
export function readFrameLength(bytes: Uint8Array, offset = 0): number {
  const word = (bytes[offset]! << 24) | (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) |
    bytes[offset + 3]!;
  return word >>> 0;
}

/** Splits a sequence of complete frames into their messages, without copying. */
export function splitFrames(frames: Uint8Array): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  for (let offset = 0; offset < frames.length; offset += HEADER_BYTES + bodies.at(-1)!.length) {
    const bodyStart = offset + HEADER_BYTES;
    bodies.push(frames.subarray(bodyStart, bodyStart + readFrameLength(frames, offset)));
  }
  return bodies;
}

/**
 * Splits a byte stream into frames, however the stream was fragmented.
 *
 * Add bytes with {@linkcode push}, then call {@linkcode read} until it returns no more frames. The
 * reader then holds less than one frame, in memory proportional to the bytes received, not to the
 * announced length.
 */
export class FrameReader {
  readonly #maxFrameBytes: number;
  #buffer = new Uint8Array(0);
  /** Bytes pushed but not yet read are `#buffer[#start .. #end)`. */
  #start = 0;
  #end = 0;

  constructor(maxFrameBytes = MAX_FRAME_BYTES) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  /**
   * The number of unread bytes. Must be 0 at the end of a stream, or else the last frame is
   * incomplete.
   */
  get pendingBytes(): number {
    return this.#end - this.#start;
  }

  /** Whether the next bytes are the prologue of an encrypted connection rather than a frame. */
  get isSealed(): boolean {
    return this.pendingBytes >= HEADER_BYTES && this.#nextMessageLength() === PROLOGUE_AS_LENGTH;
  }

  /** Appends a chunk of the stream. It is copied, so the caller may reuse its buffer. */
  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#buffer.length) this.#makeRoom(chunk.length);
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /**
   * Returns a copy of the next complete message, undecoded, or undefined if more bytes are needed.
   *
   * @throws {RangeError} if a frame announces a length of 0 or beyond the maximum. The stream can't
   * be resynchronized, so every later call throws too.
   */
  read(): Uint8Array | undefined {
    if (!this.#hasFrame()) return undefined;
    const bodyStart = this.#start + HEADER_BYTES;
    return this.#consume(bodyStart, bodyStart + this.#nextMessageLength());
  }

  /** Like {@linkcode read}, but returns all complete frames, with their headers. */
  readAll(): Uint8Array | undefined {
    if (!this.#hasFrame()) return undefined;
    let end = this.#start;
    while (end + HEADER_BYTES <= this.#end) {
      const length = readFrameLength(this.#buffer, end);
      const isComplete = end + HEADER_BYTES + length <= this.#end;
      if (length === 0 || length > this.#maxFrameBytes || !isComplete) break;
      end += HEADER_BYTES + length;
    }
    return this.#consume(this.#start, end);
  }

  #hasFrame(): boolean {
    if (this.pendingBytes < HEADER_BYTES) return false;
    const length = this.#nextMessageLength();
    if (length === 0) throw new RangeError("A frame announces 0 bytes");
    if (length > this.#maxFrameBytes) {
      throw new RangeError(
        `A frame announces ${length} bytes, but the limit is ${this.#maxFrameBytes}`,
      );
    }
    return this.pendingBytes >= HEADER_BYTES + length;
  }

  #consume(start: number, end: number): Uint8Array {
    const bytes = this.#buffer.slice(start, end);
    this.#start = end;
    if (end === this.#end) this.#resetBuffer();
    return bytes;
  }

  #nextMessageLength(): number {
    return readFrameLength(this.#buffer, this.#start);
  }

  #resetBuffer(): void {
    this.#start = 0;
    this.#end = 0;
    if (this.#buffer.length > IDLE_CAPACITY_BYTES) this.#buffer = new Uint8Array(0);
  }

  /**
   * Moves pending bytes to the front of the buffer, or into a new buffer of twice the size. The
   * buffer is reused only if at least half of its contents has been read. That way each byte is
   * copied a constant number of times, regardless of the chunk size.
   */
  #makeRoom(extraBytes: number): void {
    const pendingBytes = this.pendingBytes;
    const neededBytes = pendingBytes + extraBytes;
    if (neededBytes <= this.#buffer.length && pendingBytes <= this.#start) {
      this.#buffer.copyWithin(0, this.#start, this.#end);
    } else {
      const newBuffer = new Uint8Array(Math.max(neededBytes, this.#buffer.length * 2, 256));
      newBuffer.set(this.#buffer.subarray(this.#start, this.#end));
      this.#buffer = newBuffer;
    }
    this.#start = 0;
    this.#end = pendingBytes;
  }
}
