/**
 * Records a test run's messages and its nodes' stderr, each up to a limit. The tail of each node's
 * stderr is always kept.
 */

import { Buffer } from "node:buffer";
import { truncate } from "../../base/json_text.ts";
import type { Millis } from "../../base/process.ts";
import type { StderrLine, TranscriptData } from "../history/run_history.ts";
import { EXCEPTION_MARKERS, findErrorLine, shortenStackTraces } from "../protocol/crash_output.ts";
import type { Flight } from "../protocol/run_record.ts";
import { LineSplitter } from "../wire/node_lines.ts";

/** Receives entries as they occur. Times are on the host's clock. */
export interface TranscriptListener {
  onFlight(flight: Flight): void;
  onStderrLine(entry: StderrLine): void;
}

const MAX_FLIGHTS = 300_000;
const MAX_FLIGHT_CHARACTERS = 2 ** 27;
/** The stderr limits apply to each node separately. */
const MAX_STDERR_BYTES = 4 * 2 ** 20;
const MAX_STDERR_LINES = 50_000;
const MAX_STDERR_LINE_LENGTH = 2000;

/** How much of the end of stderr is kept. */
const TAIL_BYTES = 4096;

/** Lines of a node's stderr that may explain a failure. */
export interface StderrExcerpt {
  readonly node: number;
  /** Whether the lines are the first exception, rather than the tail. */
  readonly isException: boolean;
  readonly lines: readonly string[];
}

const MAX_EXCERPT_LINES = 14;

interface StderrBuffer {
  readonly decoder: TextDecoder;
  readonly lines: LineSplitter;
  byteCount: number;
  tail: Uint8Array;
}

export class Transcript {
  /** Receives each message; null if messages are neither kept nor traced. */
  readonly observe: ((flight: Flight) => void) | null;
  readonly #isRecording: boolean;
  readonly #listener: TranscriptListener | null;
  readonly #flights: Flight[] = [];
  readonly #stderrLines: StderrLine[] = [];
  readonly #stderrByNode = new Map<number, StderrBuffer>();
  /** Each node's first exception with the output that followed it, the earliest first. */
  readonly #exceptions = new Map<number, string>();
  #characterCount = 0;
  #isComplete = true;

  constructor(isRecording: boolean, listener: TranscriptListener | null) {
    this.#isRecording = isRecording;
    this.#listener = listener;
    this.observe = isRecording || listener !== null ? (flight) => this.#addFlight(flight) : null;
  }

  addStderr(node: number, bytes: Buffer, at: Millis): void {
    const stderr = this.#stderrByNode.getOrInsertComputed(node, () => (
      {
        decoder: new TextDecoder(),
        lines: new LineSplitter(),
        byteCount: 0,
        tail: new Uint8Array(),
      }
    ));
    stderr.tail = Buffer.concat([stderr.tail, bytes]).subarray(-TAIL_BYTES);
    this.#scanForException(node, bytes);
    if (this.observe === null) return;
    const hasRoom = (stderr.byteCount += bytes.length) <= MAX_STDERR_BYTES &&
      stderr.lines.lines < MAX_STDERR_LINES;
    this.#isComplete &&= hasRoom;
    if (!hasRoom && this.#listener === null) return;
    stderr.lines.push(stderr.decoder.decode(bytes, { stream: true }), (line) => {
      const entry = { node, at, text: truncate(line.trimEnd(), MAX_STDERR_LINE_LENGTH) };
      this.#listener?.onStderrLine(entry);
      if (this.#isRecording && hasRoom) this.#stderrLines.push(entry);
      return true;
    });
    stderr.lines.partialLine = stderr.lines.partialLine.slice(0, 2 * MAX_STDERR_LINE_LENGTH);
  }

  /** Flushes unterminated lines. */
  close(at: Millis): void {
    for (const [node, { lines }] of this.#stderrByNode) {
      if (lines.partialLine !== "") this.addStderr(node, Buffer.from("\n"), at);
    }
  }

  /**
   * Returns the stderr tail of the failed node or, if no node failed, the first exception that any
   * node printed. Returns null if there is nothing to show.
   */
  stderrExcerpt(failedNode: number | null): StderrExcerpt | null {
    const node = failedNode ?? this.#exceptions.keys().next().value;
    if (node === undefined) return null;
    const exception = excerptLines(this.#exceptions.get(node) ?? "").slice(0, MAX_EXCERPT_LINES);
    if (failedNode === null) return { node, isException: true, lines: exception };
    const tail = excerptLines(new TextDecoder().decode(this.#stderrByNode.get(node)?.tail));
    if (tail.length === 0) return null;
    // A stack trace may be longer than the tail, whose first line is then a part of a frame.
    const errorAt = tail.lastIndexOf(findErrorLine(tail) ?? "");
    if (errorAt <= 0 && exception.length > 0) return { node, isException: false, lines: exception };
    const start = Math.max(0, Math.min(errorAt, tail.length - MAX_EXCERPT_LINES));
    return { node, isException: false, lines: tail.slice(start, start + MAX_EXCERPT_LINES) };
  }

  /** Returns everything that was kept, with times relative to `origin` on the host's clock. */
  relativeTo(origin: Millis): TranscriptData {
    return {
      flights: this.#flights.map((flight) => (
        { ...flight, sentAt: flight.sentAt - origin, endedAt: flight.endedAt - origin }
      )),
      stderrLines: this.#stderrLines.map((entry) => ({ ...entry, at: entry.at - origin })),
      isComplete: this.#isComplete,
    };
  }

  #scanForException(node: number, bytes: Buffer): void {
    const text = this.#exceptions.get(node) ?? "";
    if (text === "") {
      const start = Math.min(
        ...EXCEPTION_MARKERS.map((marker) => bytes.indexOf(marker)).filter((at) => at >= 0),
      );
      if (start === Infinity) return;
      bytes = bytes.subarray(bytes.lastIndexOf(0x0a, start) + 1);
    }
    if (text.length >= TAIL_BYTES) return;
    this.#exceptions.set(node, text + bytes.toString("utf8", 0, TAIL_BYTES));
  }

  #addFlight(flight: Flight): void {
    this.#listener?.onFlight(flight);
    if (!this.#isRecording) return;
    this.#characterCount += flight.length;
    const hasRoom = this.#flights.length < MAX_FLIGHTS &&
      this.#characterCount <= MAX_FLIGHT_CHARACTERS;
    if (hasRoom) this.#flights.push(flight);
    else this.#isComplete = false;
  }
}

function excerptLines(text: string): string[] {
  const lines = text.split("\n").map((line) => line.trimEnd()).filter(Boolean);
  return lines.length > MAX_EXCERPT_LINES ? shortenStackTraces(lines) : lines;
}
