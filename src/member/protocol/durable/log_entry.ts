/**
 * The format of a program's message in a durable group, both on the wire and in the log. An entry
 * names its sender, so it can be delivered without knowing its view.
 *
 * ```text
 * kind (1)  sender ID (4)  incarnation (4)  seq (6)  name length (1)  name in UTF-8  content
 * ```
 */

import type { Member } from "../../../multicast/protocol/views/view.ts";
import { MessageKind } from "../program_message.ts";

const ID_OFFSET = 1;
const INCARNATION_OFFSET = 5;
const SEQ_OFFSET = 9;
const NAME_LENGTH_OFFSET = 15;
const NAME_OFFSET = 16;

/** Returns the header that all of a sender's entries start from. */
export function encodeHeader({ id, incarnation, name }: Member): Uint8Array {
  const nameBytes = new TextEncoder().encode(name);
  const header = new Uint8Array(NAME_OFFSET + nameBytes.length);
  writeInteger(header, ID_OFFSET, INCARNATION_OFFSET, id);
  writeInteger(header, INCARNATION_OFFSET, SEQ_OFFSET, incarnation);
  header[NAME_LENGTH_OFFSET] = nameBytes.length;
  header.set(nameBytes, NAME_OFFSET);
  return header;
}

/** Fills `entry`, which has the size of the header and the content together. */
export function writeEntry(
  entry: Uint8Array,
  header: Uint8Array,
  seq: number,
  isText: boolean,
  content: Uint8Array,
): void {
  entry.set(header);
  entry[0] = isText ? MessageKind.text : MessageKind.bytes;
  writeInteger(entry, SEQ_OFFSET, NAME_LENGTH_OFFSET, seq);
  entry.set(content, header.length);
}

export function isValidEntry(entry: Uint8Array): boolean {
  return entry.length > NAME_OFFSET && entry[0]! <= MessageKind.bytes &&
    entry[NAME_LENGTH_OFFSET]! > 0 && contentOffset(entry) <= entry.length;
}

export function isTextEntry(entry: Uint8Array): boolean {
  return entry[0] === MessageKind.text;
}

export function readSenderId(entry: Uint8Array): number {
  return readInteger(entry, ID_OFFSET, INCARNATION_OFFSET);
}

export function readIncarnation(entry: Uint8Array): number {
  return readInteger(entry, INCARNATION_OFFSET, SEQ_OFFSET);
}

/** Returns the message's number among the messages of the sender's program. */
export function readSeq(entry: Uint8Array): number {
  return readInteger(entry, SEQ_OFFSET, NAME_LENGTH_OFFSET);
}

export function readSenderName(entry: Uint8Array): string {
  return new TextDecoder().decode(entry.subarray(NAME_OFFSET, contentOffset(entry)));
}

export function readContent(entry: Uint8Array): Uint8Array {
  return entry.subarray(contentOffset(entry));
}

function contentOffset(entry: Uint8Array): number {
  return NAME_OFFSET + entry[NAME_LENGTH_OFFSET]!;
}

/** Writes a big-endian integer to the bytes from `start` to `end`. */
function writeInteger(bytes: Uint8Array, start: number, end: number, value: number): void {
  for (let i = end - 1, rest = value; i >= start; i--, rest = Math.floor(rest / 256)) {
    bytes[i] = rest % 256;
  }
}

function readInteger(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let i = start; i < end; i++) value = value * 256 + bytes[i]!;
  return value;
}
