/**
 * How long things may take in a simulated token ring, given its lease and what its network and its
 * machines did.
 *
 * @module
 */

import type { FaultSpan } from "../../core/history/network_trace.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { HolderCrash, Period, RingBounds } from "../history/ring_history.ts";
import { GRANTS_PER_EPOCH } from "../protocol/messages.ts";
import { ringTimes } from "../protocol/ring_options.ts";
import { RECOVERY_LEASES, type RingSimulationOptions } from "./ring_simulation_options.ts";

/** After a crash of its holder, and nothing else, the token is replaced within this many leases. It
 * hardly ever takes half of that. */
const REPAIR_LEASES = 3;

/** Clocks that are slow, and rounding. */
const MARGIN = 1.2;

/** A network this much faster than a lease explains nothing. */
const FAST = 50;

/** Before a crash, nothing else may have gone wrong for this long, if its repair is judged. */
const CALM_LEASES = 2;

/** The bounds of a run.
 *
 * @param slowestMs The longest that a datagram took once all was well.
 * @param processes How many there have been. */
export function ringBounds(
  { leaseMs, faults: { lateMaxMs } }: RingSimulationOptions,
  slowestMs: Millis,
  processes: number,
): RingBounds {
  const { askAgainMs, wantFirstMs, wantLastMs, flightMs, campaignMinMs } = ringTimes(leaseMs);
  const hopMs = slowestMs + lateMaxMs;
  return {
    hopMs: MARGIN * hopMs,
    // Supporters are asked, and answer.
    grantMs: MARGIN * (askAgainMs + 2 * hopMs),
    // A token that was on its way didn't hear of the first request.
    noticeMs: MARGIN * (Math.max(wantFirstMs, wantLastMs) + flightMs + 2 * hopMs),
    repairMs: REPAIR_LEASES * leaseMs,
    campaigns: { processes, pauseMs: campaignMinMs / MARGIN },
  };
}

/** Whether the network delays nothing by itself, the list of machines stays the same, and a majority
 * stays if one node goes. */
export function isGood({ nodes, leaseMs, faults }: RingSimulationOptions): boolean {
  const { lossRate, reorderRate, echoRate, lateMaxMs, delayMeanMs, listChanges } = faults;
  const isFast = FAST * (delayMeanMs + lateMaxMs) < leaseMs;
  return nodes >= 3 && isFast && lossRate + reorderRate + echoRate + listChanges === 0;
}

/** The crash of a node that had the token, or was about to make it. */
export interface TokenCrash {
  readonly node: ProcessId;
  readonly at: Millis;
  /** When the outage began that is just over; null if there was none. What went wrong at that moment
   * is no excuse any more. */
  readonly outageAt: Millis | null;
}

/** Crashes that cost the ring its token, each with the time until which nothing else went wrong. */
export function judgedCrashes(
  crashes: readonly TokenCrash[],
  spans: readonly FaultSpan[],
  options: RingSimulationOptions,
): HolderCrash[] {
  const { leaseMs } = options;
  if (!isGood(options)) return [];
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

/** When nothing had gone wrong for a while, except that nodes left properly, one at a time. A token
 * that is lost then was lost by the protocol. */
export function calmPeriods(
  spans: readonly FaultSpan[],
  options: RingSimulationOptions,
): Period[] {
  const { leaseMs, startMaxMs, grantsPerEpoch } = options;
  if (!isGood(options) || grantsPerEpoch < GRANTS_PER_EPOCH) return [];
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
