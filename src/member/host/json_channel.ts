/**
 * A program's channel with one JSON object a line.
 *
 * @module
 */

import { Buffer, isUtf8 } from "node:buffer";
import { LineBuffer, printableAscii } from "../../core/host/line_buffer.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import {
  type Channel,
  type ChannelEvent,
  LONGEST_REQUEST_BYTES,
  REQUESTS,
  type Requests,
} from "./channel.ts";

const LINE_FEED = 0x0a;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

const encoder = new TextEncoder();
/** What looks like a byte order mark belongs to the text. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** How nearly all lines begin, as most libraries write JSON. */
const BEGINNINGS = ['{"multicast":"', '{"multicast": "'].map((text) => Buffer.from(text));
const END = Buffer.from('"}');

/** How a line with a state begins, and one with a message. */
const SNAPSHOT = /^\{\s*"snapshot"\s*:/;
const MULTICAST = /^\{\s*"multicast"\s*:/;
const BEGINNING_BYTES = 100;

/** What JSON takes as it is. */
const PLAIN = printableAscii('"', "\\");

/** Reads and writes lines. */
export class JsonChannel implements Channel {
  readonly #requests: Requests;
  readonly #lines = new LineBuffer();
  /** The beginning of a line whose end hasn't come. */
  #pieces: Uint8Array[] = [];
  #pieceBytes = 0;
  #line = 0;
  /** What is before the number of a message, by its sender. */
  readonly #deliver = new Map<string, string>();

  constructor(requests: Requests) {
    this.#requests = requests;
  }

  get waitingBytes(): number {
    return this.#lines.length;
  }

  take(): Uint8Array {
    return this.#lines.take();
  }

  receive(bytes: Uint8Array): void {
    let start = 0;
    for (;;) {
      const end = bytes.indexOf(LINE_FEED, start);
      const piece = bytes.subarray(start, end === -1 ? bytes.length : end);
      const isTooLong = this.#pieceBytes + piece.length > LONGEST_REQUEST_BYTES;
      if (end === -1) {
        if (!isTooLong && piece.length > 0) this.#pieces.push(piece);
        this.#pieceBytes += piece.length;
        return;
      }
      this.#line++;
      if (isTooLong) {
        const beginning = decoder.decode((this.#pieces[0] ?? piece).subarray(0, BEGINNING_BYTES));
        this.#refuse(`a line has at most ${LONGEST_REQUEST_BYTES} bytes`, meantBy(beginning));
      } else {
        this.#read(this.#pieces.length === 0 ? piece : Buffer.concat([...this.#pieces, piece]));
      }
      this.#pieces = [];
      this.#pieceBytes = 0;
      start = end + 1;
    }
  }

  /** Takes in a last line without an end. */
  end(): void {
    if (this.#pieceBytes > 0) this.receive(Uint8Array.of(LINE_FEED));
  }

  deliver(
    sender: string,
    seq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
  ): void {
    const lines = this.#lines;
    let beginning = this.#deliver.get(sender);
    if (beginning === undefined) {
      beginning = `{"event":"deliver","sender":${JSON.stringify(sender)},"seq":`;
      this.#deliver.set(sender, beginning);
    }
    lines.text(beginning);
    lines.number(seq);
    if (isSelf) lines.text(',"self":true');
    if (!isText) {
      return lines.text(`,"base64":"${Buffer.from(content).toString("base64")}"}\n`);
    }
    lines.text(',"text":"');
    if (lines.plain(content, PLAIN)) lines.text('"}\n');
    else lines.text(`${JSON.stringify(decoder.decode(content)).slice(1)}}\n`);
  }

  restore(snapshot: Snapshot | null, own: number): void {
    const lines = this.#lines;
    lines.text('{"event":"restore",');
    if (snapshot === null) lines.text('"snapshot":null');
    else if (snapshot.isJson) lines.text(`"snapshot":${decoder.decode(snapshot.content)}`);
    else lines.text(`"base64":"${Buffer.from(snapshot.content).toString("base64")}"`);
    lines.text(`,"own":${own}}\n`);
  }

  tell(event: ChannelEvent): void {
    this.#lines.text(`${JSON.stringify(event)}\n`);
  }

  #refuse(reason: string, ...meant: [("message" | "snapshot")?]): void {
    this.#requests.refuse(`line ${this.#line}: ${reason}`, ...meant);
  }

  #sayBytes(base64: string): void {
    let content: Uint8Array;
    try {
      content = Uint8Array.fromBase64(base64);
    } catch {
      return this.#refuse("this isn't base64", "message");
    }
    this.#requests.say(false, content);
  }

  #read(line: Uint8Array): void {
    if (!isUtf8(line)) {
      return this.#refuse(
        'this isn\'t UTF-8; bytes go as {"multicast":{"base64":TEXT}}',
        meantBy(decoder.decode(line)),
      );
    }
    const content = contentOf(line);
    if (content !== null) return this.#requests.say(true, content);
    const text = decoder.decode(line).trim(); // A byte order mark counts as space, too.
    if (text === "") return;
    const state = stateOf(text);
    if (state !== null) {
      return this.#requests.snapshot({ isJson: true, content: encoder.encode(state) });
    }
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      const meant = meantBy(text);
      const reason = meant === "snapshot" ? `: ${(error as Error).message}` : "";
      return this.#refuse(
        `this isn't a JSON object${reason}, but one of these is expected: ${REQUESTS}`,
        meant,
      );
    }
    const { multicast, snapshot, leave } = Object(value);
    if ([multicast, snapshot, leave].filter((each) => each !== undefined).length > 1) {
      const meant = multicast === undefined ? "snapshot" : "message";
      this.#refuse("only one request goes into a line", meant);
    } else if (typeof multicast === "string") {
      this.#requests.say(true, encoder.encode(multicast));
    } else if (typeof Object(multicast).base64 === "string") {
      this.#sayBytes(multicast.base64);
    } else if (multicast !== undefined) {
      this.#refuse(
        'multicast takes a text, or {"base64":TEXT}; put other values into one, as JSON',
        "message",
      );
    } else if (snapshot !== undefined) {
      const content = encoder.encode(JSON.stringify(snapshot));
      this.#requests.snapshot({ isJson: true, content });
    } else if (leave === true) {
      this.#requests.leave();
    } else this.#refuse(`one of these is expected: ${REQUESTS}`);
  }
}

