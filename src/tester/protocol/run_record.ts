/**
 * The history that a test run records. Times are in milliseconds since the start of the load phase,
 * unless stated otherwise.
 */

import type { FaultPlan } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { Body } from "./messages.ts";

/**
 * `ok`: the node replied, possibly with an error that is a valid result, such as a missing key.
 * `failed`: the request definitely had no effect. `unknown`: the request may have had an effect, or
 * may have one later.
 */
export type RequestOutcome = "ok" | "failed" | "unknown";

/** A client's request and its reply. The reply is in `answer`, as in the JSON output. */
export interface Request {
  readonly client: string;
  readonly node: number;
  /** The `msg_id`, which isn't part of `body`. */
  readonly id: number;
  readonly body: Body & { readonly type: string };
  readonly requestedAt: Millis;
  /** Whether the request was sent after the faults had ended, to read the converged state. */
  readonly isFinal: boolean;
  /** The total number of deliveries, by all nodes, before the request was sent. */
  readonly deliveriesBefore: number;
  outcome: RequestOutcome;
  answer: Body | null;
  /** Infinity if and only if there is no reply. */
  answeredAt: Millis;
  /**
   * When the node was killed, if the reply was still expected. On a busy machine, that may be later
   * than both the planned crash and the planned restart.
   */
  crashedAt?: Millis;
  /**
   * What is wrong with a reply that the client ignored, as it does only under Maelstrom's rules. The
   * sentence omits its subject, the node.
   */
  malformedAnswer?: Pick<NodeError, "sentence" | "advice">;
  /** A field of the reply that Maelstrom doesn't expect. It is recorded only under its rules. */
  extraField?: string;
}

/** A delivery that a node reported. */
export interface Delivery {
  readonly node: number;
  readonly message: unknown;
  readonly at: Millis;
}

/**
 * What happened to a message. "cut": dropped by a partition. "unheard": the receiver was dead.
 * "underway": still in flight when the run ended. These values appear in JSON output.
 */
export type FlightOutcome = "arrived" | "lost" | "cut" | "unheard" | "underway";

/**
 * One copy of a message, from when it is sent until it arrives or is lost. Times are on the host's
 * clock.
 */
export interface Flight {
  /** The node that printed the message, regardless of its `src`. */
  readonly from: string;
  readonly to: string;
  readonly body: Body;
  /** The length of the message's line, in characters. */
  readonly length: number;
  readonly sentAt: Millis;
  readonly endedAt: Millis;
  /** Sequence numbers of the send and end events, which order events that have the same time. */
  readonly sentRank: number;
  readonly endedRank: number;
  readonly outcome: FlightOutcome;
  /** Whether the network created this copy. */
  readonly isDuplicate: boolean;
}

/** Statistics of the messages between nodes and services. */
export interface Traffic {
  messages: number;
  lost: number;
  cut: number;
  duplicated: number;
  /** The number of messages of each type. */
  readonly types: Map<string, number>;
  /**
   * A histogram of how late messages were passed to their receivers, in buckets of 0.1 ms. The last
   * bucket counts all messages that were even later.
   */
  readonly lateness: Uint32Array;
}

/** An error of a node that ends the test run. */
export interface NodeError {
  /**
   * "output": the node printed something invalid. "silence": it didn't reply. "end": it exited.
   * "excess": it exceeded a resource limit. "setUp": the test's own set-up may be at fault.
   */
  readonly kind: "output" | "silence" | "end" | "excess" | "setUp";
  readonly node: number;
  /** What happened, and what to do about it. Neither text has a final full stop. */
  readonly sentence: string;
  readonly advice: string;
}

/** Everything that the checkers need about a test run. */
export interface RunRecord {
  readonly nodes: number;
  /** In the order in which they were sent. */
  readonly requests: readonly Request[];
  /** In the order in which they were reported. */
  readonly deliveries: readonly Delivery[];
  readonly traffic: Traffic;
  /** The longest delay of a link. Socket programs' records lack it. */
  readonly delayMs?: Millis;
  /** The planned faults. The run may have ended before some of them. */
  readonly plan: FaultPlan;
  /** Whether every fault in `plan` is known to have begun. */
  readonly isPlanInjected?: boolean;
  /** When the load phase and its faults ended, or were due to end. */
  readonly healedAt: Millis;
  readonly endedAt: Millis;
  /** How many requests weren't sent because all clients of their node were busy. */
  readonly skipped: number;
  /** Whether the clients stopped early because the stored replies reached their size limit. */
  readonly hitReplyLimit: boolean;
  /** Whether the nodes' final state was read once, instead of until it converged. */
  readonly isReadOnce: boolean;
  readonly nodeError: NodeError | null;
}
