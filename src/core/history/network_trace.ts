/**
 * What the network did to a run's messages, and what happened to its processes, as seen by an
 * omniscient observer. Only a simulated world knows this.
 *
 * All times are on the clock of the run's journals.
 *
 * @module
 */

import type { Millis, ProcessId } from "../protocol/process.ts";

/** Possible fates of a message copy sent to one process. */
export const FLIGHT_FATES = [
  "arrived",
  "lost",
  "cut",
  "overflowed",
  "unheard",
  "underway",
] as const;

/** `cut`: blocked by a partition. `overflowed`: the receiver's buffer was full. `unheard`: the
 * receiver crashed before reading it. `underway`: the run ended before it arrived. */
export type FlightFate = (typeof FLIGHT_FATES)[number];

/** A copy of a message in transit between two processes. A message in several fragments is one
 * flight, which arrives with the last of them. */
export interface Flight {
  readonly from: ProcessId;
  readonly to: ProcessId;
  /** The message: usually of `from`, but others may send it on. */
  readonly sender: ProcessId;
  readonly seq: number;
  /** When its first part left. */
  readonly sentAt: Millis;
  /** When the receiver read the last of it: a copy for a paused or busy receiver arrives when that
   * continues. For an `unheard` one, when it came or the receiver crashed, whichever was later.
   * Null for all others, which didn't arrive. */
  readonly arrivedAt: Millis | null;
  readonly fate: FlightFate;
  /** A repeat from the same process to the same one. */
  readonly isRetransmission: boolean;
  /** A copy made by the network. */
  readonly isDuplicate: boolean;
}

/** What may go wrong for a while.
 *
 * - `late`: a process starts later; `crash`: none runs; `leave`: the same, after a goodbye.
 * - `pause`: a process is suspended.
 * - `cut`: some links deliver nothing; `clog`: what is sent over them waits.
 * - `store`: a store can't commit.
 * - `clock`: a clock was set while its process was down; this takes no time. */
export type FaultKind =
  | "late"
  | "crash"
  | "leave"
  | "pause"
  | "cut"
  | "clog"
  | "store"
  | "clock"
  | "restore"
  | "deletion";

/** Something that went wrong. */
export interface FaultSpan {
  readonly kind: FaultKind;
  /** The affected process; null for links, and for a process without a number. */
  readonly process: ProcessId | null;
  /** The links that were cut or clogged, directed. */
  readonly links: readonly { readonly from: ProcessId; readonly to: ProcessId }[];
  /** In virtual time. */
  readonly at: Millis;
  /** Null if it lasted until the end. */
  readonly end: Millis | null;
}

/** The kinds of faults that a trace has. */
export const TRACED_FAULTS = ["pause", "crash", "slow", "clog", "partition"] as const;

/** A temporary fault. `slow`: each datagram kept the process busy. */
export interface TracedFault extends Omit<FaultSpan, "kind"> {
  readonly kind: (typeof TRACED_FAULTS)[number];
}

/** At most this many flights are kept of a run, more than anybody looks at. */
export const MAX_FLIGHTS = 100_000;

/** The trace. */
export interface NetworkTrace {
  /** In sending order. */
  readonly flights: readonly Flight[];
  /** How many more flights there were than are kept. */
  readonly left: number;
  /** In order of their start. */
  readonly faults: readonly TracedFault[];
  /** When the network healed; null if it never did. */
  readonly healedAt: Millis | null;
}
