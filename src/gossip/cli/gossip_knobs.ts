/**
 * The knobs of a simulated run of a gossip network.
 *
 * @module
 */

import { UsageError } from "../../core/cli/exit_codes.ts";
import { duration, durationOrOff } from "../../core/cli/values/quantities.ts";
import { wholeNumber } from "../../core/cli/values/numbers.ts";
import { KnobSet, type KnobsOf } from "../../simulation/cli/knobs.ts";
import {
  count,
  DELIVERY_KNOBS,
  DISORDER_KNOBS,
  HOUR_MS,
  MACHINE_KNOBS,
  memorySize,
  MIB_BYTES,
  onOrOff,
  partitionMode,
  pauseMax,
  period,
  share,
  spell,
  times,
} from "../../simulation/cli/shared_knobs.ts";
import { recoveryMsOf, spreadMsOf } from "../simulator/gossip_bounds.ts";
import { NO_GOSSIP_FAULTS } from "../simulator/gossip_faults.ts";
import {
  DEFAULT_MEMBERSHIP,
  type GossipSimulationOptions,
} from "../simulator/gossip_simulation_options.ts";
import { K_MAX, MODE, STOP } from "./mongering_options.ts";

/** A run in which no knob was turned. */
export function plainGossipRun(seed: number): GossipSimulationOptions {
  return withBounds({
    seed,
    nodes: 6,
    mixedRate: 0,
    mode: "push",
    reaction: "feedback",
    stop: "counter",
    k: 5,
    fanout: 3,
    intervalMs: 200,
    antiEntropyMs: 10_000,
    ...DEFAULT_MEMBERSHIP,
    wantsReceipts: true,
    keepRumors: 100_000,
    keepBytes: 64 * MIB_BYTES,
    hasFounder: false,
    lateNodes: 0,
    sayMeanMs: 2000,
    burstRate: 0,
    burstMax: 20,
    largeRate: 0,
    largeMaxChars: 20_000,
    faults: NO_GOSSIP_FAULTS,
    faultPeriodMs: 10_000,
    recoveryMs: 0,
    loadMs: 5000,
    livenessMs: 0,
  });
}

/** The run with the times that follow from its settings. */
export function withBounds(run: GossipSimulationOptions): GossipSimulationOptions {
  return { ...run, recoveryMs: recoveryMsOf(run), livenessMs: spreadMsOf(run) };
}

const pause = duration({ minMs: 1, maxMs: HOUR_MS });

