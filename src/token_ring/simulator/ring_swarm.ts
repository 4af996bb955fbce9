/** Swarm testing for token rings: each seed draws its own ring, load and faults. */

import { Random } from "../../base/random.ts";
import { drawAttackerRate } from "../../simulation/simulator/attacker.ts";
import { PARTITION_MODES } from "../../simulation/simulator/faults.ts";
import { GRANTS_PER_EPOCH } from "../protocol/messages.ts";
import { MAX_DRIFT } from "../protocol/ring_options.ts";
import { NO_RING_FAULTS, type RingFaults } from "./ring_faults.ts";
import {
  RECOVERY_LEASES,
  RING_LIVENESS_MS,
  type RingSimulationOptions,
} from "./ring_simulation_options.ts";
import { POST_OUTAGE_CRASH_LEASES } from "./ring_targeted_faults.ts";

/** Separate from the streams that the run itself uses. */
const STREAM = 6;

/**
 * The main kind of fault in a run, with its share of runs. Runs specialize because one kind of
 * fault can mask another.
 *
 * - `anything`: several kinds of faults, each of which may be off.
 * - `overrun`: leases expire while the lock is held, and little else.
 * - `patchy`: nodes leave and rejoin, and each sees a different part of the network.
 * - `bare-quorum`: the lock holder keeps just enough supporters, and loses one of them.
 * - `targeted`: faults hit nodes at the worst moment.
 * - `minority`: a minority loses links until healing, mostly in one direction.
 * - `changing`: machines are added and removed, while others are cut off.
 * - `calm`: the token is lost, and there is no other fault.
 */
const PROFILES = [
  ["anything", 0.28],
  ["overrun", 0.08],
  ["patchy", 0.06],
  ["bare-quorum", 0.17],
  ["targeted", 0.15],
  ["minority", 0.09],
  ["changing", 0.11],
  ["calm", 0.06],
] as const;

type Profile = typeof PROFILES[number][0];

function drawProfile(random: Random): Profile {
  let remaining = random.float();
  for (const [profile, share] of PROFILES) {
    remaining -= share;
    if (remaining < 0) return profile;
  }
  return "anything";
}

/**
 * Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can express them exactly.
 */
