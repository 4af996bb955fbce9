/**
 * How a message carries a request ID; see "Calls of the clients" in
 * docs/reference/member-channel.md.
 */

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Message } from "./api.ts";

const MAX_MESSAGE_BYTES = 1_000_000;

const CALL_PREFIX = "\0mpcomm-call:";
const CALL_HEADER = new RegExp(`^${CALL_PREFIX}[ -~]{0,255}\0`);
export const REQUEST_ID = /^[ -~]{1,255}$/;

const decoder = new TextDecoder();

/** A request ID, and the digest of the request that it was used for. */
export interface RequestKey {
  readonly id: string;
  readonly digest: string;
}

/**
 * Returns the line that multicasts a message. It gets an envelope if it has an ID, or if it would
 * be mistaken for one that has an envelope.
 */
export function encodeMulticast(message: string | Uint8Array, id: string): string {
  const isText = typeof message === "string";
  if (!isText && !(message instanceof Uint8Array)) {
    throw new TypeError("A message must be a string or a Uint8Array");
  }
  const start = isText ? message : String.fromCharCode(...message.subarray(0, CALL_PREFIX.length));
  const header = id !== "" || start.startsWith(CALL_PREFIX) ? `${CALL_PREFIX}${id}\0` : "";
  const length = header.length + (isText ? Buffer.byteLength(message) : message.length);
  if (length > MAX_MESSAGE_BYTES) {
    throw new RangeError(`A message must not exceed ${MAX_MESSAGE_BYTES} bytes, got ${length}`);
  }
  const multicast = isText
    ? header + message
    : { base64: Buffer.concat([Buffer.from(header), message]).toString("base64") };
  return JSON.stringify({ multicast });
}

/** Returns the message without its envelope, and its request ID if it has one. */
export function openEnvelope(
  message: Message,
): { readonly message: Message; readonly key: RequestKey | null } {
  // The header is ASCII, so it has the same length in the text and in the bytes.
  const header = CALL_HEADER.exec(message.text);
  if (header === null) return { message, key: null };
  const text = message.text.slice(header[0].length);
  const bytes = message.bytes.slice(header[0].length);
  // A substring would keep the whole message in memory for as long as the ID is remembered.
  const id = decoder.decode(message.bytes.subarray(CALL_PREFIX.length, header[0].length - 1));
  const key = id === "" ? null : { id, digest: digestOf(bytes) };
  return { message: { ...message, text, bytes }, key };
}

export function digestOf(request: string | Uint8Array): string {
  return createHash("sha256").update(request).digest("hex").slice(0, 16);
}