/** The network, and how its nodes are set. */
export const GOSSIP_NETWORK_KNOBS = {
  "--nodes": ["nodes", count(2, 200), "Number of nodes"],
  "--founder": [
    "hasFounder",
    onOrOff,
    "Whether all others join through the first node, which joins nobody, on or off",
  ],
  "--mode": ["mode", ...MODE],
  "--mixed": [
    "mixedRate",
    share,
    "Share of nodes whose --mode, and --feedback or --blind, are drawn at random",
  ],
  "--stop": ["stop", ...STOP],
  "--k": [
    "k",
    wholeNumber("K", { min: 1, max: K_MAX }),
    "How long nodes keep spreading a rumor: with a larger K, fewer nodes are missed, but more " +
    "is sent",
  ],
  "--fanout": ["fanout", count(1, 100), "How many nodes a node tells at a time"],
  "--interval": ["intervalMs", pause, "Time between two rounds of telling others"],
  "--anti-entropy": [
    "antiEntropyMs",
    durationOrOff({ minMs: 1, maxMs: HOUR_MS }),
    "How often, on average, a node asks another one to compare all that they have heard, " +
    "or off; then a rumor needn't reach every node",
  ],
  "--probe-interval": [
    "probeIntervalMs",
    duration({ minMs: 10, maxMs: HOUR_MS }),
    "Time between two probes that a node sends",
  ],
  "--probe-timeout": [
    "probeTimeoutMs",
    duration({ minMs: 1, maxMs: HOUR_MS }),
    "A probed node must answer within this time",
  ],
  "--indirect-probes": [
    "indirectProbes",
    count(0, 10),
    "How many other nodes are asked to probe it if it doesn't",
  ],
  "--suspicion": ["suspicionMs", spell, "A suspected node must object within this time"],
  "--keep-rumors": [
    "keepRumors",
    count(1, 1_000_000),
    "Largest number of rumors that a node keeps",
  ],
  "--keep-bytes": ["keepBytes", memorySize, "Largest amount of memory for these rumors"],
  "--max-pieces": [
    "maxPieces",
    count(1, 1000),
    "How many gapless ranges a node tells apart in what it has heard from another; beyond that, it " +
    "gives up the oldest gap (default: 1000)",
  ],
  "--max-others": [
    "maxOthers",
    count(1, 999),
    "How many other nodes a node remembers, live or gone (default: 999)",
  ],
  "--max-news": [
    "maxNews",
    count(1, 128),
    "How much news of other nodes a node passes on at a time (default: 128)",
  ],
  "--max-told": [
    "maxTold",
    count(1, 200),
    "How many rumors a node tells another at a time (default: 200)",
  ],
  "--max-supplied": [
    "maxSupplied",
    count(1, 500),
    "How many missing rumors a node gives another at a time (default: 500)",
  ],
  "--hot-max": ["hotMaxMs", pause, "Longest time that a node spreads a rumor (default: 1m)"],
  "--retry": [
    "retryMs",
    pause,
    "How often a node tries to reach some of those that seem dead (default: 3s)",
  ],
  "--exchange-max": [
    "exchangeMaxMs",
    pause,
    "Longest time until a node asks another for all the nodes that it knows (default: 30s)",
  ],
  "--receipts": [
    "wantsReceipts",
    onOrOff,
    "Whether nodes confirm the rumors that they hear, on or off",
  ],
} satisfies KnobsOf<GossipSimulationOptions>;

/** What users do. */
export const GOSSIP_LOAD_KNOBS = {
  "--say-mean": [
    "sayMeanMs",
    pause,
    "Mean time between two occasions when a node's user says something",
  ],
  "--bursts": ["burstRate", share, "Share of these occasions when the user says several rumors"],
  "--burst-max": ["burstMax", count(1, 1000), "Largest number of rumors said then"],
  "--large": ["largeRate", share, "Share of rumors that are large"],
  "--large-max": [
    "largeMaxChars",
    wholeNumber("CHARS", { min: 1, max: 200_000 }),
    "Largest length of these rumors, in characters",
  ],
} satisfies KnobsOf<GossipSimulationOptions>;

