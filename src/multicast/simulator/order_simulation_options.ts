/** The options and results of a simulated run of ordered multicast. */

import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { Run } from "../../history/run.ts";
import type { MakeCipher } from "../../simulation/simulator/attacker.ts";
import type { LinkCapacity } from "../../simulation/simulator/bottleneck.ts";
import {
  defaultFaultPeriodMs,
  DELIVERY_KNOBS,
  DISORDER_KNOBS,
  FAULT_PERIOD_KNOB,
  type FaultCounts,
  type Faults,
  PARTITION_KNOBS,
  PAYLOAD_KNOB,
  POLICER_KNOB,
  PROCESS_KNOBS,
  zeroFaultCounts,
} from "../../simulation/simulator/faults.ts";
import {
  BIT_RATE,
  bytes,
  count,
  DEADLINE,
  DURATION,
  durationOr,
  FAULT_COUNT,
  HOUR_MS,
  type KnobsFor,
  MEMORY_SIZE,
  MTU,
  optional,
  powerOfTwo,
  range,
  setting,
  settingDefaults,
  type SettingValues,
  SHARE,
  someOf,
} from "../../simulation/simulator/knob.ts";
import type { SkippedEvent } from "../../simulation/simulator/plan_outcomes.ts";
import { PLAN_KNOBS, type PlannedEvents } from "../../simulation/simulator/planned_events.ts";
import { REGIONS_KNOB } from "../../simulation/simulator/regions.ts";
import type { SimulatedLinks } from "../../simulation/simulator/simulated_network.ts";
import type { SeedOptions } from "../../simulation/simulator/streams.ts";
import type { BallotEvent } from "../history/ballot_log.ts";
import type { LatencyBounds } from "../history/latency_bounds.ts";
import { MAX_GAPS_PER_FRAME, MAX_POSITIONS_PER_SEGMENT } from "../protocol/frame.ts";
import { GROUP_LIMITS, type GroupLimits } from "../protocol/limits.ts";
import { FAILURE_TIMEOUT_MS } from "../protocol/views/failure_detector.ts";
import { JUMBO_MTU_BYTES } from "../wire/jumbo_frames.ts";
import { FAULT_TARGETS } from "./fault_targets.ts";
import { RELEASED_KNOB } from "./released_processes.ts";
import { SEQUENCER_KNOB } from "./sequencer_knob.ts";
import { CONNECTIONS_KNOB } from "./simulated_connection.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** All messages must be delivered within this time after the network heals. */
export const LIVENESS_MS: Millis = 60_000;

const LOAD_KNOBS = {
  processes: setting("--peers", count(1, 100), 3, "Number of processes"),
  messages: setting(
    "--messages",
    count(0, 1_000_000, "M"),
    50,
    "Messages from each process (default: 50, or enough to last until all planned faults are over)",
  ),
  interval: range(
    "--interval",
    { minMs: 5, maxMs: 20 },
    "Time between a process's multicasts: a range to draw from, such as 5-20ms, or a fixed " +
      "time; 0ms means as fast as flow control allows",
  ),
  minTimeMs: optional(
    "--time",
    DURATION,
    "How long processes keep running at least, even without messages to multicast (default: " +
      "until their last message)",
  ),
  sequencer: SEQUENCER_KNOB,
  releasedRate: RELEASED_KNOB,
  payloadBytes: PAYLOAD_KNOB,
  maxDatagramBytes: setting(
    "--datagram",
    bytes(200, 65_507),
    1400,
    "Largest datagram; longer messages are split into fragments. Above 9000, and without " +
      "--bandwidth, --mtu or a topology, the processes use their settings for loopback",
  ),
};

