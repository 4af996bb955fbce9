/**
 * Decides whether a run's faults excuse a killed command. The limits are those that the docs
 * promise, not the protocol's own intervals, so that a protocol that renews too late fails.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultSpan } from "../../history/network_trace.ts";
import { computeRingTiming, majoritySize } from "../protocol/ring_options.ts";
import { longestRoundTripMs } from "./ring_bounds.ts";
import type { RingSimulationOptions } from "./ring_simulation_options.ts";

/** Without an outage, a command survives this share of lost or late datagrams. */
const TOLERATED_LOSS_RATE = 0.05;

/** A command that has just been killed. */
interface Holder {
  readonly node: ProcessId;
  readonly startedAt: Millis;
  readonly at: Millis;
  /** The size of the holder's machine list. */
  readonly listSize: number;
  /** The other running nodes that the protocol allows to support the holder's token. */
  readonly peers: readonly ProcessId[];
}

/**
 * Returns whether the holder was running, and in contact with a majority, for the last lease, apart
 * from an outage shorter than half a lease less a round trip, or one that ended before the command
 * started.
 */
export function wasHolderHealthy(
  { node, startedAt, at, listSize, peers }: Holder,
  spans: readonly FaultSpan[],
  options: RingSimulationOptions,
): boolean {
  const { leaseMs, faults, faultPeriodMs, dropPlan = [] } = options;
  const since = at - leaseMs;
  const recentSpans = spans.filter(({ end }) => end === null || end > since);
  const wasRunning = (machine: ProcessId) =>
    recentSpans.every(({ process }) => process !== machine);
  const lossRate = since < faultPeriodMs ? faults.lossRate + faults.reorderRate : 0;
  if (!wasRunning(node) || lossRate > TOLERATED_LOSS_RATE) return false;
  const shortestLeaseMs = leaseMs / (1 + faults.driftRate / 2);
  const outageLimitMs = shortestLeaseMs / 2 - longestRoundTripMs(options) -
    dropPlan.length * computeRingTiming(leaseMs).leaseRetryMs;
  const supporters = peers.filter(wasRunning).filter((peer) => {
    const outages = recentSpans.filter((span) => affectsLink(span, node, peer));
    if (outages.length === 0) return true;
    const endAt = Math.max(...outages.map(({ end }) => end ?? at));
    return lossRate === 0 && (endAt <= startedAt || endAt - outages[0]!.at < outageLimitMs);
  });
  return outageLimitMs > 0 && supporters.length + 1 >= majoritySize(listSize);
}

function affectsLink({ links }: FaultSpan, a: ProcessId, b: ProcessId): boolean {
  return links.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
}
