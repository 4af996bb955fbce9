/**
 * Swarm testing for member groups: each seed also chooses the deployment, the load and the faults.
 */

import { Random } from "../../base/random.ts";
import { GROUP_LIMITS } from "../../multicast/protocol/limits.ts";
import { drawReleases } from "../../multicast/simulator/released_processes.ts";
import {
  defaultMemberRun,
  type MemberFaults,
  type MemberSimulationOptions,
  NO_MEMBER_FAULTS,
} from "./member_options.ts";
import { drawTimingFaults, withBacklog } from "./timing_swarm.ts";

/** The ID of the PRNG stream for drawing options. It differs from the IDs that the run uses. */
const OPTIONS_STREAM = 6;
const LONG_RUN_STREAM = 16;
const LARGE_GROUP_STREAM = 22;
const DUPLICATE_NAME_STREAM = 41;

/** A few groups are large, or become large or small as their members come and go. */
const LARGE_GROUP_SHARE = 0.03;

/** A few runs last long enough to reach the timeouts of a minute. */
const LONG_RUN_SHARE = 0.04;
const LONG_FAULT_PERIOD_MS = 150_000;

/** In a few runs, only the kernel's proof of an exit lets the group continue. */
const PAIR_RUN_SHARE = 0.04;

/** In some runs, processes with one name compete while a group is created or two groups merge. */
const DUPLICATE_NAME_RUN_SHARE = 0.08;

/**
 * The main kind of fault in a run, with its share of runs. Each run focuses on one kind, because
 * one kind of fault can mask another.
 *
 * - `anything`: several kinds of faults, each of which may be disabled.
 * - `firewalls`: partitions and proxy failures; sometimes one side of a partition crashes.
 * - `scheduler`: members are replaced while they are still running.
 * - `restarts`: some or all members crash or leave.
 * - `transfers`: slow state transfers, and faults that target them.
 * - `resizes`: members are added and removed.
 * - `manager`: the manager restarts while members can't reach it.
 * - `operator`: an operator removes members, some of which are alive.
 */
const PROFILES = [
  ["anything", 0.2],
  ["firewalls", 0.17],
  ["scheduler", 0.12],
  ["restarts", 0.13],
  ["transfers", 0.1],
  ["resizes", 0.08],
  ["manager", 0.1],
  ["operator", 0.1],
] as const;

type Profile = typeof PROFILES[number][0];

/**
 * Draws a run's options from its seed. Times are rounded to microseconds and rates to thousandths,
 * so that a command line can express them exactly.
 */
export function drawMemberRun(seed: number): MemberSimulationOptions {
  const random = new Random([seed, LONG_RUN_STREAM]);
  const bootstrap = random.chance(0.5) ? "always" : random.chance(0.95) ? "first" : "never";
  const run = random.chance(LONG_RUN_SHARE)
    ? drawLongRun(seed, random)
    : random.chance(PAIR_RUN_SHARE)
    ? pairRun(seed)
    : random.chance(DUPLICATE_NAME_RUN_SHARE)
    ? drawDuplicateNameRun(seed)
    : withLargeGroup(withBacklog(drawShortRun(seed)));
  return { ...run, bootstrap };
}

function withLargeGroup(run: MemberSimulationOptions): MemberSimulationOptions {
  const random = new Random([run.seed, LARGE_GROUP_STREAM]);
  if (!random.chance(LARGE_GROUP_SHARE)) return run;
  const members = GROUP_LIMITS.smallGroupSize + random.below(4);
  return {
    ...run,
    members,
    // The group as a whole sends about as much as a small one.
    intervalMaxMs: 4 * run.intervalMaxMs,
    ...drawReleases(random),
  };
}

