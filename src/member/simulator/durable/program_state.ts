/** The messages and the snapshots of a simulated program, whose state is the list of its messages. */

import type { MessageNumber } from "../../history/member_history.ts";
import { CALL_PREFIX } from "../../protocol/call_stamps.ts";

const NUMBER_BYTES = 4;

/** Every Nth message is larger than a datagram, so that a view can end between its fragments. */
export const LARGE_MESSAGE_INTERVAL = 97;
const LARGE_MESSAGE_BYTES = 1500;

export function encodeMessage(message: MessageNumber): Uint8Array {
  const content = new Uint8Array(sizeOf(message)).fill(message);
  new DataView(content.buffer).setUint32(0, message);
  return content;
}

/** Encodes a message as a call of the clients, with its number as the request ID. */
export function encodeCall(message: MessageNumber): Uint8Array {
  const requestId = new TextEncoder().encode(`${message}\0`);
  return Uint8Array.of(...CALL_PREFIX, ...requestId, ...encodeMessage(message));
}

/** Returns 0 unless the content, after the header of a call, is exactly that of a message. */
export function decodeMessage(content: Uint8Array): MessageNumber {
  if (CALL_PREFIX.every((byte, i) => content[i] === byte)) {
    return decodeMessage(content.subarray(content.indexOf(0, CALL_PREFIX.length) + 1));
  }
  if (content.length < NUMBER_BYTES) return 0;
  const message = new DataView(content.buffer, content.byteOffset).getUint32(0);
  const isIntact = content.length === sizeOf(message) &&
    content.every((byte, i) => i < NUMBER_BYTES || byte === message % 256);
  return isIntact ? message : 0;
}

export function encodeState(sequence: readonly MessageNumber[], paddingBytes: number): Uint8Array {
  const file = new Uint8Array(paddingBytes + NUMBER_BYTES * sequence.length).fill(1);
  const view = new DataView(file.buffer, paddingBytes);
  for (const [i, message] of sequence.entries()) view.setUint32(NUMBER_BYTES * i, message);
  return file;
}

export function decodeState(file: Uint8Array, paddingBytes: number): MessageNumber[] {
  const view = new DataView(file.buffer, file.byteOffset + paddingBytes);
  const length = (file.length - paddingBytes) / NUMBER_BYTES;
  return Array.from({ length }, (_, i) => view.getUint32(NUMBER_BYTES * i));
}

function sizeOf(message: MessageNumber): number {
  return message % LARGE_MESSAGE_INTERVAL === 0 ? LARGE_MESSAGE_BYTES : 2 * NUMBER_BYTES;
}
