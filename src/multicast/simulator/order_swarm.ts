/**
 * A swarm: each seed draws its own group, load, limits and faults, and each kind of fault is off in
 * some runs, because one fault can hide another (Groce et al. 2012, "Swarm Testing").
 *
 * @module
 */

import type { Millis, Order } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import { type Capacity, HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import { type Faults, PARTITION_MODES } from "../../simulation/simulator/faults.ts";
import { drawStrangerRate } from "../../simulation/simulator/stranger.ts";
import type { GroupLimits } from "../protocol/limits.ts";
import { type Aim, AIMS } from "./aims.ts";
import { TRACK_NAMES, TRACKS } from "./order_tracks.ts";
import { LIVENESS_MS, NO_CHANGES, type SimulationOptions } from "./order_simulation_options.ts";

/** Distinct from the streams the run itself draws from. */
const STREAM = 4;
const CHANGES_STREAM = 6;
const CAPACITY_STREAM = 7;
const CONTEST_STREAM = 10;

/** The share of runs with a single process, that of runs without messages, and that of runs in
 * which all datagrams arrive at once: little can go wrong in them. */
const RARE = 0.003;

/** The share of the other runs whose members never change, so that everybody waits for everybody. */
const FIXED = 0.3;

/** The share of the runs with changing members whose faults aim at view changes. */
const CONTESTED = 0.25;

/** Enough for each process to have a host of its own. */
const MAX_HOSTS = 100;

/** What links carry: as much as IPv6 demands, as an Ethernet, or as many clouds. */
const MTUS = [1280, 1500, 9000];

/** The share of runs that are comparable with others. */
const COMPARABLE = 0.2;

/** Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can state them exactly. */
export function drawSwarmRun(seed: number, order: Order): SimulationOptions {
  const random = new Random([seed, STREAM]);
  if (random.chance(COMPARABLE)) {
    const track = TRACKS[TRACK_NAMES[random.below(TRACK_NAMES.length)]!];
    return { seed, order, ...track, ...NO_CHANGES };
  }
  const processes = drawProcesses(random);
  const load = drawLoad(random, processes);
  const limits = load.messages < 1000 && random.chance(0.5) ? drawLimits(random, load) : {};
  // Some links are cut for so long that everybody has almost given up.
  const isLong = random.chance(0.05);
  const aims = drawAims(random, isLong);
  const loadMs = load.messages * load.intervalMaxMs / 2;
  const periodMs = isLong
    ? thousandth(random.between(10_000, 90_000))
    : thousandth(random.between(0.3, 1.5) * Math.min(Math.max(loadMs, 700), 5000));
  const run: SimulationOptions = {
    seed,
    order,
    processes,
    ...load,
    ...limits,
    ...(isLong && aims[0] !== "starts" ? { intervalMaxMs: slowly(load.messages, periodMs) } : {}),
    ...(aims.length > 0 ? { aims } : {}),
    faults: drawFaults(seed, random, aims.length > 0, isLong ? periodMs : null),
    links: null,
    faultPeriodMs: periodMs,
    livenessMs: LIVENESS_MS,
    ...NO_CHANGES,
  };
  const changeRandom = new Random([seed, CHANGES_STREAM]);
  const changed = changeRandom.chance(FIXED) ? run : withChanges(run, changeRandom);
  const contestRandom = new Random([seed, CONTEST_STREAM]);
  if (changed !== run && contestRandom.chance(CONTESTED)) return contested(changed, contestRandom);
  return { ...changed, ...drawCapacity(changed, new Random([seed, CAPACITY_STREAM])) };
}

/** In some runs, links take only so much. */
function drawCapacity(run: SimulationOptions, random: Random): Partial<Capacity> {
  // It takes up to a few seconds to send everything, but there is always room for signs of life.
  const transferKbit = 8 * run.messages * (run.payloadBytes + 200) / 1000;
  const kbit = Math.max(200, Math.ceil(transferKbit / random.between(0.1, 3)));
  // Whoever waits longer in a queue is missed.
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

/** The same run with members that come and go. Sometimes they are so impatient that nearly everybody
 * is missed now and then; but not in long runs, where most datagrams would be signs of life. */
function withChanges(run: SimulationOptions, random: Random): SimulationOptions {
  const isOn = (rate: number) => random.chance(rate);
  const drawnMs = random.between(100, isOn(0.5) ? 500 : 1500);
  const patienceMs = thousandth(Math.max(drawnMs, run.faultPeriodMs / 60));
  const crashes = isOn(0.5) ? 1 + random.below(2) : 0;
  // In half of the runs there is time for several changes, and something to multicast all the while.
  const isSteady = isOn(0.5);
  const periodMs = isSteady
    ? Math.max(run.faultPeriodMs, thousandth(patienceMs * random.between(3, 10)))
    : run.faultPeriodMs;
  const aims: readonly Aim[] = [...run.aims ?? [], ...isOn(0.3) ? ["decisions"] as const : []];
  return {
    ...run,
    ...(isSteady ? { intervalMaxMs: slowly(run.messages, periodMs) } : {}),
    ...(aims.length > 0 ? { aims: [...new Set(aims)] } : {}),
    patienceMs,
    restarts: isOn(0.6) ? crashes : 0,
    restartMaxMs: thousandth(random.between(0, 3000)),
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

/** A small group with little load and many view changes, each of which takes several ballots. */
function contested(run: SimulationOptions, random: Random): SimulationOptions {
  const patienceMs = thousandth(random.between(150, 500));
  const periodMs = thousandth(patienceMs * random.between(10, 30));
  const messages = 5 + random.below(15);
  const delayMeanMs = Math.min(run.faults.delayMeanMs, thousandth(patienceMs / 10));
  return {
    ...run,
    processes: random.chance(0.5) ? 3 : 4 + random.below(2),
    messages,
    intervalMaxMs: slowly(messages, periodMs),
    payloadBytes: Math.min(run.payloadBytes, 64),
    patienceMs,
    interruptRate: thousandth(random.between(0.2, 0.8)),
    staleRate: random.chance(0.75) ? thousandth(random.between(0.3, 1)) : 0,
    firewalls: random.below(4),
    faults: {
      ...run.faults,
      delayMinMs: Math.min(run.faults.delayMinMs, delayMeanMs),
      delayMeanMs,
      // These start the view changes.
      partitions: 3 + random.below(4),
      partitionMaxMs: thousandth(4 * patienceMs),
      pauseMaxMs: thousandth(4 * patienceMs),
      clogMaxMs: thousandth(4 * patienceMs),
    },
    faultPeriodMs: periodMs,
  };
}

/** The interval at which messages are multicast nearly until the network heals. */
function slowly(messages: number, periodMs: Millis): Millis {
  return thousandth(1.5 * periodMs / Math.max(1, messages));
}

function drawProcesses(random: Random): number {
  if (random.chance(RARE)) return 1;
  if (random.chance(0.02)) return 9 + random.below(8);
  return 2 + random.below(random.chance(0.15) ? 7 : 4);
}

/** What is multicast: the sizes and intervals of all kinds, but seldom much of everything. */
function drawLoad(random: Random, processes: number) {
  const isBurst = random.chance(0.2);
  const isLong = random.chance(0.01);
  const payloadBytes = random.chance(0.25)
    ? random.below(random.chance(0.5) ? 5000 : 1000)
    : random.below(64);
  const maxDatagramBytes = random.chance(0.3) ? 200 + random.below(400) : 1400;
  const wanted = isLong ? 3000 : 1 + random.below(isBurst ? 150 : 25);
  const copies = fragmentCount(payloadBytes, maxDatagramBytes) * processes * (processes - 1);
  const most = Math.ceil((isLong ? 6000 : random.chance(0.05) ? 2000 : 300) / Math.max(1, copies));
  return {
    messages: random.chance(RARE) ? 0 : Math.min(wanted, most),
    intervalMinMs: 0,
    intervalMaxMs: isBurst ? 0 : thousandth(random.between(0, isLong ? 5 : 200)),
    payloadBytes,
    maxDatagramBytes,
  };
}

/** At most so many fragments of a message. The header takes some of a datagram. */
function fragmentCount(payloadBytes: number, maxDatagramBytes: number): number {
  return Math.ceil((payloadBytes + 1) / Math.max(64, maxDatagramBytes - 130));
}

/** Small limits, which a short run reaches. */
function drawLimits(
  random: Random,
  { messages, payloadBytes, maxDatagramBytes }: ReturnType<typeof drawLoad>,
): Partial<GroupLimits> {
  const isOn = () => random.chance(0.5);
  const power = (most: number) => 2 ** (2 + random.below(most - 1));
  // Half of the hold-back queue is for one message.
  const fragments = 2 ** Math.ceil(Math.log2(fragmentCount(payloadBytes, maxDatagramBytes)));
  // Half of the buffer is a window's worth: it takes some windows to send everything.
  const loadBytes = messages * (payloadBytes + 16);
  const bufferBytes = Math.round(2 * loadBytes / (2 + random.below(8)));
  return {
    ...(isOn() ? { holdbackLimit: Math.max(2 * fragments, power(3)) } : {}),
    ...(isOn() ? { aheadLimit: power(5) } : {}),
    ...(isOn() ? { sharedBufferBytes: Math.min(8192, Math.max(1024, bufferBytes)) } : {}),
    ...(isOn() ? { gapLimit: 1 + random.below(4) } : {}),
    ...(isOn() ? { positionLimit: 1 + random.below(2) } : {}),
    ...(isOn() ? { rememberedLimit: 2 * power(6) } : {}),
  };
}

/** In half of the long runs, processes or links are late. */
function drawAims(random: Random, isLong: boolean): Aim[] {
  if (isLong && random.chance(0.5)) return ["starts"];
  if (!random.chance(0.25)) return [];
  const count = 1 + random.below(2);
  const drawn = Array.from({ length: count }, () => AIMS[random.below(AIMS.length)]!);
  return [...new Set(drawn)];
}

/** In a third of the runs nothing happens but loss, duplication and delay, so that it shows how
 * long their repair takes.
 *
 * @param longMs How long the faults of a long run last; null for a short run. */
function drawFaults(
  seed: number,
  random: Random,
  isAimed: boolean,
  longMs: Millis | null,
): Faults {
  const isOn = () => random.chance(0.6);
  const isWeather = !isAimed && longMs === null && random.chance(0.35);
  const longestMs = longMs ?? 2000;
  const times = (most: number) => !isWeather && isOn() ? 1 + random.below(most) : 0;
  const share = (most: number) => isOn() ? thousandth(random.between(0, most)) : 0;
  const delayMinMs = isOn() ? thousandth(random.between(0, 30)) : 1;
  const faults: Faults = {
    delayMinMs,
    delayMeanMs: isOn() ? Math.max(delayMinMs, thousandth(random.between(30, 100))) : delayMinMs,
    lossRate: share(0.3),
    duplicateRate: share(0.5),
    reorderRate: share(0.3),
    strangerRate: drawStrangerRate(seed),
    clogs: times(4),
    clogMaxMs: Math.max(longestMs, 5000),
    partitions: longMs === null ? times(3) : 1 + random.below(3),
    partitionMaxMs: longestMs,
    partitionModes: PARTITION_MODES,
    pauses: times(3),
    pauseMaxMs: longestMs,
    crashes: !isWeather && random.chance(0.12) ? 1 : 0,
    slow: !isWeather && random.chance(0.25) ? 1 : 0,
    slowMs: thousandth(random.between(0, 3)),
    bufferBytes: 2000 + random.below(60_000),
  };
  if (!isPerfect(faults) || isAimed || random.chance(RARE)) return faults;
  return { ...faults, lossRate: thousandth(random.between(0.05, 0.3)) };
}

/** Does each datagram arrive, and soon? */
function isPerfect({ lossRate, clogs, partitions, pauses, crashes, slow }: Faults): boolean {
  return lossRate === 0 && clogs + partitions + pauses + crashes + slow === 0;
}

function thousandth(value: number): number {
  return Math.round(value * 1000) / 1000;
}