/** Draws a small group in which state transfers or slow programs outlast a leave's timeout. */
function drawLongRun(seed: number, random: Random): MemberSimulationOptions {
  const hasSlowTransfers = random.chance(0.5);
  const faults = hasSlowTransfers
    ? { transferFaults: 2, transferDelayMs: 100, delayMinMs: 100, delayMeanMs: 100 }
    : { slowReads: 3, pauseMaxMs: LONG_FAULT_PERIOD_MS, leaves: 3 };
  return {
    ...defaultMemberRun(seed),
    members: 2,
    failureTimeoutMs: 5000,
    logBytes: 30,
    stateBytes: hasSlowTransfers ? 800_000 : 0,
    faults: { ...NO_MEMBER_FAULTS, ...faults },
    faultPeriodMs: LONG_FAULT_PERIOD_MS,
  };
}

/** Returns a group of two on one machine, with faults just as a member joins. */
function pairRun(seed: number): MemberSimulationOptions {
  return {
    ...defaultMemberRun(seed),
    members: 2,
    membersPerMachine: 2,
    addressing: "name",
    faults: { ...NO_MEMBER_FAULTS, transferFaults: 8, downMaxMs: 200, partitionMaxMs: 200 },
  };
}

/** Draws a group with the default settings, whose host names move while its members still run. */
function drawDuplicateNameRun(seed: number): MemberSimulationOptions {
  const random = new Random([seed, DUPLICATE_NAME_STREAM]);
  const isAtStart = random.chance(0.5);
  const faults = {
    replacements: 1 + random.below(3),
    linkCuts: random.below(4),
    pauses: random.below(3),
    partitionMaxMs: isAtStart ? 600 : 2500,
    pauseMaxMs: isAtStart ? 600 : 3000,
  };
  return {
    ...defaultMemberRun(seed),
    members: 2 + random.below(2),
    membersPerMachine: 1 + random.below(2),
    discovery: "file",
    addressing: "name",
    intervalMaxMs: isAtStart ? 1000 : 6000,
    faults: { ...NO_MEMBER_FAULTS, ...faults },
    faultPeriodMs: isAtStart ? 1000 : 6000,
  };
}

