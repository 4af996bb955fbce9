/**
 * Swarm testing for ordered multicast (Groce et al. 2012, "Swarm Testing"): each seed draws its own
 * group, load, limits and faults. Each kind of fault is off in some runs, because one fault can
 * mask another.
 */

import type { Millis, Order } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import { drawAttackerRate } from "../../simulation/simulator/attacker.ts";
import { type Capacity, HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import { type Faults, PARTITION_MODES } from "../../simulation/simulator/faults.ts";
import type { GroupLimits } from "../protocol/limits.ts";
import { type Aim, AIMS } from "./aims.ts";
import {
  LIVENESS_MS,
  NO_CHANGES,
  type OrderSimulationOptions,
} from "./order_simulation_options.ts";
import { TRACK_NAMES, TRACKS } from "./order_tracks.ts";

/** Distinct from the streams that the run itself uses. */
const STREAM = 4;
const CHANGES_STREAM = 6;
const CAPACITY_STREAM = 7;
const CONTEST_STREAM = 10;

/**
 * The share of each kind of trivial run: with a single process, without messages, or with a perfect
 * network.
 */
const TRIVIAL_SHARE = 0.003;

/**
 * The share of the other runs that have fixed membership, so that every process waits for all
 * others.
 */
const FIXED_MEMBERSHIP_SHARE = 0.3;

/** The share of the runs with changing membership whose faults target view changes. */
const CONTESTED_SHARE = 0.25;

/** Enough for each process to have its own host. */
const MAX_HOSTS = 100;

/** IPv6's minimum, Ethernet, and the jumbo frames of many clouds. */
const MTUS = [1280, 1500, 9000];

/** The share of runs that use one of the fixed `TRACKS`, whose costs are comparable across runs. */
const TRACK_SHARE = 0.2;

/**
 * Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can state them exactly.
 */
export function drawOrderRun(seed: number, order: Order): OrderSimulationOptions {
  const random = new Random([seed, STREAM]);
  if (random.chance(TRACK_SHARE)) {
    const track = TRACKS[TRACK_NAMES[random.below(TRACK_NAMES.length)]!];
    return { seed, order, ...track, ...NO_CHANGES };
  }
  const processes = drawProcesses(random);
  const load = drawLoad(random, processes);
  const limits = load.messages < 1000 && random.chance(0.5) ? drawLimits(random, load) : {};
  // In long runs, some links are cut until the protocol has almost timed out.
  const isLong = random.chance(0.05);
  const aims = drawAims(random, isLong);
  const loadMs = load.messages * load.intervalMaxMs / 2;
  const periodMs = isLong
    ? roundToThousandths(random.between(10_000, 90_000))
    : roundToThousandths(random.between(0.3, 1.5) * Math.min(Math.max(loadMs, 700), 5000));
  const run: OrderSimulationOptions = {
    seed,
    order,
    processes,
    ...load,
    ...limits,
    ...(isLong && aims[0] !== "starts"
      ? { intervalMaxMs: spreadIntervalMs(load.messages, periodMs) }
      : {}),
    ...(aims.length > 0 ? { aims } : {}),
    faults: drawFaults(seed, random, aims.length > 0, isLong ? periodMs : null),
    links: null,
    faultPeriodMs: periodMs,
    livenessMs: LIVENESS_MS,
    ...NO_CHANGES,
  };
  const changeRandom = new Random([seed, CHANGES_STREAM]);
  const changed = changeRandom.chance(FIXED_MEMBERSHIP_SHARE)
    ? run
    : withChanges(run, changeRandom);
  const contestRandom = new Random([seed, CONTEST_STREAM]);
  if (changed !== run && contestRandom.chance(CONTESTED_SHARE)) {
    return withContestedViews(changed, contestRandom);
  }
  return { ...changed, ...drawCapacity(changed, new Random([seed, CAPACITY_STREAM])) };
}

/** Draws a limited rate or MTU for some runs. */
function drawCapacity(run: OrderSimulationOptions, random: Random): Partial<Capacity> {
  // Sending the whole load takes up to a few seconds, and there is always room for heartbeats.
  const transferKbit = 8 * run.messages * (run.payloadBytes + 200) / 1000;
  const kbit = Math.max(200, Math.ceil(transferKbit / random.between(0.1, 3)));
  // A longer queueing delay would get processes suspected.
  const queueMs = random.between(10, (run.patienceMs ?? 1000) / 5);
  return {
    ...(random.chance(0.25)
      ? { bytesPerSecond: 125 * kbit, queueBytes: 3000 + Math.round(kbit / 8 * queueMs) }
      : {}),
    ...(random.chance(0.25)
      ? {
        mtuBytes: Math.max(MTUS[random.below(MTUS.length)]!, run.maxDatagramBytes + HEADER_BYTES),
        ...(random.chance(0.3) ? { mtuFromMs: Math.round(run.faultPeriodMs / 2) } : {}),
      }
      : {}),
  };
}

/**
 * Returns the run with joins, leaves and failure detection. Sometimes the failure timeout is so
 * short that nearly every process is suspected occasionally. Long runs avoid that, because most of
 * their datagrams would be heartbeats.
 */
function withChanges(run: OrderSimulationOptions, random: Random): OrderSimulationOptions {
  const isOn = (rate: number) => random.chance(rate);
  const drawnMs = random.between(100, isOn(0.5) ? 500 : 1500);
  const failureTimeoutMs = roundToThousandths(Math.max(drawnMs, run.faultPeriodMs / 60));
  const crashes = isOn(0.5) ? 1 + random.below(2) : 0;
  // Half of the runs last long enough for several view changes, and multicast throughout.
  const isSteady = isOn(0.5);
  const periodMs = isSteady
    ? Math.max(run.faultPeriodMs, roundToThousandths(failureTimeoutMs * random.between(3, 10)))
    : run.faultPeriodMs;
  const aims: readonly Aim[] = [...run.aims ?? [], ...isOn(0.3) ? ["decisions"] as const : []];
  return {
    ...run,
    ...(isSteady ? { intervalMaxMs: spreadIntervalMs(run.messages, periodMs) } : {}),
    ...(aims.length > 0 ? { aims: [...new Set(aims)] } : {}),
    patienceMs: failureTimeoutMs,
    restarts: isOn(0.6) ? crashes : 0,
    restartMaxMs: roundToThousandths(random.between(0, 3000)),
    silentRate: isOn(0.5) ? 0.5 : 0,
    joins: isOn(0.25) ? 1 + random.below(2) : 0,
    leaves: isOn(0.15) ? 1 : 0,
    linkCuts: isOn(0.2) ? 1 + random.below(2) : 0,
    hosts: isOn(0.4) ? 1 : isOn(0.3) ? 2 : MAX_HOSTS,
    moveRate: isOn(0.4) ? 0.5 : 0,
    firewalls: isOn(0.25) ? 1 + random.below(2) : 0,
    oneWayFaults: isOn(0.1) ? 1 : 0,
    faults: { ...run.faults, crashes },
    faultPeriodMs: periodMs,
  };
}

/**
 * Returns a run of a small group with little load and many view changes, each of which takes
 * several ballots.
 */
function withContestedViews(run: OrderSimulationOptions, random: Random): OrderSimulationOptions {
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
    patienceMs: failureTimeoutMs,
    interruptRate: roundToThousandths(random.between(0.2, 0.8)),
    staleRate: random.chance(0.75) ? roundToThousandths(random.between(0.3, 1)) : 0,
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

/** Returns the largest interval with which the multicasts last nearly until the network heals. */
function spreadIntervalMs(messages: number, periodMs: Millis): Millis {
  return roundToThousandths(1.5 * periodMs / Math.max(1, messages));
}

function drawProcesses(random: Random): number {
  if (random.chance(TRIVIAL_SHARE)) return 1;
  if (random.chance(0.02)) return 9 + random.below(8);
  return 2 + random.below(random.chance(0.15) ? 7 : 4);
}

/** Draws the load. Sizes and intervals vary widely, but a run is rarely large in every respect. */
function drawLoad(random: Random, processes: number) {
  const isBurst = random.chance(0.2);
  const isLong = random.chance(0.01);
  const payloadBytes = random.chance(0.25)
    ? random.below(random.chance(0.5) ? 5000 : 1000)
    : random.below(64);
  const maxDatagramBytes = random.chance(0.3) ? 200 + random.below(400) : 1400;
  const wanted = isLong ? 3000 : 1 + random.below(isBurst ? 150 : 25);
  const copies = fragmentCount(payloadBytes, maxDatagramBytes) * processes * (processes - 1);
  const max = Math.ceil((isLong ? 6000 : random.chance(0.05) ? 2000 : 300) / Math.max(1, copies));
  return {
    messages: random.chance(TRIVIAL_SHARE) ? 0 : Math.min(wanted, max),
    intervalMinMs: 0,
    intervalMaxMs: isBurst ? 0 : roundToThousandths(random.between(0, isLong ? 5 : 200)),
    payloadBytes,
    maxDatagramBytes,
  };
}

/** Returns an upper bound on the fragments of a message, allowing for the header. */
function fragmentCount(payloadBytes: number, maxDatagramBytes: number): number {
  return Math.ceil((payloadBytes + 1) / Math.max(64, maxDatagramBytes - 130));
}

/** Draws limits that are small enough for a short run to reach. */
function drawLimits(
  random: Random,
  { messages, payloadBytes, maxDatagramBytes }: ReturnType<typeof drawLoad>,
): Partial<GroupLimits> {
  const isOn = () => random.chance(0.5);
  const power = (max: number) => 2 ** (2 + random.below(max - 1));
  // One message may fill half of the hold-back queue.
  const fragments = 2 ** Math.ceil(Math.log2(fragmentCount(payloadBytes, maxDatagramBytes)));
  // A window is half of the buffer, so sending the load takes several windows.
  const loadBytes = messages * (payloadBytes + 16);
  const bufferBytes = Math.round(2 * loadBytes / (2 + random.below(8)));
  return {
    ...(isOn() ? { holdbackLimit: Math.max(2 * fragments, power(3)) } : {}),
    ...(isOn() ? { reorderLimit: power(5) } : {}),
    ...(isOn() ? { sharedBufferBytes: Math.min(8192, Math.max(1024, bufferBytes)) } : {}),
    ...(isOn() ? { gapLimit: 1 + random.below(4) } : {}),
    ...(isOn() ? { positionLimit: 1 + random.below(2) } : {}),
    ...(isOn() ? { dedupWindow: 2 * power(6) } : {}),
  };
}

/** Draws the targets of faults. In half of the long runs, processes or links start late. */
function drawAims(random: Random, isLong: boolean): Aim[] {
  if (isLong && random.chance(0.5)) return ["starts"];
  if (!random.chance(0.25)) return [];
  const count = 1 + random.below(2);
  const drawn = Array.from({ length: count }, () => AIMS[random.below(AIMS.length)]!);
  return [...new Set(drawn)];
}

/**
 * Draws the faults. A third of the runs have only loss, duplication and delay, which shows how long
 * their repair takes.
 *
 * @param longMs How long the faults of a long run last; null for a short run.
 */
function drawFaults(
  seed: number,
  random: Random,
  isAimed: boolean,
  longMs: Millis | null,
): Faults {
  const isOn = () => random.chance(0.6);
  const isNetworkOnly = !isAimed && longMs === null && random.chance(0.35);
  const longestMs = longMs ?? 2000;
  const times = (max: number) => !isNetworkOnly && isOn() ? 1 + random.below(max) : 0;
  const share = (max: number) => isOn() ? roundToThousandths(random.between(0, max)) : 0;
  const delayMinMs = isOn() ? roundToThousandths(random.between(0, 30)) : 1;
  const faults: Faults = {
    delayMinMs,
    delayMeanMs: isOn()
      ? Math.max(delayMinMs, roundToThousandths(random.between(30, 100)))
      : delayMinMs,
    lossRate: share(0.3),
    duplicateRate: share(0.5),
    reorderRate: share(0.3),
    strangerRate: drawAttackerRate(seed),
    clogs: times(4),
    clogMaxMs: Math.max(longestMs, 5000),
    partitions: longMs === null ? times(3) : 1 + random.below(3),
    partitionMaxMs: longestMs,
    partitionModes: PARTITION_MODES,
    pauses: times(3),
    pauseMaxMs: longestMs,
    crashes: !isNetworkOnly && random.chance(0.12) ? 1 : 0,
    slow: !isNetworkOnly && random.chance(0.25) ? 1 : 0,
    slowMs: roundToThousandths(random.between(0, 3)),
    bufferBytes: 2000 + random.below(60_000),
  };
  if (!isPerfect(faults) || isAimed || random.chance(TRIVIAL_SHARE)) return faults;
  return { ...faults, lossRate: roundToThousandths(random.between(0.05, 0.3)) };
}

/** Returns whether every datagram arrives promptly. */
function isPerfect({ lossRate, clogs, partitions, pauses, crashes, slow }: Faults): boolean {
  return lossRate === 0 && clogs + partitions + pauses + crashes + slow === 0;
}

function roundToThousandths(value: number): number {
  return Math.round(value * 1000) / 1000;
}