export function drawRingRun(seed: number): RingSimulationOptions {
  const random = new Random([seed, STREAM]);
  const isOn = (probability = 0.6) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const leaseMs = isOn() ? 1500 : 500 + random.below(2500);
  const profile = drawProfile(random);
  const hasLongHolds = profile === "overrun" || profile === "patchy" || profile === "bare-quorum" ||
    (profile === "changing" && isOn());
  const isBusy = hasLongHolds || (profile !== "calm" && isOn(0.2));
  const nodes = drawNodes();
  const faults = drawFaults();
  return {
    seed,
    nodes,
    leaseMs,
    paceMs: isOn(0.7) ? 1000 : between(20, 1000),
    starters: isOn() ? 1 : 1 + random.below(nodes),
    startMaxMs: isOn(0.5) ? 0 : between(0, 500),
    lateNodes: profile !== "calm" && profile !== "minority" && isOn(0.3) ? random.below(nodes) : 0,
    successorRequestRate: isOn(0.3) ? 0.5 : 0,
    users: isOn() ? 1 : isOn(0.9) ? 1 + random.below(3) : 10 + random.below(20),
    pauseMinMs: 0,
    pauseMaxMs: isBusy ? between(0, 5) : between(5, 2000),
    holdMaxMs: isBusy ? between(5, 50) : between(0, 200),
    longHoldRate: hasLongHolds ? between(0.5, 1) : isOn() ? between(0, 0.3) : 0,
    longHoldMaxMs: 2 * leaseMs,
    timedRequestRate: isOn() ? 0.2 : 0,
    requestTimeoutMaxMs: between(1, 1000),
    grantsPerEpoch: profile !== "minority" && isOn(0.1) ? 2 + random.below(50) : GRANTS_PER_EPOCH,
    faults,
    faultPeriodMs: drawPeriodLeases(faults) * leaseMs + faults.outageMs + faults.oneWayMs,
    recoveryMs: RECOVERY_LEASES * leaseMs,
    loadMs: between(300, 1500),
    livenessMs: RING_LIVENESS_MS,
    otherFileRate: isOn(0.1) ? between(0.3, 1) : 0,
  };

  function drawNodes(): number {
    // A single node can't violate much, so it is rare.
    if (isOn(0.003)) return 1;
    switch (profile) {
      case "patchy":
        return 3;
      case "bare-quorum":
      case "targeted":
        return isOn(0.8) ? 3 : 5;
      case "overrun":
      case "minority":
      case "calm":
        return 3 + random.below(3);
      case "changing":
        return 3 + random.below(4);
      case "anything":
        return 2 + random.below(isOn(0.2) ? 7 : 4);
    }
  }

  function drawPeriodLeases({ outageMs }: RingFaults): number {
    switch (profile) {
      case "patchy":
        return 30;
      case "bare-quorum":
      case "targeted":
        return 20;
      case "overrun":
        return 12;
      case "minority":
        return 2;
      case "changing":
        return 24;
      case "calm":
        return outageMs > 0 ? 5 + POST_OUTAGE_CRASH_LEASES : 30;
      case "anything":
        return 2 + random.below(6);
    }
  }

  function drawFaults(): RingFaults {
    switch (profile) {
      case "anything":
        return drawAnything();
      case "overrun":
        return drawOverrun();
      case "patchy":
        return {
          ...drawOverrun(),
          holderCuts: 0,
          linkCuts: 10 + random.below(20),
          leaves: 30 + random.below(30),
          downMaxMs: between(10, 100),
        };
      case "bare-quorum":
        return {
          ...drawFast(),
          quorumRestarts: 4 + random.below(5),
          downMaxMs: between(1, leaseMs / 5),
        };
      case "targeted":
        return {
          ...drawFast(),
          targetedFaults: 5 + random.below(8),
          sleeps: isOn(0.3) ? 1 + random.below(4) : 0,
          lateDuplicateRate: isOn(0.3) ? between(0, 0.3) : 0,
          downMaxMs: between(1, leaseMs / 5),
        };
      case "minority":
        return {
          ...drawFast(),
          oneWayMs: (17 + random.below(10)) * leaseMs,
          rejectRate: isOn(0.5) ? between(0.5, 1) : 0,
        };
      case "changing":
        return {
          ...drawFast(),
          listChanges: 3 + random.below(12),
          holderCuts: random.below(4),
          holderCrashes: random.below(4),
          linkCuts: random.below(10),
          lateDuplicateRate: isOn(0.3) ? between(0, 0.3) : 0,
          downMaxMs: between(1, leaseMs / 5),
        };
      case "calm":
        if (isOn(0.5)) return { ...drawFast(), outageMs: between(4, 12) * leaseMs };
        return {
          ...drawFast(),
          holderCrashes: isOn(0.5) ? 1 + random.below(2) : 0,
          leaves: 1 + random.below(5),
        };
    }
  }

  function drawAnything(): RingFaults {
    const maybeUpTo = (max: number) => isOn() ? 1 + random.below(max) : 0;
    const delayMinMs = isOn() ? between(0.1, 1) : between(1, leaseMs / 100);
    return {
      delayMinMs,
      delayMeanMs: isOn() ? between(delayMinMs, delayMinMs + leaseMs / 100) : delayMinMs,
      lossRate: isOn() ? between(0, 0.3) : 0,
      duplicateRate: isOn() ? between(0, 0.5) : 0,
      reorderRate: isOn() ? between(0, 0.3) : 0,
      strangerRate: drawAttackerRate(seed),
      clogs: maybeUpTo(4),
      clogMaxMs: 5000,
      partitions: maybeUpTo(4),
      partitionMaxMs: 4 * leaseMs,
      partitionModes: PARTITION_MODES,
      pauses: maybeUpTo(4),
      pauseMaxMs: isOn() ? 3 * leaseMs : leaseMs / 2,
      bufferBytes: isOn(0.8) ? NO_RING_FAULTS.bufferBytes : 2000 + random.below(10_000),
      crashes: maybeUpTo(5),
      holderCrashes: maybeUpTo(4),
      downMaxMs: isOn() ? between(1, 500) : between(1, 3 * leaseMs),
      holderPauses: maybeUpTo(4),
      holderCuts: maybeUpTo(4),
      targetedFaults: maybeUpTo(3),
      quorumRestarts: maybeUpTo(2),
      sleeps: maybeUpTo(3),
      lateDuplicateRate: isOn(0.3) ? between(0, 0.3) : 0,
      outageMs: isOn(0.1) ? between(3, 40) * leaseMs : 0,
      linkCuts: maybeUpTo(6),
      leaves: maybeUpTo(4),
      driftRate: isOn() ? MAX_DRIFT : 0,
      lateMaxMs: isOn(0.3) ? between(0, 20) : 0,
      oneWayMs: isOn(0.1) ? between(1, 8) * leaseMs : 0,
      rejectRate: isOn(0.5) ? between(0, 1) : 0,
      moves: isOn(0.3) ? 1 + random.below(3) : 0,
      listChanges: isOn(0.2) ? 1 + random.below(4) : 0,
    };
  }

  /** Draws a fast network, so that delays use up little of a lease. */
  function drawFast(): RingFaults {
    const delayMinMs = between(0.1, 0.5);
    return {
      ...NO_RING_FAULTS,
      delayMinMs,
      delayMeanMs: delayMinMs,
      partitionMaxMs: 3 * leaseMs,
      pauseMaxMs: 3 * leaseMs,
      driftRate: isOn() ? MAX_DRIFT : 0,
    };
  }

  function drawOverrun(): RingFaults {
    return {
      ...drawFast(),
      holderCuts: 3 + random.below(4),
      linkCuts: random.below(8),
      holderPauses: random.below(3),
      sleeps: isOn(0.3) ? 1 + random.below(4) : 0,
      driftRate: MAX_DRIFT,
      rejectRate: isOn(0.5) ? 1 : 0,
    };
  }
}
