/** The additional options and fault counts of a simulated run whose store is on servers. */

import type { Address } from "../../../base/address.ts";
import {
  bytes,
  count,
  DURATION,
  duration,
  fault,
  FAULT_COUNT,
  faultDefaults,
  type FaultValues,
  HOUR_MS,
  type KnobsFor,
  MIB_BYTES,
  optional,
  POSITIVE_DURATION,
  type SettingValues,
  SHARE,
  SWITCH,
} from "../../../simulation/simulator/knob.ts";
import type { ReplicationLimits } from "../../protocol/replication/limits.ts";
import type { Replica, ReplicaParts } from "../../protocol/replication/replica.ts";
import type { Call } from "../../protocol/replication/tasks.ts";
import type { Term } from "../../protocol/replication/term.ts";

/** The protocol limits that a run can override. */
export type SimulatedLimits = Partial<
  Omit<
    ReplicationLimits,
    "maxCachedReplies" | "pauseCheckMs" | "quarantineMs" | "reserveBytes" | "recreateDelayMs"
  >
>;

/**
 * A call as the servers accept it. The servers allow an append without an expected index, although
 * the real protocol never makes one.
 */
export type ServerCall = Call & { readonly isUnconditional?: true };

/** Makes a call, and reports its outcome later. */
export type SendCall = (call: ServerCall, onOutcome: (outcome: unknown) => void) => void;

/** The parts of the replication protocol that a planted bug may replace. */
export interface ReplicationFactories {
  readonly replicaParts?: Partial<Omit<ReplicaParts, "makeCoordinator">>;
  /** Intercepts a coordinator's calls to the servers. */
  readonly interceptCalls?: (send: SendCall) => SendCall;
  /** The leadership check that a host makes before it reports the status. */
  confirmLeadership(term: Term, onConfirmed: () => void): void;
  /** The host's reaction to a new address of its machine. */
  onAddressChanged(replica: Replica, address: Address): void;
}

const LIMIT_KNOBS = {
  pingIntervalMs: optional(
    "--ping",
    POSITIVE_DURATION,
    "How often coordinators ping their leader (default: 200ms)",
  ),
  leaderTimeoutMs: optional(
    "--leader-timeout",
    POSITIVE_DURATION,
    "A leader that is silent for this long is replaced (default: 2.5s)",
  ),
  retryMs: optional(
    "--call-retry",
    POSITIVE_DURATION,
    "Delay before a failed call is retried (default: 100ms)",
  ),
  stepDownTimeoutMs: optional(
    "--step-down-timeout",
    POSITIVE_DURATION,
    "A leader that can't reach the servers for this long steps down (default: 12s)",
  ),
  maintenanceIntervalMs: optional(
    "--cleanup-interval",
    POSITIVE_DURATION,
    "How often the leader looks for entries to delete (default: 5s)",
  ),
  entryBytes: optional(
    "--entry-bytes",
    bytes(1, MIB_BYTES / 2),
    "A batch is split into entries of about this size (default: 256KiB)",
  ),
  maxCachedPositions: optional(
    "--marks",
    count(2, 1_000_000),
    "Number of entry positions that a coordinator caches (default: 16384)",
  ),
} satisfies KnobsFor<SimulatedLimits>;

