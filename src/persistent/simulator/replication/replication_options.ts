/**
 * What a simulated run has besides if its store is on servers: options, faults, and their counts.
 *
 * @module
 */

import type { Address } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { ReplicationLimits } from "../../protocol/replication/limits.ts";
import type { Replica, ReplicaParts } from "../../protocol/replication/replica.ts";
import type { Call } from "../../protocol/replication/tasks.ts";
import type { Term } from "../../protocol/replication/term.ts";

/** Limits of the protocol, which has its own if they are left out. */
export type SimulatedLimits = Partial<
  Omit<ReplicationLimits, "answersKept" | "pulseMs" | "aloofMs" | "reserveBytes" | "recreateMs">
>;

/** The coordinators and their servers. */
export interface ReplicationOptions extends SimulatedLimits {
  /** One, if left out. Several need servers. */
  readonly coordinators?: number;
  /** Left out if the store is a file. */
  readonly servers?: number;
  /** How often an operator asks a coordinator something that changes nothing; never, if left out. */
  readonly inquiries?: number;
}

/** A call as servers take it: they don't insist that an append says where the stream ends. */
export type ServerCall = Call & { readonly isUnconditional?: true };

/** Makes a call, and passes on its outcome, later. */
export type SendCall = (call: ServerCall, onOutcome: (outcome: unknown) => void) => void;

/** Variations of the protocol; the real one, where they are left out. */
export interface ReplicationMakers {
  readonly replicaParts?: Partial<Omit<ReplicaParts, "makeCoordinator">>;
  /** Sits between a coordinator and the servers. */
  readonly between?: (send: SendCall) => SendCall;
  /** What a host does before it tells the status. */
  readonly confirm?: (term: Term, onConfirmed: () => void) => void;
  /** What a host does when its machine has a new address. */
  readonly moved?: (replica: Replica, address: Address) => void;
}

/** The knobs. */
export interface ReplicationFaults {
  /** The mean one-way delay between coordinators and servers, and among each; also what servers take to
   * store something. Half of it is an exponential tail. */
  readonly serverDelayMs: Millis;
  /** The most that the clocks of two coordinators' machines differ by. */
  readonly clockSkewMaxMs: Millis;
  /** How often a coordinator is cut off from the servers, or from all participants. */
  readonly isolations: number;
  /** How often a server crashes. */
  readonly serverCrashes: number;
  /** How often a server is stopped, or cut off from the others: then it still answers reads. */
  readonly serverCuts: number;
  /** How often all servers lose their power at once. */
  readonly powerCuts: number;
  /** The longest of any of these. */
  readonly outageMaxMs: Millis;
  /** Whether servers acknowledge only what is on disk. If not, a power cut loses the rest. */
  readonly isSynced: boolean;
  /** The longest that servers take to elect a leader of their own. */
  readonly electionMaxMs: Millis;
  /** Probability that a call is lost or held up, or its answer lost; or that a ping finds nobody. */
  readonly callLossRate: number;
  /** Probability that a server lags when it answers a read. */
  readonly lagRate: number;
  /** The most that it lags by, and the longest that a call is held up. */
  readonly lagMaxMs: Millis;
  /** How often an operator purges or deletes the stream. */
  readonly purges: number;
  /** How often the oldest entries are deleted, a single one is deleted or damaged, or another program
   * publishes to the stream. */
  readonly trims: number;
  /** How often the bucket is deleted, emptied, or restored by itself. */
  readonly bucketLosses: number;
  /** How often the stream is restored from a snapshot of any earlier moment, mostly with the bucket of
   * another one. */
  readonly snapshotRestores: number;
  /** How often the stream gets a size limit. */
  readonly sizeLimits: number;
}

/** Good servers on a good network. */
export const NO_REPLICATION_FAULTS: ReplicationFaults = Object.freeze({
  serverDelayMs: 0.2,
  clockSkewMaxMs: 0,
  isolations: 0,
  serverCrashes: 0,
  serverCuts: 0,
  powerCuts: 0,
  outageMaxMs: 5000,
  isSynced: true,
  electionMaxMs: 9000,
  callLossRate: 0,
  lagRate: 0,
  lagMaxMs: 2000,
  purges: 0,
  trims: 0,
  bucketLosses: 0,
  snapshotRestores: 0,
  sizeLimits: 0,
});

/** What really went wrong. */
export interface ReplicationFaultCounts {
  /** Terms after the first. */
  takeOvers: number;
  /** Those whose predecessor still took itself for the leader. */
  deposed: number;
  /** Times when a coordinator was cut off from the servers, or from participants. */
  isolations: number;
  serverCrashes: number;
  /** Times when a server was stopped, or cut off from the others. */
  serverCuts: number;
  powerCuts: number;
  /** Leaders that the servers elected, after the first. */
  elections: number;
  /** Calls that got no answer, or an error. */
  failedCalls: number;
  /** Appends that took effect after they had failed. */
  lateAppends: number;
  /** Appends that were refused because of another one, which was then not stored. */
  vainRefusals: number;
  /** Reads that were answered by a server that lacked something. */
  staleReads: number;
  /** Pings that found nobody, although the coordinator lived. */
  missedPings: number;
  /** What an operator did to the stream and the bucket. */
  purges: number;
  trims: number;
  bucketLosses: number;
  snapshotRestores: number;
  sizeLimits: number;
}

/** Nothing went wrong. */
export function noReplicationFaultCounts(): ReplicationFaultCounts {
  return {
    ...{ takeOvers: 0, deposed: 0, isolations: 0, serverCrashes: 0, serverCuts: 0, powerCuts: 0 },
    ...{ elections: 0, failedCalls: 0, lateAppends: 0, vainRefusals: 0, staleReads: 0 },
    missedPings: 0,
    purges: 0,
    trims: 0,
    bucketLosses: 0,
    snapshotRestores: 0,
    sizeLimits: 0,
  };
}