function drawShortRun(seed: number): MemberSimulationOptions {
  const random = new Random([seed, OPTIONS_STREAM]);
  const chance = (probability = 0.5) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const upTo = (max: number) => 1 + random.below(max);
  const maybeUpTo = (max: number, probability = 0.4) => chance(probability) ? upTo(max) : 0;
  const maybeRate = (probability = 0.4) => chance(probability) ? between(0.2, 1) : 0;
  const profile = drawProfile(random);
  const members = chance() ? 3 : chance() ? 2 : chance(0.95) ? 4 + random.below(2) : 1;
  const hasLargeState = profile === "transfers" || chance(0.1);
  const run: MemberSimulationOptions = {
    ...defaultMemberRun(seed),
    members,
    membersPerMachine: chance(0.75) ? 1 : upTo(members),
    discovery: profile === "manager" || (profile !== "resizes" && chance()) || chance(0.1)
      ? "manager"
      : "file",
    addressing: chance() ? "ip" : chance(0.7) ? "name" : "forwarded",
    hasFixedPorts: chance(),
    order: chance(0.75) ? "lamport" : "sequencer",
    failureTimeoutMs: chance(0.7) ? 1000 : 1000 + 100 * random.below(15),
    leaseMs: chance() ? 10_000 : 1000 * (2 + random.below(5)),
    intervalMaxMs: between(1000, 4000),
    logBytes: hasLargeState || chance() ? 30 + random.below(200) : 16 * 2 ** 20,
    stateBytes: hasLargeState ? 1000 * (2 + random.below(20)) : 0,
    faults: { ...drawBaseFaults(), ...drawFaults(), ...drawTimingFaults(seed) },
    faultPeriodMs: 1000 * (profile === "manager" ? 14 : 5 + random.below(6)),
  };
  return {
    ...run,
    faults: { ...run.faults, slowReads: maybeUpTo(3, 0.15) },
    replacesPredecessor: chance(0.1),
  };

  function drawBaseFaults(): MemberFaults {
    const isLossy = chance(profile === "anything" ? 0.5 : 0.15);
    const delayMinMs = chance(0.7) ? between(0.1, 1) : between(1, 30);
    return {
      ...NO_MEMBER_FAULTS,
      delayMinMs,
      delayMeanMs: chance() ? between(delayMinMs, 2 * delayMinMs) : delayMinMs,
      lossRate: isLossy ? between(0, 0.15) : 0,
      duplicateRate: isLossy && chance() ? between(0, 0.2) : 0,
      reorderRate: isLossy && chance() ? between(0, 0.3) : 0,
      partitionMaxMs: 1000 * (2 + random.below(7)),
      pauseMaxMs: 1000 * upTo(5),
      downMaxMs: chance(0.6) ? between(10, 800) : between(800, 5000),
      silentCrashRate: maybeRate(),
      transferDelayMs: hasLargeState ? between(5, 100) : 0,
    };
  }

  function drawFaults(): Partial<MemberFaults> {
    switch (profile) {
      case "anything":
        return drawMixedFaults();
      case "firewalls":
        return {
          partitions: upTo(3),
          rejectRate: maybeRate(0.7),
          sideCrashRate: maybeRate(0.6),
          linkCuts: maybeUpTo(3),
          proxyFailures: maybeUpTo(2),
          addressChanges: maybeUpTo(2),
          leaves: maybeUpTo(2),
        };
      case "scheduler":
        return {
          replacements: upTo(2),
          crashes: maybeUpTo(2),
          moveRate: maybeRate(),
          rejectRate: maybeRate(),
        };
      case "restarts":
        return {
          crashes: maybeUpTo(4, 0.7),
          massCrashes: maybeUpTo(2, 0.7),
          leaves: maybeUpTo(4),
          shutdowns: maybeUpTo(1),
          pauses: maybeUpTo(2),
          moveRate: maybeRate(0.3),
          retireRate: maybeRate(0.2),
          removals: maybeUpTo(2),
        };
      case "transfers":
        // A joiner on a new machine has no run marker, so only datagrams tell it of the group.
        return { transferFaults: upTo(3), resizes: maybeUpTo(1, 0.2), moveRate: maybeRate() };
      case "resizes":
        return { resizes: upTo(3), crashes: maybeUpTo(2, 0.3), partitions: maybeUpTo(1, 0.3) };
      case "manager":
        return {
          managerRestarts: upTo(3),
          managerResetRate: maybeRate(0.6),
          partitions: maybeUpTo(2, 0.7),
          partitionMaxMs: 14_000,
          replacements: maybeUpTo(2, 0.6),
          resizes: maybeUpTo(2, 0.6),
          crashes: maybeUpTo(2),
        };
      case "operator":
        return {
          partitions: upTo(2),
          sideCrashRate: maybeRate(),
          massCrashes: maybeUpTo(1),
          replacements: maybeUpTo(1, 0.2),
          removals: upTo(3),
          wrongRemovalRate: chance(0.6) ? 1 : 0,
        };
    }
  }

  function drawMixedFaults(): Partial<MemberFaults> {
    return {
      partitions: maybeUpTo(3),
      rejectRate: maybeRate(),
      sideCrashRate: maybeRate(0.2),
      linkCuts: maybeUpTo(3),
      proxyFailures: maybeUpTo(2),
      addressChanges: maybeUpTo(2),
      pauses: maybeUpTo(3),
      crashes: maybeUpTo(3),
      massCrashes: maybeUpTo(1, 0.2),
      leaves: maybeUpTo(3),
      shutdowns: maybeUpTo(1, 0.1),
      retireRate: maybeRate(0.15),
      moveRate: maybeRate(0.3),
      replacements: maybeUpTo(1, 0.2),
      resizes: maybeUpTo(2, 0.3),
      transferFaults: maybeUpTo(2, 0.2),
      managerRestarts: maybeUpTo(2),
      managerResetRate: maybeRate(),
      removals: maybeUpTo(2, 0.3),
      wrongRemovalRate: maybeRate(0.2),
    };
  }
}

function drawProfile(random: Random): Profile {
  let remaining = random.float();
  for (const [profile, share] of PROFILES) {
    remaining -= share;
    if (remaining < 0) return profile;
  }
  return "anything";
}
