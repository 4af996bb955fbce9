/**
 * Swarm testing for gossip: each seed draws its own network, settings, load and faults. Each kind
 * of fault is off in some runs, because one fault can mask another.
 */

import { GRAPH_SHAPES } from "../../base/graph_shape.ts";
import { Random } from "../../base/random.ts";
import { drawAttackerRate } from "../../simulation/simulator/attacker.ts";
import { sampleProcesses } from "../../simulation/simulator/fault_schedule.ts";
import type { Regions } from "../../simulation/simulator/regions.ts";
import {
  DEFAULT_KEEP_BYTES,
  DEFAULT_KEEP_RUMORS,
  DEFAULT_MEMBERSHIP,
  GOSSIP_MODES,
  type NodeLimits,
} from "../protocol/gossip_options.ts";
import { mayDropRumors, withDerivedDeadlines } from "./gossip_bounds.ts";
import { type GossipFaults, NO_GOSSIP_FAULTS } from "./gossip_faults.ts";
import type { GossipSimulationOptions } from "./gossip_simulation_options.ts";

/**
 * The label of the PRNG stream for drawing options, distinct from the streams that the run itself
 * uses.
 */
const OPTIONS_STREAM = 6;
const REGIONS_STREAM = 11;

/** The share of runs whose nodes are spread over regions. */
const REGIONS_SHARE = 0.25;

/** The round trips between these take from about 70 to 310 ms. */
const DISTANT_REGIONS = ["us-east-1", "eu-west-1", "ap-northeast-1", "sa-east-1", "ap-southeast-2"];

/**
 * Draws a run from its seed. Times are whole microseconds and rates whole thousandths, so that a
 * command line can express them exactly.
 */