const LIMIT_KNOBS = {
  holdbackLimit: optional(
    "--held-back",
    powerOfTwo(4, 32_768),
    "How many fragments from each process can wait to be delivered, a power of two (default: the " +
      "protocol's own limit)",
  ),
  reorderLimit: optional(
    "--ahead",
    powerOfTwo(4, 32_768),
    "How many fragments from each process can arrive early, a power of two (default: the " +
      "protocol's own limit)",
  ),
  sharedBufferBytes: optional(
    "--shared-buffer",
    MEMORY_SIZE,
    "Size of the receive buffer that senders assume and share; it limits each sender's data in flight " +
      "(default: the protocol's own)",
  ),
  gapLimit: optional(
    "--gaps",
    count(1, MAX_GAPS_PER_FRAME),
    "How many gaps a process reports in one datagram (default: the protocol's own limit)",
  ),
  positionLimit: optional(
    "--positions",
    count(1, MAX_POSITIONS_PER_SEGMENT),
    "How many positions in the order a process reports in one datagram (default: the protocol's own " +
      "limit)",
  ),
  dedupWindow: optional(
    "--dedup-messages",
    powerOfTwo(8, 65_536),
    "With --order none: how many messages from each sender are remembered to detect duplicates, " +
      "a power of two (default: the protocol's own limit)",
  ),
} satisfies KnobsFor<Omit<GroupLimits, "smallGroupSize">>;

/** The knobs for the group, its load and the protocol's limits. */
export const ORDER_LOAD_KNOBS = { ...LOAD_KNOBS, ...LIMIT_KNOBS };

const CAPACITY_KNOBS = {
  bytesPerSecond: optional(
    "--bandwidth",
    BIT_RATE,
    "Bandwidth of each link, in each direction (default: unlimited)",
  ),
  queueBytes: optional(
    "--queue",
    MEMORY_SIZE,
    "Size of the queue of a link with a rate; packets that don't fit are lost (default: 64KiB)",
  ),
  isPoliced: POLICER_KNOB,
  mtuBytes: optional(
    "--mtu",
    MTU,
    "Largest packet that links carry, including headers; larger ones are dropped silently " +
      "(default: unlimited)",
  ),
  mtuFromMs: optional("--mtu-from", DURATION, "When --mtu starts to apply (default: immediately)"),
} satisfies KnobsFor<LinkCapacity>;

/** The faults that can change the membership. */
const MEMBERSHIP_KNOBS = {
  partitions: {
    ...PARTITION_KNOBS.partitions,
    kind: count(0, 250),
    help: "How often the group is partitioned; datagrams between the parts are lost",
  },
  partitionMaxMs: PARTITION_KNOBS.partitionMaxMs,
  partitionModes: PARTITION_KNOBS.partitionModes,
  linkCuts: setting(
    "--link-cuts",
    FAULT_COUNT,
    0,
    "How often two processes can't reach each other, in one or both directions, while others " +
      "reach both",
  ),
  firewalls: setting(
    "--firewalls",
    count(0, 250),
    0,
    "How often a firewall or a dying proxy refuses the connections between two parts of the group, " +
      "for up to --partition-max; a firewall drops their datagrams too",
  ),
  oneWayFaults: setting(
    "--one-way-faults",
    count(0, 99),
    0,
    "Number of processes that permanently lose the ability to send, to receive, or to reach one " +
      "other process; the rest must finish if they are a majority",
  ),
  pauses: PROCESS_KNOBS.pauses,
  pauseMaxMs: PROCESS_KNOBS.pauseMaxMs,
  crashes: {
    ...PROCESS_KNOBS.crashes,
    kind: count(0, 99),
    help: "Number of processes that crash, at most all but one; the group continues as long as a " +
      "majority is alive",
  },
  restarts: setting(
    "--restarts",
    count(0, 99),
    0,
    "Number of crashed processes that are restarted, as new processes",
  ),
  restartMaxMs: setting(
    "--down-max",
    DURATION,
    2000,
    "Longest time until a restart",
  ),
  moveRate: setting("--moves", SHARE, 0, "Share of restarts at a new address"),
  /** Processes are assigned to hosts round-robin. */
  hosts: setting(
    "--hosts",
    count(1, 100),
    1,
    "Number of hosts that the processes are spread over; a crash is proven on the same host, and " +
      "only suspected on the others",
  ),
  silentCrashRate: setting(
    "--silent-crashes",
    SHARE,
    0,
    "Share of crashes that take the whole machine down, so that only a timeout detects them",
  ),
  joins: setting("--joins", count(0, 50), 0, "Number of new processes that join during the run"),
  leaves: setting(
    "--leaves",
    count(0, 99),
    0,
    "Number of processes that leave early and gracefully",
  ),
  failureTimeoutMs: setting(
    "--failure-timeout",
    durationOr("none", 50, HOUR_MS),
    FAILURE_TIMEOUT_MS,
    "How long a process may be silent before the others exclude it; with none, the membership is " +
      "fixed: no process joins, and after a crash the others wait forever",
  ),
  ballotInterruptRate: setting(
    "--interrupt-ballots",
    SHARE,
    0,
    "Share of view change phases in which the coordinator, or another process, is cut " +
      "off, paused or killed",
  ),
  staleBallotRate: setting(
    "--stale-ballots",
    SHARE,
    0,
    "Share of view change messages that arrive, or arrive again, during a later ballot",
  ),
};

