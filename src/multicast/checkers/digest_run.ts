/**
 * A run with digests instead of journals, and what follows from one digest.
 *
 * As with journals, what a *complete* process doesn't say didn't happen; an *incomplete* one may
 * have continued.
 *
 * @module
 */

import { sumBy } from "../../core/protocol/sum.ts";
import type { DigestSummary, SenderSummary } from "../../core/history/delivery_digest.ts";
import type { ProcessId } from "../../core/protocol/process.ts";

/** What the checkers judge if there are no journals. */
export interface DigestRun {
  /** How many processes the group had. */
  readonly processes: number;
  /** The available digests, each with counts for all processes. */
  readonly digests: ReadonlyMap<ProcessId, DigestSummary>;
  /** The processes that did not finish the run, including all without a digest. */
  readonly incomplete: ReadonlySet<ProcessId>;
}

/** One process's digest, and whether it finished. */
export interface DigestLog {
  readonly process: ProcessId;
  readonly complete: boolean;
  readonly digest: DigestSummary;
}

/** The digests of a run by process number. */
export function digestLogs({ digests, incomplete }: DigestRun): DigestLog[] {
  return [...digests].sort(([a], [b]) => a - b).map(([process, digest]) => ({
    process,
    complete: !incomplete.has(process),
    digest,
  }));
}

/** How many different messages of a sender were delivered at least, ... */
export function leastDifferent({ delivered, repeated, unplaced }: SenderSummary): number {
  return delivered - repeated - unplaced;
}

/** ... and at most. */
export function mostDifferent(counts: SenderSummary): number {
  return Math.min(counts.delivered - counts.repeated, counts.highest);
}

/** How many deliveries a process made, including repeated ones. */
export function deliveries({ senders }: DigestSummary): number {
  return sumBy(senders, ({ delivered }) => delivered);
}

/** Is it known for each delivery whether it was the first? */
export function isPlaced({ senders }: DigestSummary): boolean {
  return senders.every(({ unplaced }) => unplaced === 0);
}

/** The highest message number that any process delivered from a sender; 0 if none. */
export function highestOf(sender: ProcessId, logs: readonly DigestLog[]): number {
  return Math.max(0, ...logs.map(({ digest }) => digest.senders[sender]!.highest));
}

/** The first process that left no digest. */
export function missingProcess({ processes, digests }: DigestRun): ProcessId | undefined {
  return range(processes).find((process) => !digests.has(process));
}

/** The numbers of `count` processes. */
export function range(count: number): ProcessId[] {
  return Array.from({ length: count }, (_, p) => p);
}
