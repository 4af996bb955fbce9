/**
 * The options and results of a simulated path.
 *
 * @module
 */

import type { Millis, Order } from "../../core/protocol/process.ts";
import type { PathState } from "../../core/protocol/path_state.ts";
import type { Capacity } from "../../simulation/simulator/bottleneck.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import {
  type FaultCounts,
  type Faults,
  NO_FAULTS,
  noFaultCounts,
} from "../../simulation/simulator/faults.ts";
import type { Seeded } from "../../simulation/simulator/streams.ts";
import type { GroupOutbox } from "../protocol/frame.ts";
import type { GroupOptions, GroupProcess } from "../protocol/group_process.ts";

/** What else can be on the path. */
export const COMPANIONS = ["nothing", "tcp", "group"] as const;

/** `tcp`: a TCP connection; `group`: another group of ours. */
export type Companion = (typeof COMPANIONS)[number];

/** Makes a process, or a variation of it. */
export type MakeProcess = (options: GroupOptions, outbox: GroupOutbox) => GroupProcess;

/** What a run is: processes that multicast as much as they may. */
export interface PathOptions extends Seeded, Omit<Capacity, "queueBytes"> {
  readonly order: Order;
  readonly processes: number;
  readonly payloadBytes: number;
  readonly maxDatagramBytes: number;
  /** The one-way delay of each datagram is drawn from `delayMs ± jitterMs`. */
  readonly delayMs: Millis;
  readonly jitterMs: Millis;
  /** The queue before each link; if omitted, as much as is on its way there and back. */
  readonly queueBytes?: number;
  /** Only what happens to single datagrams, and no delays. */
  readonly faults: Faults;
  readonly beside: Companion;
  /** How long the load lasts before the cut. */
  readonly lastsMs: Millis;
  /** How long nothing passes then; 0 for no cut. */
  readonly cutMs: Millis;
  /** Whether the cut only stops what is sent to the first process. */
  readonly isCutOneWay: boolean;
  /** How long the second process takes for each datagram. */
  readonly busyMs: Millis;
  readonly makeProcess?: MakeProcess;
}

/** A path without faults, and nothing beside the group. */
export const PLAIN_PATH: Omit<PathOptions, "seed"> = Object.freeze({
  order: "lamport",
  processes: 2,
  payloadBytes: 1000,
  maxDatagramBytes: 1232,
  delayMs: 20,
  jitterMs: 0,
  bytesPerSecond: 2_500_000,
  mtuBytes: 1500,
  faults: { ...NO_FAULTS, delayMinMs: 0, delayMeanMs: 0 },
  beside: "nothing",
  lastsMs: usualMs("nothing"),
  cutMs: 0,
  isCutOneWay: false,
  busyMs: 0,
});

/** How long a run lasts if nobody says: TCP takes its time. */
export function usualMs(beside: Companion): Millis {
  return beside === "tcp" ? 100_000 : 20_000;
}

/** How much is on its way there and back if the rate is used, without what waits in queues. */
export function heldBytes({ bytesPerSecond, delayMs }: PathOptions): number {
  return bytesPerSecond * 2 * delayMs / 1000;
}

/** The queue before each link. It has room for some packets at least. */
export function queueOf(run: PathOptions): number {
  return run.queueBytes ?? Math.max(16 * run.mtuBytes, Math.round(heldBytes(run)));
}

/** What was measured on the way from the first process to the second. Shares are from 0 to 1. */
export interface PathMeasures {
  /** How much of the rate the group used in the steady state. */
  readonly used: number;
  /** How much of the group arrived in a second, since the beginning. */
  readonly bytesPerSecond: number;
  /** How much the other flow used. */
  readonly usedByOther: number;
  /** How soon the group, or both flows together, used most of the rate; Infinity if they never
   * did. */
  readonly reachedMs: Millis;
  /** How long datagrams had to wait in the queue. */
  readonly queueMs: { readonly median: Millis; readonly p99: Millis };
  /** How busy the second process was, if it is slow, and how much found no room there. */
  readonly busy: number;
  readonly dropped: number;
  /** How much came for nothing, because it had come before. */
  readonly repeated: number;
  /** How soon after the cut the group was as fast as before; Infinity if it never was, null without
   * a cut. */
  readonly recoveredMs: Millis | null;
  /** What the first process says about the path, when the load ends; null if it doesn't know any. */
  readonly told: PathState | null;
}

/** What happened in a second: shares of the rate, and how long datagrams had to wait, half of the
 * time. */
export interface PathSecond {
  readonly used: number;
  readonly usedByOther: number;
  readonly queueMs: Millis;
}

/** What happened to datagrams, and the measures of all runs together, as far as they can be added.
 * Shares are in percent. */
export interface PathCounts extends FaultCounts {
  paths: number;
  used: number;
  usedByOther: number;
  busy: number;
  dropped: number;
  repeated: number;
  reachedMs: Millis;
  queueMedianMs: Millis;
  queueP99Ms: Millis;
  cuts: number;
  recoveredMs: Millis;
}

/** All counts at zero. */
export function noPathCounts(): PathCounts {
  return {
    ...noFaultCounts(),
    paths: 0,
    used: 0,
    usedByOther: 0,
    busy: 0,
    dropped: 0,
    repeated: 0,
    reachedMs: 0,
    queueMedianMs: 0,
    queueP99Ms: 0,
    cuts: 0,
    recoveredMs: 0,
  };
}

/** The outcome of a run. */
export interface PathResult {
  readonly measures: PathMeasures;
  readonly seconds: readonly PathSecond[];
  readonly faults: PathCounts;
  readonly costs: Costs;
  readonly events: number;
  readonly virtualMs: Millis;
  readonly traceHash: string;
}
