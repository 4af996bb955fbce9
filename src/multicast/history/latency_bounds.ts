/** The time bounds within which a run must make progress, given its network. */

import type { Millis } from "../../base/process.ts";

/** A period in which every datagram arrived and every process was running. */
export interface FaultFreePeriod {
  readonly since: Millis;
  readonly until: Millis;
}

export interface LatencyBounds {
  /** In chronological order. */
  readonly faultFreePeriods: readonly FaultFreePeriod[];
  /** The maximum time from a multicast, or from the start of a fault-free period, to a delivery. */
  readonly maxDeliveryMs: Millis;
  /**
   * The maximum time from the start of the run, or of a fault-free period, to each process's first
   * multicast.
   */
  readonly maxStartMs: Millis;
  /**
   * The maximum time from the last multicast, or from the start of a fault-free period, to the end
   * of the run.
   */
  readonly maxFinishMs: Millis;
}
