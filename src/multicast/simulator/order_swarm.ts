/**
 * Swarm testing for ordered multicast (Groce et al. 2012, "Swarm Testing"): each seed draws its own
 * group, load, limits and faults. Each kind of fault is off in some runs, because one fault can
 * mask another.
 */

import type { Millis, Order } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import { drawAttackerRate } from "../../simulation/simulator/attacker.ts";
import { type LinkCapacity, STANDING_QUEUE_GROWTH } from "../../simulation/simulator/bottleneck.ts";
import { type Faults, PARTITION_MODES } from "../../simulation/simulator/faults.ts";
import { SEGMENT_BYTES } from "../../simulation/simulator/tcp_flow.ts";
import { GROUP_LIMITS, type GroupLimits } from "../protocol/limits.ts";
import { COST_SCENARIOS } from "./cost_scenarios.ts";
import { FAULT_TARGETS, type FaultTarget } from "./fault_targets.ts";
import {
  FIXED_MEMBERSHIP,
  LIVENESS_MS,
  type OrderSimulationOptions,
} from "./order_simulation_options.ts";
import { drawReleases } from "./released_processes.ts";
import { drawFates } from "./simulated_connection.ts";

/** The PRNG streams for drawing options; distinct from those that the run uses. */
const OPTIONS_STREAM = 4;
const MEMBERSHIP_STREAM = 6;
const CAPACITY_STREAM = 7;
const CONTENTION_STREAM = 10;
const BACKLOG_STREAM = 12;
const STANDING_QUEUE_STREAM = 13;
const LARGE_GROUP_STREAM = 14;
const LOOPBACK_STREAM = 15;
const TURNS_STREAM = 16;

/**
 * Among the runs that aren't cost scenarios, the share whose group is large, or becomes large or
 * small as its members come and go.
 */
const LARGE_GROUP_SHARE = 0.06;

/** Among those, the share with a backlog for which the senders may take turns. */
const TURNS_SHARE = 0.2;

/** Among those, the share whose links are too slow for bursts. */
const SLOW_TURNS_SHARE = 0.5;

/**
 * The share of each kind of trivial run: with a single process, without messages, or with a perfect
 * network.
 */
const TRIVIAL_SHARE = 0.003;

/**
 * Among the runs that aren't cost scenarios, the share with fixed membership, in which every
 * process waits for all others.
 */
const FIXED_MEMBERSHIP_SHARE = 0.3;

/** Among the runs with dynamic membership, the share whose faults target view changes. */
const CONTENDED_SHARE = 0.25;

/** Among the other runs with a small send window, the share in which TCP may carry a backlog. */
const BACKLOG_SHARE = 0.6;

/** Among the other runs, the share with loopback's datagrams and settings. */
const LOOPBACK_SHARE = 0.12;
const LOOPBACK_DATAGRAM_BYTES = 16_000;

/** Enough for each process to have its own host. */
const MAX_HOSTS = 100;

/**
 * The share of runs that use one of the fixed `COST_SCENARIOS`. Each stresses one part of the
 * transport, such as its timeouts or its windows.
 */
const SCENARIO_SHARE = 0.2;

/**
 * Draws a run from its seed. Times are rounded to microseconds and rates to thousandths, so that a
 * command line can express them exactly.
 *
 * @param mayUseLoopback False if the caller will give the run links with their own properties.
 */
export function drawOrderRun(
  seed: number,
  order: Order,
  mayUseLoopback = true,
): OrderSimulationOptions {
  const random = new Random([seed, OPTIONS_STREAM]);
  if (random.chance(SCENARIO_SHARE)) {
    const scenario = random.pick(Object.values(COST_SCENARIOS));
    return { seed, order, ...scenario, ...FIXED_MEMBERSHIP };
  }
  const largeRandom = new Random([seed, LARGE_GROUP_STREAM]);
  if (!largeRandom.chance(LARGE_GROUP_SHARE)) {
    return drawGroupRun(seed, order, drawProcessCount(random), random, mayUseLoopback);
  }
  const processes = GROUP_LIMITS.smallGroupSize + largeRandom.below(4);
  const run = drawGroupRun(seed, order, processes, random, mayUseLoopback);
  const joins = run.failureTimeoutMs === null ? 0 : largeRandom.below(4);
  const largeRun = { ...run, processes, joins, ...drawReleases(largeRandom) };
  const turnsRandom = new Random([seed, TURNS_STREAM]);
  const hasBacklog = run.bytesPerSecond === undefined && turnsRandom.chance(TURNS_SHARE);
  return hasBacklog ? withTurns(largeRun, turnsRandom) : largeRun;
}

