/**
 * Upper bounds on delivery latency and on the time that a run needs to finish. They are derived
 * from the run itself: its observed delays, its faults, and the round trips that its load needs.
 */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis } from "../../base/process.ts";
import { IP_UDP_HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import type { FaultFreePeriod, LatencyBounds } from "../history/latency_bounds.ts";
import { GROUP_LIMITS } from "../protocol/limits.ts";
import { NEW_MEMBER_GRACE_MS } from "../protocol/views/failure_detector.ts";
import { maxHeaderBytes } from "../wire/datagram_writer.ts";
import { earliestStopMs } from "./order_faults.ts";
import type { OrderSimulationOptions } from "./order_simulation_options.ts";

/**
 * Within this time after a fault, a process and the peer that must reply to it have both retried.
 */
const RETRY_ALLOWANCE_MS: Millis = 3000;

/**
 * The round trips needed after the retries: to retransmit, to acknowledge, and to agree on
 * completion.
 */
const RECOVERY_ROUND_TRIPS = 5;

/** The number of times that a saturated link may carry the same data, because queues overflow. */
const MAX_TRANSMISSIONS = 3;

/** With `--order none`, how long a process waits for missing messages at the end of the run. */
const FINAL_WAIT_MS: Millis = 10_000;

/** Tracks the fault-free periods of a run, and the longest delay within them. */
export class FaultFreeTracker {
  #periodStart: Micros = 0;
  /** The number of faults in progress. */
  #activeFaultCount = 0;
  readonly #periods: FaultFreePeriod[] = [];
  #longestDelay: Micros = 0;

  /** Records an instantaneous fault, such as a lost datagram. */
  recordInstantFault(now: Micros): void {
    this.#closePeriod(now);
    this.#periodStart = now;
  }

  /** Records the start of a fault with a duration, such as a pause. */
  recordFaultStart(now: Micros): void {
    this.#closePeriod(now);
    this.#activeFaultCount++;
  }

  recordFaultEnd(now: Micros): void {
    this.#activeFaultCount--;
    this.#periodStart = now;
  }

  /** Records the transit time of a datagram. */
  recordDelay(delay: Micros): void {
    if (this.#activeFaultCount === 0 && delay > this.#longestDelay) this.#longestDelay = delay;
  }

  /** Returns the bounds for the run up to `now`. */
  computeBounds(options: OrderSimulationOptions, now: Micros): LatencyBounds {
    const currentPeriod = this.#activeFaultCount > 0
      ? []
      : [{ since: this.#periodStart / 1000, until: now / 1000 }];
    const roundTripMs = 2 * this.#longestDelay / 1000;
    const { faults: { crashes }, silentCrashRate = 0 } = options;
    const crashDetectionMs = crashes > 0 && silentCrashRate > 0 ? NEW_MEMBER_GRACE_MS : 0;
    const maxDeliveryMs = RETRY_ALLOWANCE_MS + crashDetectionMs + estimateTransferMs(options) +
      roundTripMs * (RECOVERY_ROUND_TRIPS + estimateRoundTrips(options));
    const finalWaitMs = !ORDER_TRAITS[options.order].isReliable ? FINAL_WAIT_MS : 0;
    // Without a workload, the first multicast is a planned one.
    const firstPauseMs = options.messages > 0 ? options.intervalMaxMs : earliestStopMs(options);
    return {
      faultFreePeriods: [...this.#periods, ...currentPeriod],
      maxDeliveryMs,
      maxStartMs: RETRY_ALLOWANCE_MS + roundTripMs * RECOVERY_ROUND_TRIPS + firstPauseMs,
      maxFinishMs: maxDeliveryMs + finalWaitMs + earliestStopMs(options),
    };
  }

  /** Records the fault-free period that ends now, unless it is too short to check any bound. */
  #closePeriod(now: Micros): void {
    if (this.#activeFaultCount > 0 || now - this.#periodStart < RETRY_ALLOWANCE_MS * 1000) return;
    this.#periods.push({ since: this.#periodStart / 1000, until: now / 1000 });
  }
}

/** Estimates the round trips needed to send the whole load, if it is offered all at once. */
export function estimateRoundTrips(options: OrderSimulationOptions): number {
  const { processes, messages, payloadBytes } = options;
  const { reorderLimit, holdbackLimit, gapLimit, sharedBufferBytes } = {
    ...GROUP_LIMITS,
    ...options,
  };
  const segmentCount = countSegments(options);
  const halfBufferBytes = sharedBufferBytes / 2;
  const windowBytes = Math.max(
    Math.min(4096, halfBufferBytes),
    halfBufferBytes / Math.max(1, processes - 1),
  );
  // The terms cover the reorder buffer, the hold-back queue, the gap list and the send window.
  // Segments that arrive too early are dropped, and requested again only after a timeout.
  return 3 * segmentCount / reorderLimit + 2 * segmentCount / holdbackLimit +
    segmentCount / gapLimit / 8 +
    2 * (messages * payloadBytes + 16 * segmentCount) / windowBytes;
}

/**
 * Returns how long rate-limited links need for the whole load, assuming that it is sent a few times
 * and that each segment and each acknowledgement takes a whole datagram.
 */
export function estimateTransferMs(options: OrderSimulationOptions): Millis {
  const { processes, messages, payloadBytes, bytesPerSecond = Infinity } = options;
  const datagramCount = countSegments(options) * (1 + processes);
  const bytes = messages * payloadBytes +
    datagramCount * (maxHeaderBytes(processes) + IP_UDP_HEADER_BYTES);
  return MAX_TRANSMISSIONS * bytes / bytesPerSecond * 1000;
}

/** Returns an upper bound on the number of segments that one process sends. */
function countSegments(
  { processes, messages, payloadBytes, maxDatagramBytes }: OrderSimulationOptions,
): number {
  // The header takes up part of each datagram.
  const fragmentsPerMessage = Math.ceil((payloadBytes + 1) / Math.max(64, maxDatagramBytes - 130));
  // Ordering metadata adds segments: at the sequencer, up to one for each message of each process.
  return messages * (fragmentsPerMessage + processes) + 1;
}
