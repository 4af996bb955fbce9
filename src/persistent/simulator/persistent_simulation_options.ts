/**
 * Options of a simulated persistent multicast run.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import {
  Coordinator,
  COORDINATOR_PARTS,
  type CoordinatorOptions,
  type CoordinatorParts,
} from "../protocol/coordinator.ts";
import { COORDINATOR_LIMITS, type CoordinatorLimits } from "../protocol/limits.ts";
import type { CoordinatorOutbox } from "../protocol/message_log.ts";
import type { MemberId } from "../protocol/messages.ts";
import type { LogState } from "../protocol/log_state.ts";
import { Participant } from "../protocol/participant.ts";
import type { Refusal } from "./call_participant.ts";
import {
  NO_REPLICATION_FAULTS,
  noReplicationFaultCounts,
  type ReplicationFaultCounts,
  type ReplicationFaults,
  type ReplicationMakers,
  type ReplicationOptions,
} from "./replication/replication_options.ts";

/** Makes the two protocols, or variations of them. */
export interface PersistentMakers extends ReplicationMakers {
  makeCoordinator(
    options: CoordinatorOptions,
    outbox: CoordinatorOutbox,
    now: Millis,
  ): Coordinator;
  makeParticipant(id: MemberId, log: LogState, signOfLifeMs?: Millis): Participant;
  /** What the coordinator's host concludes from a refused connection. */
  readonly isProofOfExit?: (refusal: Refusal) => boolean;
}

/** The real ones. */
export const REAL_PROTOCOLS: PersistentMakers = {
  makeCoordinator: (options, outbox, now) => new Coordinator(options, outbox, now),
  makeParticipant: (id, log, signOfLifeMs) => new Participant(id, log, signOfLifeMs),
};

/** The real ones, with some parts of the coordinator replaced. */
export function withParts(parts: Partial<CoordinatorParts>): PersistentMakers {
  return {
    ...REAL_PROTOCOLS,
    makeCoordinator: (...words) => new Coordinator(...words, { ...COORDINATOR_PARTS, ...parts }),
  };
}

/** A run. */
export interface PersistentSimulationOptions extends ReplicationOptions {
  readonly seed: number;
  readonly participants: number;
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The most messages that each participant sends. */
  readonly messages: number;
  /** The pause between a participant's commands is drawn evenly from this range. */
  readonly intervalMinMs: Millis;
  readonly intervalMaxMs: Millis;
  /** If above 0, commands are given at multiples of this time, so times often coincide. */
  readonly gridMs: Millis;
  /** The longest message. */
  readonly payloadBytes: number;
  /** The share of commands that are disconnections, rather than messages. */
  readonly disconnectRate: number;
  /** The share that are deregistrations. */
  readonly deregisterRate: number;
  /** The longest time a participant's disk takes to make its log durable. */
  readonly syncMaxMs: Millis;
  /** The most messages in flight to a member. */
  readonly windowMessages: number;
  /** How long the coordinator waits after a push, for each member it went to. */
  readonly pushPauseMs: Millis;
  /** Limits of the protocol, which has its own if they are left out. */
  readonly signOfLifeMs?: Millis;
  readonly rememberMs?: Millis;
  readonly giveUpMs?: Millis;
  readonly windowBytes?: number;
  readonly pageMessages?: number;
  readonly keptMessages?: number;
  readonly faults: PersistentFaults;
  /** How long faults last; then everything heals. */
  readonly faultPeriodMs: Millis;
  /** How long after the healing everything must have arrived. */
  readonly livenessMs: Millis;
  readonly makers?: PersistentMakers;
}

/** The knobs. All randomness comes from the seed. */
export interface PersistentFaults extends ReplicationFaults {
  /** The minimum one-way delay. */
  readonly delayMinMs: Millis;
  /** Mean one-way delay: the minimum plus an exponential tail. A connection keeps the order. */
  readonly delayMeanMs: Millis;
  /** Probability, per message, that its connection breaks, losing what is in flight. */
  readonly breakRate: number;
  /** Probability that neither side is told of a broken connection: then it is half-open. */
  readonly silentBreakRate: number;
  /** How often nothing gets through between the coordinator and a participant, in one direction or
   * both; it arrives afterwards. */
  readonly cuts: number;
  /** The longest of these. */
  readonly cutMaxMs: Millis;
  /** How often a firewall in front of a participant or a coordinator blocks connections, in one direction
   * or both. */
  readonly firewalls: number;
  /** The longest of these. */
  readonly firewallMaxMs: Millis;
  /** How often the machine of a participant or a coordinator gets a new address while its process runs. */
  readonly addressChanges: number;
  /** The share of firewalls and old addresses that reject connections. The others drop them. */
  readonly rejectRate: number;
  /** Probability that a request is repeated on another connection, though nothing was lost. */
  readonly repeatRate: number;
  /** Probability that a request is held up on its way, so that it arrives after it was given up. If above
   * 0, half of those that are in flight when they are given up, or when their process crashes, do so too. */
  readonly lateRate: number;
  /** The longest that such a request is held up. */
  readonly lateMaxMs: Millis;
  /** How often a lone coordinator's store is put back to its state at any earlier moment. */
  readonly restores: number;
  /** The share of restores that are recorded at the next start. Only members' logs show the others. */
  readonly recordedRestoreRate: number;
  /** How often messages are deleted from a lone coordinator's store: the oldest, some, or all. */
  readonly deletions: number;
  /** How often the coordinator crashes: at once, or at one of its next steps. */
  readonly coordinatorCrashes: number;
  /** How often a participant crashes. */
  readonly participantCrashes: number;
  /** Probability that soon after a restart there is another crash: of the same process, or of one
   * that is involved in the recovery. */
  readonly relapseRate: number;
  /** The longest time before a crashed process restarts. */
  readonly downMaxMs: Millis;
  /** The most that the coordinator's machine sets its clock forward or back while the coordinator
   * is down. */
  readonly clockStepMaxMs: Millis;
  /** How often the coordinator's machine falls asleep. Its clock goes on. */
  readonly coordinatorSleeps: number;
  /** The longest sleep. */
  readonly sleepMaxMs: Millis;
  /** How often a participant is paused, as by SIGSTOP. */
  readonly pauses: number;
  /** The longest pause. */
  readonly pauseMaxMs: Millis;
  /** How often the coordinator's store can't commit for a while, as on a full disk. */
  readonly storeFailures: number;
  /** The longest failure of the store. */
  readonly storeFailureMaxMs: Millis;
  /** How often a participant can't write its log for a while. */
  readonly diskFailures: number;
  /** The longest time that it can't. */
  readonly diskFailureMaxMs: Millis;
  /** How often a second process is started with the ID of a member, on another machine. */
  readonly twins: number;
}

