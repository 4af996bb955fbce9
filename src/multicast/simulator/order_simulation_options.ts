/**
 * The options and results of a simulated run of ordered multicast.
 *
 * @module
 */

import type { FaultPlan } from "../../core/protocol/fault_plan.ts";
import type { Run } from "../../core/history/run.ts";
import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";
import type { Costs } from "../../simulation/simulator/costs.ts";
import type { Capacity } from "../../simulation/simulator/bottleneck.ts";
import { type FaultCounts, type Faults, noFaultCounts } from "../../simulation/simulator/faults.ts";
import type { MakeSeal } from "../../simulation/simulator/stranger.ts";
import type { Seeded } from "../../simulation/simulator/streams.ts";
import type { SimulatedLinks } from "../../simulation/simulator/simulated_network.ts";
import { GROUP_LIMITS, type GroupLimits } from "../protocol/limits.ts";
import { PATIENCE_MS } from "../protocol/views/member_watch.ts";
import type { WorkloadOptions } from "../protocol/workload.ts";
import type { BallotEvent } from "../history/ballot_log.ts";
import type { PaceBounds } from "../history/pace_bounds.ts";
import type { Aim } from "./aims.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** Who comes, goes, and is missed, besides the faults that all simulated worlds know. */
export interface Changes {
  /** How long a member may be silent before the others go on without it; null if the members never
   * change. Then nobody comes, either. */
  readonly patienceMs: Millis | null;
  /** How many of the crashed processes are started again. */
  readonly restarts: number;
  /** The longest time until then. */
  readonly restartMaxMs: Millis;
  /** How many crashes take the whole machine down, so that nobody is told: a share from 0 to 1. */
  readonly silentRate: number;
  /** The share of restarts that are at a new address. */
  readonly moveRate: number;
  /** How many hosts the processes are spread over, in turn. A crash is proven to the processes on the
   * same host; the others only suspect it. */
  readonly hosts: number;
  /** How many processes come that weren't there at first. */
  readonly joins: number;
  /** How many processes leave when they have multicast everything. */
  readonly leaves: number;
  /** How often two processes can't reach each other, while others reach both. */
  readonly linkCuts: number;
  /** How often a firewall or a dying proxy refuses the connections between two sides of the group. */
  readonly firewalls: number;
  /** How many one-way faults there are that never heal. */
  readonly oneWayFaults: number;
  /** The share of the phases of view changes that a fault interrupts. */
  readonly interruptRate: number;
  /** The share of the messages of view changes that arrive, or arrive again, in a later ballot. */
  readonly staleRate: number;
}

/** What is planned instead of drawn. */
export interface Plans {
  readonly crashPlan: FaultPlan["crashes"];
  readonly restartPlan: FaultPlan["restarts"];
  readonly stopPlan: FaultPlan["stops"];
  readonly cutPlan: FaultPlan["cuts"];
}

/** Nothing. */
export const NO_PLANS: Plans = { crashPlan: [], restartPlan: [], stopPlan: [], cutPlan: [] };

/** A group whose members never change. */
export const NO_CHANGES: Changes = {
  patienceMs: null,
  restarts: 0,
  restartMaxMs: 2000,
  silentRate: 0,
  moveRate: 0,
  hosts: 1,
  joins: 0,
  leaves: 0,
  linkCuts: 0,
  firewalls: 0,
  oneWayFaults: 0,
  interruptRate: 0,
  staleRate: 0,
};

/** A group that goes on without those who are silent for too long. */
export const LASTING: Changes = { ...NO_CHANGES, patienceMs: PATIENCE_MS };

