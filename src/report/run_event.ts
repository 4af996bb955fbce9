/**
 * The `run` JSON event, with which `compare` and `lab` summarize a run. Scripts rely on its field
 * names.
 */

import { UNKNOWN_ORDER } from "../base/order_texts.ts";
import type { RunPath } from "../base/path_state.ts";
import type { LatencyEndpoint, Overload } from "../history/run.ts";
import type { ViewChanges } from "../history/view_changes.ts";

/** The properties in every report, in this order. */
export const REPORTED_PROPERTIES = [
  "integrity",
  "validity",
  "agreement",
  "fifo",
  "causal",
  "total",
] as const;

export type ReportedProperty = (typeof REPORTED_PROPERTIES)[number];

/**
 * The properties that an order may promise. `views` is reported only if the membership changed, or
 * if the run was required to have that property.
 */
export const PROMISED_PROPERTIES = [...REPORTED_PROPERTIES, "views"] as const;

export type PromisedProperty = (typeof PROMISED_PROPERTIES)[number];

export type ReportedOutcome = "holds" | "violated" | "inconclusive";

/** The events that violate a property, as found by its checker. */
export interface ReportedWitness {
  readonly property: string;
  /** Describes the violation, without a full stop. The field name is part of the JSON output. */
  readonly sentence: string;
  readonly processes: readonly number[];
  readonly positions: readonly number[];
  readonly messages: readonly string[];
}

/** The summary of one run of one order. */
export interface RunSummary {
  readonly event: "run";
  readonly order: string;
  /**
   * The number of this run among the runs of its order, from 1; only present if the logs contain
   * several runs.
   */
  readonly run?: number;
  /** The processes' names in the logs, by number; only present if they differ from the numbers. */
  readonly names?: readonly string[];
  readonly peers: number;
  readonly messagesPerPeer: number;
  /**
   * The number of processes that multicast, starting with the first process; only present if not
   * all processes multicast.
   */
  readonly senders?: number;
  /** The sequencer at the end of the run; only present with `--sequencer`. */
  readonly sequencer?: {
    readonly process: number;
    readonly name: string;
    readonly region: string | null;
  };
  /** Only present if no logs were kept. Unknown counts are then null. */
  readonly log?: "none";
  /** The number of messages that were multicast. */
  readonly messages: number | null;
  /** The length of the longest delivery log. */
  readonly rounds: number;
  readonly roundsOutOfOrder: number | null;
  /**
   * The number of missing deliveries: pairs of a message and a process that hasn't delivered it.
   */
  readonly lost: number | null;
  /**
   * How many of the `lost` deliveries were still pending when the run ended: their processes hadn't
   * finished, and may have been holding the messages back. Only present if there are any.
   */
  readonly undelivered?: number;
  readonly duplicated: number | null;
  readonly properties: Readonly<
    Record<ReportedProperty, ReportedOutcome> & { readonly views?: ReportedOutcome }
  >;
  /**
   * The properties that the order promises. Excludes `views`, which programs written for the first
   * release don't expect; see {@linkcode promisedProperties}.
   */
  readonly promised: readonly ReportedProperty[];
  /**
   * The properties that a simulated run was required to have; only present if they differ from the
   * promised properties. The field name is part of the JSON output.
   */
  readonly demanded?: readonly PromisedProperty[];
  /** Null if nothing was delivered or timed, or if no logs were kept. */
  readonly latencyMs: { readonly p50: number; readonly p99: number; readonly max: number } | null;
  readonly latencyOf: LatencyEndpoint;
  /**
   * The number of messages that `latencyMs` covers. Only present if some messages have no latency,
   * because the delivery that `latencyOf` measures never happened.
   */
  readonly latencyMessages?: number;
  /**
   * The largest jump of a machine's clock during the run, because the clock was set or the machine
   * slept. Latencies measured across the jump may be wrong by that amount. Only present if a clock
   * jumped.
   */
  readonly clockJumpMs?: number;
  /**
   * Datagrams that were dropped because their receivers were too busy to read them. Only present if
   * there were any; only Linux counts them.
   */
  readonly overflowed?: number;
  /**
   * The paths between the processes, bottlenecks first. There are at most 2450, which covers 50
   * processes. Only present if the processes measure paths, which they don't do with the order
   * `none`.
   */
  readonly paths?: readonly RunPath[];
  /** The process that slowed down all the others; only present if there was exactly one. */
  readonly slowest?: number;
  /**
   * For each process, the fraction of the run in which it was busy, or null if unknown. Only
   * present if at least one fraction is known.
   */
  readonly busyRates?: readonly (number | null)[];
  /** Only present if the latencies measure the machine rather than the protocol. */
  readonly overload?: Overload;
  /**
   * The latency from multicast to the sender's own delivery, with microsecond precision; null in
   * the same cases as `latencyMs`.
   */
  readonly ownLatencyMs: RunSummary["latencyMs"];
  /** Datagrams and bytes sent; null if only logs were checked. */
  readonly datagrams: number | null;
  readonly bytes: number | null;
  /** The delivery rate of the slowest process; only present if `--interval` is 0. */
  readonly deliveredPerSecond?: number | null;
  /** The membership changes; only present if there were any. */
  readonly views?: ViewChanges;
  /** How another program's logs were read, and what they can't show; absent if nothing applies. */
  readonly caveats?: readonly string[];
  readonly witness: ReportedWitness | null;
}

/** Returns all properties that the order promises, including `views` if the run has any. */
export function promisedProperties(
  { promised, properties }: RunSummary,
): readonly PromisedProperty[] {
  return properties.views === undefined ? promised : [...promised, "views"];
}

/** Returns the number of missing deliveries that are no longer pending. */
export function permanentlyLost({ lost, undelivered = 0 }: RunSummary): number | null {
  return lost === null ? null : lost - undelivered;
}

/** Whether missing deliveries may still be pending, because a process didn't finish. */
export function mayBePending({ properties }: RunSummary): boolean {
  return properties.agreement === "inconclusive";
}

/** Whether rounds may be out of order only because deliveries are still pending. */
export function isDisorderTolerated(run: RunSummary): boolean {
  return mayBePending(run) && run.properties.total !== "violated";
}

/** Returns a run's order, with the run's number if the order has several runs. */
export function formatRunTitle({ order, run }: Pick<RunSummary, "order" | "run">): string {
  const name = order === UNKNOWN_ORDER ? "these logs" : order;
  return run === undefined ? name : `${name} (${run})`;
}
