/**
 * The frames of a request connection, as the coordinator reads and writes them.
 *
 * `msend` and `ok` are read and written by hand, since they are nearly all that it handles: the library
 * would make several objects of each. Whatever is unusual in any way is left to the library, and so
 * are all complaints.
 *
 * @module
 */

import { encodeFrame, HEADER_BYTES } from "../../core/wire/framing.ts";
import { MsgpackReader } from "../../core/wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../core/wire/msgpack_writer.ts";
import {
  isMemberId,
  MAX_REQUEST,
  MAX_TEXT_BYTES,
  type MsendRequest,
  type Reply,
} from "../protocol/messages.ts";

const encoder = new TextEncoder();
const TYPE = encoder.encode("type");
const MSEND = encoder.encode("msend");
const REQUEST = encoder.encode("request");
const ID = encoder.encode("id");
const SESSION = encoder.encode("session");
const PAYLOAD = encoder.encode("payload");
const TOKEN = encoder.encode("token");
const SEQ = encoder.encode("seq");
const STORE = encoder.encode("store");
const OK = encoder.encode("ok");

/** Reads the usual `msend`. */
export class MsendReader {
  readonly #in = new MsgpackReader();
  /** The latest ID that was found valid. */
  #id: string | null = null;
  #token: string | null = null;

  /** Reads the message from `begin` to `end`; null if it is anything but a plain and valid `msend`. Its
   * payload is a view into `bytes`. */
  read(bytes: Uint8Array, begin: number, end: number): MsendRequest | null {
    const reader = this.#in.begin(bytes, begin, end);
    let isMsend = false;
    let request: string | null = null;
    let id: string | null = null;
    let session: string | null | undefined;
    let token: string | null | undefined;
    let payload: Uint8Array | null = null;
    for (let fields = reader.map(); fields > 0; fields--) {
      if (reader.skip(TYPE)) isMsend = reader.skip(MSEND);
      else if (reader.skip(REQUEST)) request = reader.ascii();
      else if (reader.skip(ID)) id = reader.ascii(this.#id);
      else if (reader.skip(PAYLOAD)) payload = reader.binary();
      else if (reader.skip(SESSION)) session = reader.ascii();
      else if (reader.skip(TOKEN)) token = this.#token = reader.ascii(this.#token);
      else return null;
    }
    if (!isMsend || !reader.isDone || payload === null || payload.length > MAX_TEXT_BYTES) {
      return null;
    }
    if (!isRequestId(request) || id === null || id !== this.#id && !isMemberId(id)) return null;
    this.#id = id;
    if (token !== undefined && !isRequestId(token)) return null;
    if (session === undefined) return { type: "msend", request, id, payload, token };
    return isRequestId(session) ? { type: "msend", request, id, session, payload, token } : null;
  }
}

function isRequestId(text: string | null): text is string {
  return text !== null && text.length >= 1 && text.length <= MAX_REQUEST;
}

/** More than an answer takes, with the longest history. */
const REPLY_BYTES = 16 * 1024;

/** Gathers answers that go out together. */
export class ReplyFrames {
  readonly #out = new MsgpackWriter(64 * 1024 + REPLY_BYTES);
  #store = "";
  #storeBytes: Uint8Array = new Uint8Array();

  /** Whether they must be taken before another one is added. */
  get isFull(): boolean {
    return this.#out.length + REPLY_BYTES > this.#out.buffer.length;
  }

  /** Adds the frame of an answer. */
  add(reply: Reply): void {
    const out = this.#out;
    if (reply.type !== "ok" || reply.history !== undefined) return out.raw(encodeFrame(reply));
    if (reply.store !== this.#store) this.#storeBytes = encoder.encode(this.#store = reply.store);
    const begin = out.length;
    out.length += HEADER_BYTES;
    out.map(4);
    out.string(TYPE);
    out.string(OK);
    out.string(REQUEST);
    out.text(reply.request);
    out.string(SEQ);
    out.number(reply.seq);
    out.string(STORE);
    out.string(this.#storeBytes);
    out.view.setUint32(begin, out.length - begin - HEADER_BYTES);
  }

  /** Returns the frames in memory of their own, and begins anew. */
  take(): Uint8Array {
    const frames = this.#out.buffer.slice(0, this.#out.length);
    this.#out.length = 0;
    return frames;
  }
}