/** What goes wrong, when, and until when. */
export const GOSSIP_FAULT_KNOBS = {
  ...DELIVERY_KNOBS,
  "--calm-loss": [
    "calmLossRate",
    share,
    "Share of datagrams that are still lost after everything has healed; up to 10%, all " +
    "promises must still hold",
  ],
  "--broken-connections": [
    "brokenRate",
    share,
    "Share of messages over TCP that are lost because their connection breaks, at any time",
  ],
  ...DISORDER_KNOBS,
  "--partitions": ["partitions", count(0, 100), "How often the network is partitioned"],
  "--partition-mode": partitionMode("node"),
  "--link-cuts": [
    "linkCuts",
    times,
    "How often two nodes can't reach each other, in one or both directions, while others " +
    "reach both",
  ],
  "--partition-max": ["partitionMaxMs", spell, "Longest time that a partition or a cut lasts"],
  "--rejects": [
    "rejectRate",
    share,
    "Share of partitions, cuts and splits that reject connections instead of dropping them",
  ],
  "--crashes": ["crashes", times, "How often a node crashes"],
  "--outages": ["outages", times, "How often several nodes crash at once"],
  "--outage-share": ["outageShare", share, "Share of nodes that crash then"],
  "--leaves": MACHINE_KNOBS.leaves,
  "--down-max": [
    "downMaxMs",
    spell,
    "Longest time until a node that crashed or left is started again, with an empty memory",
  ],
  "--gone": ["gone", count(0, 200), "Number of nodes that crash or leave for good"],
  "--silent-crashes": [
    "silentRate",
    share,
    "Share of crashes that take the whole machine down, so that nothing refuses connections there",
  ],
  "--namesakes": [
    "namesakes",
    count(0, 200),
    "Number of nodes that are started a second time elsewhere: only one of the two can stay",
  ],
  "--visitors": [
    "visitors",
    count(0, 200),
    "Number of further nodes that come at some time, and go for good",
  ],
  "--clock-set-back": [
    "setBackRate",
    share,
    "Share of restarts at which the node's clock has been set back by up to an hour",
  ],
  "--moves": [
    "moveRate",
    share,
    "Share of restarts at which a node has a new address, if no other joins through it",
  ],
  "--seed-moves": [
    "seedMoveRate",
    share,
    "The same for nodes that others join through; the machines file is then updated",
  ],
  "--ip-changes": [
    "ipChangeRate",
    share,
    "Share of restarts at which a node's host name has a new IP address",
  ],
  "--firewalls": [
    "firewalls",
    count(0, 100),
    "After everything has healed: how often a firewall rejects or drops some traffic of one node " +
    "for a long time, in one direction or both",
  ],
  "--splits": [
    "splits",
    count(0, 100),
    "After everything has healed: how often the nodes are cut into two parts until each has given " +
    "up the other; with --founder, the first node goes for good before",
  ],
  "--drills": [
    "drills",
    count(0, 100),
    "After everything has healed: how often a node crashes or leaves and comes back, which all " +
    "others must notice in time",
  ],
  "--pauses": ["pauses", times, "How often a node is paused, as by SIGSTOP"],
  "--pause-max": pauseMax,
  "--buffer": MACHINE_KNOBS.buffer,
  "--late-nodes": [
    "lateNodes",
    count(0, 200),
    "Number of nodes that are started later than the others",
  ],
  "--drift": ["driftRate", share, "Clocks differ in speed by up to this"],
  "--late-max": MACHINE_KNOBS.lateMax,
  "--fault-period": [
    "faultPeriodMs",
    period,
    "How long faults occur; after that, everything heals",
  ],
  "--recovery": [
    "recoveryMs",
    period,
    "After everything has healed, the nodes must find each other within this time (default: " +
    "depends on how many there are, and how often they probe)",
  ],
  "--load": ["loadMs", spell, "How long users say rumors after that"],
  "--liveness": [
    "livenessMs",
    period,
    "After that, every node must get every rumor within this time (default: depends on how " +
    "often nodes compare what they have heard)",
  ],
} satisfies KnobsOf<GossipSimulationOptions>;

/** All knobs. */
export const GOSSIP_KNOBS = new KnobSet<GossipSimulationOptions>(
  GOSSIP_NETWORK_KNOBS,
  GOSSIP_LOAD_KNOBS,
  GOSSIP_FAULT_KNOBS,
);

/** What makes a run smaller the lower it is, and the least that makes sense. */
export const GOSSIP_SIZES = { "--nodes": 2, "--fault-period": 100, "--load": 0 };

/** Refuses a probe that may take longer than the time until the next one.
 *
 * @throws {UsageError} if the options say so. */
export function checkProbes(
  { "--probe-interval": interval, "--probe-timeout": timeout }: {
    readonly "--probe-interval"?: number | undefined;
    readonly "--probe-timeout"?: number | undefined;
  },
): void {
  if (interval !== undefined && timeout !== undefined && timeout > interval) {
    throw new UsageError("--probe-timeout: is above --probe-interval");
  }
}