export function drawGossipRun(seed: number, minNodes = 2): GossipSimulationOptions {
  const random = new Random([seed, OPTIONS_STREAM]);
  const chance = (probability = 0.6) => random.chance(probability);
  const between = (min: number, max: number) => Math.round(random.between(min, max) * 1000) / 1000;
  const nodes = Math.max(minNodes, 2 + random.below(chance(0.08) ? 15 : 7));
  const probeIntervalMs = chance(0.1) ? 1000 : between(100, 500);
  const hasSmallRumorStore = chance(0.15);
  const hasSmallPeerTable = chance(0.12);
  const baseOptions: GossipSimulationOptions = {
    seed,
    nodes,
    shape: "all",
    mixedRate: 0,
    mode: chance(0.7) ? "push" : random.pick(GOSSIP_MODES),
    reaction: chance(0.7) ? "feedback" : "blind",
    stop: chance(0.7) ? "counter" : "coin",
    k: 1 + random.below(chance(0.8) ? 5 : 10),
    fanout: 1 + random.below(3),
    intervalMs: chance() ? 200 : between(50, 1000),
    antiEntropyMs: chance(0.8) ? between(300, 2000) : between(2000, 10_000),
    probeIntervalMs,
    probeTimeoutMs: probeIntervalMs / 2,
    indirectProbes: random.below(4),
    suspicionMs: 5 * probeIntervalMs,
    wantsReceipts: chance(0.5),
    keepRumors: hasSmallRumorStore && chance(0.7) ? 1 + random.below(50) : DEFAULT_KEEP_RUMORS,
    keepBytes: hasSmallRumorStore && chance(0.7)
      ? 2000 + random.below(chance(0.7) ? 10_000 : 200_000)
      : DEFAULT_KEEP_BYTES,
    ...drawLimits(),
    hasFounder: chance(0.3),
    lateNodes: chance(0.3) ? random.below(nodes) : 0,
    meanRumorIntervalMs: nodes * between(80, 500),
    burstRate: chance(0.3) ? between(0, 0.3) : 0,
    burstMax: chance(0.3) ? 100 : 20,
    largeRate: chance(0.4) ? between(0, 0.3) : 0,
    largeMaxChars: 20_000,
    faults: drawFaults(),
    faultPeriodMs: between(3000, 10_000),
    recoveryMs: 0,
    loadMs: between(1000, 4000),
    livenessMs: 0,
  };
  const mixedRate = chance(0.2) ? between(0, 1) : 0;
  const faults = { ...baseOptions.faults, ...drawNetworkChanges() };
  const options = {
    ...baseOptions,
    mixedRate,
    ...drawAntiEntropy(),
    ...drawShape(),
    ...drawExpiry(),
    faults: {
      ...faults,
      shortOutages: chance(0.25) ? 1 : 0,
      rollingRestarts: chance(0.25) ? 1 : 0,
    },
  };
  return withDerivedDeadlines(options);

  /** Draws a shape, unless a node might evict a rumor before its neighbor has it. */
  function drawShape(): Partial<GossipSimulationOptions> {
    if (!chance(0.3) || mayDropRumors(baseOptions)) return {};
    return { shape: random.pick(GRAPH_SHAPES), hasFounder: false };
  }

  /**
   * Draws an early expiry of dead members, unless a split needs them because the founder is gone.
   */
  function drawExpiry(): NodeLimits {
    const needsDeadMembers = baseOptions.hasFounder && faults.splits > 0;
    return chance(0.15) && !needsDeadMembers ? { forgetAfterMs: between(5000, 15_000) } : {};
  }

  /** Draws firewalls and address changes. */
  function drawNetworkChanges(): Partial<GossipFaults> {
    return {
      rejectRate: chance(0.5) ? between(0.3, 1) : 0,
      firewalls: chance(0.3) ? 1 : 0,
      seedMoveRate: chance(0.3) ? between(0, 1) : 0,
      ipChangeRate: chance(0.3) ? between(0, 1) : 0,
    };
  }

  /**
   * Draws the rare cases of anti-entropy: no anti-entropy at all, `supply` messages that reach
   * their count or size limit, and a rumor that exceeds the size limit on its own.
   */
  function drawAntiEntropy(): Partial<GossipSimulationOptions> {
    return {
      ...(chance(0.03) ? { antiEntropyMs: null } : {}),
      ...(chance(0.15) && baseOptions.burstRate === 0
        ? { maxSupplyRumors: 1 + random.below(10) }
        : {}),
      ...(chance(0.1) && baseOptions.burstRate === 0 ? { largeMaxChars: 150_000 } : {}),
    };
  }

  /** Draws small limits, which real nodes would take minutes to hours to reach. */
  function drawLimits(): NodeLimits {
    const hasDefaultHotLimit = chance(0.7);
    return {
      maxHotMs: hasDefaultHotLimit ? 60_000 : between(500, 5000),
      deadRetryMs: between(200, 3000),
      maxSyncMs: between(1000, hasSmallPeerTable ? 5000 : 30_000),
      ...(hasSmallPeerTable ? { maxPeers: nodes - 1 } : {}),
      ...(chance(0.15) ? { maxRanges: 1 + random.below(5) } : {}),
      ...(chance(0.2) ? { maxQueuedUpdates: 1 + random.below(nodes) } : {}),
      // Rumors above the batch limit wait in a queue, for up to `maxHotMs`.
      ...(hasDefaultHotLimit ? {} : { maxBatchRumors: 1 + random.below(20) }),
      ...(chance(0.2) ? { maxSupplyRumors: 20 + random.below(100) } : {}),
    };
  }

  function drawFaults(): GossipFaults {
    const drawCountOrZero = (max: number) => chance(0.5) ? 1 + random.below(max) : 0;
    const delayMinMs = chance() ? between(0.1, 1) : between(1, probeIntervalMs / 50);
    return {
      ...NO_GOSSIP_FAULTS,
      delayMinMs,
      delayMeanMs: chance() ? between(delayMinMs, delayMinMs + probeIntervalMs / 100) : delayMinMs,
      lossRate: chance() ? between(0, 0.4) : 0,
      residualLossRate: chance() ? between(0, 0.1) : 0,
      brokenConnectionRate: chance(0.4) ? between(0, 0.3) : 0,
      duplicateRate: chance(0.5) ? between(0, 0.5) : 0,
      reorderRate: chance(0.5) ? between(0, 0.3) : 0,
      attackerRate: drawAttackerRate(seed),
      clogs: drawCountOrZero(6),
      partitions: drawCountOrZero(3),
      partitionMaxMs: between(500, 10_000),
      linkCuts: drawCountOrZero(10),
      pauses: drawCountOrZero(4),
      pauseMaxMs: chance() ? 3000 : between(100, 15_000),
      bufferBytes: chance(0.8) ? NO_GOSSIP_FAULTS.bufferBytes : 500 + random.below(20_000),
      crashes: drawCountOrZero(6),
      outages: drawCountOrZero(2),
      leaves: drawCountOrZero(3),
      downMaxMs: chance(0.5) ? between(1, 1000) : between(1000, 5000),
      permanentDepartures: drawCountOrZero(2),
      silentRate: chance(0.2) ? between(0, 1) : chance(0.5) ? 1 : 0,
      nameConflicts: chance(0.15) ? 1 : 0,
      transientNodes: hasSmallPeerTable ? 1 + random.below(5) : 0,
      clockSetBackRate: chance(0.3) ? between(0, 1) : 0,
      moveRate: chance(0.3) ? between(0, 1) : 0,
      splits: chance(0.15) ? 1 : 0,
      detectionTests: chance(0.8) ? 1 : 0,
      driftRate: chance() ? 0.01 : 0,
      timerDelayMaxMs: chance(0.3) ? between(0, 20) : 0,
    };
  }
}

/** Draws the names of a run's regions; null if the run is on a LAN. */
export function drawGossipRegions(seed: number): string[] | null {
  const random = new Random([seed, REGIONS_STREAM]);
  if (!random.chance(REGIONS_SHARE)) return null;
  const { length } = DISTANT_REGIONS;
  return sampleProcesses(length, 2 + random.below(length - 1), random).map((i) =>
    DISTANT_REGIONS[i]!
  );
}

/** Spreads a drawn run over regions, with the failure detector's timing of real nodes. */
export function placeInRegions(
  run: GossipSimulationOptions,
  regions: Regions,
): GossipSimulationOptions {
  return { ...run, ...DEFAULT_MEMBERSHIP, indirectProbes: run.indirectProbes, regions };
}
