/**
 * Swarm testing for persistent multicast: each seed also chooses the members, the load and the
 * faults. Each kind of fault is disabled in some runs, because one fault can mask another.
 */

import { Random } from "../../base/random.ts";
import type { CoordinatorLimits } from "../protocol/limits.ts";
import {
  PERSISTENT_LIVENESS_MS,
  type PersistentFaults,
  type PersistentSimulationOptions,
} from "./persistent_simulation_options.ts";
import { NO_REPLICATION_FAULTS } from "./replication/replication_options.ts";
import { REQUEST_LIFETIME_HEARTBEATS } from "./simulated_requests.ts";

/** The PRNG streams for drawing options; distinct from those that the run itself uses. */
const STREAM = { run: 6, firewalls: 9, late: 21, store: 22 } as const;

/** A message rarely takes longer than this multiple of the mean delay. */
export const DELAY_TAIL_FACTOR = 20;

/**
 * Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can express them exactly.
 */
export function drawPersistentRun(seed: number): PersistentSimulationOptions {
  const random = new Random([seed, STREAM.run]);
  const chance = (probability = 0.6) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  // Without a random delay and on a grid of whole milliseconds, many times coincide exactly.
  const isOnGrid = chance(0.4);
  // Most runs are short. In the others, a process may be down for a long time.
  const isLong = chance(0.08);
  const faults = {
    ...drawFaults(random, { isOnGrid, isLong }),
    ...drawFirewalls(new Random([seed, STREAM.firewalls])),
    ...drawLateRequests(new Random([seed, STREAM.late])),
    ...drawStoreLosses(new Random([seed, STREAM.store])),
  };
  const run = {
    seed,
    participants: chance(0.99) ? 2 + random.below(3) : 1,
    tdMs: chance(0.15) ? 0 : chance(0.2) ? 1 + random.below(10) : 10 + random.below(1000),
    messages: 5 + random.below(46),
    intervalMinMs: 0,
    intervalMaxMs: between(1, isLong ? 1000 : 100),
    gridMs: isOnGrid ? 1 + random.below(5) : 0,
    payloadBytes: chance(0.2) ? 60 : 12,
    disconnectRate: chance(0.8) ? between(0, 0.3) : 0,
    deregisterRate: chance(0.5) ? between(0, 0.1) : 0,
    syncMaxMs: chance() ? between(0, 20) : 0,
    windowMessages: chance(0.4) ? 1 + random.below(8) : 256,
    pushPauseMs: chance() ? between(0, 5) : 0,
    ...drawLimits(random, faults),
    faults,
    faultPeriodMs: isLong ? between(10_000, 20_000) : between(500, 6000),
    livenessMs: PERSISTENT_LIVENESS_MS,
  };
  if (faults.restores === 0) return run;
  // A restore only matters if messages are sent, and members change, both before and after it.
  const evenIntervalMs = Math.ceil(run.faultPeriodMs / run.messages);
  const intervalMaxMs = Math.max(run.intervalMaxMs, evenIntervalMs);
  return { ...run, intervalMaxMs, deregisterRate: 2 * run.deregisterRate };
}

type LateRequests = Pick<PersistentFaults, "lateRate" | "lateMaxMs">;

function drawLateRequests(random: Random): LateRequests {
  return {
    lateRate: random.chance(0.35) ? (1 + random.below(150)) / 1000 : 0,
    lateMaxMs: random.chance(0.5) ? 20_000 : 1 + random.below(2000),
  };
}

type StoreLosses = Pick<PersistentFaults, "restores" | "recordedRestoreRate" | "deletions">;

function drawStoreLosses(random: Random): StoreLosses {
  return {
    restores: random.chance(0.3) ? 1 + random.below(3) : 0,
    recordedRestoreRate: random.below(3) / 2,
    deletions: random.chance(0.2) ? 1 + random.below(3) : 0,
  };
}

