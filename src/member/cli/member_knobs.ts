/**
 * The knobs of a simulated run of a group of programs.
 *
 * @module
 */

import { byteSize, duration, interval } from "../../core/cli/values/quantities.ts";
import { word } from "../../core/cli/values/words.ts";
import { KnobSet, type KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  deadline,
  DELIVERY_KNOBS,
  DISORDER_KNOBS,
  HOUR_MS,
  MIB_BYTES,
  onOrOff,
  partitionMode,
  pauseMax,
  period,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import {
  ADDRESSINGS,
  DISCOVERIES,
  type MemberSimulationOptions,
  TOTAL_ORDERS,
} from "../simulator/member_options.ts";

/** Who takes part, and what they do. */
export const MEMBER_LOAD_KNOBS = {
  "--peers": ["members", count(1, 16), "Number of members at first"],
  "--per-machine": [
    "perMachine",
    count(1, 16),
    "Number of members on each machine; they get proof from its kernel when one of them exits",
  ],
  "--discovery": [
    "discovery",
    word({ metavar: "KIND", noun: "discovery", known: DISCOVERIES }),
    "How members find each other: file or manager",
  ],
  "--addresses": [
    "addressing",
    word({ metavar: "KIND", noun: "kind of address", known: ADDRESSINGS }),
    "What a member's address is: ip (its machine's), name (a host name that follows it) or " +
    "forwarded (a proxy's)",
  ],
  "--fixed-ports": [
    "hasFixedPorts",
    onOrOff,
    "With a manager: whether a restarted member has its former port",
  ],
  "--replace": [
    "isReplacing",
    onOrOff,
    "Whether a member declares the unreachable process of its own name dead, as with 'mpcomm member --replace'",
  ],
  "--order": [
    "order",
    word({ metavar: "ORDER", noun: "total order", known: TOTAL_ORDERS }),
    "The order of messages: lamport or sequencer",
  ],
  "--patience": [
    "failureTimeoutMs",
    duration({ minMs: 200, maxMs: 60_000 }),
    "How long a member may be silent before the others go on without it",
  ],
  "--lease": [
    "leaseMs",
    duration({ minMs: 1000, maxMs: 60_000 }),
    "How long a registration at the manager lasts",
  ],
  "--interval": [
    ["intervalMinMs", "intervalMaxMs"],
    interval(HOUR_MS),
    "Time between two messages of a program: a range such as 5-20ms to draw from, or a fixed time",
  ],
  "--log": [
    "logBytes",
    byteSize({ min: 1, max: 1024 * MIB_BYTES }),
    "A program is asked for a snapshot once its log is this long",
  ],
  "--state": [
    "stateBytes",
    byteSize({ min: 0, max: 16 * MIB_BYTES }),
    "Size of a snapshot, besides four bytes for each message",
  ],
} satisfies KnobsOf<MemberSimulationOptions>;

/** What goes wrong, when, and until when. */
export const MEMBER_FAULT_KNOBS = {
  ...DELIVERY_KNOBS,
  "--duplicate": DISORDER_KNOBS["--duplicate"],
  "--reorder": DISORDER_KNOBS["--reorder"],
  "--partitions": [
    "partitions",
    times,
    "How often a firewall separates some machines from the rest, with or without the manager",
  ],
  "--partition-mode": partitionMode("process"),
  "--partition-max": ["partitionMaxMs", spell, "Longest time that a partition or a cut lasts"],
  "--rejecting": [
    "rejectRate",
    share,
    "Share of firewalls that close and refuse connections, instead of dropping packets",
  ],
  "--side-crashes": [
    "sideCrashRate",
    share,
    "Share of partitions during which all processes on one side crash",
  ],
  "--link-cuts": ["linkCuts", times, "How often one machine can't send to one other machine"],
  "--proxy-failures": [
    "proxyFailures",
    times,
    "How often the connections of running members are closed and refused, while datagrams pass",
  ],
  "--address-changes": [
    "addressChanges",
    times,
    "With host names: how often the machine of a running member gets another IP address",
  ],
  "--pauses": ["pauses", times, "How often a process is paused, as by SIGSTOP"],
  "--slow-reads": [
    "slowReads",
    times,
    "How often a program falls behind with its reading, for as long as a pause",
  ],
  "--pause-max": pauseMax,
  "--crashes": ["crashes", times, "How often a process crashes"],
  "--mass-crashes": ["massCrashes", times, "How often half of the processes or more crash at once"],
  "--silent-crashes": [
    "silentCrashRate",
    share,
    "Share of crashes in which the machine loses power, and closes no connection",
  ],
  "--leaves": ["leaves", times, "How often a member is asked to leave"],
  "--shutdowns": ["shutdowns", times, "How often all members are asked to leave"],
  "--down-max": ["downMaxMs", spell, "Longest time until a member or the manager is restarted"],
  "--retirements": ["retireRate", share, "Share of ended processes that are never restarted"],
  "--moves": [
    "moveRate",
    share,
    "Share of restarts on another machine; with a manager, half of them under a new name",
  ],
  "--replacements": [
    "replacements",
    times,
    "How often members are cut off, and started again on other machines while they still run",
  ],
  "--resizes": [
    "resizes",
    times,
    "How often a member is added or taken out; a members file changes by a rolling restart",
  ],
  "--transfer-faults": [
    "transferFaults",
    times,
    "How often a member is restarted, and others leave, crash or are cut off during its state " +
    "transfer",
  ],
  "--transfer-delay": [
    "transferDelayMs",
    spell,
    "How long each full datagram of a state transfer takes to send",
  ],
  "--manager-restarts": ["managerRestarts", times, "How often the manager is restarted"],
  "--manager-resets": [
    "managerResetRate",
    share,
    "Share of those restarts after which its stored state is gone",
  ],
  "--removals": [
    "removals",
    times,
    "How often an operator removes the dead members that a stuck member waits for",
  ],
  "--wrong-removals": [
    "wrongRemovalRate",
    share,
    "Share of those times at which the operator also removes members that are alive",
  ],
  "--fault-period": [
    "faultPeriodMs",
    period,
    "How long faults occur; after that, everything heals",
  ],
  "--recovery": [
    "recoveryMs",
    deadline,
    "An operator steps in when the healed group has made no progress for this long",
  ],
  "--liveness": [
    "livenessMs",
    deadline,
    "After healing, all members must be in one view and have delivered everything within this time",
  ],
} satisfies KnobsOf<MemberSimulationOptions>;

/** All knobs. */
export const MEMBER_KNOBS = new KnobSet<MemberSimulationOptions>(
  MEMBER_LOAD_KNOBS,
  MEMBER_FAULT_KNOBS,
);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const MEMBER_SIZES = { "--peers": 1, "--fault-period": 1000 };