/** The text that a line multicasts, if it is written as it is; null for any other line. */
function contentOf(line: Uint8Array): Uint8Array | null {
  for (const beginning of BEGINNINGS) {
    const start = beginning.length;
    if (line.length < start + END.length || !startsWith(line, beginning)) continue;
    const end = line.length - END.length;
    const isPlain = line.indexOf(QUOTE, start) === end && line[end + 1] === END[1] &&
      line.indexOf(BACKSLASH, start) === -1;
    return isPlain ? line.subarray(start, end) : null;
  }
  return null;
}

/** The state in a line, as the program has written it: other languages have longer integers, and keep keys
 * in order. Null if there is anything else in the line. */
function stateOf(line: string): string | null {
  const [beginning] = SNAPSHOT.exec(line) ?? [];
  if (beginning === undefined || !line.endsWith("}")) return null;
  const state = line.slice(beginning.length, -1).trim();
  try {
    JSON.parse(state);
    return state;
  } catch {
    return null;
  }
}

/** What a line that can't be understood was meant to be. */
function meantBy(line: string): "message" | "snapshot" | undefined {
  if (MULTICAST.test(line)) return "message";
  return SNAPSHOT.test(line) ? "snapshot" : undefined;
}

function startsWith(line: Uint8Array, beginning: Uint8Array): boolean {
  for (let i = beginning.length - 1; i >= 0; i--) if (line[i] !== beginning[i]) return false;
  return true;
}
