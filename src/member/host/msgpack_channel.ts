/**
 * The length-prefixed msgpack encoding of a program's channel, for binary messages and for rates at
 * which JSON is too expensive.
 */

import { Buffer, isUtf8 } from "node:buffer";
import { FrameReader, HEADER_BYTES, splitFrames, writeFrameLength } from "../../codec/framing.ts";
import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { MsgpackWriter } from "../../codec/msgpack_writer.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import {
  type Channel,
  type ChannelEvent,
  MAX_REQUEST_BYTES,
  type RequestHandler,
  VALID_REQUESTS,
} from "./channel.ts";

/**
 * The maximum nesting depth of a state, similar to the limits of JSON parsers in other languages.
 */
const MAX_DEPTH = 1000;

const INITIAL_OUTPUT_BYTES = 4096;
/** An output buffer above this size is released once it is empty. */
const MAX_IDLE_OUTPUT_BYTES = 2 ** 20;

/** Room for all of a `deliver` frame but its sender and its content. */
const DELIVER_OVERHEAD_BYTES = 128;

/** `MsgpackWriter` writes no longer strings. */
const MAX_DIRECT_TEXT_BYTES = 0xffff;

const REPLACEMENT_CHARACTER = "\ufffd";

const ENCODED_TRUE = Uint8Array.of(0xc3);

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export class MsgpackChannel implements Channel {
  readonly #handler: RequestHandler;
  /** Null after a framing error, because the start of the next request is then unknown. */
  #reader: FrameReader | null = new FrameReader(MAX_REQUEST_BYTES);
  #output = new MsgpackWriter(INITIAL_OUTPUT_BYTES);

  constructor(handler: RequestHandler) {
    this.#handler = handler;
  }

  get bufferedBytes(): number {
    return this.#output.length;
  }

  takeOutput(): Uint8Array {
    const { buffer, length } = this.#output;
    const bytes = buffer.slice(0, length);
    this.#output.length = 0;
    if (buffer.length > MAX_IDLE_OUTPUT_BYTES) {
      this.#output = new MsgpackWriter(INITIAL_OUTPUT_BYTES);
    }
    return bytes;
  }

  receive(bytes: Uint8Array): void {
    this.#reader?.push(bytes);
    for (let frames = this.#readFrames(); frames !== undefined; frames = this.#readFrames()) {
      for (const frame of splitFrames(frames)) this.#handleFrame(frame);
    }
  }

  end(): void {
    if (this.#reader?.pendingBytes) this.#handler.rejectRequest("the last request was truncated");
  }

  deliver(
    sender: string,
    seq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
    position?: number,
  ): void {
    // The library would need an object and a buffer for each delivery, which is much slower.
    const isVerbatim = !isText || (content.length <= MAX_DIRECT_TEXT_BYTES && isUtf8(content));
    const body = isVerbatim ? content : encodeValue(decoder.decode(content));
    const output = this.#reserve(DELIVER_OVERHEAD_BYTES + 3 * sender.length + body.length);
    const start = output.length;
    output.length += HEADER_BYTES;
    output.map(4 + Number(isSelf) + Number(position !== undefined));
    output.text("event");
    output.text("deliver");
    output.text("sender");
    output.text(sender);
    output.text("seq");
    output.number(seq);
    if (isSelf) {
      output.text("self");
      output.raw(ENCODED_TRUE);
    }
    output.text(isText ? "text" : "bytes");
    if (!isVerbatim) output.raw(body);
    else if (isText) output.string(body);
    else output.binary(body);
    if (position !== undefined) {
      output.text("position");
      output.uint(position);
    }
    writeFrameLength(output.buffer, output.length - start - HEADER_BYTES, start);
  }

  restore(snapshot: Snapshot | null, ownCount: number, position?: number): void {
    const value = snapshot === null
      ? null
      : snapshot.isJson
      ? JSON.parse(decoder.decode(snapshot.content))
      : snapshot.content;
    const event = { event: "restore", snapshot: value, own: ownCount };
    this.#write(withPosition(event, position));
  }

  writeEvent(event: ChannelEvent): void {
    const { from, to, position, count } = event;
    if (typeof from === "number" && typeof to === "number") {
      this.#write({ ...event, from: toInteger(from), to: toInteger(to) });
    } else if (count !== undefined) this.#write({ ...event, count: toInteger(count) });
    else this.#write(withPosition(event, position));
  }

  #write(value: object): void {
    const body = encodeValue(value, MAX_DEPTH);
    const output = this.#reserve(HEADER_BYTES + body.length);
    writeFrameLength(output.buffer, body.length, output.length);
    output.length += HEADER_BYTES;
    output.raw(body);
  }

  /** Returns the output buffer, with room for this many further bytes. */
  #reserve(bytes: number): MsgpackWriter {
    const { buffer, length } = this.#output;
    if (length + bytes > buffer.length) {
      this.#output = new MsgpackWriter(Math.max(length + bytes, 2 * buffer.length));
      this.#output.raw(buffer.subarray(0, length));
    }
    return this.#output;
  }

  #readFrames(): Uint8Array | undefined {
    try {
      return this.#reader?.readAll();
    } catch (error) {
      this.#reader = null;
      this.#handler.rejectRequest(
        `${(error as Error).message}: length-prefixed msgpack is expected`,
      );
      this.#handler.leave();
      return undefined;
    }
  }

  #handleSnapshot(snapshot: unknown, digest: unknown): void {
    let json: string;
    try {
      json = JSON.stringify(snapshot, rejectNonJson);
    } catch (error) {
      return this.#handler.rejectRequest((error as Error).message, "snapshot");
    }
    this.#handler.snapshot({ isJson: true, content: encoder.encode(json) }, digest);
  }

  #handleFrame(frame: Uint8Array): void {
    let value: unknown;
    try {
      value = decodeValue(frame, MAX_DEPTH);
    } catch (error) {
      return this.#handler.rejectRequest((error as Error).message);
    }
    const { multicast, read, snapshot, "snapshot-written": isWritten, digest, applied, leave } =
      Object(value);
    if (typeof multicast === "string") this.#multicastText(multicast, frame);
    else if (multicast instanceof Uint8Array) this.#handler.multicast(false, multicast);
    else if (snapshot instanceof Uint8Array) {
      this.#handler.snapshot({ isJson: false, content: snapshot }, digest);
    } else if (snapshot !== undefined) this.#handleSnapshot(snapshot, digest);
    else if (isWritten === true) this.#handler.snapshot(null, digest);
    else if (applied !== undefined) this.#handler.applied(applied);
    else if (leave === true) this.#handler.leave();
    else if (read === true && multicast === undefined) this.#handler.read();
    else {
      const intent = multicast === undefined ? undefined : "message";
      this.#handler.rejectRequest(
        `one of these is expected: ${VALID_REQUESTS}; TEXT may be a binary`,
        intent,
      );
    }
  }

  #multicastText(text: string, frame: Uint8Array): void {
    const content = encoder.encode(text);
    // The msgpack library silently replaces invalid UTF-8, so compare with the raw frame.
    const isText = !text.includes(REPLACEMENT_CHARACTER) ||
      Buffer.from(frame).includes(Buffer.from(content));
    if (isText) this.#handler.multicast(true, content);
    else this.#handler.rejectRequest("this text isn't UTF-8; send bytes as a binary", "message");
  }
}

/** A replacer that throws on values that `JSON.stringify` would silently alter. */
function rejectNonJson(_key: string, value: unknown): unknown {
  if (value instanceof Uint8Array || (typeof value === "number" && !Number.isFinite(value))) {
    throw new TypeError("a snapshot must be a single binary, or a value that JSON can represent");
  }
  return value;
}

function withPosition(event: object, position: number | undefined): object {
  if (position === undefined) return event;
  return { ...event, position: toInteger(position) };
}

/** The encoder would write a number above 32 bits as a float, which typed languages refuse. */
function toInteger(position: number): number | bigint {
  return position > 0xffff_ffff ? BigInt(position) : position;
}
