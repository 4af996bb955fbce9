/** The data of a report, which is the page's only input. */

import type { ViewRecord } from "../history/journal.ts";
import type { NetworkTrace } from "../history/network_trace.ts";
import type { LatencyEndpoint } from "../history/run.ts";
import type { ReportedOutcome, RunSummary } from "./run_event.ts";
import type { SimulatedRunReport } from "./simulated_run.ts";

/** Increased when newer pages can no longer read older data. */
export const REPORT_FORMAT = 1;

export interface ReportData {
  readonly format: typeof REPORT_FORMAT;
  /** A short description of what was run: "6 processes, 50 messages each". */
  readonly title: string;
  readonly provenance: Provenance;
  /** The findings, in sentences. */
  readonly summary: readonly string[];
  /** Runs of ordered multicast, side by side. */
  readonly runs: readonly MulticastRunReport[];
  /**
   * Simulated runs of the other protocols. Each has additional fields, which only that protocol's
   * section of the page reads.
   */
  readonly ring: SimulatedRunReport | null;
  readonly gossip:
    | { readonly epidemic: object | null; readonly swarm: SimulatedRunReport | null }
    | null;
  readonly persistent: SimulatedRunReport | null;
  /** A simulated run without charts; only present in reports of `simulate member` and `simulate path`. */
  readonly listedRun?: ListedRun;
  /** The test run of a user's program; only present in a report of `mpcomm test`. */
  readonly testRun?: object;
  /** The file name of the class's index, beside this page; only present with `test --grade`. */
  readonly classIndex?: string;
  /** The judged histories; only present in a report of `mpcomm judge`. */
  readonly historyReport?: object;
}

/** Returns the data of a report that has only these parts. */
export function createReportData(
  parts: Pick<ReportData, "title" | "provenance" | "summary"> & Partial<ReportData>,
): ReportData {
  return { format: REPORT_FORMAT, runs: [], ring: null, gossip: null, persistent: null, ...parts };
}

/** A run as a list of events. The texts have no full stop. */
export interface ListedRun {
  readonly violations: readonly { readonly property: string; readonly sentence: string }[];
  readonly events: readonly (readonly [time: string, text: string])[];
}

/** How a report was made. */
export interface Provenance {
  readonly version: string;
  /**
   * The command that recreates the report, starting with the program's name; null if there is none.
   */
  readonly command: string | null;
  /** Named facts such as options, seed and topology. */
  readonly facts: readonly (readonly [name: string, value: string])[];
}

/** One run of one order. */
export interface MulticastRunReport {
  readonly summary: RunSummary;
  readonly verdicts: readonly ReportedVerdict[];
  /** Indexed by process number. */
  readonly processes: readonly ReportedProcess[];
  /** Problems of individual processes, as sentences without a full stop. */
  readonly problems?: readonly string[];
  /** Null if no logs were kept. */
  readonly log: PackedLog | null;
  readonly matrix: PackedMatrix | null;
  readonly latency: LatencyReport | null;
  /** Null if the network wasn't traced. */
  readonly trace: NetworkTrace | null;
  /** The views of the group, in order; only present if its membership changed. */
  readonly views?: readonly ReportedView[];
}

/** The verdict on one property. */
export interface ReportedVerdict {
  readonly property: string;
  readonly outcome: ReportedOutcome;
  readonly isPromised: boolean;
  /**
   * Whether the run is required to have the property; only present if the value differs from
   * `isPromised`.
   */
  readonly isRequired?: boolean;
  /** Describes the violation, without a full stop; null unless the property was violated. */
  readonly sentence: string | null;
  /** Why there is no verdict; null unless the outcome is inconclusive. */
  readonly reason: string | null;
  /** The deliveries that violate the property. */
  readonly violatingDeliveries: readonly ViolatingDelivery[];
}

/** A delivery that violates a property. */
export interface ViolatingDelivery {
  readonly process: number;
  /**
   * The position in the process's delivery log, from 0; -1 if the message was never delivered. For
   * the `clock` property, the position among all events of the process.
   */
  readonly position: number;
  /** "0:17" is message 17 of process 0. */
  readonly message: string;
}

