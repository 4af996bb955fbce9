/** The options and fault counts of a simulated run of persistent multicast. */

import type { Millis } from "../../base/process.ts";
import {
  DELIVERY_KNOBS,
  FAULT_PERIOD_KNOB,
  PROCESS_KNOBS,
} from "../../simulation/simulator/faults.ts";
import {
  bytes,
  count,
  DEADLINE,
  DURATION,
  duration,
  durationOrSeconds,
  fault,
  FAULT_COUNT,
  faultDefaults,
  type FaultValues,
  HOUR_MS,
  type KnobsFor,
  MIB_BYTES,
  optional,
  PLANNED_PAUSES,
  range,
  setting,
  type SettingValues,
  SHARE,
} from "../../simulation/simulator/knob.ts";
import { PLAN_KNOBS, SLOW_LINK_DELAY_MS } from "../../simulation/simulator/planned_events.ts";
import { REGIONS_KNOB } from "../../simulation/simulator/regions.ts";
import {
  Coordinator,
  COORDINATOR_PARTS,
  type CoordinatorOptions,
  type CoordinatorParts,
} from "../protocol/coordinator.ts";
import { COORDINATOR_LIMITS, type CoordinatorLimits } from "../protocol/limits.ts";
import type { LogState } from "../protocol/log_state.ts";
import type { CoordinatorOutbox } from "../protocol/message_log.ts";
import type { MemberId } from "../protocol/messages.ts";
import { Participant } from "../protocol/participant.ts";
import type { ConnectionRefusal } from "./firewalls.ts";
import {
  NO_REPLICATION_FAULTS,
  noReplicationFaultCounts,
  type ReplicationFactories,
  type ReplicationFaults,
  type ReplicationOptions,
} from "./replication/replication_options.ts";

/** Factories for the coordinator and the participant, or for variants of them. */
export interface PersistentFactories extends ReplicationFactories {
  makeCoordinator(
    options: CoordinatorOptions,
    outbox: CoordinatorOutbox,
    now: Millis,
  ): Coordinator;
  makeParticipant(id: MemberId, log: LogState, heartbeatMs?: Millis): Participant;
  /**
   * Whether the coordinator's host treats a refused connection as proof that the participant has
   * exited.
   */
  isProofOfExit(refusal: ConnectionRefusal): boolean;
}

export type CoordinatorFactory = Pick<PersistentFactories, "makeCoordinator">;

export const REAL_PROTOCOLS: PersistentFactories = {
  makeCoordinator: (options, outbox, now) => new Coordinator(options, outbox, now),
  makeParticipant: (id, log, heartbeatMs) => new Participant(id, log, heartbeatMs),
  // A real host asks the kernel whether the participant has exited, which is reliable.
  isProofOfExit: (refusal) => refusal === "absent",
  confirmLeadership: (term, onConfirmed) => term.confirmLeadership(onConfirmed),
  onAddressChanged: (replica, address) => replica.setAddress(address),
};

/** Returns the factory of a real coordinator with some parts replaced. */
export function withParts(parts: Partial<CoordinatorParts>): CoordinatorFactory {
  return {
    makeCoordinator: (...args) => new Coordinator(...args, { ...COORDINATOR_PARTS, ...parts }),
  };
}

/** All members must have all their messages within this time after healing. */
export const PERSISTENT_LIVENESS_MS = 60_000;

/** The largest simulated payload: slightly less than the protocol's limit. */
const MAX_SIMULATED_PAYLOAD_BYTES = 1_000_000;

/** The most messages that a participant's load can have. */
export const MAX_MESSAGES = 100_000;