/** Returns the run with a backlog of a few bursts, on short paths whose replies are often late. */
function withTurns(run: OrderSimulationOptions, random: Random): OrderSimulationOptions {
  const maxDatagramBytes = Math.max(run.maxDatagramBytes, 1400);
  const payloadBytes = 900 + random.below(random.chance(0.8) ? 400 : 6000);
  const minLimit = minHoldbackLimit(payloadBytes, maxDatagramBytes);
  const hasSlowLinks = random.chance(SLOW_TURNS_SHARE);
  // A sender leaves its turns only after several slow bursts.
  const backlogBytes = hasSlowLinks ? 90_000 : 45_000;
  return {
    ...run,
    messages: Math.ceil(backlogBytes / payloadBytes),
    intervalMaxMs: 0,
    payloadBytes,
    maxDatagramBytes,
    sharedBufferBytes: 30_000 + random.below(70_000),
    ...(run.holdbackLimit && { holdbackLimit: Math.max(run.holdbackLimit, minLimit) }),
    faults: {
      ...run.faults,
      delayMinMs: 0,
      delayMeanMs: roundToThousandths(random.between(1, 15)),
      lossRate: roundToThousandths(run.faults.lossRate / 10),
    },
    ...(hasSlowLinks && { bytesPerSecond: 125 * (500 + random.below(2000)), queueBytes: 100_000 }),
  };
}

function drawGroupRun(
  seed: number,
  order: Order,
  processes: number,
  random: Random,
  mayUseLoopback: boolean,
): OrderSimulationOptions {
  const load = drawLoad(random, processes);
  const limits = load.messages < 1000 && random.chance(0.5) ? drawLimits(random, load) : {};
  // In long runs, some links are cut until the protocol has almost timed out.
  const isLongRun = random.chance(0.05);
  const faultTargets = drawFaultTargets(random, isLongRun);
  const loadMs = load.messages * load.intervalMaxMs / 2;
  const periodMs = isLongRun
    ? roundToThousandths(random.between(10_000, 90_000))
    : roundToThousandths(random.between(0.3, 1.5) * Math.min(Math.max(loadMs, 700), 5000));
  const run: OrderSimulationOptions = {
    seed,
    order,
    processes,
    ...load,
    ...limits,
    ...(isLongRun && faultTargets[0] !== "starts"
      ? { intervalMaxMs: spreadIntervalMs(load.messages, periodMs) }
      : {}),
    ...(faultTargets.length > 0 ? { faultTargets } : {}),
    faults: drawFaults(seed, random, faultTargets.length > 0, isLongRun ? periodMs : null),
    links: null,
    faultPeriodMs: periodMs,
    livenessMs: LIVENESS_MS,
    ...FIXED_MEMBERSHIP,
  };
  const membershipRandom = new Random([seed, MEMBERSHIP_STREAM]);
  const runWithMembership = membershipRandom.chance(FIXED_MEMBERSHIP_SHARE)
    ? run
    : withDynamicMembership(run, membershipRandom);
  const contentionRandom = new Random([seed, CONTENTION_STREAM]);
  if (runWithMembership !== run && contentionRandom.chance(CONTENDED_SHARE)) {
    return withContendedViewChanges(runWithMembership, contentionRandom);
  }
  const queueRandom = new Random([seed, STANDING_QUEUE_STREAM]);
  if (runWithMembership !== run && queueRandom.chance(STANDING_QUEUE_SHARE)) {
    return withStandingQueue(runWithMembership, queueRandom);
  }
  const isOnLoopback = mayUseLoopback && new Random([seed, LOOPBACK_STREAM]).chance(LOOPBACK_SHARE);
  return {
    ...runWithMembership,
    ...isOnLoopback
      ? { maxDatagramBytes: LOOPBACK_DATAGRAM_BYTES }
      : drawCapacity(runWithMembership, new Random([seed, CAPACITY_STREAM])),
    ...drawBacklog(runWithMembership, new Random([seed, BACKLOG_STREAM])),
  };
}