export interface ReportedProcess {
  readonly name: string;
  /**
   * The process's name in logs that other programs wrote. It is shown instead of the process
   * number.
   */
  readonly logName?: string;
  readonly region: string | null;
  /** Whether the process finished the run. */
  readonly isComplete: boolean;
  readonly hasLog: boolean;
  /**
   * Whether some lines of the process's log were unreadable, so that missing events prove nothing.
   */
  readonly isLogDamaged?: boolean;
  /** The process number of the previous incarnation; only present if the process was restarted. */
  readonly previousIncarnation?: number;
}

/** A view of the group. */
export interface ReportedView {
  /** Views are numbered from 1. */
  readonly number: number;
  readonly members: readonly number[];
  /** The members that joined and left, relative to the previous view. */
  readonly joined: readonly number[];
  readonly left: ViewRecord["left"];
  /** The installation at each member whose log records it, ordered by process number. */
  readonly installations: readonly ViewInstallation[];
}

/** The installation of a view at one process. Times are relative to the run's first event. */
export interface ViewInstallation {
  readonly process: number;
  readonly at: number;
  /** Whether the process joined with this view. */
  readonly isJoiner: boolean;
  /** When the process stalled for the view change; equal to `at` for a joiner. */
  readonly stalledSince: number;
  /** The number of the run's events that precede the installation. */
  readonly position: number;
  /**
   * How many messages the process had delivered before the installation. The process received the
   * last `restored` of these messages by state transfer.
   */
  readonly delivered: number;
  readonly restored: number;
  /**
   * The number of delayed messages: those that arrived before the installation, but were delivered
   * only after the stall started. `longestMs` is the longest such delay, measured from the arrival
   * or from the previous view.
   */
  readonly delayedCount: number;
  readonly longestMs: number;
}

/** A contiguous part of a run's events, in the order that `linear_order.ts` describes. */
export interface PackedLog {
  /** The number of events in the run. */
  readonly total: number;
  /** The position of the first packed event, from 0. */
  readonly first: number;
  /** The number of packed events. */
  readonly count: number;
  /**
   * When the run's first event happened, in milliseconds since the epoch; null if unknown. Packed
   * times are relative to it.
   */
  readonly startAt: number | null;
  /** How many messages each process had delivered before the first packed event. */
  readonly deliveredBefore: readonly number[];
  /** Packed and compressed columns, which `packed_log.ts` describes. */
  readonly base64: string;
}

/** A contiguous range of rounds, for all processes. */
export interface PackedMatrix {
  /** The number of rounds in the run. */
  readonly total: number;
  readonly first: number;
  readonly count: number;
  /** The deliveries of each process in these rounds, packed and compressed. */
  readonly base64: string;
  /** Only present for opaque entries. A delivery's `sender` is then an index into these texts. */
  readonly texts?: readonly string[];
}

export interface LatencyReport {
  readonly of: LatencyEndpoint;
  /**
   * Percentiles 0 to 100 in milliseconds, from multicast to the last delivery; null if not
   * measurable.
   */
  readonly lastDeliveryMs: readonly number[] | null;
  /** The same percentiles, from multicast to the sender's own delivery. */
  readonly ownDeliveryMs: readonly number[] | null;
  /**
   * `lastCount` is the number of messages that all processes delivered, and `ownCount` the number
   * that their senders delivered. Other messages have no latency.
   */
  readonly lastCount: number;
  readonly ownCount: number;
  /** Latencies between regions or processes; empty if the processes don't share a clock. */
  readonly pairs: readonly PairLatency[];
  /**
   * The minimum latency of the last delivery, for a message from the farthest sender, if every
   * process waits for all acknowledgements, as with `lamport`. Null if the links' delays are
   * unknown.
   */
  readonly lowerBoundMs: number | null;
  /**
   * For each sender, the minimum latency of the last delivery in any order with uniform delivery,
   * in ascending order. Null if a link's delay is unknown.
   */
  readonly uniformFloorsMs: readonly number[] | null;
}

/** The latencies from one region or process to another. */
export interface PairLatency {
  /** A region, or a process's name if there are no regions. */
  readonly from: string;
  /** A region or a process's name, or "itself" for the senders' own deliveries. */
  readonly to: string;
  readonly count: number;
  /** Percentiles 0 to 100 in milliseconds. */
  readonly quantiles: readonly number[];
  /** The minimum one-way delay in milliseconds; null if unknown. */
  readonly oneWayMs: number | null;
}
