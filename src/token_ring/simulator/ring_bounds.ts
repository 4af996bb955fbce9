/**
 * The time bounds that the checkers apply to a simulated token ring, derived from its lease and its
 * faults.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import type { HolderCrash, Period, RingBounds } from "../history/ring_history.ts";
import { GRANTS_PER_EPOCH } from "../protocol/messages.ts";
import { ringTimes } from "../protocol/ring_options.ts";
import { RECOVERY_LEASES, type RingSimulationOptions } from "./ring_simulation_options.ts";

/**
 * If the holder's crash is the only fault, the token is replaced within this many leases. It rarely
 * takes half of that.
 */
const REPAIR_LEASES = 3;

/** Allows for slow clocks and rounding. */
const MARGIN = 1.2;

/** Delays that are this many times shorter than a lease are negligible. */
const NEGLIGIBLE_DELAY_RATIO = 50;

/** The repair after a crash is checked only if no other fault occurred for this long before it. */
const CALM_LEASES = 2;

/**
 * Returns the bounds of a run.
 *
 * @param slowestMs The longest delay of a datagram after healing.
 * @param processes The number of processes that have run.
 */
export function ringBounds(
  { leaseMs, faults: { lateMaxMs } }: RingSimulationOptions,
  slowestMs: Millis,
  processes: number,
): RingBounds {
  const { leaseRetryMs, wantFirstMs, wantMaxMs, rotationMs, campaignMinMs } = ringTimes(leaseMs);
  const hopMs = slowestMs + lateMaxMs;
  return {
    hopMs: MARGIN * hopMs,
    // One round trip to the supporters.
    grantMs: MARGIN * (leaseRetryMs + 2 * hopMs),
    // A token in flight may have missed the first request.
    noticeMs: MARGIN * (Math.max(wantFirstMs, wantMaxMs) + rotationMs + 2 * hopMs),
    repairMs: REPAIR_LEASES * leaseMs,
    campaigns: { processes, pauseMs: campaignMinMs / MARGIN },
  };
}

/**
 * Returns whether the network is fast and lossless, the machine list is constant, and a majority
 * remains if one node fails.
 */
export function isBenignNetwork({ nodes, leaseMs, faults }: RingSimulationOptions): boolean {
  const { lossRate, reorderRate, lateDuplicateRate, lateMaxMs, delayMeanMs, listChanges } = faults;
  const isFast = NEGLIGIBLE_DELAY_RATIO * (delayMeanMs + lateMaxMs) < leaseMs;
  return nodes >= 3 && isFast && lossRate + reorderRate + lateDuplicateRate + listChanges === 0;
}

/** The crash of a node that held the token, or was about to create it. */
export interface TokenCrash {
  readonly node: ProcessId;
  readonly at: Millis;
  /**
   * When the preceding outage started; null if there was none. The faults that started then don't
   * excuse a slow repair.
   */
  readonly outageAt: Millis | null;
}

/**
 * Returns the crashes that lost the token and whose repair can be checked, each with the time of
 * the next fault.
 */
export function checkableCrashes(
  crashes: readonly TokenCrash[],
  spans: readonly FaultSpan[],
  options: RingSimulationOptions,
): HolderCrash[] {
  const { leaseMs } = options;
  if (!isBenignNetwork(options)) return [];
  return crashes.flatMap(({ node, at, outageAt }) => {
    const since = (outageAt ?? at) - CALM_LEASES * leaseMs;
    let calmUntil = Infinity;
    for (const span of spans) {
      const isThis = span.kind === "crash" && span.process === node && span.at === at;
      if (isThis || span.at === outageAt || (span.end !== null && span.end < since)) continue;
      calmUntil = Math.min(calmUntil, span.at);
    }
    return calmUntil > at ? [{ node, at, calmUntil }] : [];
  });
}

/**
 * Returns the periods without recent faults, apart from graceful leaves of one node at a time. A
 * token that is lost in such a period was lost by the protocol.
 */
export function calmPeriods(
  spans: readonly FaultSpan[],
  options: RingSimulationOptions,
): Period[] {
  const { leaseMs, startMaxMs, grantsPerEpoch } = options;
  if (!isBenignNetwork(options) || grantsPerEpoch < GRANTS_PER_EPOCH) return [];
  const periods: Period[] = [];
  const calmMs = RECOVERY_LEASES * leaseMs;
  let since = startMaxMs + calmMs;
  let backAt = -Infinity;
  for (const { kind, at, end } of spans) {
    const isAlone = kind === "leave" && at > backAt;
    if (kind === "leave") backAt = Math.max(backAt, (end ?? Infinity) + leaseMs);
    if (isAlone) continue;
    if (at > since) periods.push({ since, until: at });
    since = Math.max(since, (end ?? Infinity) + calmMs);
  }
  if (since < Infinity) periods.push({ since, until: Infinity });
  return periods;
}