/** Draws connections, and a load that fills the send window many times. */
function drawBacklog(run: OrderSimulationOptions, random: Random): Partial<OrderSimulationOptions> {
  if (run.sharedBufferBytes === undefined || !random.chance(BACKLOG_SHARE)) return {};
  const messages = Math.max(run.messages, Math.ceil(200 / run.processes ** 2));
  const connectionFates = drawFates(random);
  // Only a large packet can run into a black hole.
  const minPayloadBytes = connectionFates.includes("black-hole") ? SEGMENT_BYTES : 0;
  const payloadBytes = Math.min(Math.max(run.payloadBytes, minPayloadBytes), run.maxDatagramBytes);
  const minLimit = minHoldbackLimit(payloadBytes, run.maxDatagramBytes);
  return {
    connectionFates,
    sharedBufferBytes: 32 << random.below(4),
    messages,
    payloadBytes,
    ...(run.holdbackLimit && { holdbackLimit: Math.max(run.holdbackLimit, minLimit) }),
    intervalMaxMs: random.chance(0.7) ? 0 : spreadIntervalMs(messages, run.faultPeriodMs),
  };
}

/** A link's queue holds at least two full packets. */
const MIN_QUEUE_BYTES = 3000;

const MAX_QUEUE_MS: Millis = 5000;

/** Among the runs with dynamic membership, the share with a standing queue. */
const STANDING_QUEUE_SHARE = 0.06;

/** Returns the run with a queue that never drains, and with faults that outlast its growth. */
function withStandingQueue(run: OrderSimulationOptions, random: Random): OrderSimulationOptions {
  const standingQueueMs = Math.round(random.between(500, MAX_QUEUE_MS));
  const faultPeriodMs = Math.max(run.faultPeriodMs, 2 * standingQueueMs / STANDING_QUEUE_GROWTH);
  return {
    ...run,
    standingQueueMs,
    faultPeriodMs,
    intervalMaxMs: spreadIntervalMs(run.messages, faultPeriodMs),
  };
}

/** Draws a limited rate for some runs, and an MTU. */
function drawCapacity(run: OrderSimulationOptions, random: Random): Partial<LinkCapacity> {
  // Choose a rate at which the whole load takes up to a few seconds. The queue may outlast the
  // failure timeout.
  const transferKbit = 8 * run.messages * (run.payloadBytes + 200) / 1000;
  const kbitPerSecond = Math.max(200, Math.ceil(transferKbit / random.between(0.1, 3)));
  const shortQueueMs = (run.failureTimeoutMs ?? 1000) / 5;
  const queueMs = random.between(10, random.chance(0.3) ? MAX_QUEUE_MS : shortQueueMs);
  return {
    ...(random.chance(0.3)
      ? {
        bytesPerSecond: 125 * kbitPerSecond,
        queueBytes: MIN_QUEUE_BYTES + Math.round(kbitPerSecond / 8 * queueMs),
        ...(random.chance(0.25) ? { isPoliced: true } : {}),
      }
      : {}),
    ...(random.chance(0.25) ? drawMtu(run, random) : {}),
  };
}

/** Draws Ethernet's MTU, jumbo frames, or jumbo frames that run into a black hole. */
function drawMtu(run: OrderSimulationOptions, random: Random): Partial<LinkCapacity> {
  if (random.chance(0.5)) return { mtuBytes: 1500 };
  if (random.chance(0.5)) return { mtuBytes: 9000 };
  return { mtuBytes: 1500, mtuFromMs: Math.round(run.faultPeriodMs / 2) };
}

/**
 * Returns the run with joins, leaves and failure detection. Sometimes the failure timeout is so
 * short that nearly every process is suspected occasionally. Long runs avoid short timeouts,
 * because most of their datagrams would be heartbeats.
 */
function withDynamicMembership(
  run: OrderSimulationOptions,
  random: Random,
): OrderSimulationOptions {
  const chance = (rate: number) => random.chance(rate);
  const drawnTimeoutMs = random.between(100, chance(0.5) ? 500 : 1500);
  const failureTimeoutMs = roundToThousandths(Math.max(drawnTimeoutMs, run.faultPeriodMs / 60));
  const crashes = chance(0.5) ? 1 + random.below(2) : 0;
  // Half of the runs last long enough for several view changes, and multicast throughout.
  const hasSustainedLoad = chance(0.5);
  const periodMs = hasSustainedLoad
    ? Math.max(run.faultPeriodMs, roundToThousandths(failureTimeoutMs * random.between(3, 10)))
    : run.faultPeriodMs;
  const faultTargets: readonly FaultTarget[] = [
    ...run.faultTargets ?? [],
    ...chance(0.3) ? ["decisions"] as const : [],
  ];
  return {
    ...run,
    ...(hasSustainedLoad ? { intervalMaxMs: spreadIntervalMs(run.messages, periodMs) } : {}),
    ...(faultTargets.length > 0 ? { faultTargets: [...new Set(faultTargets)] } : {}),
    failureTimeoutMs,
    restarts: chance(0.6) ? crashes : 0,
    restartMaxMs: roundToThousandths(random.between(0, 3000)),
    silentCrashRate: chance(0.5) ? 0.5 : 0,
    joins: chance(0.25) ? 1 + random.below(2) : 0,
    leaves: chance(0.15) ? 1 : 0,
    linkCuts: chance(0.2) ? 1 + random.below(2) : 0,
    hosts: chance(0.4) ? 1 : chance(0.3) ? 2 : MAX_HOSTS,
    moveRate: chance(0.4) ? 0.5 : 0,
    firewalls: chance(0.25) ? 1 + random.below(2) : 0,
    oneWayFaults: chance(0.1) ? 1 : 0,
    faults: { ...run.faults, crashes },
    faultPeriodMs: periodMs,
  };
}

