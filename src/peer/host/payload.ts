/**
 * The payloads of an experiment's messages. Each has the sender, the sequence number and some text,
 * so that it can be verified on delivery and read in a packet dump.
 */

import { Buffer } from "node:buffer";
import type { ProcessId } from "../../base/process.ts";
import { MAX_MESSAGE_BYTES } from "../../multicast/protocol/frame.ts";

const FILLER_TEXT = "the quick brown fox jumps over the lazy dog and the lamp goes on and on; ";

const encoder = new TextEncoder();

/** Creates and verifies the payloads of one run, which all have the same size. */
export class Payloads {
  readonly #sizeBytes: number;
  /** The filler text, repeated so that a payload can start at any offset. */
  readonly #filler: Uint8Array;

  /**
   * @param sizeBytes The exact size of payloads; below about 20 bytes the header is truncated.
   * @throws {RangeError} if the size is negative or above 1 MiB.
   */
  constructor(sizeBytes: number) {
    if (!(sizeBytes >= 0 && sizeBytes <= MAX_MESSAGE_BYTES)) {
      throw new RangeError(`A payload can't have ${sizeBytes} bytes`);
    }
    this.#sizeBytes = sizeBytes;
    this.#filler = encoder.encode(
      FILLER_TEXT.repeat(Math.ceil(sizeBytes / FILLER_TEXT.length) + 2),
    );
  }

  /** Returns the payload of message `seq` of `sender`: `3:17 fox jumps over...`. */
  create(sender: ProcessId, seq: number): Uint8Array {
    const payload = new Uint8Array(this.#sizeBytes);
    const at = writeHeader(payload, sender, seq);
    const offset = textOffset(sender, seq);
    payload.set(this.#filler.subarray(offset, offset + payload.length - at), at);
    return payload;
  }

  /** Returns whether this is exactly the payload of message `seq` of `sender`. */
  verify(sender: ProcessId, seq: number, payload: Uint8Array): boolean {
    if (payload.length !== this.#sizeBytes) return false;
    const at = writeHeader(this.#headerBuffer.subarray(0, payload.length), sender, seq);
    for (let i = 0; i < at; i++) {
      if (payload[i] !== this.#headerBuffer[i]) return false;
    }
    const offset = textOffset(sender, seq);
    const text = this.#filler.subarray(offset, offset + payload.length - at);
    // A byte loop would take ten times as long.
    return Buffer.compare(payload.subarray(at), text) === 0;
  }

  readonly #headerBuffer = new Uint8Array(32);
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
  let power = 1;
  while (power * 10 <= value) power *= 10;
  for (; power >= 1 && at < buffer.length; power /= 10) {
    buffer[at++] = 0x30 + Math.floor(value / power) % 10;
  }
  return at;
}