const LOAD_KNOBS = {
  participants: setting(
    "--peers",
    count(1, 100),
    3,
    "Number of participants",
  ),
  tdMs: setting(
    "--td",
    durationOrSeconds(0, HOUR_MS),
    500,
    "The persistence threshold; disconnected participants often reconnect after about this time",
  ),
  messages: setting(
    "--messages",
    count(0, MAX_MESSAGES, "M"),
    50,
    "Number of messages that each participant tries to send",
  ),
  interval: range(
    "--interval",
    { minMs: 5, maxMs: 50 },
    "Time between a participant's commands: a fixed time, or a range such as 5-20ms for random " +
      "times",
  ),
  gridMs: setting(
    "--grid",
    DURATION,
    0,
    "Round command times to multiples of this, so that many coincide; 0ms disables rounding",
  ),
  payloadBytes: setting(
    "--payload",
    bytes(0, MAX_SIMULATED_PAYLOAD_BYTES),
    100,
    "Largest size of a message, in bytes or as in 64KiB; sizes are random",
  ),
  disconnectRate: setting(
    "--disconnects",
    SHARE,
    0.1,
    "Share of commands that disconnect instead of sending",
  ),
  deregisterRate: setting("--deregisters", SHARE, 0.01, "Share of commands that deregister"),
  syncMaxMs: setting(
    "--sync-max",
    DURATION,
    1,
    "Longest time that a participant needs to sync its log to disk",
  ),
  windowMessages: setting(
    "--window",
    count(1, 100_000),
    256,
    "Largest number of messages in flight to one participant",
  ),
  pushPauseMs: setting(
    "--push-pause",
    DURATION,
    0,
    "After each push, the coordinator pauses this long for each participant that it pushed to",
  ),
};

const LIMIT_KNOBS = {
  heartbeatMs: optional(
    "--heartbeat",
    duration(10, HOUR_MS),
    "Time between a participant's heartbeats; other timeouts are derived from it (default: 1s)",
  ),
  replyRetentionMs: optional(
    "--dedup-window",
    DURATION,
    "How long the coordinator caches its replies for retried requests (default: 5m)",
  ),
  offlineTimeoutMs: optional(
    "--member-timeout",
    DURATION,
    "The coordinator stops waiting for an online member that has been silent for td or this " +
      "long, whichever is longer (default: 60m)",
  ),
  windowBytes: optional(
    "--window-bytes",
    bytes(1, 1024 * MIB_BYTES),
    "Largest amount of payload in flight to one participant (default: 1MiB)",
  ),
  pageMessages: optional(
    "--page",
    count(1, 100_000),
    "Largest number of messages in one batch to a participant (default: 64)",
  ),
  cachedMessages: optional(
    "--cached-messages",
    count(1, 1_000_000),
    "How many messages the coordinator keeps in memory (default: 8192)",
  ),
} satisfies KnobsFor<CoordinatorLimits>;

/** The participants, their load and the protocol's limits. */
export const PERSISTENT_LOAD_KNOBS = { ...LOAD_KNOBS, ...LIMIT_KNOBS };

