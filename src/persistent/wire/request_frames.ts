/**
 * The coordinator's fast path for the frames of a request connection.
 *
 * Nearly all of these frames are `msend` and `ok`, so those two bypass the msgpack library, which
 * would allocate several objects per frame. Any unusual frame falls back to the library, which also
 * reports all errors.
 */

import { encodeFrame, HEADER_BYTES } from "../../codec/framing.ts";
import { MsgpackReader } from "../../codec/msgpack_reader.ts";
import { MsgpackWriter } from "../../codec/msgpack_writer.ts";
import {
  isMemberId,
  MAX_PAYLOAD_BYTES,
  MAX_REQUEST_ID_LENGTH,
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
const ANSWERED = encoder.encode("answered");
const OK = encoder.encode("ok");

export class MsendReader {
  readonly #reader = new MsgpackReader();
  /** The last ID that passed validation. */
  #lastValidId: string | null = null;
  #lastToken: string | null = null;

  /**
   * Decodes the bytes from `start` to `end`. Returns null unless they are a valid `msend` that has
   * only the most common fields. The payload is a view into `bytes`.
   */
  read(bytes: Uint8Array, start: number, end: number): MsendRequest | null {
    const reader = this.#reader.reset(bytes, start, end);
    let isMsend = false;
    let request: string | null = null;
    let id: string | null = null;
    let session: string | null | undefined;
    let token: string | null | undefined;
    let payload: Uint8Array | null = null;
    for (let fieldCount = reader.map(); fieldCount > 0; fieldCount--) {
      if (reader.matchString(TYPE)) isMsend = reader.matchString(MSEND);
      else if (reader.matchString(REQUEST)) request = reader.ascii();
      else if (reader.matchString(ID)) id = reader.ascii(this.#lastValidId);
      else if (reader.matchString(PAYLOAD)) payload = reader.binary();
      else if (reader.matchString(SESSION)) session = reader.ascii();
      else if (reader.matchString(TOKEN)) token = this.#lastToken = reader.ascii(this.#lastToken);
      else return null;
    }
    if (!isMsend || !reader.isDone || payload === null || payload.length > MAX_PAYLOAD_BYTES) {
      return null;
    }
    if (!isRequestId(request) || id === null || id !== this.#lastValidId && !isMemberId(id)) {
      return null;
    }
    this.#lastValidId = id;
    if (token !== undefined && !isRequestId(token)) return null;
    if (session === undefined) return { type: "msend", request, id, payload, token };
    return isRequestId(session) ? { type: "msend", request, id, session, payload, token } : null;
  }
}

function isRequestId(text: string | null): text is string {
  return text !== null && text.length >= 1 && text.length <= MAX_REQUEST_ID_LENGTH;
}

/** An upper bound on the size of a reply, including the longest history. */
const MAX_REPLY_BYTES = 16 * 1024;

/** Buffers replies that are sent together. */
export class ReplyFrames {
  readonly #out = new MsgpackWriter(64 * 1024 + MAX_REPLY_BYTES);
  #storeId = "";
  #storeIdBytes: Uint8Array = new Uint8Array();

  /** Whether `take` must be called before another reply is added. */
  get isFull(): boolean {
    return this.#out.length + MAX_REPLY_BYTES > this.#out.buffer.length;
  }

  add(reply: Reply): void {
    const out = this.#out;
    if (reply.type !== "ok" || reply.history !== undefined) return out.raw(encodeFrame(reply));
    if (reply.store !== this.#storeId) {
      this.#storeIdBytes = encoder.encode(this.#storeId = reply.store);
    }
    const start = out.length;
    out.length += HEADER_BYTES;
    out.map(reply.answered === undefined ? 4 : 5);
    out.string(TYPE);
    out.string(OK);
    out.string(REQUEST);
    out.text(reply.request);
    out.string(SEQ);
    out.number(reply.seq);
    out.string(STORE);
    out.string(this.#storeIdBytes);
    if (reply.answered !== undefined) {
      out.string(ANSWERED);
      out.number(reply.answered);
    }
    out.view.setUint32(start, out.length - start - HEADER_BYTES);
  }

  /** Returns a copy of the buffered frames, and clears the buffer. */
  take(): Uint8Array {
    const frames = this.#out.buffer.slice(0, this.#out.length);
    this.#out.length = 0;
    return frames;
  }
}
