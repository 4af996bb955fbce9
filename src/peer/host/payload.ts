/**
 * The payloads of an experiment's messages. Each has the sender, the sequence number and some text,
 * so that it can be verified on delivery and read in a packet dump.
 */

import { Buffer } from "node:buffer";
import { BumpAllocator } from "../../base/bump_allocator.ts";
import type { ProcessId } from "../../base/process.ts";
import { MAX_MESSAGE_BYTES } from "../../multicast/protocol/frame.ts";

const FILLER_TEXT = "the quick brown fox jumps over the lazy dog and the lamp goes on and on; ";

/** Room for the longest `SENDER:SEQ `. */
const MAX_HEADER_BYTES = 32;

/** Up to this length, a loop compares faster than a native call. */
const MAX_LOOP_BYTES = 96;

const encoder = new TextEncoder();

/** Creates and verifies the payloads of one run, which all have the same size. */
export class Payloads {
  readonly #sizeBytes: number;
  /** The filler text, repeated so that a payload can start at any offset. */
  readonly #filler: Uint8Array;
  /** Views of `#filler`, by header length and text offset. */
  readonly #texts = new Array<Uint8Array | null>(MAX_HEADER_BYTES * FILLER_TEXT.length).fill(null);
  readonly #header: Uint8Array;
  readonly #allocator = new BumpAllocator();

  /**
   * @param sizeBytes The exact size of payloads; below about 20 bytes the header is truncated.
   * @throws {RangeError} if the size is negative or above 1 MiB.
   */
  constructor(sizeBytes: number) {
    if (!(sizeBytes >= 0 && sizeBytes <= MAX_MESSAGE_BYTES)) {
      throw new RangeError(`A payload can't have ${sizeBytes} bytes`);
    }
    this.#sizeBytes = sizeBytes;
    this.#header = new Uint8Array(Math.min(sizeBytes, MAX_HEADER_BYTES));
    this.#filler = encoder.encode(
      FILLER_TEXT.repeat(Math.ceil(sizeBytes / FILLER_TEXT.length) + 2),
    );
  }

  /** Returns the payload of message `seq` of `sender`: `3:17 fox jumps over...`. */
  create(sender: ProcessId, seq: number): Uint8Array {
    const payload = this.#allocator.allocate(this.#sizeBytes);
    const headerBytes = writeHeader(payload, sender, seq);
    payload.set(this.#text(sender, seq, headerBytes), headerBytes);
    return payload;
  }

  /** Returns whether this is exactly the payload of message `seq` of `sender`. */
  verify(sender: ProcessId, seq: number, payload: Uint8Array): boolean {
    if (payload.length !== this.#sizeBytes) return false;
    const headerBytes = writeHeader(this.#header, sender, seq);
    for (let i = 0; i < headerBytes; i++) {
      if (payload[i] !== this.#header[i]) return false;
    }
    const text = this.#text(sender, seq, headerBytes);
    if (text.length > MAX_LOOP_BYTES) {
      return Buffer.compare(payload.subarray(headerBytes), text) === 0;
    }
    for (let i = 0; i < text.length; i++) {
      if (payload[headerBytes + i] !== text[i]) return false;
    }
    return true;
  }

  /** Returns the text that follows the message's header. */
  #text(sender: ProcessId, seq: number, headerBytes: number): Uint8Array {
    const offset = textOffset(sender, seq);
    return this.#texts[headerBytes * FILLER_TEXT.length + offset] ??= this.#filler.subarray(
      offset,
      offset + this.#sizeBytes - headerBytes,
    );
  }
}

/**
 * The text starts at a different offset in each message, so that mixed-up payloads are detected.
 */
function textOffset(sender: ProcessId, seq: number): number {
  return (sender * 7 + seq) % FILLER_TEXT.length;
}

/** Writes as much of `SENDER:SEQ ` as fits, and returns the end offset. */
function writeHeader(buffer: Uint8Array, sender: ProcessId, seq: number): number {
  let at = writeDecimal(buffer, 0, sender);
  if (at < buffer.length) buffer[at++] = 0x3a;
  at = writeDecimal(buffer, at, seq);
  if (at < buffer.length) buffer[at++] = 0x20;
  return at;
}

function writeDecimal(buffer: Uint8Array, at: number, value: number): number {
  let end = at + 1;
  for (let power = 10; power <= value; power *= 10) end++;
  for (let i = end - 1, rest = value >>> 0; i >= at; i--) {
    const quotient = rest / 10 | 0;
    if (i < buffer.length) buffer[i] = 0x30 + rest - 10 * quotient;
    rest = quotient;
  }
  return Math.min(end, buffer.length);
}
