/**
 * Checks congestion control in a path simulation: utilization, queueing delay, fairness and
 * recovery time.
 */

import type { PathState } from "../../base/path_state.ts";
import type { Millis } from "../../base/process.ts";
import { formatBitRate } from "../../cli/values/bit_rate.ts";
import { formatDuration, formatPercentage } from "../../os/parse_quantity.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import { HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import {
  bandwidthDelayBytes,
  type PathMeasures,
  type PathOptions,
  queueSizeBytes,
} from "../simulator/path_options.ts";

/** The minimum utilization, required while random loss is at most `MAX_LOSS_RATE`. */
const MIN_UTILIZATION = 0.85;
const MAX_LOSS_RATE = 0.01;

/** The full rate must be reached within this many round trips or this time, whichever is longer. */
const START_ROUND_TRIPS = 15;
const START_MS: Millis = 1000;

/**
 * The median queueing delay must stay below the largest of: this share of the round trip, this
 * time, and the time for this many packets.
 */
const QUEUE_SHARE = 1 / 4;
const QUEUE_MS: Millis = 10;
const QUEUE_PACKETS = 5;

/** The share with jitter, which lets bursts arrive faster than the path's rate. */
const QUEUE_SHARE_IF_JITTERY = 1;

/** The minimum share of each of two competing flows. */
const MIN_SHARE = 1 / 3;

/**
 * Fairness to TCP is only required without random loss, and with a buffer of one to this many
 * bandwidth-delay products. TCP underuses a smaller buffer and dominates a larger one.
 */
const MAX_BUFFER_BDP = 4;

/** TCP and the group alternate in phases of about 30 s, so shorter runs are inconclusive. */
const MIN_FAIRNESS_RUN_MS: Millis = 60_000;

/**
 * After a cut, the rate must recover within this many round trips or this time, whichever is
 * longer.
 */
const RECOVERY_ROUND_TRIPS = 10;
const RECOVERY_MS: Millis = 3000;

/** The tolerances for the group's reported rate (relative) and round-trip time (absolute). */
const RATE_TOLERANCE = 0.25;
const RTT_TOLERANCE_MS: Millis = 10;

/** The maximum share of datagrams dropped by a full receiver. */
const MAX_DROPPED = 0.01;

/** The maximum share of duplicate datagrams. */
const MAX_DUPLICATES = 0.02;

/** Returns all violations in a path simulation. */
export function checkPath(options: PathOptions, measures: PathMeasures): FoundViolation[] {
  const { delayMs, faults: { lossRate }, beside } = options;
  const {
    used,
    usedByOther,
    reachedMs,
    queueMs,
    repeated,
    recoveredMs,
    busy,
    dropped,
    estimate: reported,
  } = measures;
  const roundTripMs = 2 * delayMs;
  const found: FoundViolation[] = [];
  const demand = (property: string, holds: boolean, witness: string) => {
    if (!holds) found.push({ property, witness });
  };
  const isTcp = beside === "tcp";
  // A slow receiver, not the path, limits the rate.
  if (lossRate <= MAX_LOSS_RATE && rounded(busy) < MIN_UTILIZATION) {
    const all = rounded(used + usedByOther);
    const what = beside === "nothing" ? "was used" : "was used by both flows together";
    demand(
      "rate",
      all >= MIN_UTILIZATION,
      `${percent(all)} of the rate ${what}, not ${percent(MIN_UTILIZATION)}`,
    );
    const startMs = Math.max(START_MS, START_ROUND_TRIPS * roundTripMs);
    demand("start", reachedMs <= startMs, `the rate was ${within(reachedMs, startMs, "reached")}`);
  }
  // Two flows that probe for bandwidth at the same time keep the queue filled.
  if (beside === "nothing") {
    const limitMs = queueLimitMs(options);
    const median = formatMs(queueMs.median);
    demand(
      "queue",
      queueMs.median <= limitMs,
      `half of the time, datagrams had to wait for ${median} or longer, not ${formatMs(limitMs)}`,
    );
  }
  const bufferBdp = queueSizeBytes(options) / bandwidthDelayBytes(options);
  const isFair = lossRate === 0 && bufferBdp >= 1 && bufferBdp <= MAX_BUFFER_BDP &&
    options.durationMs >= MIN_FAIRNESS_RUN_MS;
  if (beside === "group" || (isTcp && isFair)) {
    const share = rounded(used / (used + usedByOther));
    const other = isTcp ? "TCP connection" : "other group";
    demand(
      "share",
      share >= MIN_SHARE && share <= 1 - MIN_SHARE,
      `the group got ${percent(share)}, and the ${other} ${percent(1 - share)}, not a third each`,
    );
  }
  demand(
    "receiver",
    rounded(dropped) <= MAX_DROPPED,
    `${percent(dropped)} of the datagrams were dropped at the second process, not ` +
      `${percent(MAX_DROPPED)}`,
  );
  demand(
    "repeats",
    rounded(repeated) <= MAX_DUPLICATES,
    `${percent(repeated)} of the datagrams were duplicates, not ${percent(MAX_DUPLICATES)}`,
  );
  if (recoveredMs !== null) {
    const limitMs = Math.max(RECOVERY_MS, RECOVERY_ROUND_TRIPS * roundTripMs);
    const text = within(recoveredMs, limitMs, "as before the cut");
    demand("recovery", recoveredMs <= limitMs, `the speed was ${text}`);
  }
  const misreport = reported === null ? "nothing" : findMisreport(options, measures, reported);
  demand("status", misreport === null, `the group misreports its path: ${misreport}`);
  return found;
}

