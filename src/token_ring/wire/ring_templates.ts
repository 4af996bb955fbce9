/**
 * A fast path for encoding and decoding the ring's token, which is sent on every hop.
 *
 * A token differs from the previous one in three numbers. Its view hardly ever changes, and its
 * waiting list stays the same both in an idle ring and under steady contention. So the other bytes
 * are kept as a template, to be copied when writing and compared when reading. Any other datagram
 * goes through the msgpack library and full validation, and only validated datagrams become
 * templates.
 */

import type { ProcessId } from "../../base/process.ts";
import { MsgpackReader } from "../../codec/msgpack_reader.ts";
import {
  MAX_EPOCH,
  type RingMessage,
  type RingView,
  type Token,
  type TokenMessage,
} from "../protocol/messages.ts";

/** A decoded datagram and its sender. */
export interface RingDatagram {
  readonly from: ProcessId;
  readonly message: RingMessage;
}

/** The number of fields that vary between tokens: epoch, sequence and fence. */
const VARYING_FIELD_COUNT = 3;

/** The library writes larger numbers as floats. */
const MAX_UINT32 = 0xffff_ffff;
const UINT32_BYTES = 5;

const FLOAT_BYTES = new Uint8Array(8);
const FLOAT_VIEW = new DataView(FLOAT_BYTES.buffer);

/**
 * The number of elements before the receiver's incarnation in a token: format version, kind, ring
 * and sender.
 */
const HEADER_ELEMENTS = 4;

/** The constant bytes around a token's numbers. */
interface TokenTemplate {
  readonly from: ProcessId;
  readonly to: number;
  readonly view: RingView;
  readonly waiting: readonly ProcessId[];
  /** The bytes up to and including the receiver's incarnation. */
  readonly head: Uint8Array;
  /** The bytes from the `waiting` list to the end. */
  readonly tail: Uint8Array;
}

/** Templates of the tokens that a node sends and receives. */
export class RingTemplates {
  readonly #encodeFully: (message: TokenMessage) => Uint8Array;
  readonly #reader = new MsgpackReader();
  #writeTemplate: TokenTemplate | null = null;
  #readTemplate: TokenTemplate | null = null;

  /** @param encodeFully Encodes a whole datagram when no template applies. */
  constructor(encodeFully: (message: TokenMessage) => Uint8Array) {
    this.#encodeFully = encodeFully;
  }

  /** Writes a token to `target` at `offset`, and returns the offset after the token. */
  writeToken(message: TokenMessage, self: ProcessId, target: Uint8Array, offset: number): number {
    const { toIncarnation, token } = message;
    const { epoch, sequence, fence, view, waiting } = token;
    const template = this.#writeTemplate;
    if (
      template === null || template.view !== view || template.to !== toIncarnation ||
      !isSameList(template.waiting, waiting)
    ) {
      const bytes = this.#encodeFully(message);
      this.#writeTemplate = createTokenTemplate(bytes, self, message);
      target.set(bytes, offset);
      return offset + bytes.length;
    }
    const { head, tail } = template;
    target.set(head, offset);
    offset = writeNumber(target, offset + head.length, epoch);
    offset = writeNumber(target, offset, sequence);
    offset = writeNumber(target, offset, fence);
    target.set(tail, offset);
    return offset + tail.length;
  }

  /** Keeps a validated datagram as the template for reading. */
  rememberTemplate(bytes: Uint8Array, { from, message }: RingDatagram): void {
    if (message.type === "token") this.#readTemplate = createTokenTemplate(bytes, from, message);
  }

  /** Reads a token that differs from the template only in its numbers, or returns null. */
  read(bytes: Uint8Array): RingDatagram | null {
    const template = this.#readTemplate;
    if (template === null || !matchesAt(bytes, template.head, 0)) return null;
    const { head, tail, from, to: toIncarnation, view, waiting } = template;
    const end = bytes.length - tail.length;
    if (end < head.length || !matchesAt(bytes, tail, end)) return null;
    const reader = this.#reader.reset(bytes, head.length, end);
    const epoch = reader.count();
    const sequence = reader.count();
    const fence = reader.count();
    if (!reader.isDone || epoch < 1 || epoch > MAX_EPOCH) return null;
    const token: Token = { epoch, sequence, fence, view, waiting };
    return { from, message: { type: "token", toIncarnation, token } };
  }
}

function createTokenTemplate(
  bytes: Uint8Array,
  from: ProcessId,
  { toIncarnation, token }: TokenMessage,
): TokenTemplate | null {
  const reader = new MsgpackReader().reset(bytes, 1, bytes.length);
  for (let i = 0; i <= HEADER_ELEMENTS; i++) reader.count();
  const head = bytes.slice(0, reader.position);
  for (let i = 0; i < VARYING_FIELD_COUNT; i++) reader.count();
  if (!reader.isOk) return null;
  const { view, waiting } = token;
  return { from, to: toIncarnation, view, waiting, head, tail: bytes.slice(reader.position) };
}

function isSameList(a: readonly ProcessId[], b: readonly ProcessId[]): boolean {
  return a.length === b.length && a.every((node, i) => node === b[i]);
}

function matchesAt(bytes: Uint8Array, part: Uint8Array, offset: number): boolean {
  if (offset < 0 || offset + part.length > bytes.length) return false;
  for (let i = 0; i < part.length; i++) if (bytes[offset + i] !== part[i]) return false;
  return true;
}

function encodedLength(value: number): number {
  return value < 0x80 ? 1 : value <= 0xff ? 2 : value <= 0xffff ? 3 : UINT32_BYTES;
}

/** Writes an unsigned integer in msgpack format, and returns the offset after it. */
function writeNumber(bytes: Uint8Array, offset: number, value: number): number {
  if (value > MAX_UINT32) {
    bytes[offset] = 0xcb;
    FLOAT_VIEW.setFloat64(0, value);
    bytes.set(FLOAT_BYTES, offset + 1);
    return offset + 1 + FLOAT_BYTES.length;
  }
  const length = encodedLength(value);
  if (length === 1) {
    bytes[offset] = value;
    return offset + 1;
  }
  bytes[offset] = length === 2 ? 0xcc : length === 3 ? 0xcd : 0xce;
  for (let i = length - 1, rest = value; i > 0; i--, rest >>>= 8) bytes[offset + i] = rest;
  return offset + length;
}