/** A good network and good machines. */
export const NO_PERSISTENT_FAULTS: PersistentFaults = Object.freeze({
  delayMinMs: 1,
  delayMeanMs: 1,
  breakRate: 0,
  silentBreakRate: 0,
  cuts: 0,
  cutMaxMs: 2000,
  firewalls: 0,
  firewallMaxMs: 20_000,
  addressChanges: 0,
  rejectRate: 0.5,
  repeatRate: 0,
  lateRate: 0,
  lateMaxMs: 20_000,
  restores: 0,
  recordedRestoreRate: 0.5,
  deletions: 0,
  coordinatorCrashes: 0,
  participantCrashes: 0,
  relapseRate: 0,
  downMaxMs: 1000,
  clockStepMaxMs: 0,
  coordinatorSleeps: 0,
  sleepMaxMs: 5000,
  pauses: 0,
  pauseMaxMs: 2000,
  storeFailures: 0,
  storeFailureMaxMs: 500,
  diskFailures: 0,
  diskFailureMaxMs: 1000,
  twins: 0,
  ...NO_REPLICATION_FAULTS,
});

/** What really went wrong in a run. */
export interface PersistentFaultCounts extends ReplicationFaultCounts {
  /** Connections that broke. */
  broken: number;
  /** Those that neither side noticed. */
  halfOpen: number;
  /** Times when nothing got through between the coordinator and a participant. */
  cuts: number;
  /** Firewalls; those that rejected connections; and those that blocked only one direction. */
  firewalls: number;
  rejectingFirewalls: number;
  oneWayFirewalls: number;
  /** Machines that got a new address. */
  addressChanges: number;
  /** Requests that were repeated after being granted. */
  repeated: number;
  /** Requests that arrived after they were given up. */
  lateRequests: number;
  /** Restores of the store; and those that were recorded at the next start. */
  restores: number;
  recordedRestores: number;
  /** Times when messages were deleted from the store. */
  deletions: number;
  /** Crashes of the coordinator. */
  coordinatorCrashes: number;
  /** Sleeps of the coordinator's machine. */
  coordinatorSleeps: number;
  /** Crashes of participants. */
  participantCrashes: number;
  /** Pauses of participants. */
  paused: number;
  /** Times when a participant couldn't write its log. */
  diskFailures: number;
  /** Second processes with the ID of a member. */
  twins: number;
  /** Batches the store couldn't commit. */
  failedCommits: number;
  /** Restarts of the coordinator with a changed clock. */
  clockSteps: number;
  /** Returns after exactly td. */
  returnsAtTd: number;
}

/** Nothing went wrong. */
export function noPersistentFaultCounts(): PersistentFaultCounts {
  return {
    broken: 0,
    halfOpen: 0,
    cuts: 0,
    firewalls: 0,
    rejectingFirewalls: 0,
    oneWayFirewalls: 0,
    addressChanges: 0,
    repeated: 0,
    lateRequests: 0,
    restores: 0,
    recordedRestores: 0,
    deletions: 0,
    coordinatorCrashes: 0,
    coordinatorSleeps: 0,
    participantCrashes: 0,
    paused: 0,
    diskFailures: 0,
    twins: 0,
    failedCommits: 0,
    clockSteps: 0,
    returnsAtTd: 0,
    ...noReplicationFaultCounts(),
  };
}

const LIMITS = Object.keys(COORDINATOR_LIMITS) as (keyof CoordinatorLimits)[];

/** The limits of the coordinator that a run sets. */
export function limitsOf(options: PersistentSimulationOptions): Partial<CoordinatorLimits> {
  const limits: Partial<Record<keyof CoordinatorLimits, number>> = {};
  for (const name of LIMITS) {
    const limit = options[name];
    if (limit !== undefined) limits[name] = limit;
  }
  return limits;
}
