/**
 * The events of one process, in local order.
 *
 * Events are stored in typed columns: a run of 300,000 deliveries produces about a million events
 * per process, and one object each would take ten times the memory.
 *
 * ```ts
 * import { Journal } from "./journal.ts";
 *
 * const journal = new Journal(1);
 * journal.multicast(1, 12, 1732100000123.4, 100);
 * journal.receive(0, 1, 13, 1732100000163.9);
 * journal.deliver(0, 1, 17, 1732100000184);
 * console.assert(journal.length === 3 && journal.kindAt(2) === "deliver");
 * ```
 */

import type { Millis, ProcessId } from "../base/process.ts";
import type { Departure, ViewRecord } from "../base/view_record.ts";

export type { Departure, ViewRecord };

export type EventKind = "multicast" | "receive" | "deliver";

/** Indexed by the codes `MULTICAST`, `RECEIVE` and `DELIVER`. */
export const EVENT_KINDS: readonly EventKind[] = ["multicast", "receive", "deliver"];

/** The code of a multicast in the `kind` column. */
export const MULTICAST = 0;
/** The code of a message's arrival from the network. */
export const RECEIVE = 1;
/** The code of a delivery to the application. */
export const DELIVER = 2;

/** A journal's data: one array per column, all of the same length. */
export interface JournalColumns {
  /** 0 multicast, 1 receive, 2 deliver. */
  kind: Uint8Array;
  /** The message's sender. For a multicast, this is the process itself. */
  sender: Uint32Array;
  /** The sender's sequence number, from 1. */
  seq: Uint32Array;
  /** The logical clock at the event; NaN if the order has no clock. */
  time: Float64Array;
  /** Milliseconds since the epoch; NaN if unknown. */
  at: Float64Array;
  /** Payload in bytes; -1 if unknown. */
  size: Int32Array;
}

/** The maximum number of events to preallocate. Untouched pages cost no memory. */
const MAX_PREALLOCATED_EVENTS = 2 ** 23;

/** The append-only, in-memory event log of one process. A "log" is its form on disk. */
export class Journal implements Recorder {
  readonly process: ProcessId;
  #length = 0;
  #columns: JournalColumns;
  readonly #views: ViewRecord[] = [];

  constructor(process: ProcessId, columns?: JournalColumns) {
    this.process = process;
    this.#columns = columns ?? allocateColumns(256);
    this.#length = columns?.kind.length ?? 0;
  }

  /**
   * Returns an empty journal preallocated for `eventCount` events. Appending more events than that
   * copies the columns.
   */
  static withCapacity(process: ProcessId, eventCount: number): Journal {
    const journal = new Journal(process);
    journal.#columns = allocateColumns(
      Math.min(Math.max(eventCount, 256), MAX_PREALLOCATED_EVENTS),
    );
    return journal;
  }

  get length(): number {
    return this.#length;
  }

  /** The views that this process installed, in order. Empty if the membership never changed. */
  get views(): readonly ViewRecord[] {
    return this.#views;
  }

  recordView(record: ViewRecord): void {
    this.#views.push(record);
  }

  multicast(seq: number, time: number, at: Millis, sizeBytes: number): void {
    this.append(MULTICAST, this.process, seq, time, at, sizeBytes);
  }

  receive(sender: ProcessId, seq: number, time: number, at: Millis): void {
    this.append(RECEIVE, sender, seq, time, at, -1);
  }

  deliver(sender: ProcessId, seq: number, time: number, at: Millis): void {
    this.append(DELIVER, sender, seq, time, at, -1);
  }

  /** Appends an event; `kind` is 0 multicast, 1 receive, 2 deliver. */
  append(
    kind: number,
    sender: ProcessId,
    seq: number,
    time: number,
    at: Millis,
    sizeBytes: number,
  ): void {
    const i = this.#length;
    if (i === this.#columns.kind.length) this.#columns = growColumns(this.#columns);
    const columns = this.#columns;
    columns.kind[i] = kind;
    columns.sender[i] = sender;
    columns.seq[i] = seq;
    columns.time[i] = time;
    columns.at[i] = at;
    columns.size[i] = sizeBytes;
    this.#length = i + 1;
  }

  kindAt(i: number): EventKind {
    return EVENT_KINDS[this.#columns.kind[i]!]!;
  }

  senderAt(i: number): ProcessId {
    return this.#columns.sender[i]!;
  }

  seqAt(i: number): number {
    return this.#columns.seq[i]!;
  }

  /** The logical clock at event i; NaN if the order has no clock. */
  logicalTimeAt(i: number): number {
    return this.#columns.time[i]!;
  }

  /** When event i happened, in milliseconds since the epoch; NaN if unknown. */
  wallTimeAt(i: number): Millis {
    return this.#columns.at[i]!;
  }

  /** The payload's size in bytes; -1 if unknown. */
  sizeAt(i: number): number {
    return this.#columns.size[i]!;
  }

  /**
   * Returns the columns as subarrays (not copies), by default with all events. Don't append
   * while using them.
   */
  columns(start = 0, end = this.#length): JournalColumns {
    const { kind, sender, seq, time, at, size } = this.#columns;
    return {
      kind: kind.subarray(start, end),
      sender: sender.subarray(start, end),
      seq: seq.subarray(start, end),
      time: time.subarray(start, end),
      at: at.subarray(start, end),
      size: size.subarray(start, end),
    };
  }
}

function allocateColumns(capacity: number): JournalColumns {
  return {
    kind: new Uint8Array(capacity),
    sender: new Uint32Array(capacity),
    seq: new Uint32Array(capacity),
    time: new Float64Array(capacity),
    at: new Float64Array(capacity),
    size: new Int32Array(capacity),
  };
}

function growColumns(columns: JournalColumns): JournalColumns {
  const grownColumns = allocateColumns(columns.kind.length * 2);
  for (const name of Object.keys(grownColumns) as (keyof JournalColumns)[]) {
    grownColumns[name].set(columns[name]);
  }
  return grownColumns;
}

/**
 * Records the events of one process in order. A journal keeps them all, and a digest keeps a
 * fixed-size summary. `time` is the logical clock, or NaN; `at` is in milliseconds since the epoch.
 */
export interface Recorder {
  /** This process multicast its message `seq`. */
  multicast(seq: number, time: number, at: Millis, sizeBytes: number): void;
  /** A message arrived from the network. */
  receive(sender: ProcessId, seq: number, time: number, at: Millis): void;
  /** A message was handed to the application. */
  deliver(sender: ProcessId, seq: number, time: number, at: Millis): void;
}
