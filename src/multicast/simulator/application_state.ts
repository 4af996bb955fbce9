/** Counts the events in the journal of a simulated application. */

import type { ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal, MULTICAST } from "../../history/journal.ts";

/** Counts the delivered messages that `process` sent. */
export function countDelivered(journal: Journal, process: ProcessId): number {
  const { kind, sender } = journal.columns();
  return kind.reduce(
    (count, eventKind, i) => eventKind === DELIVER && sender[i] === process ? count + 1 : count,
    0,
  );
}

export function countMulticast(journal: Journal): number {
  return journal.columns().kind.reduce(
    (sum, eventKind) => eventKind === MULTICAST ? sum + 1 : sum,
    0,
  );
}
