/**
 * Swarm testing for persistent multicast with a replicated store. Starts from a run of the
 * single-coordinator swarm, and adds server faults and enough time for leaders to change.
 */

import { Random } from "../../../base/random.ts";
import type {
  PersistentFaults,
  PersistentSimulationOptions,
} from "../persistent_simulation_options.ts";
import { DELAY_TAIL_FACTOR, drawPersistentRun } from "../persistent_swarm.ts";
import { REQUEST_LIFETIME_HEARTBEATS } from "../simulated_requests.ts";
import type { ReplicationFaults, SimulatedLimits } from "./replication_options.ts";

/**
 * The PRNG streams for drawing options; distinct from the streams of the run itself and of the
 * single-coordinator swarm.
 */
const STREAM = { kind: 7, run: 8, operator: 31 } as const;

/** The share of swarm runs that have servers. */
const REPLICATED_SHARE = 0.15;

/** The share of runs with servers in which an operator may change the stream or the bucket. */
const OPERATOR_SHARE = 0.4;

/** The share of runs with servers in which restores are so frequent that they undo each other. */
const MANY_RESTORES_SHARE = 0.2;

type OperatorFault = "purges" | "trims" | "bucketLosses" | "snapshotRestores" | "sizeLimits";

/** Returns whether a seed's run has servers. Used only if the options don't specify that. */
export function drawIsReplicated(seed: number): boolean {
  return new Random([seed, STREAM.kind]).chance(REPLICATED_SHARE);
}

/** Draws a run with servers from its seed. */
export function drawReplicatedRun(seed: number): PersistentSimulationOptions {
  const { replyRetentionMs: _, ...run } = drawPersistentRun(seed);
  const random = new Random([seed, STREAM.run]);
  // Entries are deleted only after a term has lasted for the whole deduplication window.
  const isLong = random.chance(0.25);
  const faultPeriodMs = isLong ? 25_000 + random.below(20_000) : 2000 + random.below(10_000);
  const faults = {
    ...run.faults,
    ...drawFaults(random, isLong),
    ...drawOperatorFaults(new Random([seed, STREAM.operator])),
    coordinatorCrashes: Math.min(run.faults.coordinatorCrashes, isLong ? 2 : Infinity),
    repeatRate: isLong && random.chance(0.7) ? 0 : run.faults.repeatRate,
    coordinatorSleeps: random.chance(0.6) ? 1 + random.below(isLong ? 1 : 3) : 0,
    sleepMaxMs: 1 + random.below(isLong ? 4000 : 8000),
  };
  const spreadsMessages = isLong || random.chance(0.8);
  const { heartbeatMs = 200 } = run;
  return {
    ...run,
    coordinators: random.chance(0.7) ? 3 : 1 + random.below(4),
    servers: random.chance(0.8) ? 3 : random.chance(0.5) ? 1 : 5,
    ...(random.chance(0.4) ? { adminRequests: 1 + random.below(200) } : {}),
    intervalMaxMs: spreadsMessages ? Math.ceil(faultPeriodMs / run.messages) : run.intervalMaxMs,
    ...(isLong ? { heartbeatMs, replyRetentionMs: maxRetryAgeMs(faults, heartbeatMs) } : {}),
    ...drawLimits(random),
    faults,
    faultPeriodMs,
  };
}

function drawOperatorFaults(random: Random): Pick<ReplicationFaults, OperatorFault> {
  const hasOperator = random.chance(OPERATOR_SHARE);
  const maybeUpTo = (max: number) => hasOperator && random.chance(0.5) ? 1 + random.below(max) : 0;
  return {
    purges: maybeUpTo(2),
    trims: maybeUpTo(4),
    bucketLosses: maybeUpTo(2),
    snapshotRestores: maybeUpTo(2),
    sizeLimits: maybeUpTo(2),
    ...(random.chance(MANY_RESTORES_SHARE) ? { snapshotRestores: 4 + random.below(5) } : {}),
  };
}

function drawFaults(random: Random, isLong: boolean): Omit<ReplicationFaults, OperatorFault> {
  const chance = (probability = 0.5) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const maybeUpTo = (max: number, probability?: number) =>
    chance(probability) ? 1 + random.below(max) : 0;
  return {
    serverDelayMs: between(0.05, chance(0.3) ? 4 : 0.5),
    clockSkewMaxMs: chance(0.7) ? between(0, chance(0.8) ? 10_000 : 3_600_000) : 0,
    isolations: maybeUpTo(3, isLong ? 0.8 : 0.5),
    serverCrashes: maybeUpTo(isLong ? 1 : 3),
    serverCuts: maybeUpTo(isLong ? 1 : 3),
    powerCuts: maybeUpTo(1, 0.15),
    outageMaxMs: isLong && chance(0.7) ? between(20_000, 40_000) : between(1, 5000),
    isSynced: true,
    electionMaxMs: between(1, chance(0.3) ? 9000 : 1000),
    callLossRate: chance() ? between(0, chance(0.3) ? 0.1 : 0.01) : 0,
    lagRate: chance() ? between(0, 0.5) : 0,
    lagMaxMs: between(1, chance(0.4) ? 10_000 : 500),
  };
}

/**
 * Returns the longest time after a request's first reply at which a retry may still reach a leader.
 * The retry may be delayed in each coordinator on its way.
 */
function maxRetryAgeMs(faults: PersistentFaults, heartbeatMs: number): number {
  const { cutMaxMs, coordinatorSleeps, sleepMaxMs, delayMeanMs, repeatRate, isolations } = faults;
  const isolationMs = repeatRate > 0 && isolations > 0 ? faults.outageMaxMs : 0;
  const maxHoldUpMs = cutMaxMs + isolationMs + coordinatorSleeps * sleepMaxMs + heartbeatMs;
  return Math.ceil(
    REQUEST_LIFETIME_HEARTBEATS * heartbeatMs + maxHoldUpMs + DELAY_TAIL_FACTOR * delayMeanMs,
  );
}

/**
 * Draws small protocol limits, because the real ones take seconds, megabytes or thousands of
 * entries to reach.
 */
function drawLimits(random: Random): SimulatedLimits {
  const limits: { -readonly [Name in keyof SimulatedLimits]?: number } = {};
  if (random.chance(0.5)) {
    limits.pingIntervalMs = 50 + random.below(200);
    limits.leaderTimeoutMs = 2 * limits.pingIntervalMs + random.below(1000);
  }
  if (random.chance(0.3)) limits.retryMs = 10 + random.below(100);
  if (random.chance(0.4)) limits.stepDownTimeoutMs = 200 + random.below(3000);
  if (random.chance(0.7)) limits.maintenanceIntervalMs = 100 + random.below(1000);
  if (random.chance(0.5)) limits.entryBytes = 1 + random.below(600);
  if (random.chance(0.6)) limits.maxCachedPositions = 2 + random.below(8);
  return limits;
}
