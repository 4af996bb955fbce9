/** The JSON Lines encoding of a program's channel. */

import { Buffer, isUtf8 } from "node:buffer";
import { LineBuffer, printableAscii } from "../../os/line_buffer.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import {
  type Channel,
  type ChannelEvent,
  MAX_REQUEST_BYTES,
  type RequestHandler,
  VALID_REQUESTS,
} from "./channel.ts";

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const encoder = new TextEncoder();
/** A leading byte order mark is part of the text, so keep it. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** The prefixes of a multicast request as most JSON libraries write it, for the fast path. */
const MULTICAST_PREFIXES = ['{"multicast":"', '{"multicast": "'].map((text) => Buffer.from(text));
const MULTICAST_SUFFIX = Buffer.from('"}');

/** A read as the clients write it, for the fast path. */
const READ_REQUEST = Buffer.from('{"read":true}');

/** Patterns for the start of a snapshot request and of a multicast request. */
const SNAPSHOT_PATTERN = /^\{\s*"snapshot"\s*:/;
const MULTICAST_PATTERN = /^\{\s*"multicast"\s*:/;
const INTENT_PREFIX_BYTES = 100;

/** The bytes that need no escaping in JSON. */
const UNESCAPED_BYTES = printableAscii('"', "\\");

export class JsonChannel implements Channel {
  readonly #handler: RequestHandler;
  readonly #output = new LineBuffer();
  /** The chunks of the current, incomplete line. */
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #lineNumber = 0;
  /** The cached prefix of a `deliver` line, by sender. */
  readonly #deliverPrefixes = new Map<string, string>();

  constructor(handler: RequestHandler) {
    this.#handler = handler;
  }

  get bufferedBytes(): number {
    return this.#output.length;
  }

  takeOutput(): Uint8Array {
    return this.#output.take();
  }

  receive(bytes: Uint8Array): void {
    let start = 0;
    for (;;) {
      const end = bytes.indexOf(LINE_FEED, start);
      const chunk = bytes.subarray(start, end === -1 ? bytes.length : end);
      const isTooLong = this.#chunkBytes + chunk.length > MAX_REQUEST_BYTES;
      if (end === -1) {
        if (!isTooLong && chunk.length > 0) this.#chunks.push(chunk);
        this.#chunkBytes += chunk.length;
        return;
      }
      this.#lineNumber++;
      if (isTooLong) {
        const prefix = decoder.decode((this.#chunks[0] ?? chunk).subarray(0, INTENT_PREFIX_BYTES));
        this.#reject(`a line has at most ${MAX_REQUEST_BYTES} bytes`, guessIntent(prefix));
      } else {
        this.#handleLine(
          this.#chunks.length === 0 ? chunk : Buffer.concat([...this.#chunks, chunk]),
        );
      }
      this.#chunks = [];
      this.#chunkBytes = 0;
      start = end + 1;
    }
  }

  /** Handles a final line without a line feed. */
  end(): void {
    if (this.#chunkBytes > 0) this.receive(Uint8Array.of(LINE_FEED));
  }

  deliver(
    sender: string,
    seq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
    position?: number,
  ): void {
    const output = this.#output;
    let prefix = this.#deliverPrefixes.get(sender);
    if (prefix === undefined) {
      prefix = `{"event":"deliver","sender":${JSON.stringify(sender)},"seq":`;
      this.#deliverPrefixes.set(sender, prefix);
    }
    output.text(prefix);
    output.number(seq);
    if (isSelf) output.text(',"self":true');
    if (position !== undefined) {
      output.text(',"position":');
      output.number(position);
    }
    if (!isText) {
      return output.text(`,"base64":"${Buffer.from(content).toString("base64")}"}\n`);
    }
    output.text(',"text":"');
    if (output.appendIfUnescaped(content, UNESCAPED_BYTES)) output.text('"}\n');
    else output.text(`${JSON.stringify(decoder.decode(content)).slice(1)}}\n`);
  }

  restore(snapshot: Snapshot | null, ownCount: number, position?: number): void {
    const output = this.#output;
    output.text('{"event":"restore",');
    if (snapshot === null) output.text('"snapshot":null');
    else if (snapshot.isJson) output.text(`"snapshot":${decoder.decode(snapshot.content)}`);
    else output.text(`"base64":"${Buffer.from(snapshot.content).toString("base64")}"`);
    output.text(`,"own":${ownCount}${position === undefined ? "" : `,"position":${position}`}}\n`);
  }

  writeEvent(event: ChannelEvent): void {
    this.#output.text(`${JSON.stringify(event)}\n`);
  }

  #reject(reason: string, ...intent: [("message" | "snapshot")?]): void {
    this.#handler.rejectRequest(`line ${this.#lineNumber}: ${reason}`, ...intent);
  }

  #multicastBase64(base64: string): void {
    let content: Uint8Array;
    try {
      content = Uint8Array.fromBase64(base64);
    } catch {
      return this.#reject("this isn't base64", "message");
    }
    this.#handler.multicast(false, content);
  }

  #handleLine(line: Uint8Array): void {
    if (line.length === READ_REQUEST.length && startsWith(line, READ_REQUEST)) {
      return this.#handler.read();
    }
    if (!isUtf8(line)) {
      return this.#reject(
        'this isn\'t UTF-8; send bytes as {"multicast":{"base64":TEXT}}',
        guessIntent(decoder.decode(line)),
      );
    }
    const content = parseUnescapedMulticast(line);
    if (content !== null) return this.#handler.multicast(true, content);
    const text = decoder.decode(line).trim(); // `trim` also removes a byte order mark.
    if (text === "") return;
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      const intent = guessIntent(text);
      const parseErrorSuffix = intent === "snapshot" ? `: ${(error as Error).message}` : "";
      return this.#reject(
        `this isn't a JSON object${parseErrorSuffix}, but one of these is expected: ${VALID_REQUESTS}`,
        intent,
      );
    }
    const { multicast, read, snapshot, "snapshot-written": isWritten, digest, applied, leave } =
      Object(value);
    // `read` isn't listed, since released members ignore that field beside another request.
    const requests = [multicast, snapshot, isWritten, applied, leave];
    if (requests.filter((field) => field !== undefined).length > 1) {
      const intent = multicast === undefined ? "snapshot" : "message";
      this.#reject("a line may have only one request", intent);
    } else if (typeof multicast === "string") {
      this.#handler.multicast(true, encoder.encode(multicast));
    } else if (typeof Object(multicast).base64 === "string") {
      this.#multicastBase64(multicast.base64);
    } else if (multicast !== undefined) {
      this.#reject(
        'multicast takes a string or {"base64":TEXT}; encode other values as JSON in a string',
        "message",
      );
    } else if (snapshot !== undefined) {
      const content = encoder.encode(extractField(text, "snapshot"));
      this.#handler.snapshot({ isJson: true, content }, digest);
    } else if (isWritten === true) {
      this.#handler.snapshot(null, digest);
    } else if (applied !== undefined) {
      this.#handler.applied(applied);
    } else if (leave === true) {
      this.#handler.leave();
    } else if (read === true) {
      this.#handler.read();
    } else this.#reject(`one of these is expected: ${VALID_REQUESTS}`);
  }
}

