/** Measures the throughput of a flow over time. */

import type { Millis } from "../../base/process.ts";

/** The width of the buckets in which bytes are counted. */
const BUCKET_MS: Millis = 10;

/**
 * Whether a datagram carried new data ("new"), a duplicate ("repeated"), or only FEC parity
 * ("spare").
 */
export type DatagramUsage = "new" | "repeated" | "spare";

export class FlowMeter {
  /** The new bytes received in each bucket. */
  readonly buckets: number[] = [];
  /** The total number of bytes received. */
  bytes = 0;
  /** The bytes received as duplicates. */
  duplicateBytes = 0;

  add(now: Millis, bytes: number, usage: DatagramUsage = "new"): void {
    this.bytes += bytes;
    if (usage === "repeated") this.duplicateBytes += bytes;
    const bucket = Math.floor(now / BUCKET_MS);
    while (this.buckets.length <= bucket) this.buckets.push(0);
    if (usage === "new") this.buckets[bucket]! += bytes;
  }
}

/** Returns the combined goodput of the flows, in bytes per second. */
export function computeGoodput(flows: readonly FlowMeter[], from: Millis, to: Millis): number {
  let bytes = 0;
  const firstBucket = Math.round(from / BUCKET_MS);
  const endBucket = Math.round(to / BUCKET_MS);
  for (const { buckets } of flows) {
    for (let bucket = firstBucket; bucket < endBucket; bucket++) bytes += buckets[bucket] ?? 0;
  }
  return bytes / (endBucket - firstBucket) / BUCKET_MS * 1000;
}
