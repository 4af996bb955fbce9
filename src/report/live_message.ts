/**
 * The JSON messages that the live page receives while an experiment runs. A viewer that connects
 * late receives all messages that are still relevant, in their original order.
 */

import type { ViewRecord } from "../history/journal.ts";
import type { ReportData } from "./report_data.ts";
import type { RunSummary } from "./run_event.ts";

/** An experiment starts, replacing any earlier one. */
export interface LiveExperimentStart {
  readonly type: "begin";
  /** The delivery orders to test. They run one after the other. */
  readonly orders: readonly string[];
  /**
   * The number of processes to wait for; null to use the processes that are currently registered.
   */
  readonly expectedProcesses: number | null;
  /** How many messages each sender multicasts. */
  readonly messagesPerPeer: number;
  /** Only the first `senders` processes multicast; null if all do. */
  readonly senders: number | null;
}

/** A registered process. */
export interface LiveMember {
  readonly name: string;
  readonly region: string | null;
}

/** The processes that have registered so far. */
export interface LiveMembers {
  readonly type: "members";
  readonly members: readonly LiveMember[];
}

/** A run starts. */
export interface LiveRunStart {
  readonly type: "order";
  readonly order: string;
  /** Indexed by process number. */
  readonly processes: readonly LiveMember[];
  /** The number of messages that all processes will multicast in total. */
  readonly messages: number;
  /**
   * The maximum number of events to send live, for all processes together; 0 if the run keeps no
   * logs.
   */
  readonly maxEvents: number;
}

/** A process joins the run. */
export interface LiveJoined {
  readonly type: "joined";
  readonly process: number;
  /** The region that the process reported. */
  readonly region: string | null;
  /** Identifies the process's clock. Processes on one machine share a clock. */
  readonly clock: number;
}

/**
 * A process was restarted, and got the next unused process number. A `joined` message follows as
 * usual.
 */
export interface LiveRestarted extends LiveMember {
  readonly type: "returned";
  readonly process: number;
  /** The process number of its previous incarnation. */
  readonly previousIncarnation: number;
}

/**
 * A process installed a view. The installation follows all events of that process that have been
 * sent so far. Times are on the same scale as event times.
 */
export interface LiveView extends ViewRecord {
  readonly type: "view";
  readonly process: number;
}

/** The progress of the run: how many messages each process has multicast and delivered. */
export interface LiveProgress {
  readonly type: "progress";
  readonly multicast: readonly number[];
  readonly delivered: readonly number[];
  /** The process that is slowing down all the others, if any. */
  readonly slowest?: number;
}

/**
 * The events of one process since the previous message, as columns of equal length. All messages
 * use the same time origin.
 */
export interface LiveEvents {
  readonly type: "events";
  readonly process: number;
  /** 0 multicast, 1 receive, 2 deliver. */
  readonly kind: readonly number[];
  readonly sender: readonly number[];
  readonly seq: readonly number[];
  /** The logical clock; null if there is none. */
  readonly time: readonly (number | null)[];
  /** In milliseconds; null if unknown. */
  readonly at: readonly (number | null)[];
}

/** A run has finished and has been checked. */
export interface LiveVerdict {
  readonly type: "verdict";
  readonly run: RunSummary;
  /** Problems of individual processes, each as a sentence without a full stop. */
  readonly problems: readonly string[];
}

/** The experiment has finished, and this is its report. */
export interface LiveReport {
  readonly type: "report";
  readonly report: ReportData;
}

/** The experiment ended without a report. */
export interface LiveFailure {
  readonly type: "failure";
  /** The reason, as a sentence without a full stop. */
  readonly reason: string;
}

/** The server is shutting down; this is the last message. */
export interface LiveShutdown {
  readonly type: "end";
}

export type LiveMessage =
  | LiveExperimentStart
  | LiveMembers
  | LiveRunStart
  | LiveJoined
  | LiveRestarted
  | LiveView
  | LiveProgress
  | LiveEvents
  | LiveVerdict
  | LiveReport
  | LiveFailure
  | LiveShutdown;
