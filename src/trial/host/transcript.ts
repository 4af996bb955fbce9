/**
 * What is kept of a trial for people to read: its messages, and what its nodes wrote to stderr. Both up
 * to a limit; the end of each node's stderr in any case.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { shortened } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Remark, Transcribed } from "../history/trial_history.ts";
import type { Flight } from "../protocol/trial_record.ts";
import { LineSplitter } from "../wire/node_lines.ts";

/** Who wants to know as it happens. Times are on the host's clock. */
export interface TranscriptListener {
  onFlight(flight: Flight): void;
  onRemark(remark: Remark): void;
}

const FLIGHTS_MAX = 300_000;
const FLIGHT_CHARACTERS_MAX = 2 ** 27;
/** For each node. */
const STDERR_BYTES_MAX = 4 * 2 ** 20;
const REMARKS_MAX = 50_000;
const REMARK_LENGTH_MAX = 2000;

/** How much of the end of stderr is kept. */
const TAIL_BYTES = 4096;

/** How Python, Java, Go, Rust and Ruby begin to tell of an exception that nobody has caught. */
const EXCEPTIONS = [
  "Traceback (most recent",
  "Exception in thread",
  "panic: ",
  "panicked at",
  "terminated with exception",
];

/** Some lines of a node's stderr that may say what went wrong. */
export interface LastWords {
  readonly node: number;
  /** Whether they are the first exception that it told of, and not its last lines. */
  readonly isException: boolean;
  readonly lines: readonly string[];
}

const LAST_WORDS_MAX = 14;

interface Stderr {
  readonly decoder: TextDecoder;
  readonly lines: LineSplitter;
  bytes: number;
  tail: Uint8Array;
}

/** A transcript. */
export class Transcript {
  /** Takes each message; null if they aren't wanted. */
  readonly observe: ((flight: Flight) => void) | null;
  readonly #isKept: boolean;
  readonly #listener: TranscriptListener | null;
  readonly #flights: Flight[] = [];
  readonly #remarks: Remark[] = [];
  readonly #stderrs = new Map<number, Stderr>();
  /** The first that any node has told of, and what followed it. */
  #exception: { readonly node: number; text: string } | null = null;
  #characters = 0;
  #isWhole = true;

  constructor(isKept: boolean, listener: TranscriptListener | null) {
    this.#isKept = isKept;
    this.#listener = listener;
    this.observe = isKept || listener !== null ? (flight) => this.#addFlight(flight) : null;
  }

  /** Takes what a node has written to stderr. */
  addStderr(node: number, bytes: Buffer, at: Millis): void {
    const own = this.#stderrs.getOrInsertComputed(node, () => (
      { decoder: new TextDecoder(), lines: new LineSplitter(), bytes: 0, tail: new Uint8Array() }
    ));
    own.tail = endOf(own.tail, bytes);
    this.#noteException(node, bytes);
    if (this.observe === null) return;
    const hasRoom = (own.bytes += bytes.length) <= STDERR_BYTES_MAX &&
      own.lines.lines < REMARKS_MAX;
    this.#isWhole &&= hasRoom;
    if (!hasRoom && this.#listener === null) return;
    own.lines.push(own.decoder.decode(bytes, { stream: true }), (line) => {
      const remark = { node, at, text: shortened(line.trimEnd(), REMARK_LENGTH_MAX) };
      this.#listener?.onRemark(remark);
      if (this.#isKept && hasRoom) this.#remarks.push(remark);
      return true;
    });
    own.lines.rest = own.lines.rest.slice(0, 2 * REMARK_LENGTH_MAX);
  }

  /** Ends the lines that have no line break. */
  close(at: Millis): void {
    for (const [node, { lines }] of this.#stderrs) {
      if (lines.rest !== "") this.addStderr(node, Buffer.from("\n"), at);
    }
  }

  /** The last lines of a node that is in trouble; without one, the first exception of any. Null if there
   * is nothing. */
  lastWords(troubled: number | null): LastWords | null {
    const exception = this.#exception;
    if (troubled === null) {
      const lines = linesOf(exception?.text ?? "").slice(0, LAST_WORDS_MAX);
      return exception && { node: exception.node, isException: true, lines };
    }
    const lines = linesOf(new TextDecoder().decode(this.#stderrs.get(troubled)?.tail));
    if (lines.length === 0) return null;
    return { node: troubled, isException: false, lines: lines.slice(-LAST_WORDS_MAX) };
  }

  /** All that was kept, with times that count from a moment of the host's clock. */
  since(origin: Millis): Transcribed {
    return {
      flights: this.#flights.map((flight) => (
        { ...flight, sentAt: flight.sentAt - origin, endedAt: flight.endedAt - origin }
      )),
      remarks: this.#remarks.map((remark) => ({ ...remark, at: remark.at - origin })),
      isWhole: this.#isWhole,
    };
  }

  #noteException(node: number, bytes: Buffer): void {
    if (this.#exception === null) {
      const start = Math.min(
        ...EXCEPTIONS.map((words) => bytes.indexOf(words)).filter((at) => at >= 0),
      );
      if (start === Infinity) return;
      this.#exception = { node, text: "" };
      bytes = bytes.subarray(bytes.lastIndexOf(0x0a, start) + 1);
    }
    const { text } = this.#exception;
    if (this.#exception.node !== node || text.length >= TAIL_BYTES) return;
    this.#exception.text += bytes.toString("utf8", 0, TAIL_BYTES);
  }

  #addFlight(flight: Flight): void {
    this.#listener?.onFlight(flight);
    if (!this.#isKept) return;
    this.#characters += flight.length;
    const hasRoom = this.#flights.length < FLIGHTS_MAX && this.#characters <= FLIGHT_CHARACTERS_MAX;
    if (hasRoom) this.#flights.push(flight);
    else this.#isWhole = false;
  }
}

function linesOf(text: string): string[] {
  return text.split("\n").map((line) => line.trimEnd()).filter(Boolean);
}

/** The last bytes of two arrays in a row. */
function endOf(before: Uint8Array, bytes: Uint8Array): Uint8Array {
  const last = bytes.subarray(Math.max(0, bytes.length - TAIL_BYTES));
  const kept = before.subarray(Math.max(0, before.length + last.length - TAIL_BYTES));
  const tail = new Uint8Array(kept.length + last.length);
  tail.set(kept);
  tail.set(last, kept.length);
  return tail;
}