/**
 * The fast path: returns the text of a multicast request that has no escapes, or null for any other
 * line.
 */
function parseUnescapedMulticast(line: Uint8Array): Uint8Array | null {
  for (const prefix of MULTICAST_PREFIXES) {
    const start = prefix.length;
    if (line.length < start + MULTICAST_SUFFIX.length || !startsWith(line, prefix)) continue;
    const end = line.length - MULTICAST_SUFFIX.length;
    const isUnescaped = line.indexOf(QUOTE, start) === end &&
      line[end + 1] === MULTICAST_SUFFIX[1] &&
      line.indexOf(BACKSLASH, start) === -1;
    return isUnescaped ? line.subarray(start, end) : null;
  }
  return null;
}

/**
 * Returns a field of a valid JSON object verbatim. Parsing and re-encoding could alter it, because
 * other languages have larger integers and preserve key order.
 */
function extractField(json: string, name: string): string {
  let field = "";
  let depth = 0;
  let isInString = false;
  let keyStart = 1;
  let colon = 0;
  for (let i = 1; i < json.length; i++) {
    const character = json[i];
    if (character === "\\") i++;
    else if (character === '"') isInString = !isInString;
    else if (isInString) continue;
    else if (depth === 0 && character === ":") colon = i;
    else if (depth === 0 && (character === "," || character === "}")) {
      if (JSON.parse(json.slice(keyStart, colon)) === name) field = json.slice(colon + 1, i);
      keyStart = i + 1;
    } else if (character === "[" || character === "{") depth++;
    else if (character === "]" || character === "}") depth--;
  }
  return field.trim();
}

/** Guesses which kind of request a malformed line was meant to be. */
function guessIntent(line: string): "message" | "snapshot" | undefined {
  if (MULTICAST_PATTERN.test(line)) return "message";
  return SNAPSHOT_PATTERN.test(line) ? "snapshot" : undefined;
}

function startsWith(line: Uint8Array, prefix: Uint8Array): boolean {
  for (let i = prefix.length - 1; i >= 0; i--) if (line[i] !== prefix[i]) return false;
  return true;
}
