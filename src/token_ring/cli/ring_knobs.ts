/**
 * The knobs of a simulated run of a token ring.
 *
 * @module
 */

import { duration, interval } from "../../core/cli/values/quantities.ts";
import { KnobSet, type KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  deadline,
  DELIVERY_KNOBS,
  DISORDER_KNOBS,
  HOUR_MS,
  MACHINE_KNOBS,
  partitionMode,
  pauseMax,
  period,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import { NO_RING_FAULTS } from "../simulator/ring_faults.ts";
import type { RingSimulationOptions } from "../simulator/ring_simulation_options.ts";
import { GRANTS_PER_EPOCH } from "../protocol/messages.ts";
import { RECOVERY_LEASES } from "../simulator/ring_bounds.ts";
import { RING_LIVENESS_MS, TOLERATED_DRIFT } from "../simulator/ring_swarm.ts";

const LEASE_MS = 1500;

/** A run in which no knob was turned. */
export function plainRingRun(seed: number): RingSimulationOptions {
  return {
    seed,
    nodes: 3,
    leaseMs: LEASE_MS,
    paceMs: 1000,
    starters: 1,
    startMaxMs: 0,
    lateNodes: 0,
    wishRate: 0,
    otherFileRate: 0,
    users: 1,
    pauseMinMs: 5,
    pauseMaxMs: 500,
    holdMaxMs: 50,
    longHoldRate: 0,
    longHoldMaxMs: 2 * LEASE_MS,
    giveUpRate: 0,
    patienceMaxMs: 500,
    grantsPerEpoch: GRANTS_PER_EPOCH,
    faults: NO_RING_FAULTS,
    faultPeriodMs: 10_000,
    recoveryMs: RECOVERY_LEASES * LEASE_MS,
    loadMs: 2000,
    livenessMs: RING_LIVENESS_MS,
  };
}

/** Who takes part, and what they do. */
export const RING_LOAD_KNOBS = {
  "--nodes": ["nodes", count(1, 64), "Number of nodes"],
  "--lease": ["leaseMs", duration({ minMs: 500, maxMs: 60_000 }), "How long a lease lasts"],
  "--pace": [
    "paceMs",
    duration({ minMs: 1, maxMs: HOUR_MS }),
    "How long the token rests at each node while nobody is waiting for it",
  ],
  "--starters": [
    "starters",
    count(1, 64),
    "Number of nodes whose user types start, each time the node starts",
  ],
  "--start-max": ["startMaxMs", spell, "Longest time until the user types it"],
  "--late-nodes": ["lateNodes", count(0, 64), "Nodes that are started later than the others"],
  "--wishes": [
    "wishRate",
    share,
    "Share of nodes that ask to pass the token to a node other than the next one in the file",
  ],
  "--other-files": [
    "otherFileRate",
    share,
    "Share of starts at which a node's machines file lists the nodes in an order of its own",
  ],
  "--users": ["users", count(1, 100), "Number of users of the lock at each node"],
  "--interval": [
    ["pauseMinMs", "pauseMaxMs"],
    interval(HOUR_MS),
    "Time between two requests of a user: a range such as 5-20ms to draw from, or a fixed time",
  ],
  "--hold-max": ["holdMaxMs", spell, "Longest time that a user normally keeps the lock"],
  "--long-holds": [
    "longHoldRate",
    share,
    "Share of grants after which the user keeps the lock for longer",
  ],
  "--long-hold-max": ["longHoldMaxMs", spell, "Longest time that the lock is kept then"],
  "--give-ups": [
    "giveUpRate",
    share,
    "Share of requests that are withdrawn unless they are granted in time",
  ],
  "--patience-max": ["patienceMaxMs", spell, "Longest time until such a request is withdrawn"],
  "--grants": [
    "grantsPerEpoch",
    count(2, GRANTS_PER_EPOCH),
    "While there are faults, a new token is made after this many grants",
  ],
} satisfies KnobsOf<RingSimulationOptions>;

/** What goes wrong, when, and until when. */
export const RING_FAULT_KNOBS = {
  ...DELIVERY_KNOBS,
  ...DISORDER_KNOBS,
  "--partitions": ["partitions", count(0, 100), "How often the ring is partitioned"],
  "--partition-mode": partitionMode("node"),
  "--holder-cuts": [
    "holderCuts",
    count(0, 100),
    "How often the node with the token is cut off from all others, in one or both directions",
  ],
  "--ambushes": [
    "ambushes",
    count(0, 100),
    "How often a node is struck just when it has voted, won an election or got the token, before " +
    "it can say so",
  ],
  "--sieges": [
    "sieges",
    count(0, 100),
    "How often the lock's user is left with just enough supporters, one of which then restarts",
  ],
  "--echoes": [
    "echoRate",
    share,
    "Share of datagrams that arrive once more, up to two leases later",
  ],
  "--outage": [
    "outageMs",
    spell,
    "How long nobody hears anybody late in the fault period; the first node to be elected after " +
    "that may crash",
  ],
  "--one-way": [
    "oneWayMs",
    spell,
    "For how long, until the end of the fault period, a minority of the nodes can't send, can't " +
    "receive, or has lost some of its links",
  ],
  "--rejects": [
    "rejectRate",
    share,
    "Share of machines whose firewalls reject datagrams during a cut, as a closed port does",
  ],
  "--moves": [
    "moves",
    times,
    "How often a node is restarted at a new address, which the others have to look up",
  ],
  "--list-changes": [
    "listChanges",
    count(0, 15),
    "How often machines are added to the machines file or removed, by a rolling restart",
  ],
  "--link-cuts": [
    "linkCuts",
    count(0, 50),
    "How often two nodes can't reach each other, in one or both directions, while others " +
    "reach both",
  ],
  "--partition-max": [
    "partitionMaxMs",
    spell,
    "Longest time that a partition or a cut lasts",
  ],
  "--crashes": [
    "crashes",
    times,
    "How often a node crashes, between any two of its steps; skipped if it is down",
  ],
  "--holder-crashes": ["holderCrashes", times, "How often the node with the token crashes"],
  "--leaves": MACHINE_KNOBS.leaves,
  "--down-max": [
    "downMaxMs",
    spell,
    "Longest time until a node that crashed or left is started again",
  ],
  "--pauses": [
    "pauses",
    times,
    "How often a node is paused, as by SIGSTOP, between any two of its steps",
  ],
  "--holder-pauses": ["holderPauses", times, "How often the node with the token is paused"],
  "--sleeps": [
    "sleeps",
    times,
    "How often the machine of the node with the token sleeps, and its clock with it",
  ],
  "--pause-max": pauseMax,
  "--buffer": MACHINE_KNOBS.buffer,
  "--drift": [
    "driftRate",
    share,
    `Clocks differ in speed by up to this; the protocol tolerates ${100 * TOLERATED_DRIFT}%`,
  ],
  "--late-max": MACHINE_KNOBS.lateMax,
  "--fault-period": [
    "faultPeriodMs",
    period,
    "How long faults occur; after that, everything heals",
  ],
  "--recovery": [
    "recoveryMs",
    spell,
    "After everything has healed, there must be one token within this time (default: ten leases)",
  ],
  "--load": ["loadMs", spell, "How long users ask for the lock after that"],
  "--liveness": [
    "livenessMs",
    deadline,
    "After that, all waiting users must get the lock within this time, not counting the time " +
    "that it is in use",
  ],
} satisfies KnobsOf<RingSimulationOptions>;

/** All knobs. */
export const RING_KNOBS = new KnobSet<RingSimulationOptions>(RING_LOAD_KNOBS, RING_FAULT_KNOBS);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const RING_SIZES = { "--nodes": 2, "--users": 1, "--fault-period": 100, "--load": 0 };
