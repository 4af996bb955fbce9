/**
 * A run with digests instead of journals, and the facts that follow from one digest.
 *
 * As with journals, a process that finished the run (a *complete* process) has recorded all of its
 * events, while an *incomplete* process may have had further events. A digest counts a delivery as
 * `unplaced` if it came too late for the digest to determine whether it is a duplicate.
 */

import type { ProcessId } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import type { DigestSummary, SenderSummary } from "../../history/delivery_digest.ts";

/** The checkers' input if there are no journals. */
export interface DigestRun {
  /** The number of processes in the group. */
  readonly processes: number;
  /** The available digests, each with counts for all processes. */
  readonly digests: ReadonlyMap<ProcessId, DigestSummary>;
  /** The processes that did not finish the run, including all without a digest. */
  readonly incomplete: ReadonlySet<ProcessId>;
}

/** One process's digest, and whether the process finished the run. */
export interface DigestLog {
  readonly process: ProcessId;
  readonly isComplete: boolean;
  readonly digest: DigestSummary;
}

/** Returns a run's digests, sorted by process number. */
export function listDigestLogs({ digests, incomplete }: DigestRun): DigestLog[] {
  return [...digests].sort(([a], [b]) => a - b).map(([process, digest]) => ({
    process,
    isComplete: !incomplete.has(process),
    digest,
  }));
}

/** Returns a lower bound on the number of distinct messages delivered from a sender. */
export function minDistinct({ delivered, repeated, unplaced }: SenderSummary): number {
  return delivered - repeated - unplaced;
}

/** Returns an upper bound on the number of distinct messages delivered from a sender. */
export function maxDistinct(counts: SenderSummary): number {
  return Math.min(counts.delivered - counts.repeated, counts.highest);
}

/** Returns the number of a process's deliveries, including duplicates. */
export function countDeliveries({ senders }: DigestSummary): number {
  return sumBy(senders, ({ delivered }) => delivered);
}

/** Whether the digest has classified every delivery as either new or a duplicate. */
export function areDuplicatesKnown({ senders }: DigestSummary): boolean {
  return senders.every(({ unplaced }) => unplaced === 0);
}

/** Returns the highest message number that any process delivered from a sender, or 0. */
export function highestDelivered(sender: ProcessId, logs: readonly DigestLog[]): number {
  return Math.max(0, ...logs.map(({ digest }) => digest.senders[sender]!.highest));
}

/** Returns the first process that left no digest. */
export function findProcessWithoutDigest({ processes, digests }: DigestRun): ProcessId | undefined {
  return range(processes).find((process) => !digests.has(process));
}

/** Returns the numbers from 0 to `count - 1`. */
export function range(count: number): ProcessId[] {
  return Array.from({ length: count }, (_, p) => p);
}
