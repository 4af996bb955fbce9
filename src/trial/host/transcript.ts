/**
 * What is kept of a trial for people to read: its messages, and what its nodes wrote to stderr. Both up
 * to a limit; the end of each node's stderr in any case.
 *
 * @module
 */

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
  #characters = 0;
  #isWhole = true;

  constructor(isKept: boolean, listener: TranscriptListener | null) {
    this.#isKept = isKept;
    this.#listener = listener;
    this.observe = isKept || listener !== null ? (flight) => this.#addFlight(flight) : null;
  }

  /** Takes what a node has written to stderr. */
  addStderr(node: number, bytes: Uint8Array, at: Millis): void {
    const own = this.#stderrs.getOrInsertComputed(node, () => (
      { decoder: new TextDecoder(), lines: new LineSplitter(), bytes: 0, tail: new Uint8Array() }
    ));
    own.tail = endOf(own.tail, bytes);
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
      if (lines.rest !== "") this.addStderr(node, Uint8Array.of(0x0a), at);
    }
  }

  /** The last lines that a node wrote to stderr. */
  lastWords(node: number, count: number): string[] {
    const text = new TextDecoder().decode(this.#stderrs.get(node)?.tail);
    return text.split("\n").map((line) => line.trimEnd()).filter(Boolean).slice(-count);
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

  #addFlight(flight: Flight): void {
    this.#listener?.onFlight(flight);
    if (!this.#isKept) return;
    this.#characters += flight.length;
    const hasRoom = this.#flights.length < FLIGHTS_MAX && this.#characters <= FLIGHT_CHARACTERS_MAX;
    if (hasRoom) this.#flights.push(flight);
    else this.#isWhole = false;
  }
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
