/** The time that uniform delivery takes on a network with known delays. */

import type { Millis, ProcessId } from "./process.ts";

/** One-way delays: `delays[from][to]`, with 0 on the diagonal. */
export type DelayMatrix = readonly (readonly Millis[])[];

/**
 * Returns the time from a multicast until every process has the message and knows that it is safe:
 * that half of the processes have it or, in a group of two, both. Each receiver acknowledges
 * directly to all others. No order that survives the crash of any minority can deliver sooner.
 *
 * ```ts
 * import { uniformDeliveryMs } from "./uniform_delivery.ts";
 *
 * // The sender learns last, from the acknowledgement of its nearest neighbour.
 * console.assert(uniformDeliveryMs([[0, 10, 15], [10, 0, 20], [15, 20, 0]], 0) === 20);
 * ```
 */
export function uniformDeliveryMs(delays: DelayMatrix, sender: ProcessId): Millis {
  const size = delays.length;
  const holderCount = size === 2 ? 2 : Math.ceil(size / 2);
  const fromSender = delays[sender]!;
  const ackTimes = new Float64Array(size);
  let lastMs = 0;
  for (let receiver = 0; receiver < size; receiver++) {
    for (let q = 0; q < size; q++) ackTimes[q] = fromSender[q]! + delays[q]![receiver]!;
    lastMs = Math.max(lastMs, fromSender[receiver]!, ackTimes.sort()[holderCount - 1]!);
  }
  return lastMs;
}
