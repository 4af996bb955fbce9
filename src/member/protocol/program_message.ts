/**
 * The format of a program's message within its group: a kind, two sequence numbers, and the
 * content.
 */

import { BumpAllocator } from "../../base/bump_allocator.ts";

export const MessageKind = {
  /** Text in UTF-8. */
  text: 0,
  /** Any bytes. */
  bytes: 1,
  /** Backpressure: the sender's program is lagging, so the other members must stop multicasting. */
  behind: 2,
  /** The sender's program has caught up. */
  ready: 3,
} as const;

/**
 * The kind of a read's barrier. It isn't part of the group's sequence, so `readKind` rejects it, as
 * members of every release do.
 */
const BARRIER_KIND = 4;

/** The offset of the content. */
export const MESSAGE_HEADER_BYTES = 13;

const SEQ_OFFSET = 1;
const PROGRAM_SEQ_OFFSET = 7;
const UINT32_RANGE = 2 ** 32;

const allocator = new BumpAllocator();

/**
 * Encodes a message.
 *
 * @param seq The message's number among all of the sender's messages, from 1.
 * @param programSeq The message's number among the messages of the sender's program, from 1.
 */
export function encodeProgramMessage(
  kind: number,
  seq: number,
  programSeq: number,
  content: Uint8Array,
): Uint8Array {
  const message = allocator.allocate(MESSAGE_HEADER_BYTES + content.length);
  message[0] = kind;
  writeUint48(message, SEQ_OFFSET, seq);
  writeUint48(message, PROGRAM_SEQ_OFFSET, programSeq);
  message.set(content, MESSAGE_HEADER_BYTES);
  return message;
}

/** Encodes a barrier for the sender's first `readCount` reads. */
export function encodeBarrier(readCount: number): Uint8Array {
  return encodeProgramMessage(BARRIER_KIND, 0, readCount, new Uint8Array(0));
}

/** Returns the number of reads that a barrier covers, or 0 for any other message. */
export function readBarrierCount(message: Uint8Array): number {
  const isBarrier = message.length === MESSAGE_HEADER_BYTES && message[0] === BARRIER_KIND;
  return isBarrier ? readUint48(message, PROGRAM_SEQ_OFFSET) : 0;
}

/** Returns the kind of a message, or -1 if it is malformed. */
export function readKind(message: Uint8Array): number {
  return message.length >= MESSAGE_HEADER_BYTES && message[0]! <= MessageKind.ready
    ? message[0]!
    : -1;
}

export function writeKind(message: Uint8Array, kind: number): void {
  message[0] = kind;
}

/** Returns the message's number among all of its sender's messages. */
export function readSeq(message: Uint8Array): number {
  return readUint48(message, SEQ_OFFSET);
}

/** Returns the message's number among the messages of the sender's program. */
export function readProgramSeq(message: Uint8Array): number {
  return readUint48(message, PROGRAM_SEQ_OFFSET);
}

/** Writes a 48-bit big-endian integer. */
function writeUint48(bytes: Uint8Array, offset: number, value: number): void {
  const high = Math.floor(value / UINT32_RANGE);
  bytes[offset] = high >>> 8;
  bytes[offset + 1] = high;
  bytes[offset + 2] = value >>> 24;
  bytes[offset + 3] = value >>> 16;
  bytes[offset + 4] = value >>> 8;
  bytes[offset + 5] = value;
}

function readUint48(bytes: Uint8Array, offset: number): number {
  const high = bytes[offset]! * 256 + bytes[offset + 1]!;
  const low = (bytes[offset + 2]! << 24 | bytes[offset + 3]! << 16 | bytes[offset + 4]! << 8 |
    bytes[offset + 5]!) >>> 0;
  return high * UINT32_RANGE + low;
}
