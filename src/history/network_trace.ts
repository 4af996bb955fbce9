/**
 * What the network did to a run's messages, and which faults hit its processes. Only the simulator
 * can record this.
 *
 * All times are on the clock of the run's journals.
 */

import type { Millis, ProcessId } from "../base/process.ts";

/** The possible outcomes for a copy of a message sent to one process. */
export const FLIGHT_OUTCOMES = [
  "arrived",
  "lost",
  "cut",
  "overflowed",
  "unheard",
  "underway",
] as const;

/**
 * What happened to a flight. `cut`: dropped by a partition. `overflowed`: the receiver's buffer was
 * full. `unheard`: the receiver crashed before reading it. `underway`: still in flight when the run
 * ended. The values are part of the trace file format.
 */
export type FlightOutcome = (typeof FLIGHT_OUTCOMES)[number];

/**
 * A copy of a message in transit between two processes. A fragmented message is one flight, which
 * arrives with its last fragment.
 */
export interface Flight {
  readonly from: ProcessId;
  readonly to: ProcessId;
  /** The original sender. It differs from `from` if the message was forwarded. */
  readonly sender: ProcessId;
  readonly seq: number;
  /** When the first fragment was sent. */
  readonly sentAt: Millis;
  /**
   * When the receiver read the last fragment, so a paused or busy receiver delays the arrival. For
   * an `unheard` copy, the later of its arrival and the receiver's crash. Null for other copies
   * that didn't arrive.
   */
  readonly arrivedAt: Millis | null;
  readonly outcome: FlightOutcome;
  /** Whether `from` has sent this message to `to` before. */
  readonly isRetransmission: boolean;
  /** Whether the network created this copy. */
  readonly isDuplicate: boolean;
}

/**
 * The kinds of faults.
 *
 * - `late`: a process starts late; `crash`: it is down; `leave`: it is down after a graceful leave.
 * - `pause`: a process is suspended.
 * - `cut`: some links drop everything; `clog`: some links delay everything.
 * - `store`: a store can't commit.
 * - `clock`: a clock was changed while its process was down; this has no duration.
 * - `restore`: a store was restored; `deletion`: stored data was deleted. Neither has a duration.
 */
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

/** A fault and its duration. */
export interface FaultSpan {
  readonly kind: FaultKind;
  /** The affected process; null for a link fault, or if the affected process has no process ID. */
  readonly process: ProcessId | null;
  /** The directed links that were cut or clogged. */
  readonly links: readonly { readonly from: ProcessId; readonly to: ProcessId }[];
  /** In virtual time. */
  readonly at: Millis;
  /** When the fault ended; null if it lasted until the end of the run. */
  readonly end: Millis | null;
}

export const TRACED_FAULTS = ["pause", "crash", "slow", "clog", "partition"] as const;

/** A temporary fault. With `slow`, the process needs extra time to handle each datagram. */
export interface TracedFault extends Omit<FaultSpan, "kind"> {
  readonly kind: (typeof TRACED_FAULTS)[number];
}

/** The maximum number of flights that are kept per run. */
export const MAX_FLIGHTS = 100_000;

export interface NetworkTrace {
  /** In sending order. */
  readonly flights: readonly Flight[];
  /**
   * The number of flights that were omitted because of `MAX_FLIGHTS`. The name is part of the trace
   * file format.
   */
  readonly left: number;
  /** Sorted by start time. */
  readonly faults: readonly TracedFault[];
  /** When the network healed; null if it never did. */
  readonly healedAt: Millis | null;
}