export const PERSISTENT_FAULT_KNOBS = {
  delayMinMs: DELIVERY_KNOBS.delayMinMs,
  /** A connection preserves order despite the random delays. */
  delayMeanMs: {
    ...DELIVERY_KNOBS.delayMeanMs,
    help: "Mean one-way delay; the excess over the minimum delay is exponentially distributed",
  },
  /** When a connection breaks, the messages in flight are lost. */
  breakRate: fault("--breaks", SHARE, 0, "Probability that a message breaks its connection"),
  silentBreakRate: fault(
    "--silent-breaks",
    SHARE,
    0,
    "Share of broken connections that stay half-open: neither side is notified",
  ),
  /** Messages sent while a link is cut arrive after the link has healed. */
  cuts: fault(
    "--link-cuts",
    FAULT_COUNT,
    0,
    "How often the link between the coordinator and a participant is cut, in one direction or both",
  ),
  cutMaxMs: fault("--cut-max", DURATION, 2000, "Longest time that a link is cut"),
  firewalls: fault(
    "--firewalls",
    FAULT_COUNT,
    0,
    "How often a firewall in front of a participant or a coordinator blocks connections, in one " +
      "direction or both",
  ),
  firewallMaxMs: fault("--firewall-max", DURATION, 20_000, "Longest time that a firewall blocks"),
  addressChanges: fault(
    "--address-changes",
    FAULT_COUNT,
    0,
    "How often the machine of a running participant or coordinator gets a new address; half of " +
      "the participants' new addresses are behind NAT",
  ),
  rejectRate: fault(
    "--rejects",
    SHARE,
    0.5,
    "Share of firewalls and old addresses that reject connections instead of dropping them",
  ),
  /** The duplicate arrives on another connection. */
  repeatRate: fault("--repeats", SHARE, 0, "Share of granted requests that arrive a second time"),
  /**
   * If this is above 0, a request that is still in flight when it times out, or when its sender
   * crashes, also arrives late with probability 0.5.
   */
  lateRate: fault(
    "--late-requests",
    SHARE,
    0,
    "Share of requests that are delayed, and arrive after their sender has abandoned them",
  ),
  lateMaxMs: fault(
    "--late-request-max",
    DURATION,
    20_000,
    "Longest delay of a late request",
  ),
  restores: fault(
    "--restores",
    FAULT_COUNT,
    0,
    "How often a single coordinator's file is restored from a backup of an arbitrary earlier time",
  ),
  recordedRestoreRate: fault(
    "--recorded-restores",
    SHARE,
    0.5,
    "Share of restores that are recorded when the coordinator starts; only the members' logs reveal " +
      "the others",
  ),
  deletions: fault(
    "--deletions",
    FAULT_COUNT,
    0,
    "How often messages are deleted from a single coordinator's file: the oldest, some, or all",
  ),
  coordinatorCrashes: fault(
    "--coordinator-crashes",
    FAULT_COUNT,
    0,
    "How often the coordinator crashes, between any two of its steps; skipped if it is down",
  ),
  participantCrashes: fault(
    "--participant-crashes",
    FAULT_COUNT,
    0,
    "How often a participant crashes",
  ),
  /** The second crash hits the same process, or one that takes part in its recovery. */
  repeatCrashRate: fault(
    "--repeat-crashes",
    SHARE,
    0,
    "Probability of another crash soon after a restart",
  ),
  downMaxMs: fault(
    "--down-max",
    DURATION,
    1000,
    "Longest time until a crashed process is restarted; all are restarted when the faults end",
  ),
  clockStepMaxMs: fault(
    "--clock-step-max",
    DURATION,
    0,
    "Largest step, back or forward, of the coordinator's clock while the coordinator is down",
  ),
  coordinatorSleeps: fault(
    "--coordinator-sleeps",
    FAULT_COUNT,
    0,
    "How often the coordinator's machine sleeps; its clock keeps running",
  ),
  sleepMaxMs: fault("--sleep-max", DURATION, 5000, "Longest sleep"),
  pauses: { ...PROCESS_KNOBS.pauses, help: "How often a participant is paused, as by SIGSTOP" },
  pauseMaxMs: PROCESS_KNOBS.pauseMaxMs,
  storeFailures: fault(
    "--store-failures",
    FAULT_COUNT,
    0,
    "How often the coordinator's store fails, as when the disk is full",
  ),
  storeFailureMaxMs: fault(
    "--store-failure-max",
    DURATION,
    500,
    "Longest time that the store fails",
  ),
  diskFailures: fault(
    "--disk-failures",
    FAULT_COUNT,
    0,
    "How often a participant can't write its log",
  ),
  diskFailureMaxMs: fault(
    "--disk-failure-max",
    DURATION,
    1000,
    "Longest time that a participant can't write its log",
  ),
  duplicateIds: fault(
    "--duplicate-ids",
    FAULT_COUNT,
    0,
    "How often a second process is started with the ID of a participant, on another machine",
  ),
  faultPeriodMs: {
    ...FAULT_PERIOD_KNOB,
    default: 5000,
    help: "How long faults occur; after that, everything heals (default: as long as there are " +
      "messages to send, but at least 100ms, and until 1s after the last planned event)",
  },
  livenessMs: setting(
    "--liveness",
    DEADLINE,
    PERSISTENT_LIVENESS_MS,
    "After everything has healed, all members must have all their messages within this time",
  ),
};

/** A lost transmission is sent again this long after it was due. This is Linux's minimum RTO. */
export const RETRANSMIT_DELAY_MS: Millis = 200;