/**
 * Describes an error in the path state that a process reports, or returns null if it is accurate.
 */
function findMisreport(
  { delayMs, jitterMs, mtuBytes, beside, busyMs }: PathOptions,
  { used, busy, bytesPerSecond: rate }: PathMeasures,
  reported: PathState,
): string | null {
  const { roundTripMs } = reported;
  if (roundTripMs === null) return "nothing is known about the path: no reply has arrived";
  const longestMs = 2 * delayMs + busyMs + RTT_TOLERANCE_MS;
  const isAlone = beside === "nothing";
  // A competing flow can keep the queue filled all the time.
  if (roundTripMs < 2 * (delayMs - jitterMs) || (isAlone && roundTripMs > longestMs)) {
    return `its round trip takes ${formatMs(roundTripMs)}, though it is ${formatMs(2 * delayMs)}`;
  }
  const { datagramBytes, limitedBy } = reported;
  if (datagramBytes < 1232 || datagramBytes + HEADER_BYTES > mtuBytes) {
    return `datagrams have ${datagramBytes} bytes there, though packets may have ${mtuBytes}`;
  }
  // Most of a slow receiver's traffic isn't the measured stream.
  if (busyMs === 0 && Math.abs(reported.bytesPerSecond - rate) > RATE_TOLERANCE * rate) {
    return `${formatBitRate(reported.bytesPerSecond)} arrive, though it is ${formatBitRate(rate)}`;
  }
  // Over a long path, a slow receiver looks like a slow path.
  const isFull = isAlone && Math.max(used, busy) >= MIN_UTILIZATION;
  return isFull && limitedBy === "sender"
    ? "the sender limits it, though it sends all it may"
    : null;
}

function queueLimitMs({ delayMs, jitterMs, mtuBytes, bytesPerSecond }: PathOptions): Millis {
  const share = jitterMs > 0 ? QUEUE_SHARE_IF_JITTERY : QUEUE_SHARE;
  const packetsMs = QUEUE_PACKETS * mtuBytes / bytesPerSecond * 1000;
  return Math.max(QUEUE_MS, packetsMs, share * 2 * delayMs);
}

function within(ms: Millis, limitMs: Millis, what: string): string {
  return ms === Infinity
    ? `never ${what}`
    : `${what} after ${formatMs(ms)}, not within ${formatMs(limitMs)}`;
}

function formatMs(ms: Millis): string {
  return formatDuration(Math.round(10 * ms) / 10);
}

function percent(share: number): string {
  return formatPercentage(rounded(share));
}

/** Rounds to the printed precision. */
function rounded(share: number): number {
  return Math.round(1000 * share) / 1000;
}
