/**
 * Fencing numbers. The token carries the last one, and each grant takes the next.
 *
 * The numbers are reserved in blocks, as by Percolator's timestamp oracle (Peng and Dabek,
 * Large-scale Incremental Processing Using Distributed Transactions and Notifications, 2010, section
 * 2.3). A lease request names a limit, which each supporter stores before it replies, and the lease
 * only covers the numbers up to that limit. A new token continues from the highest limit of its
 * voters, who include a supporter of every earlier lease.
 *
 * That fails if a majority of the state files is lost. So each start of a ring also moves the limit
 * up to the time in microseconds. A ring uses numbers far more slowly than the clock does.
 */

import type { Millis } from "../../base/process.ts";

export const MAX_FENCE = Number.MAX_SAFE_INTEGER;

/**
 * How many numbers a lease reserves. Each block costs a write to disk, and each new token skips the
 * rest of a block, which the clock makes up for in 10 ms.
 */
export const FENCE_BLOCK = 10_000;

/** A wrong clock can't use up the numbers. This is the year 2223, and leaves 10^15 of them. */
const MAX_CLOCK_FENCE = 8e15;

/** Returns the number that a ring starts above at this time. */
export function clockFence(unixTimeMs: Millis): number {
  return Math.min(MAX_CLOCK_FENCE, Math.max(0, Math.floor(unixTimeMs * 1000)));
}

/** Returns the end of the block that has the number after `fence`. */
export function nextFenceLimit(fence: number, block: number): number {
  return Math.min(MAX_FENCE, fence - fence % block + block);
}