/**
 * Returns a run of a small group with little load and many view changes, each of which takes
 * several ballots.
 */
function withContendedViewChanges(
  run: OrderSimulationOptions,
  random: Random,
): OrderSimulationOptions {
  const failureTimeoutMs = roundToThousandths(random.between(150, 500));
  const periodMs = roundToThousandths(failureTimeoutMs * random.between(10, 30));
  const messages = 5 + random.below(15);
  const delayMeanMs = Math.min(run.faults.delayMeanMs, roundToThousandths(failureTimeoutMs / 10));
  return {
    ...run,
    processes: random.chance(0.5) ? 3 : 4 + random.below(2),
    messages,
    intervalMaxMs: spreadIntervalMs(messages, periodMs),
    payloadBytes: Math.min(run.payloadBytes, 64),
    failureTimeoutMs,
    ballotInterruptRate: roundToThousandths(random.between(0.2, 0.8)),
    staleBallotRate: random.chance(0.75) ? roundToThousandths(random.between(0.3, 1)) : 0,
    firewalls: random.below(4),
    faults: {
      ...run.faults,
      delayMinMs: Math.min(run.faults.delayMinMs, delayMeanMs),
      delayMeanMs,
      // The partitions trigger the view changes.
      partitions: 3 + random.below(4),
      partitionMaxMs: roundToThousandths(4 * failureTimeoutMs),
      pauseMaxMs: roundToThousandths(4 * failureTimeoutMs),
      clogMaxMs: roundToThousandths(4 * failureTimeoutMs),
    },
    faultPeriodMs: periodMs,
  };
}

/** Returns the `intervalMaxMs` that spreads the multicasts over most of the fault period. */
function spreadIntervalMs(messages: number, periodMs: Millis): Millis {
  return roundToThousandths(1.5 * periodMs / Math.max(1, messages));
}

function drawProcessCount(random: Random): number {
  if (random.chance(TRIVIAL_SHARE)) return 1;
  if (random.chance(0.02)) return 9 + random.below(8);
  return 2 + random.below(random.chance(0.15) ? 7 : 4);
}

/** Draws the load. Sizes and intervals vary widely, but a run is rarely large in every respect. */
function drawLoad(random: Random, processes: number) {
  const isBurst = random.chance(0.2);
  const hasManyMessages = random.chance(0.01);
  const payloadBytes = random.chance(0.25)
    ? random.below(random.chance(0.5) ? 5000 : 1000)
    : random.below(64);
  const maxDatagramBytes = random.chance(0.3) ? 200 + random.below(400) : 1400;
  const desiredMessages = hasManyMessages ? 3000 : 1 + random.below(isBurst ? 150 : 25);
  const datagramsPerRound = fragmentCount(payloadBytes, maxDatagramBytes) * processes *
    (processes - 1);
  const maxMessages = Math.ceil(
    (hasManyMessages ? 6000 : random.chance(0.05) ? 2000 : 300) / Math.max(1, datagramsPerRound),
  );
  return {
    messages: random.chance(TRIVIAL_SHARE) ? 0 : Math.min(desiredMessages, maxMessages),
    intervalMinMs: 0,
    intervalMaxMs: isBurst ? 0 : roundToThousandths(random.between(0, hasManyMessages ? 5 : 200)),
    payloadBytes,
    maxDatagramBytes,
  };
}

/** Returns an upper bound on the number of fragments of a message, allowing for the header. */
function fragmentCount(payloadBytes: number, maxDatagramBytes: number): number {
  return Math.ceil((payloadBytes + 1) / Math.max(64, maxDatagramBytes - 130));
}

