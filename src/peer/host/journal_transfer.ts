/**
 * Transfers a journal from a peer to the comparison server, either after the run or streamed during
 * it. Each event is sent once, in journal order, and each view follows the events that precede it.
 *
 * The columns are split into `log` messages of at most {@linkcode MAX_LOG_EVENTS} events, about 240
 * kB each. They are sent in their memory layout, which is little-endian on every platform that Deno
 * supports, so no object is allocated per event.
 */

import type { Millis } from "../../base/process.ts";
import type { Journal } from "../../history/journal.ts";
import {
  type LogReply,
  MAX_LOG_EVENTS,
  MAX_PAYLOAD_BYTES,
  type ViewInstalled,
} from "../../multicast/wire/control_messages.ts";

/** The interval for streaming new events during the run. */
const LIVE_INTERVAL_MS: Millis = 100;

/** The part of a connection that a transfer uses. */
export interface LogReceiver {
  /**
   * Sends a message, and resolves to false if the connection ends first. The caller may modify the
   * message once this returns.
   */
  send(message: LogReply | ViewInstalled): Promise<boolean>;
}

export class JournalTransfer {
  readonly #journal: Journal;
  readonly #receiver: LogReceiver;
  /** The numbers of events and views sent so far. */
  #sentEvents = 0;
  #sentViews = 0;

  constructor(journal: Journal, receiver: LogReceiver) {
    this.#journal = journal;
    this.#receiver = receiver;
  }

