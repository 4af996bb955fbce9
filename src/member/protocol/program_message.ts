/**
 * The format of a program's message within its group: a kind, two sequence numbers, and the
 * content.
 */

export const MessageKind = {
  /** Text in UTF-8. */
  text: 0,
  /** Any bytes. */
  bytes: 1,
  /** Backpressure: the sender's program is behind with reading, and all others wait. */
  behind: 2,
  /** The sender's program has caught up. */
  ready: 3,
} as const;

/** The offset of the content. */
export const MESSAGE_HEADER_BYTES = 13;

const SEQ_AT = 1;
const OWN_AT = 7;
const HIGH = 2 ** 32;

/**
 * Encodes a message.
 *
 * @param seq Its number among all of its sender's messages, from 1.
 * @param own Its number among the messages of the sender's program, from 1.
 */
export function writeMessage(
  kind: number,
  seq: number,
  own: number,
  content: Uint8Array,
): Uint8Array {
  const message = new Uint8Array(MESSAGE_HEADER_BYTES + content.length);
  message[0] = kind;
  writeNumber(message, SEQ_AT, seq);
  writeNumber(message, OWN_AT, own);
  message.set(content, MESSAGE_HEADER_BYTES);
  return message;
}

/** Returns the kind of a message, or -1 if it is malformed. */
export function readKind(message: Uint8Array): number {
  return message.length >= MESSAGE_HEADER_BYTES && message[0]! <= MessageKind.ready
    ? message[0]!
    : -1;
}

/** Returns the message's number among all of its sender's messages. */
export function readSeq(message: Uint8Array): number {
  return readNumber(message, SEQ_AT);
}

/** Returns the message's number among the messages of the sender's program. */
export function readProgramSeq(message: Uint8Array): number {
  return readNumber(message, OWN_AT);
}

/** Numbers have six bytes, big-endian. */
function writeNumber(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / HIGH);
  bytes[at] = high >>> 8;
  bytes[at + 1] = high;
  bytes[at + 2] = value >>> 24;
  bytes[at + 3] = value >>> 16;
  bytes[at + 4] = value >>> 8;
  bytes[at + 5] = value;
}

function readNumber(bytes: Uint8Array, at: number): number {
  const high = bytes[at]! * 256 + bytes[at + 1]!;
  const low =
    (bytes[at + 2]! << 24 | bytes[at + 3]! << 16 | bytes[at + 4]! << 8 | bytes[at + 5]!) >>> 0;
  return high * HIGH + low;
}
