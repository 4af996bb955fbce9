/**
 * The payloads of an experiment's messages. Each has the sender, the sequence number and some text,
 * so that it can be verified on delivery and read in a packet dump.
 */

import { Buffer } from "node:buffer";
import type { ProcessId } from "../../base/process.ts";
import { MAX_MESSAGE_BYTES } from "../../multicast/protocol/frame.ts";

const TEXT = "the quick brown fox jumps over the lazy dog and the lamp goes on and on; ";

const encoder = new TextEncoder();

/** Creates and verifies the payloads of one run, which all have the same size. */
export class Payloads {
  readonly #sizeBytes: number;
  /** The filler text, repeated so that a payload can start at any offset. */
  readonly #text: Uint8Array;

  /**
   * @param sizeBytes The exact size of payloads; below about 20 bytes the header is truncated.
   * @throws {RangeError} if the size is negative or above 1 MiB.
   */
  constructor(sizeBytes: number) {
    if (!(sizeBytes >= 0 && sizeBytes <= MAX_MESSAGE_BYTES)) {
      throw new RangeError(`A payload can't have ${sizeBytes} bytes`);
    }
    this.#sizeBytes = sizeBytes;
    this.#text = encoder.encode(TEXT.repeat(Math.ceil(sizeBytes / TEXT.length) + 2));
  }

  /** Returns the payload of message `seq` of `sender`: `3:17 fox jumps over...`. */
  make(sender: ProcessId, seq: number): Uint8Array {
    const payload = new Uint8Array(this.#sizeBytes);
    const at = writeHead(payload, sender, seq);
    const offset = textOffset(sender, seq);
    payload.set(this.#text.subarray(offset, offset + payload.length - at), at);
    return payload;
  }

  /** Returns whether this is exactly the payload of message `seq` of `sender`. */
  check(sender: ProcessId, seq: number, payload: Uint8Array): boolean {
    if (payload.length !== this.#sizeBytes) return false;
    const at = writeHead(this.#head.subarray(0, payload.length), sender, seq);
    for (let i = 0; i < at; i++) {
      if (payload[i] !== this.#head[i]) return false;
    }
    const offset = textOffset(sender, seq);
    const text = this.#text.subarray(offset, offset + payload.length - at);
    // A byte loop would take ten times as long.
    return Buffer.compare(payload.subarray(at), text) === 0;
  }

  readonly #head = new Uint8Array(32);
}

/**
 * The text starts at a different offset in each message, so that mixed-up payloads are detected.
 */
function textOffset(sender: ProcessId, seq: number): number {
  return (sender * 7 + seq) % TEXT.length;
}

/** Writes as much of `SENDER:SEQ ` as fits, and returns the end offset. */
function writeHead(into: Uint8Array, sender: ProcessId, seq: number): number {
  let at = writeDecimal(into, 0, sender);
  if (at < into.length) into[at++] = 0x3a;
  at = writeDecimal(into, at, seq);
  if (at < into.length) into[at++] = 0x20;
  return at;
}

function writeDecimal(into: Uint8Array, at: number, value: number): number {
  let power = 1;
  while (power * 10 <= value) power *= 10;
  for (; power >= 1 && at < into.length; power /= 10) {
    into[at++] = 0x30 + Math.floor(value / power) % 10;
  }
  return at;
}