export const ORDER_FAULT_KNOBS = {
  ...DELIVERY_KNOBS,
  regions: REGIONS_KNOB,
  ...DISORDER_KNOBS,
  ...CAPACITY_KNOBS,
  standingQueueMs: optional(
    "--standing-queue",
    DURATION,
    "Delay of a queue that other traffic builds up in front of process 1; it grows by half a " +
      "second each second, and stays when the network heals (default: no queue)",
  ),
  connectionFates: CONNECTIONS_KNOB,
  ...MEMBERSHIP_KNOBS,
  slow: PROCESS_KNOBS.slow,
  slowMs: PROCESS_KNOBS.slowMs,
  bufferBytes: PROCESS_KNOBS.bufferBytes,
  faultTargets: optional(
    "--aim",
    someOf({ metavar: "AIM", noun: "aim", keywords: FAULT_TARGETS }),
    "Targets of faults: datagrams of one kind, most of which are then lost (hellos, stops, " +
      "orders, repairs, requests, acknowledgements, ends, decisions), the process that most others " +
      "wait for (awaited), the moment right after a recovery (relapses), or the start of the " +
      "run (starts) (default: nothing)",
  ),
  ...PLAN_KNOBS,
  faultPeriodMs: {
    ...FAULT_PERIOD_KNOB,
    default: defaultFaultPeriodMs(settingDefaults(LOAD_KNOBS)),
    help:
      "How long faults occur; then the network heals (default: as long as there are messages to " +
      "multicast, at least 100ms)",
  },
  /**
   * The simulator extends this bound by the time that the remaining multicasts take under the
   * protocol's limits.
   */
  livenessMs: setting(
    "--liveness",
    DEADLINE,
    LIVENESS_MS,
    "Everything must be delivered within this time after the network has healed and the last " +
      "message was multicast",
  ),
};

/** The failure timeout, and the faults that can change the membership. */
export type MembershipOptions = SettingValues<typeof MEMBERSHIP_KNOBS>;

/** The defaults for a group that excludes silent members. */
export const DEFAULT_MEMBERSHIP: MembershipOptions = settingDefaults(MEMBERSHIP_KNOBS);

/** The options of a group with fixed membership. */
export const FIXED_MEMBERSHIP: MembershipOptions = {
  ...DEFAULT_MEMBERSHIP,
  failureTimeoutMs: null,
};

/** The options of a run. Omitted membership options are taken from `FIXED_MEMBERSHIP`. */
export interface OrderSimulationOptions extends
  SettingValues<typeof LOAD_KNOBS>,
  Pick<
    SettingValues<typeof ORDER_FAULT_KNOBS>,
    | "regions"
    | "standingQueueMs"
    | "connectionFates"
    | "faultTargets"
    | "faultPeriodMs"
    | "livenessMs"
  >,
  Partial<GroupLimits>,
  Partial<MembershipOptions>,
  Partial<PlannedEvents>,
  Partial<LinkCapacity>,
  SeedOptions {
  readonly order: Order;
  readonly faults: Faults;
  /** The links of a topology; null if links add no delay or loss. */
  readonly links: SimulatedLinks | null;
  /** Creates a process's group endpoint. A planted bug supplies a variant. */
  readonly makeGroup?: MakeGroup;
  /** Creates the datagram cipher. A planted bug supplies a variant. */
  readonly makeCipher?: MakeCipher | undefined;
}