type FirewallFaults = Pick<
  PersistentFaults,
  "firewalls" | "firewallMaxMs" | "addressChanges" | "rejectRate"
>;

/**
 * Draws the firewall faults. In half of the runs with firewalls, the firewalls are long-lived, and
 * most of those last until everything heals.
 */
function drawFirewalls(random: Random): FirewallFaults {
  return {
    firewalls: random.chance(0.3) ? 1 + random.below(3) : 0,
    firewallMaxMs: random.chance(0.5) ? 20_000 : 1 + random.below(3000),
    addressChanges: random.chance(0.2) ? 1 + random.below(3) : 0,
    rejectRate: random.below(3) / 2,
  };
}

function drawFaults(
  random: Random,
  { isOnGrid, isLong }: { readonly isOnGrid: boolean; readonly isLong: boolean },
): Omit<PersistentFaults, keyof (FirewallFaults & LateRequests & StoreLosses)> {
  const chance = (probability = 0.6) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const maybeUpTo = (max: number, probability?: number) =>
    chance(probability) ? 1 + random.below(max) : 0;
  const delayMinMs = isOnGrid ? random.below(4) : between(0, 20);
  const hasRandomDelay = !isOnGrid && chance();
  return {
    delayMinMs,
    delayMeanMs: hasRandomDelay ? delayMinMs + between(0, 30) : delayMinMs,
    breakRate: chance() ? between(0, 0.05) : 0,
    silentBreakRate: chance(0.4) ? between(0, 0.5) : 0,
    cuts: maybeUpTo(3, 0.3),
    cutMaxMs: between(1, 3000),
    repeatRate: chance() ? between(0, 0.3) : 0,
    coordinatorCrashes: maybeUpTo(6),
    participantCrashes: maybeUpTo(6),
    repeatCrashRate: chance(0.5) ? 0.5 : 0,
    downMaxMs: isLong ? 20_000 : between(1, 1500),
    clockStepMaxMs: chance(0.4) ? between(0, 10_000) : 0,
    coordinatorSleeps: maybeUpTo(3, 0.3),
    sleepMaxMs: between(1, 5000),
    pauses: maybeUpTo(3),
    pauseMaxMs: chance(0.2) ? 6000 : between(1, 1000),
    storeFailures: maybeUpTo(2, 0.3),
    storeFailureMaxMs: between(1, 500),
    diskFailures: maybeUpTo(3, 0.4),
    diskFailureMaxMs: between(1, 2000),
    duplicateIds: maybeUpTo(2, 0.2),
    ...NO_REPLICATION_FAULTS,
  };
}

/**
 * Draws small protocol limits, because the real ones take minutes or thousands of messages to
 * reach. Some deduplication windows are shorter than a retry takes.
 */
function drawLimits(
  random: Random,
  { cutMaxMs, sleepMaxMs, delayMeanMs }: PersistentFaults,
): Partial<CoordinatorLimits> {
  const limits: { -readonly [Name in keyof CoordinatorLimits]?: number } = {};
  if (random.chance(0.6)) {
    const heartbeatMs = 100 + random.below(200);
    limits.heartbeatMs = heartbeatMs;
    if (random.chance(0.5)) {
      const maxDelayMs = cutMaxMs + sleepMaxMs + DELAY_TAIL_FACTOR * delayMeanMs;
      limits.replyRetentionMs = Math.ceil(REQUEST_LIFETIME_HEARTBEATS * heartbeatMs + maxDelayMs);
    } else limits.replyRetentionMs = Math.ceil(heartbeatMs / 2);
    if (random.chance(0.3)) limits.offlineTimeoutMs = (4 + random.below(20)) * heartbeatMs;
  }
  if (random.chance(0.3)) limits.windowBytes = 1 + random.below(300);
  if (random.chance(0.4)) limits.pageMessages = 1 + random.below(5);
  if (random.chance(0.4)) limits.cachedMessages = 1 + random.below(30);
  return limits;
}
