/**
 * Checks congestion control in a path simulation: utilization, queueing delay, fairness and
 * recovery time.
 *
 * Congestion control is a heuristic, so a measure has two thresholds. Most paths meet its *goal*,
 * and a miss is only reported. No path may pass its *limit*, which is a violation.
 */

import type { PathState } from "../../base/path_state.ts";
import type { Millis } from "../../base/process.ts";
import { formatBitRate } from "../../cli/values/bit_rate.ts";
import { formatDuration, formatPercentage } from "../../os/parse_quantity.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { SimulationVerdict } from "../../simulation/cli/finished_run.ts";
import { IP_UDP_HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import {
  bandwidthDelayBytes,
  type PathMeasurements,
  type PathOptions,
  queueSizeBytes,
} from "../simulator/path_options.ts";

/** The minimum utilization, required if the random loss rate is at most `MAX_LOSS_RATE`. */
const MIN_UTILIZATION = 0.85;
const MAX_LOSS_RATE = 0.01;

/** The full rate must be reached within the longer of these two times. */
const MAX_STARTUP_ROUND_TRIPS = 15;
const MAX_STARTUP_MS: Millis = 1000;

/**
 * The median queueing delay must stay below the largest of these three times: a share of the
 * round-trip time, a fixed time, and the transmission time of a number of packets.
 */
const MAX_QUEUE_RTT_SHARE = 1 / 4;
const MAX_QUEUE_MS: Millis = 10;
const MAX_QUEUE_PACKETS = 5;

/** Jitter lets bursts arrive faster than the path's rate, so it needs a higher goal. */
const MAX_QUEUE_RTT_SHARE_WITH_JITTER = 1;

/** The minimum share of each of two competing flows. */
const MIN_FAIR_SHARE = 1 / 3;

/**
 * Fairness to TCP is only required without random loss, and with a buffer of 1 to `MAX_BUFFER_BDP`
 * bandwidth-delay products. TCP underuses a smaller buffer and dominates a larger one.
 */
const MAX_BUFFER_BDP = 4;

/**
 * TCP and the group take turns dominating the path, in phases of about 30 s, so shorter runs are
 * inconclusive.
 */
const MIN_FAIRNESS_RUN_MS: Millis = 60_000;

/** After a link outage, the rate must recover within the longer of these two times. */
const MAX_RECOVERY_ROUND_TRIPS = 10;
const MAX_RECOVERY_MS: Millis = 3000;

/** The tolerances for the group's reported rate (relative) and round-trip time (absolute). */
const RATE_TOLERANCE = 0.25;
const RTT_TOLERANCE_MS: Millis = 10;

/** The maximum share of datagrams dropped because the receiver's buffer is full. */
const MAX_DROP_RATE = 0.01;

/** The maximum share of duplicate datagrams. */
const MAX_DUPLICATE_RATE = 0.02;

/** The limits: a half-idle link, a bloated queue, a starved flow, and a flood of useless datagrams. */
const LIMITS = {
  utilization: 0.5,
  queueGoalMultiple: 3,
  fairShare: 0.1,
  dropRate: 0.2,
  duplicateRate: 0.25,
  /** Of the bytes that random loss has spared. */
  overflowRate: 0.5,
  /** Of the throughput before a cut. */
  resumedShare: 0.1,
} as const;

/** Returns the violations and the missed goals of a path simulation. */
export function checkPath(
  options: PathOptions,
  measurements: PathMeasurements,
): Required<SimulationVerdict> {
  const { delayMs, faults: { lossRate }, crossTraffic } = options;
  const {
    used: groupShare,
    usedByOther: crossTrafficShare,
    reachedMs,
    queueMs,
    repeated: duplicateShare,
    recoveredMs,
    busy: busyShare,
    dropped: droppedShare,
    estimate: reported,
  } = measurements;
  const roundTripMs = 2 * delayMs;
  const violations: FoundViolation[] = [];
  const missedGoals: FoundViolation[] = [];
  const expect = (property: string, meets: { goal: boolean; limit: boolean }, witness: string) => {
    if (!meets.limit) violations.push({ property, witness });
    else if (!meets.goal) missedGoals.push({ property, witness });
  };
  const isTcp = crossTraffic === "tcp";
  // Skipped if the receiver is too busy: then the receiver limits the rate, not the path.
  if (lossRate <= MAX_LOSS_RATE && roundShare(busyShare) < MIN_UTILIZATION) {
    // A policer's burst comes on top of its rate.
    const utilization = roundShare(Math.min(1, groupShare + crossTrafficShare));
    const usagePhrase = crossTraffic === "nothing" ? "was used" : "was used by both flows together";
    expect(
      "rate",
      {
        goal: utilization >= MIN_UTILIZATION,
        limit: Math.max(utilization, busyShare) >= LIMITS.utilization,
      },
      `${formatShare(utilization)} of the rate ${usagePhrase}, not ${formatShare(MIN_UTILIZATION)}`,
    );
    const startupGoalMs = Math.max(MAX_STARTUP_MS, MAX_STARTUP_ROUND_TRIPS * roundTripMs);
    expect(
      "start",
      { goal: reachedMs <= startupGoalMs, limit: true }, // A stream that stays slow violates "rate".
      `the rate was ${describeTiming(reachedMs, startupGoalMs, "reached")}`,
    );
  }
  // Skipped with a competing flow: two flows that probe for bandwidth keep the queue filled.
  if (crossTraffic === "nothing") {
    const goalMs = queueGoalMs(options);
    const median = formatMs(queueMs.median);
    expect(
      "queue",
      {
        goal: queueMs.median <= goalMs,
        limit: queueMs.median <= LIMITS.queueGoalMultiple * goalMs,
      },
      `half of the time, datagrams had to wait for ${median} or longer, not ${formatMs(goalMs)}`,
    );
  }
  const bufferBdp = queueSizeBytes(options) / bandwidthDelayBytes(options);
  const requiresTcpFairness = lossRate === 0 && bufferBdp >= 1 && bufferBdp <= MAX_BUFFER_BDP &&
    options.durationMs >= MIN_FAIRNESS_RUN_MS;
  if (crossTraffic === "group" || (isTcp && requiresTcpFairness)) {
    const share = roundShare(groupShare / (groupShare + crossTrafficShare));
    const smallerShare = Math.min(share, 1 - share);
    const competitor = isTcp ? "TCP connection" : "other group";
    expect(
      "share",
      { goal: smallerShare >= MIN_FAIR_SHARE, limit: smallerShare >= LIMITS.fairShare },
      `the group got ${formatShare(share)}, and the ${competitor} ${
        formatShare(1 - share)
      }, not a third each`,
    );
  }
  expect(
    "receiver",
    { goal: roundShare(droppedShare) <= MAX_DROP_RATE, limit: droppedShare <= LIMITS.dropRate },
    `${formatShare(droppedShare)} of the datagrams were dropped at the second process, not ` +
      `${formatShare(MAX_DROP_RATE)}`,
  );
  expect(
    "repeats",
    {
      goal: roundShare(duplicateShare) <= MAX_DUPLICATE_RATE,
      limit: duplicateShare <= LIMITS.duplicateRate,
    },
    `${formatShare(duplicateShare)} of the datagrams were duplicates, not ${
      formatShare(MAX_DUPLICATE_RATE)
    }`,
  );
  if (measurements.lost > lossRate + (1 - lossRate) * LIMITS.overflowRate) {
    const witness = `the path dropped ${formatShare(measurements.lost)} of the group's bytes`;
    violations.push({ property: "overflow", witness });
  }
  if (recoveredMs !== null) {
    const goalMs = Math.max(MAX_RECOVERY_MS, MAX_RECOVERY_ROUND_TRIPS * roundTripMs);
    const recoveryPhrase = describeTiming(recoveredMs, goalMs, "as before the cut");
    expect("recovery", {
      goal: recoveredMs <= goalMs,
      limit: measurements.resumedShare >= LIMITS.resumedShare,
    }, `the speed was ${recoveryPhrase}`);
  }
  const misreport = reported === null ? "nothing" : findMisreport(options, measurements, reported);
  if (misreport !== null) {
    violations.push({ property: "status", witness: `the group misreports its path: ${misreport}` });
  }
  return { violations, optionalViolations: [], missedGoals };
}

/**
 * Describes an error in the path state that a process reports, or returns null if it is accurate.
 */
function findMisreport(
  { delayMs, jitterMs, mtuBytes, crossTraffic, busyMs }: PathOptions,
  { used: groupShare, busy: busyShare, bytesPerSecond: rate, isLimitedElsewhere }: PathMeasurements,
  reported: PathState,
): string | null {
  const { roundTripMs } = reported;
  if (roundTripMs === null) return "nothing is known about the path: no reply has arrived";
  const maxRoundTripMs = 2 * delayMs + busyMs + RTT_TOLERANCE_MS;
  const isOnlyFlow = crossTraffic === "nothing";
  // A competing flow can keep the queue filled all the time.
  if (roundTripMs < 2 * (delayMs - jitterMs) || (isOnlyFlow && roundTripMs > maxRoundTripMs)) {
    return `its round trip takes ${formatMs(roundTripMs)}, though it is ${formatMs(2 * delayMs)}`;
  }
  const { datagramBytes, limitedBy } = reported;
  if (datagramBytes < 1232 || datagramBytes + IP_UDP_HEADER_BYTES > mtuBytes) {
    return `datagrams have ${datagramBytes} bytes there, though packets may have ${mtuBytes}`;
  }
  // Skipped for a slow receiver, since most of its traffic isn't the measured stream.
  if (busyMs === 0 && Math.abs(reported.bytesPerSecond - rate) > RATE_TOLERANCE * rate) {
    return `${formatBitRate(reported.bytesPerSecond)} arrive, though it is ${formatBitRate(rate)}`;
  }
  // Over a long path, a slow receiver looks like a slow path.
  const isSaturated = isOnlyFlow && Math.max(groupShare, busyShare) >= MIN_UTILIZATION;
  return isSaturated && limitedBy === "sender" && !isLimitedElsewhere
    ? "the sender limits it, though it sends all it may"
    : null;
}

function queueGoalMs({ delayMs, jitterMs, mtuBytes, bytesPerSecond }: PathOptions): Millis {
  const share = jitterMs > 0 ? MAX_QUEUE_RTT_SHARE_WITH_JITTER : MAX_QUEUE_RTT_SHARE;
  const packetsMs = MAX_QUEUE_PACKETS * mtuBytes / bytesPerSecond * 1000;
  return Math.max(MAX_QUEUE_MS, packetsMs, share * 2 * delayMs);
}

function describeTiming(ms: Millis, goalMs: Millis, eventPhrase: string): string {
  return ms === Infinity
    ? `never ${eventPhrase}`
    : `${eventPhrase} after ${formatMs(ms)}, not within ${formatMs(goalMs)}`;
}

function formatMs(ms: Millis): string {
  return formatDuration(Math.round(10 * ms) / 10);
}

function formatShare(share: number): string {
  return formatPercentage(roundShare(share));
}

/** Rounds to the printed precision. */
function roundShare(share: number): number {
  return Math.round(1000 * share) / 1000;
}
