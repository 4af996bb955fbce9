/**
 * What the worker tells the page about a run. The same types serve all scenes, so the page knows no
 * protocol.
 *
 * A machine is a place on the map. Machines are numbered from 0, as in the run's plan.
 */

import type { IntervalFault } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { ReportData } from "../../report/report_data.ts";

/** A message or a log entry, shown as a small label. */
export interface Chip {
  /** A few characters, such as `0:3`. */
  readonly text: string;
  /** The process whose colour it has; null for a neutral one. */
  readonly process: number | null;
  /** Marks an entry that differs from the other logs, or that stands for a loss. */
  readonly isFlagged?: boolean;
}

/** One transmission from a machine to another. */
export interface Transmission {
  readonly from: number;
  readonly to: number;
  readonly sentAtMs: Millis;
  /** Null if it is lost. */
  readonly arrivesAtMs: Millis | null;
  /** What it is, as in "Drop the heartbeat". */
  readonly description: string;
  /** Null for routine traffic, which is drawn as an arrowhead. */
  readonly chip: Chip | null;
  /** A view change takes dozens of messages, so the space-time diagram shows only its vote. */
  readonly isViewChange?: boolean;
  /** Whether it makes up for a loss: a retransmission, or a copy by anti-entropy. It is dashed. */
  readonly isRepair?: boolean;
  /** What the space-time diagram writes on its arrow, if there is room. */
  readonly arrowLabel?: string;
  /** Whether the space-time diagram draws it only once the run has had a fault. */
  readonly isHiddenUntilFault?: boolean;
}

/** A transmission that is under way. */
export interface Flight extends Transmission {
  /** Its index among the run's transmissions. */
  readonly id: number;
  /** From 0 at the sender to 1 at the receiver. A lost one moves at its link's usual speed. */
  readonly progress: number;
}

/** The state of the process on a machine. */
export interface ProcessState {
  readonly name: string;
  /** The process whose colour it has; null for a neutral one. */
  readonly process: number | null;
  readonly status: "running" | "paused" | "crashed" | "offline";
  /** A word or two on the map, such as `token`. */
  readonly badge: string | null;
  readonly facts: readonly (readonly [name: string, value: string])[];
  /** A deadline that is running, such as a lease. */
  readonly countdown:
    | { readonly name: string; readonly leftMs: Millis; readonly totalMs: Millis }
    | null;
  /** What waits at the process, head first. */
  readonly queue: readonly Chip[];
  /** Replaces the scene's title of the queue. */
  readonly queueTitle?: string;
  /** What the process is doing or waiting for, without a full stop. */
  readonly note: string | null;
  readonly log: readonly Chip[];
}

export interface Verdict {
  /** The property's ID; see `propertyTitle`. */
  readonly property: string;
  readonly isPromised: boolean;
  /** Before the run is over, `holds` means "so far", and a liveness property is `inconclusive`. */
  readonly outcome: "holds" | "violated" | "inconclusive";
  /** Describes the violation, without a full stop. */
  readonly witness: string | null;
}

/** An edge of a rumor's infection tree. */
export interface Infection {
  readonly from: number;
  readonly to: number;
  /** Whether the rumor came by anti-entropy, instead of a push. */
  readonly isRepair: boolean;
}

/** A run at one instant. */
export interface Snapshot {
  /** By machine. */
  readonly processes: readonly ProcessState[];
  readonly verdicts: readonly Verdict[];
  readonly measures: readonly (readonly [name: string, value: string])[];
  /** In gossip: how the latest rumor has spread. */
  readonly infections?: readonly Infection[];
}

/** The rules of the algorithms, which link a step to its lines of pseudocode. */
export type Rule =
  // Ordered multicast.
  | "multicast"
  | "receive"
  | "overtake"
  | "send-ack"
  | "receive-ack"
  | "assign"
  | "receive-order"
  | "deliver"
  | "discard"
  | "suspect"
  | "install-view"
  // The token ring.
  | "request"
  | "receive-token"
  | "grant"
  | "release"
  | "pass-token"
  | "propose"
  | "vote"
  | "create-token"
  // Gossip.
  | "learn"
  | "push"
  | "reply-known"
  | "receive-known"
  | "repair"
  // Persistent multicast, besides "multicast" and "deliver".
  | "store"
  | "disconnect"
  | "reconnect";

/** An event's symbol and label in the space-time diagram. */
export interface Mark extends Chip {
  /**
   * The application's `input` or `output`, an `event` that explains them, or a `detail` that is
   * shown if there is room.
   */
  readonly kind: "input" | "output" | "event" | "detail";
}

/** An event that the visitor can step to. */
export interface RunStep {
  readonly at: Millis;
  /** One sentence without a full stop. */
  readonly text: string;
}

/** A step in which a process applies a rule of the algorithm, unlike a fault. */
export interface RuleStep extends RunStep {
  readonly machine: number;
  readonly rule: Rule;
  readonly mark?: Mark;
  /** If the process gets a token in this step: until when it has it. */
  readonly holdsUntilMs?: Millis;
}

export interface Outage extends IntervalFault {
  readonly status: Exclude<ProcessState["status"], "running">;
}

/** A labelled period on a machine's lane. */
export interface Span extends IntervalFault {
  readonly text: string;
  /** Whether the space-time diagram draws it only once the run has had a fault. */
  readonly isHiddenUntilFault?: boolean;
}

/** The sending of heartbeats to all who monitor a process. */
export interface Heartbeat {
  readonly machine: number;
  readonly at: Millis;
}

/** How the processes notice a failure and recover from it. */
export interface FailureHandling {
  readonly heartbeats: readonly Heartbeat[];
  /** The waits before a process may act on a failure. */
  readonly timers: readonly Span[];
  readonly transmissions: readonly Transmission[];
}

/** A run from start to end. */
export interface Timeline extends FailureHandling {
  /** When the last step is over. The simulation may run longer, to check liveness. */
  readonly durationMs: Millis;
  /** In time order. */
  readonly steps: readonly (RunStep | RuleStep)[];
  /** Without routine traffic. Of a view change, it has only the vote. */
  readonly transmissions: readonly Transmission[];
  readonly outages: readonly Outage[];
  /** The command line that simulates the same run. */
  readonly command: string;
  readonly traceHash: string;
}

/** Returns the steps that happened together, most recently before a time. */
export function listLatestSteps({ steps }: Timeline, timeMs: Millis): Timeline["steps"] {
  const latestAt = steps.findLast(({ at }) => at <= timeMs)?.at;
  return steps.filter(({ at }) => at === latestAt);
}

/** The input of the report's diagrams. */
export type DiagramData = Partial<Pick<ReportData, "runs" | "ring" | "gossip" | "persistent">>;

export interface WorkerRequest {
  /** The scenario, as in the URL. */
  readonly scenario: string;
  readonly timeMs: Millis;
  readonly needsTimeline: boolean;
  readonly needsDiagram: boolean;
}

export type WorkerReply = Moment | { readonly error: string };

export interface Moment {
  /** The run, and then the one that it is compared with, if any. */
  readonly snapshots: readonly Snapshot[];
  readonly flights: readonly Flight[];
  /** What the planted bug does; null without one. */
  readonly bugExplanation: string | null;
  /** These two are null unless they were requested. */
  readonly timeline: Timeline | null;
  readonly diagram: DiagramData | null;
}
