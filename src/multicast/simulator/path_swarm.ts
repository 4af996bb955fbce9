/**
 * Swarm testing for congestion control: each seed draws its own path, from low bandwidth and short
 * delay to high bandwidth and long delay.
 */

import type { Order } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import {
  bandwidthDelayBytes,
  type CrossTraffic,
  DEFAULT_PATH,
  defaultDurationMs,
  type PathOptions,
} from "./path_options.ts";

/** The PRNG streams for drawing options; distinct from those that the run uses. */
const OPTIONS_STREAM = 4;
const CUT_STREAM = 5;
const POLICER_STREAM = 6;

/** The maximum traffic of a run, so that simulating it takes only a second or two. */
const MAX_RUN_BYTES = 150_000_000;

/** Draws a path from its seed, with values that a command line can express exactly. */
export function drawPath(seed: number, order: Order): PathOptions {
  const random = new Random([seed, OPTIONS_STREAM]);
  const chance = (rate: number) => random.chance(rate);
  // Rates and delays are roughly log-uniform.
  const mbitPerSecond = roundToPositive(2 ** random.below(7) * random.between(1, 2));
  const delayMs = roundToPositive(2 ** random.below(7) * random.between(1, 2));
  const crossTraffic: CrossTraffic = chance(0.5) ? "nothing" : chance(0.6) ? "tcp" : "group";
  const durationMs = defaultDurationMs(crossTraffic);
  const bytesPerSecond = Math.min(mbitPerSecond * 125_000, MAX_RUN_BYTES / durationMs * 1000);
  const run: PathOptions = {
    ...DEFAULT_PATH,
    seed,
    order,
    processes: chance(0.3) ? 3 : 2,
    bytesPerSecond,
    delayMs,
    jitterMs: chance(0.3) ? Math.floor(delayMs * random.between(0, 0.25)) : 0,
    faults: { ...DEFAULT_PATH.faults, lossRate: chance(0.3) ? (1 + random.below(10)) / 1000 : 0 },
    crossTraffic,
    durationMs,
    cutMs: chance(0.25) ? 10_000 : 0,
    isCutOneWay: new Random([seed, CUT_STREAM]).chance(0.5),
  };
  const policerRandom = new Random([seed, POLICER_STREAM]);
  if (crossTraffic === "nothing" && policerRandom.chance(0.25)) {
    return withPolicer(run, policerRandom);
  }
  // Sometimes make the receiver the bottleneck: 1.2 to 5 times slower than the path.
  if (crossTraffic === "nothing" && chance(0.2)) {
    const packetMs = run.maxDatagramBytes / bytesPerSecond * 1000;
    return { ...run, busyMs: roundToPositive(1000 * packetMs * random.between(1.2, 5)) / 1000 };
  }
  const queueBytes = roundToPositive(
    bandwidthDelayBytes(run) * 2 ** random.below(4) * random.between(0.5, 1),
  );
  return chance(0.5) ? run : { ...run, queueBytes: Math.max(20 * run.mtuBytes, queueBytes) };
}

/** Returns the path with a policer in place of its queue. Half of such paths are on a LAN. */
function withPolicer(run: PathOptions, random: Random): PathOptions {
  const burstBytes = Math.round(run.bytesPerSecond * random.between(0.01, 1));
  return {
    ...run,
    ...(random.chance(0.5) ? { delayMs: 0.1, jitterMs: 0 } : {}),
    isPoliced: true,
    queueBytes: Math.max(10 * run.mtuBytes, burstBytes),
  };
}

function roundToPositive(value: number): number {
  return Math.max(1, Math.round(value));
}