/** A single message may fill at most half of the hold-back queue. */
function minHoldbackLimit(payloadBytes: number, maxDatagramBytes: number): number {
  return 2 * 2 ** Math.ceil(Math.log2(fragmentCount(payloadBytes, maxDatagramBytes)));
}

/** Draws limits that are small enough for a short run to reach. */
function drawLimits(
  random: Random,
  { messages, payloadBytes, maxDatagramBytes }: ReturnType<typeof drawLoad>,
): Partial<GroupLimits> {
  const flipCoin = () => random.chance(0.5);
  const drawPowerOfTwo = (maxExponent: number) => 2 ** (2 + random.below(maxExponent - 1));
  const minLimit = minHoldbackLimit(payloadBytes, maxDatagramBytes);
  // The send window is half of the buffer, so this size makes the load span several windows.
  const loadBytes = messages * (payloadBytes + 16);
  const bufferBytes = Math.round(2 * loadBytes / (2 + random.below(8)));
  return {
    ...(flipCoin() ? { holdbackLimit: Math.max(minLimit, drawPowerOfTwo(3)) } : {}),
    ...(flipCoin() ? { reorderLimit: drawPowerOfTwo(5) } : {}),
    ...(flipCoin() ? { sharedBufferBytes: Math.min(8192, Math.max(1024, bufferBytes)) } : {}),
    ...(flipCoin() ? { gapLimit: 1 + random.below(4) } : {}),
    ...(flipCoin() ? { positionLimit: 1 + random.below(2) } : {}),
    ...(flipCoin() ? { dedupWindow: 2 * drawPowerOfTwo(6) } : {}),
  };
}

/** Draws the targets of faults. In half of the long runs, processes or links start late. */
function drawFaultTargets(random: Random, isLongRun: boolean): FaultTarget[] {
  if (isLongRun && random.chance(0.5)) return ["starts"];
  if (!random.chance(0.25)) return [];
  const count = 1 + random.below(2);
  const targets = Array.from(
    { length: count },
    () => random.pick(FAULT_TARGETS),
  );
  return [...new Set(targets)];
}

/**
 * Draws the faults. A third of the runs have only loss, duplication and delay, to show how long
 * loss recovery takes.
 *
 * @param longPeriodMs The fault period of a long run; null for a short run.
 */
function drawFaults(
  seed: number,
  random: Random,
  hasFaultTargets: boolean,
  longPeriodMs: Millis | null,
): Faults {
  const drawIsEnabled = () => random.chance(0.6);
  const isNetworkOnly = !hasFaultTargets && longPeriodMs === null && random.chance(0.35);
  const maxDurationMs = longPeriodMs ?? 2000;
  const drawCount = (max: number) => !isNetworkOnly && drawIsEnabled() ? 1 + random.below(max) : 0;
  const drawRate = (max: number) =>
    drawIsEnabled() ? roundToThousandths(random.between(0, max)) : 0;
  const delayMinMs = drawIsEnabled() ? roundToThousandths(random.between(0, 30)) : 1;
  const faults: Faults = {
    delayMinMs,
    delayMeanMs: drawIsEnabled()
      ? Math.max(delayMinMs, roundToThousandths(random.between(30, 100)))
      : delayMinMs,
    lossRate: drawRate(0.3),
    duplicateRate: drawRate(0.5),
    reorderRate: drawRate(0.3),
    attackerRate: drawAttackerRate(seed),
    clogs: drawCount(4),
    clogMaxMs: Math.max(maxDurationMs, 5000),
    partitions: longPeriodMs === null ? drawCount(3) : 1 + random.below(3),
    partitionMaxMs: maxDurationMs,
    partitionModes: PARTITION_MODES,
    pauses: drawCount(3),
    pauseMaxMs: maxDurationMs,
    crashes: !isNetworkOnly && random.chance(0.12) ? 1 : 0,
    slow: !isNetworkOnly && random.chance(0.25) ? 1 : 0,
    slowMs: roundToThousandths(random.between(0, 3)),
    bufferBytes: 2000 + random.below(60_000),
  };
  if (!isFaultFree(faults) || hasFaultTargets || random.chance(TRIVIAL_SHARE)) return faults;
  return { ...faults, lossRate: roundToThousandths(random.between(0.05, 0.3)) };
}

/** Returns whether no fault loses datagrams or stalls a link or process. */
function isFaultFree({ lossRate, clogs, partitions, pauses, crashes, slow }: Faults): boolean {
  return lossRate === 0 && clogs + partitions + pauses + crashes + slow === 0;
}

function roundToThousandths(value: number): number {
  return Math.round(value * 1000) / 1000;
}