/** The plan and the links. These knobs need a single coordinator with a file. */
export const PERSISTENT_PLAN_KNOBS = {
  regions: REGIONS_KNOB,
  lossRate: optional(
    "--loss",
    SHARE,
    `Share of transmissions that are lost; TCP sends each again ${RETRANSMIT_DELAY_MS}ms after ` +
      "it was due, and later data on its connection waits (default: 0%)",
  ),
  ...PLAN_KNOBS,
  sendPlan: {
    ...PLAN_KNOBS.sendPlan,
    help: "Additional messages at a given time, such as 2@3s from participant 2, which is C; a " +
      "participant that is busy or offline sends later (default: none)",
  },
  crashPlan: {
    ...PLAN_KNOBS.crashPlan,
    help: "Crashes at a given time, such as 2@3s; N participants have the numbers 0 to N-1, and " +
      "the coordinator is N (default: none)",
  },
  restartPlan: {
    ...PLAN_KNOBS.restartPlan,
    help: "When a crashed process is restarted, such as 2@6s (default: when the faults end)",
  },
  cutPlan: {
    ...PLAN_KNOBS.cutPlan,
    help: "Cuts between participants and the coordinator, such as 0,1/3@2s-8s; TCP retransmits " +
      "when the cut ends (default: none)",
  },
  slowLinkPlan: {
    ...PLAN_KNOBS.slowLinkPlan,
    help: `Links to the coordinator that take ${SLOW_LINK_DELAY_MS}ms longer in both directions, ` +
      "such as 0/3@2s-8s (default: none)",
  },
  dropPlan: {
    ...PLAN_KNOBS.dropPlan,
    help: "Single losses: 0/3@2s drops the first transmission from 0 to 3 at or after 2s; TCP " +
      "sends it again, as with --loss (default: none)",
  },
  offlinePlan: optional(
    "--offline",
    PLANNED_PAUSES,
    "When a participant disconnects and reconnects, such as 2@3s-5s (default: none)",
  ),
};

/** The options of a run. */
export interface PersistentSimulationOptions
  extends
    SettingValues<typeof LOAD_KNOBS>,
    SettingValues<typeof PERSISTENT_FAULT_KNOBS>,
    SettingValues<typeof PERSISTENT_PLAN_KNOBS>,
    Partial<CoordinatorLimits>,
    ReplicationOptions {
  readonly seed: number;
  readonly faults: PersistentFaults;
  /** Replaces some of `REAL_PROTOCOLS`. */
  readonly makers?: Partial<PersistentFactories>;
}

export interface PersistentFaults
  extends FaultValues<typeof PERSISTENT_FAULT_KNOBS>, ReplicationFaults {}

export const NO_PERSISTENT_FAULTS: PersistentFaults = Object.freeze({
  ...faultDefaults(PERSISTENT_FAULT_KNOBS),
  ...NO_REPLICATION_FAULTS,
});

/** Returns the fault counts of a run, all zero. The names are part of the `--json` output. */
export function noPersistentFaultCounts() {
  return {
    /** Connections that broke for any reason, including crashes and firewalls. */
    broken: 0,
    /** Broken connections that neither side noticed. */
    halfOpen: 0,
    /** Cuts between the coordinator and a participant. */
    cuts: 0,
    slowLinks: 0,
    /** Transmissions that `--loss` or `--drop` lost. */
    lost: 0,
    firewalls: 0,
    rejectingFirewalls: 0,
    oneWayFirewalls: 0,
    /** Machines that got a new address. */
    addressChanges: 0,
    /** Requests that were repeated after being granted. */
    repeated: 0,
    /** Requests that arrived after their sender had abandoned them. */
    lateRequests: 0,
    /**
     * The number of restores of the store, and how many of them were recorded at the coordinator's
     * next start.
     */
    restores: 0,
    recordedRestores: 0,
    /** Deletions of messages from the store. */
    deletions: 0,
    coordinatorCrashes: 0,
    coordinatorSleeps: 0,
    participantCrashes: 0,
    /** Pauses of participants. */
    paused: 0,
    /** Periods in which a participant couldn't write its log. */
    diskFailures: 0,
    /** Duplicate processes that were started with the ID of a member. */
    twins: 0,
    /** Batches that the store couldn't commit. */
    failedCommits: 0,
    /** Restarts of the coordinator with a changed clock. */
    clockSteps: 0,
    /** Reconnections after exactly td. */
    returnsAtTd: 0,
    ...noReplicationFaultCounts(),
  };
}

export type PersistentFaultCounts = ReturnType<typeof noPersistentFaultCounts>;

const LIMIT_NAMES = Object.keys(COORDINATOR_LIMITS) as (keyof CoordinatorLimits)[];

/** Returns the coordinator limits that a run overrides. */
export function overriddenLimits(options: PersistentSimulationOptions): Partial<CoordinatorLimits> {
  const limits: Partial<Record<keyof CoordinatorLimits, number>> = {};
  for (const name of LIMIT_NAMES) {
    const limit = options[name];
    if (limit !== undefined) limits[name] = limit;
  }
  return limits;
}