/** The coordinators, their servers, and the faults of both. */
export const REPLICATION_KNOBS = {
  coordinators: optional(
    "--coordinators",
    count(1, 9),
    "Number of coordinators; several share a store on servers (default: 1)",
  ),
  servers: optional(
    "--servers",
    count(1, 9),
    "Number of servers that keep the store (default: 3 for several coordinators; a single " +
      "coordinator uses a file, and the options below have no effect)",
  ),
  adminRequests: optional(
    "--admin-requests",
    FAULT_COUNT,
    "How often an operator asks a coordinator for the status, or makes a request that is refused " +
      "(default: 0)",
  ),
  /**
   * Also the time that servers take to store an entry. Half of the mean delay comes from an
   * exponential distribution.
   */
  serverDelayMs: fault(
    "--server-delay",
    duration(0.01, HOUR_MS),
    0.2,
    "Mean one-way delay among coordinators and servers",
  ),
  clockSkewMaxMs: fault(
    "--clock-skew-max",
    DURATION,
    0,
    "Largest difference between the clocks of two coordinators",
  ),
  isolations: fault(
    "--isolations",
    FAULT_COUNT,
    0,
    "How often a coordinator is cut off from the servers, from all participants, or from both",
  ),
  serverCrashes: fault("--server-crashes", FAULT_COUNT, 0, "How often a server crashes"),
  /** A server that is cut off still serves reads. */
  serverCuts: fault(
    "--server-cuts",
    FAULT_COUNT,
    0,
    "How often a server is stopped, or cut off from the other servers",
  ),
  powerCuts: fault("--power-cuts", FAULT_COUNT, 0, "How often all servers lose power together"),
  outageMaxMs: fault(
    "--outage-max",
    DURATION,
    5000,
    "Longest time that any of these four faults lasts",
  ),
  isSynced: fault(
    "--server-sync",
    SWITCH,
    true,
    "Whether servers acknowledge only data that is on disk; if not, a power cut loses messages",
  ),
  electionMaxMs: fault(
    "--election-max",
    DURATION,
    9000,
    "Longest time that the servers need to elect their own leader",
  ),
  /** Also the probability that a ping fails. */
  callLossRate: fault(
    "--call-loss",
    SHARE,
    0,
    "Probability that a call to the servers is lost or delayed, or that its answer is lost",
  ),
  lagRate: fault("--lags", SHARE, 0, "Share of reads that are answered by a lagging server"),
  lagMaxMs: fault(
    "--lag-max",
    DURATION,
    2000,
    "Longest lag of a server, and longest delay of a call",
  ),
  purges: fault("--purges", FAULT_COUNT, 0, "How often an operator purges or deletes the stream"),
  trims: fault(
    "--trims",
    FAULT_COUNT,
    0,
    "How often old entries are deleted, a single one is deleted or damaged, or a foreign message is " +
      "added",
  ),
  bucketLosses: fault(
    "--bucket-losses",
    FAULT_COUNT,
    0,
    "How often the bucket is deleted, emptied, or replaced by an older one",
  ),
  snapshotRestores: fault(
    "--snapshot-restores",
    FAULT_COUNT,
    0,
    "How often the stream, and usually the bucket, are restored from snapshots of arbitrary earlier " +
      "times",
  ),
  sizeLimits: fault("--size-limits", FAULT_COUNT, 0, "How often the stream gets a size limit"),
  ...LIMIT_KNOBS,
};

export type ReplicationOptions =
  & SimulatedLimits
  & Omit<SettingValues<typeof REPLICATION_KNOBS>, keyof SimulatedLimits>;

export type ReplicationFaults = FaultValues<typeof REPLICATION_KNOBS>;

export const NO_REPLICATION_FAULTS: ReplicationFaults = faultDefaults(REPLICATION_KNOBS);

/** Returns the replication fault counts, all zero. The names are part of the `--json` output. */
export function noReplicationFaultCounts() {
  return {
    /** Leader changes: the number of terms after the first. */
    takeOvers: 0,
    /** Terms whose predecessor still considered itself the leader. */
    deposed: 0,
    /** How often a coordinator was cut off from the servers, or from participants. */
    isolations: 0,
    serverCrashes: 0,
    /** How often a server was stopped, or cut off from the others. */
    serverCuts: 0,
    powerCuts: 0,
    /** Leaders that the servers elected, after the first. */
    elections: 0,
    /** Calls that timed out or returned an error. */
    failedCalls: 0,
    /** Appends that took effect after the caller had seen them fail. */
    lateAppends: 0,
    /** Appends that were refused because of a competing append, which wasn't stored either. */
    vainRefusals: 0,
    /** Reads for which a lagging server returned stale data. */
    staleReads: 0,
    /** Pings that failed although the coordinator was alive. */
    missedPings: 0,
    /** An operator's changes to the stream and the bucket. */
    purges: 0,
    trims: 0,
    bucketLosses: 0,
    snapshotRestores: 0,
    sizeLimits: 0,
  };
}
