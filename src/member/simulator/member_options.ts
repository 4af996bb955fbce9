/**
 * What defines a simulated run of a group of programs: its deployment, its load and its faults.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import {
  type FaultCounts,
  type Faults,
  NO_FAULTS,
  noFaultCounts,
} from "../../simulation/simulator/faults.ts";
import type { Seeded } from "../../simulation/simulator/streams.ts";
import type { MemberParts } from "./member_parts.ts";

/** How members find each other. */
export const DISCOVERIES = ["file", "manager"] as const;

/** How a member's address is written. `ip`: the address of its machine, which it binds itself. `name`: a
 * host name, which follows it to another machine. `forwarded`: the address of a proxy, which does too. */
export const ADDRESSINGS = ["ip", "name", "forwarded"] as const;

/** The orders in which all members deliver one sequence. */
export const TOTAL_ORDERS = ["lamport", "sequencer"] as const;

/** What goes wrong. Counts are for the whole fault period. */
export interface MemberFaults extends Faults {
  /** The share of partitions made by a firewall that closes and refuses connections. */
  readonly rejectRate: number;
  /** The share of partitions during which all processes on one side crash. */
  readonly sideCrashRate: number;
  /** How often one machine can't send to another for up to `partitionMaxMs`. */
  readonly linkCuts: number;
  /** How often a proxy in front of a running member dies, which closes and refuses its connections. */
  readonly proxyFailures: number;
  /** How often a machine gets another IP address. Only host names and proxies follow it. */
  readonly addressChanges: number;
  /** How often a program falls behind with its reading for up to `pauseMaxMs`, so that all others wait. */
  readonly slowReads: number;
  /** How often most or all processes crash at once. */
  readonly massCrashes: number;
  /** The share of crashes that close no connection, as when a machine loses power. */
  readonly silentCrashRate: number;
  /** How often a member is asked to leave. */
  readonly leaves: number;
  /** How often all members are asked to leave at about the same time. */
  readonly shutdowns: number;
  /** The longest time until a process that has ended is restarted. */
  readonly downMaxMs: Millis;
  /** The share of ended processes that are never restarted. */
  readonly retireRate: number;
  /** The share of restarts on another machine. With a manager, these have a new name half of the time. */
  readonly moveRate: number;
  /** How often members are cut off, and started again on other machines while they still run. */
  readonly replacements: number;
  /** How often a member is added or taken out. A members file is changed by a rolling restart. */
  readonly resizes: number;
  /** How often a member is restarted, and its state transfer is hit by a leave, a crash or a cut. */
  readonly transferFaults: number;
  /** How long each full datagram of a state transfer occupies its sender's link. */
  readonly transferDelayMs: Millis;
  /** How often the manager is down for up to `downMaxMs`. */
  readonly managerRestarts: number;
  /** The share of those restarts after which its stored state is gone. */
  readonly managerResetRate: number;
  /** How often an operator removes the dead members that a stuck member waits for. */
  readonly removals: number;
  /** The share of those times at which the operator also removes members that are alive. */
  readonly wrongRemovalRate: number;
}

/** No faults. */
export const NO_MEMBER_FAULTS: MemberFaults = Object.freeze({
  ...NO_FAULTS,
  partitionMaxMs: 5000,
  rejectRate: 0,
  sideCrashRate: 0,
  linkCuts: 0,
  proxyFailures: 0,
  addressChanges: 0,
  slowReads: 0,
  massCrashes: 0,
  silentCrashRate: 0,
  leaves: 0,
  shutdowns: 0,
  downMaxMs: 1000,
  retireRate: 0,
  moveRate: 0,
  replacements: 0,
  resizes: 0,
  transferFaults: 0,
  transferDelayMs: 0,
  managerRestarts: 0,
  managerResetRate: 0,
  removals: 0,
  wrongRemovalRate: 0,
});

/** A run. */
export interface MemberSimulationOptions extends Seeded {
  /** How many members there are at first. */
  readonly members: number;
  /** How many of them share each machine. */
  readonly perMachine: number;
  readonly discovery: typeof DISCOVERIES[number];
  readonly addressing: typeof ADDRESSINGS[number];
  /** With a manager: whether a restarted member has its former port. With a file it always has. */
  readonly hasFixedPorts: boolean;
  /** Whether members are started with `--replace`. */
  readonly isReplacing: boolean;
  readonly order: typeof TOTAL_ORDERS[number];
  /** How long a member may be silent. */
  readonly failureTimeoutMs: Millis;
  /** How long a registration at the manager lasts. */
  readonly leaseMs: Millis;
  /** The shortest and the longest time between two messages of a program. */
  readonly intervalMinMs: Millis;
  readonly intervalMaxMs: Millis;
  /** A program is asked for a snapshot once its log is this long. */
  readonly logBytes: number;
  /** What a snapshot holds besides the messages. */
  readonly stateBytes: number;
  readonly faults: MemberFaults;
  /** Faults strike during this period; then everything heals. */
  readonly faultPeriodMs: Millis;
  /** A healed group that makes no progress for this long gets an operator's help. */
  readonly recoveryMs: Millis;
  /** All members must be in one view, with all messages delivered, this long after healing. */
  readonly livenessMs: Millis;
  /** The parts that a deliberate bug replaces. */
  readonly parts?: Partial<MemberParts>;
}

/** All counts at zero. */
export function noMemberCounts() {
  return {
    ...noFaultCounts(),
    delivered: 0,
    views: 0,
    bootstraps: 0,
    rebootstraps: 0,
    transfers: 0,
    snapshots: 0,
    rejecting: 0,
    oneWay: 0,
    proxyFailures: 0,
    addressChanges: 0,
    slowReads: 0,
    silentCrashes: 0,
    suspicions: 0,
    proofs: 0,
    left: 0,
    failedLeaves: 0,
    leftMidTransfer: 0,
    replaced: 0,
    fileChanges: 0,
    managerRestarts: 0,
    managerResets: 0,
    removals: 0,
    wrongRemovals: 0,
    minorities: 0,
    failures: 0,
  } satisfies FaultCounts & Record<string, number>;
}

/** How often each kind of event happened in a run. */
export type MemberCounts = ReturnType<typeof noMemberCounts>;
