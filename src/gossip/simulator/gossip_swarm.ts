/**
 * Swarm testing for gossip: each seed draws its own network, settings, load and faults. Each kind
 * of fault is off in some runs, because one fault can mask another.
 */

import { Random } from "../../base/random.ts";
import { drawAttackerRate } from "../../simulation/simulator/attacker.ts";
import { PARTITION_MODES } from "../../simulation/simulator/faults.ts";
import { MIB_BYTES } from "../../simulation/simulator/knob.ts";
import { GOSSIP_MODES, type NodeLimits } from "../protocol/gossip_options.ts";
import { recoveryBoundMs, spreadBoundMs } from "./gossip_bounds.ts";
import { type GossipFaults, NO_GOSSIP_FAULTS } from "./gossip_faults.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/** Separate from the streams that the run itself uses. */
const STREAM = 6;

/**
 * Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can express them exactly.
 */
export function drawGossipRun(seed: number): GossipSimulationOptions {
  const random = new Random([seed, STREAM]);
  const isOn = (probability = 0.6) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const oneOf = <T>(choices: readonly T[]) => choices[random.below(choices.length)]!;
  const nodes = 2 + random.below(isOn(0.08) ? 15 : 7);
  const probeIntervalMs = isOn(0.1) ? 1000 : between(100, 500);
  const hasShortLists = isOn(0.15);
  const hasSmallPeerTable = isOn(0.12);
  const run: GossipSimulationOptions = {
    seed,
    nodes,
    mixedRate: 0,
    mode: isOn(0.7) ? "push" : oneOf(GOSSIP_MODES),
    reaction: isOn(0.7) ? "feedback" : "blind",
    stop: isOn(0.7) ? "counter" : "coin",
    k: 1 + random.below(isOn(0.8) ? 5 : 10),
    fanout: 1 + random.below(3),
    intervalMs: isOn() ? 200 : between(50, 1000),
    antiEntropyMs: isOn(0.8) ? between(300, 2000) : between(2000, 10_000),
    probeIntervalMs,
    probeTimeoutMs: probeIntervalMs / 2,
    indirectProbes: random.below(4),
    suspicionMs: 5 * probeIntervalMs,
    wantsReceipts: isOn(0.5),
    keepRumors: hasShortLists && isOn(0.7) ? 1 + random.below(50) : 100_000,
    keepBytes: hasShortLists && isOn(0.7)
      ? 2000 + random.below(isOn(0.7) ? 10_000 : 200_000)
      : 64 * MIB_BYTES,
    ...drawLimits(),
    hasFounder: isOn(0.3),
    lateNodes: isOn(0.3) ? random.below(nodes) : 0,
    sayMeanMs: nodes * between(80, 500),
    burstRate: isOn(0.3) ? between(0, 0.3) : 0,
    burstMax: isOn(0.3) ? 100 : 20,
    largeRate: isOn(0.4) ? between(0, 0.3) : 0,
    largeMaxChars: 20_000,
    faults: drawFaults(),
    faultPeriodMs: between(3000, 10_000),
    recoveryMs: 0,
    loadMs: between(1000, 4000),
    livenessMs: 0,
  };
  const mixedRate = isOn(0.2) ? between(0, 1) : 0;
  const faults = { ...run.faults, ...drawNetworkChanges() };
  const combined = { ...run, mixedRate, faults, ...drawAntiEntropy() };
  return {
    ...combined,
    recoveryMs: recoveryBoundMs(combined),
    livenessMs: spreadBoundMs(combined),
  };

  /** Draws firewalls and address changes. */
  function drawNetworkChanges(): Partial<GossipFaults> {
    return {
      rejectRate: isOn(0.5) ? between(0.3, 1) : 0,
      firewalls: isOn(0.3) ? 1 : 0,
      seedMoveRate: isOn(0.3) ? between(0, 1) : 0,
      ipChangeRate: isOn(0.3) ? between(0, 1) : 0,
    };
  }

  /**
   * Draws the rare cases of anti-entropy: none at all, supplies that are limited by count or size,
   * and a rumor larger than a whole supply.
   */
  function drawAntiEntropy(): Partial<GossipSimulationOptions> {
    return {
      ...(isOn(0.03) ? { antiEntropyMs: null } : {}),
      ...(isOn(0.15) && run.burstRate === 0 ? { maxSupplied: 1 + random.below(10) } : {}),
      ...(isOn(0.1) && run.burstRate === 0 ? { largeMaxChars: 150_000 } : {}),
    };
  }

  /** Draws small limits, which real nodes would take minutes to hours to reach. */
  function drawLimits(): NodeLimits {
    const hasDefaultHotTime = isOn(0.7);
    return {
      hotMaxMs: hasDefaultHotTime ? 60_000 : between(500, 5000),
      retryMs: between(200, 3000),
      exchangeMaxMs: between(1000, hasSmallPeerTable ? 5000 : 30_000),
      ...(hasSmallPeerTable ? { maxOthers: nodes - 1 } : {}),
      ...(isOn(0.15) ? { maxPieces: 1 + random.below(5) } : {}),
      ...(isOn(0.2) ? { maxNews: 1 + random.below(nodes) } : {}),
      // Rumors above this limit wait for their turn, which may take up to `hotMaxMs`.
      ...(hasDefaultHotTime ? {} : { maxTold: 1 + random.below(20) }),
      ...(isOn(0.2) ? { maxSupplied: 20 + random.below(100) } : {}),
    };
  }

  function drawFaults(): GossipFaults {
    const maybeUpTo = (max: number) => isOn(0.5) ? 1 + random.below(max) : 0;
    const delayMinMs = isOn() ? between(0.1, 1) : between(1, probeIntervalMs / 50);
    return {
      delayMinMs,
      delayMeanMs: isOn() ? between(delayMinMs, delayMinMs + probeIntervalMs / 100) : delayMinMs,
      lossRate: isOn() ? between(0, 0.4) : 0,
      residualLossRate: isOn() ? between(0, 0.1) : 0,
      brokenConnectionRate: isOn(0.4) ? between(0, 0.3) : 0,
      duplicateRate: isOn(0.5) ? between(0, 0.5) : 0,
      reorderRate: isOn(0.5) ? between(0, 0.3) : 0,
      strangerRate: drawAttackerRate(seed),
      clogs: maybeUpTo(6),
      clogMaxMs: 5000,
      partitions: maybeUpTo(3),
      partitionMaxMs: between(500, 10_000),
      partitionModes: PARTITION_MODES,
      linkCuts: maybeUpTo(10),
      pauses: maybeUpTo(4),
      pauseMaxMs: isOn() ? 3000 : between(100, 15_000),
      bufferBytes: isOn(0.8) ? NO_GOSSIP_FAULTS.bufferBytes : 500 + random.below(20_000),
      crashes: maybeUpTo(6),
      outages: maybeUpTo(2),
      outageShare: 0.3,
      leaves: maybeUpTo(3),
      downMaxMs: isOn(0.5) ? between(1, 1000) : between(1000, 5000),
      gone: maybeUpTo(2),
      silentRate: isOn(0.2) ? between(0, 1) : isOn(0.5) ? 1 : 0,
      nameConflicts: isOn(0.15) ? 1 : 0,
      transientNodes: hasSmallPeerTable ? 1 + random.below(5) : 0,
      setBackRate: isOn(0.3) ? between(0, 1) : 0,
      moveRate: isOn(0.3) ? between(0, 1) : 0,
      seedMoveRate: 0,
      ipChangeRate: 0,
      rejectRate: 0,
      firewalls: 0,
      splits: isOn(0.15) ? 1 : 0,
      detectionTests: isOn(0.8) ? 1 : 0,
      driftRate: isOn() ? 0.01 : 0,
      lateMaxMs: isOn(0.3) ? between(0, 20) : 0,
    };
  }
}