/** The default queue size of a rate-limited link. */
const DEFAULT_QUEUE_BYTES = 64 * 1024;

/** Returns the capacity of a run's links; undefined if it is unlimited. */
export function linkCapacity(
  { bytesPerSecond, queueBytes = DEFAULT_QUEUE_BYTES, isPoliced = false, mtuBytes, mtuFromMs = 0 }:
    Partial<
      LinkCapacity
    >,
): LinkCapacity | undefined {
  if (bytesPerSecond === undefined && mtuBytes === undefined) return undefined;
  return {
    bytesPerSecond: bytesPerSecond ?? Infinity,
    queueBytes: bytesPerSecond === undefined ? Infinity : queueBytes,
    isPoliced,
    mtuBytes: mtuBytes ?? Infinity,
    mtuFromMs,
  };
}

/** Whether a run's processes share a machine. Only loopback carries more than a jumbo frame. */
export function isOnLoopback(run: OrderSimulationOptions): boolean {
  return run.maxDatagramBytes > JUMBO_MTU_BYTES && run.links === null &&
    linkCapacity(run) === undefined;
}

/** Returns the protocol limits that a run overrides. */
export function pickLimitOverrides(run: Partial<GroupLimits>): Partial<GroupLimits> {
  return Object.fromEntries(Object.entries(run).filter(([name]) => name in GROUP_LIMITS));
}

/** Returns the run with the protocol's default limits, and without an MTU. */
export function withoutLimits(run: OrderSimulationOptions): OrderSimulationOptions {
  const isLimit = (name: string) => name in GROUP_LIMITS || name === "mtuBytes";
  const otherOptions = Object.entries(run).filter(([name]) => !isLimit(name));
  return Object.fromEntries(otherOptions) as unknown as OrderSimulationOptions;
}

/**
 * The number of faults and membership changes that occurred in a run. The keys are part of the JSON
 * output.
 */
export interface OrderCounts extends FaultCounts {
  /** Processes that were started during the run, after a crash or for the first time. */
  started: number;
  /** Processes that restarted at a new address. */
  moved: number;
  /** Refused connections to live processes. */
  refused: number;
  /** Permanent one-way link cuts. */
  oneWay: number;
  /** Exclusions of live processes. */
  excluded: number;
  /** Views after the first. */
  views: number;
  /** View change phases that a targeted fault interrupted. */
  interrupted: number;
  /** View change messages that were delivered in a later ballot. */
  stale: number;
}

export function zeroOrderCounts(): OrderCounts {
  return {
    ...zeroFaultCounts(),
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

/** A process that didn't finish. */
export interface UnfinishedProcess {
  readonly process: ProcessId;
  readonly state: string;
  readonly waitingFor: readonly ProcessId[];
}

export interface OrderSimulationResult {
  readonly run: Run;
  readonly crashed: ReadonlySet<ProcessId>;
  /** The processes that didn't finish although they should have. */
  readonly stuck: readonly UnfinishedProcess[];
  /** All processes that didn't finish, except those that crashed or left. */
  readonly unfinished: readonly UnfinishedProcess[];
  readonly faults: OrderCounts;
  readonly events: number;
  /** The number of datagrams sent, and their total size. */
  readonly datagrams: number;
  readonly bytes: number;
  readonly virtualMs: Millis;
  readonly traceHash: string;
  /**
   * Invariant violations that no history checker can detect, such as malformed datagrams and
   * corrupted payloads.
   */
  readonly defects: readonly string[];
  readonly latencyBounds: LatencyBounds;
  readonly skipped: readonly SkippedEvent[];
  readonly ballots: readonly BallotEvent[];
}
