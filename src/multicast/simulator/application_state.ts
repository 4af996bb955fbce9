/**
 * The state of the simulated application: the ordered list of its deliveries. With state transfer,
 * a process that rejoins ends up with the same log as the others.
 */

import type { ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal, MULTICAST } from "../../history/journal.ts";

/** Serializes the sender and sequence number of each delivered message. */
export function saveDeliveries(journal: Journal): Uint8Array {
  const { kind, sender, seq } = journal.columns();
  const deliveries: number[] = [];
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER) deliveries.push(sender[i]!, seq[i]!);
  }
  return new Uint8Array(Uint32Array.from(deliveries).buffer);
}

/**
 * Appends the deliveries in `state` that are missing from the journal. Returns how many were added.
 */
export function restoreDeliveries(journal: Journal, state: Uint8Array): number {
  const { kind, sender, seq } = journal.columns();
  const latestSeqs = new Map<number, number>();
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER) latestSeqs.set(sender[i]!, seq[i]!);
  }
  const deliveries = new Uint32Array(state.slice().buffer);
  let addedCount = 0;
  for (let i = 0; i < deliveries.length; i += 2) {
    if (deliveries[i + 1]! <= (latestSeqs.get(deliveries[i]!) ?? 0)) continue;
    journal.deliver(deliveries[i]!, deliveries[i + 1]!, NaN, NaN);
    addedCount++;
  }
  return addedCount;
}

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