  /**
   * Streams new events periodically, until `maxEvents` have been sent or `stop` is called. Skips an
   * interval if the previous batch is still being sent.
   */
  stream(maxEvents: number): { stop(): void } {
    if (maxEvents === 0) return { stop() {} };
    let isSending = false;
    const timer = setInterval(async () => {
      if (isSending) return;
      isSending = true;
      await this.#sendUpTo(maxEvents);
      isSending = false;
      if (this.#sentEvents >= maxEvents) clearInterval(timer);
    }, LIVE_INTERVAL_MS);
    return { stop: () => clearInterval(timer) };
  }

  /**
   * Sends everything not yet sent. The journal must no longer grow.
   *
   * @returns False if the connection ended first.
   */
  async sendRest(): Promise<boolean> {
    for (const message of this.#unsentMessages()) {
      if (!await this.#receiver.send(message)) return false;
    }
    return true;
  }

  /**
   * Queues the unsent events up to `maxEvents` synchronously, before the journal can grow, and
   * waits until they are sent.
   */
  async #sendUpTo(maxEvents: number): Promise<void> {
    let lastSend: Promise<boolean> | undefined;
    for (const message of this.#unsentMessages(maxEvents)) lastSend = this.#receiver.send(message);
    await lastSend;
  }

  /** Yields the unsent views and events, up to a total of `maxEvents` events. */
  *#unsentMessages(maxEvents = Infinity): Generator<LogReply | ViewInstalled> {
    for (;;) {
      const view = this.#journal.views[this.#sentViews];
      const end = Math.min(maxEvents, view?.after ?? Infinity);
      for (const chunk of journalChunks(this.#journal, this.#sentEvents, end)) {
        this.#sentEvents += chunk.kind.length;
        yield chunk;
      }
      if (view === undefined || this.#sentEvents < view.after) return;
      this.#sentViews++;
      yield { type: "view", ...view };
    }
  }
}

/** Limits for validating a received journal. */
export interface JournalLimits {
  /** The number of processes. Each sender's process number must be less than this. */
  readonly processes: number;
  /** The maximum number of events, so that a peer can't exhaust the server's memory. */
  readonly maxEvents: number;
}

/**
 * Yields the events in `[startIndex, endIndex)` in chunks. The chunks share the journal's memory,
 * so nothing may be appended while they are in use.
 */
export function* journalChunks(
  journal: Journal,
  startIndex = 0,
  endIndex = Infinity,
): Generator<LogReply> {
  const { kind, sender, seq, time, at, size } = journal.columns();
  const end = Math.min(endIndex, kind.length);
  for (let from = startIndex; from < end; from += MAX_LOG_EVENTS) {
    const to = Math.min(from + MAX_LOG_EVENTS, end);
    yield {
      type: "log",
      kind: kind.subarray(from, to),
      sender: asBytes(sender.subarray(from, to)),
      seq: asBytes(seq.subarray(from, to)),
      time: asBytes(time.subarray(from, to)),
      at: asBytes(at.subarray(from, to)),
      size: asBytes(size.subarray(from, to)),
    };
  }
}

/**
 * Validates a received chunk, and appends either all its events or none.
 *
 * @throws {TypeError} naming the invalid column and event.
 */
export function appendChunk(journal: Journal, chunk: LogReply, limits: JournalLimits): void {
  const { kind } = chunk;
  if (journal.length + kind.length > limits.maxEvents) {
    throw new TypeError(`A log must not have more than ${limits.maxEvents} events`);
  }
  const sender = new Uint32Array(copyColumn(chunk, "sender", 4));
  const seq = new Uint32Array(copyColumn(chunk, "seq", 4));
  const time = new Float64Array(copyColumn(chunk, "time", 8));
  const at = new Float64Array(copyColumn(chunk, "at", 8));
  const size = new Int32Array(copyColumn(chunk, "size", 4));

  for (let i = 0; i < kind.length; i++) {
    if (kind[i]! > 2) throw invalidColumnError("kind", i, "0, 1 or 2");
    if (sender[i]! >= limits.processes) {
      throw invalidColumnError("sender", i, `below ${limits.processes}`);
    }
    if (kind[i] === 0 && sender[i] !== journal.process) {
      throw invalidColumnError("sender", i, `${journal.process}: the process itself multicast`);
    }
    if (seq[i] === 0) throw invalidColumnError("seq", i, "counted from 1");
    if (!isValidLogicalTime(time[i]!)) {
      throw invalidColumnError("time", i, "a logical time from 0 to 2^53 - 1, or NaN");
    }
    if (!isValidWallTime(at[i]!)) {
      throw invalidColumnError("at", i, "milliseconds since the epoch, or NaN");
    }
    if (size[i]! < -1 || size[i]! > MAX_PAYLOAD_BYTES) {
      throw invalidColumnError("size", i, `from -1 to ${MAX_PAYLOAD_BYTES}`);
    }
  }
  for (let i = 0; i < kind.length; i++) {
    journal.append(kind[i]!, sender[i]!, seq[i]!, time[i]!, at[i]!, size[i]!);
  }
}

/**
 * Validates and appends a received view.
 *
 * @throws {TypeError} naming the invalid field.
 */
export function appendView(
  journal: Journal,
  { type: _, ...view }: ViewInstalled,
  { processes }: Pick<JournalLimits, "processes">,
): void {
  if (view.after !== journal.length) {
    throw new TypeError(`Field after must be ${journal.length}, the number of preceding events`);
  }
  if (view.restored > view.after) throw new TypeError("Field restored must not exceed after");
  const mentionedProcesses = [...view.members, ...view.left.map(({ process }) => process)];
  if (mentionedProcesses.some((process) => process >= processes)) {
    throw new TypeError(`Field members must have numbers below ${processes}`);
  }
  journal.recordView(view);
}

function asBytes(column: Uint32Array | Int32Array | Float64Array): Uint8Array {
  return new Uint8Array(column.buffer, column.byteOffset, column.byteLength);
}

/**
 * Returns a copy of a column's bytes, because a typed array must be aligned and the bytes in the
 * message may not be.
 */
function copyColumn(
  chunk: LogReply,
  name: "sender" | "seq" | "time" | "at" | "size",
  bytesPerEvent: number,
) {
  const bytes = chunk[name];
  if (bytes.length !== chunk.kind.length * bytesPerEvent) {
    throw new TypeError(
      `Column ${name} has ${bytes.length} bytes, but ${chunk.kind.length} events need ` +
        `${chunk.kind.length * bytesPerEvent}`,
    );
  }
  return new Uint8Array(bytes).buffer;
}

function isValidLogicalTime(time: number): boolean {
  return Number.isNaN(time) || (Number.isSafeInteger(time) && time >= 0);
}

function isValidWallTime(at: number): boolean {
  // A year has 3e10 ms, so this bound is far beyond any clock reading, and it keeps sums of times
  // precise enough.
  return Number.isNaN(at) || (at >= 0 && at <= Number.MAX_SAFE_INTEGER);
}

function invalidColumnError(column: string, eventIndex: number, expected: string): TypeError {
  return new TypeError(`Column ${column} of event ${eventIndex} must be ${expected}`);
}