/** What a run is. Changes that it omits are those of a group whose members never change. */
export interface SimulationOptions
  extends
    Omit<WorkloadOptions, "outstanding">,
    Partial<GroupLimits>,
    Partial<Changes>,
    Partial<Plans>,
    Partial<Capacity>,
    Seeded {
  readonly order: Order;
  readonly processes: number;
  readonly payloadBytes: number;
  readonly maxDatagramBytes: number;
  readonly faults: Faults;
  /** The links of a topology; null for links without effects of their own. */
  readonly links: SimulatedLinks | null;
  /** What faults aim at; undefined for nothing. */
  readonly aims?: readonly Aim[];
  /** How long faults occur; then the network heals. */
  readonly faultPeriodMs: Millis;
  /** Once healed, everything must be delivered within this time, plus the time that any remaining
   * multicasts take, at their interval and under the limits. */
  readonly livenessMs: Millis;
  /** Makes the protocol, or a variation of it. */
  readonly makeGroup?: MakeGroup;
  /** The same for what keeps strangers out. */
  readonly makeSeal?: MakeSeal | undefined;
}

/** The queue before a link with a rate, if a run doesn't say. */
const QUEUE_BYTES = 64 * 1024;

/** How much the links of a run take; undefined if that is anything. */
export function capacityOf(
  { bytesPerSecond, queueBytes = QUEUE_BYTES, mtuBytes, mtuFromMs = 0 }: Partial<Capacity>,
): Capacity | undefined {
  if (bytesPerSecond === undefined && mtuBytes === undefined) return undefined;
  return {
    bytesPerSecond: bytesPerSecond ?? Infinity,
    queueBytes: bytesPerSecond === undefined ? Infinity : queueBytes,
    mtuBytes: mtuBytes ?? Infinity,
    mtuFromMs,
  };
}

/** The limits that a run sets; the others are the protocol's own. */
export function limitsOf(run: Partial<GroupLimits>): Partial<GroupLimits> {
  return Object.fromEntries(Object.entries(run).filter(([name]) => name in GROUP_LIMITS));
}

/** The same run with the protocol's own limits, and with links that carry packets of any size. */
export function withoutLimits(run: SimulationOptions): SimulationOptions {
  const isLimit = (name: string) => name in GROUP_LIMITS || name === "mtuBytes";
  const others = Object.entries(run).filter(([name]) => !isLimit(name));
  return Object.fromEntries(others) as unknown as SimulationOptions;
}

/** The actual faults of a run, and what changed in the group. */
export interface OrderCounts extends FaultCounts {
  /** Processes that were started during the run, after a crash or for the first time. */
  started: number;
  /** Those of them that came back at a new address. */
  moved: number;
  /** Connections to living processes that were refused. */
  refused: number;
  /** One-way faults that never healed. */
  oneWay: number;
  /** How often the others went on without a process that lived. */
  excluded: number;
  /** Views after the first. */
  views: number;
  /** Phases of view changes that a fault was aimed at. */
  interrupted: number;
  /** Messages of view changes that were delivered in a later ballot. */
  stale: number;
}

/** All counts at zero. */
export function noOrderCounts(): OrderCounts {
  return {
    ...noFaultCounts(),
    started: 0,
    moved: 0,
    refused: 0,
    oneWay: 0,
    excluded: 0,
    views: 0,
    interrupted: 0,
    stale: 0,
  };
}

/** A process that did not finish. */
export interface Unfinished {
  readonly process: ProcessId;
  readonly state: string;
  readonly waitingFor: readonly ProcessId[];
}

/** The outcome of a run. */
export interface SimulationResult {
  readonly run: Run;
  readonly crashed: ReadonlySet<ProcessId>;
  /** The processes that did not finish although they should have. */
  readonly stuck: readonly Unfinished[];
  /** All that did not finish, except those that crashed or left. */
  readonly unfinished: readonly Unfinished[];
  readonly faults: OrderCounts;
  readonly events: number;
  /** Datagrams sent, and their bytes. */
  readonly datagrams: number;
  readonly bytes: number;
  readonly virtualMs: Millis;
  readonly traceHash: string;
  /** Defects that no history checker sees: garbage on the wire, changed payloads. */
  readonly defects: readonly string[];
  readonly costs: Costs;
  readonly pace: PaceBounds;
  readonly ballots: readonly BallotEvent[];
}
