/**
 * Logs in which each process numbers what it delivers, so that the same message has another number
 * at each process, and nothing can be compared.
 *
 * @module
 */

import { DELIVER, type Journal, MULTICAST } from "../../core/history/journal.ts";

/**
 * Whether the numbers in these journals count deliveries.
 *
 * If the n-th message has the same sender everywhere, they may be numbers that the group agreed on.
 */
export function countsDeliveries(journals: readonly Journal[]): boolean {
  const senders: number[] = [];
  let isMixed = false;
  let isShared = true;
  for (const journal of journals) {
    const { kind, sender, seq } = journal.columns();
    let delivered = 0;
    let first = 0;
    for (let i = 0; i < kind.length; i++) {
      if (kind[i] === MULTICAST) return false;
      if (kind[i] !== DELIVER) continue;
      if (delivered === 0) first = i;
      if (seq[first]! > 1 || seq[i] !== seq[first]! + delivered) return false;
      isMixed ||= sender[i] !== sender[first];
      senders[delivered] ??= sender[i]!;
      isShared &&= sender[i] === senders[delivered];
      delivered++;
    }
  }
  return isMixed && !isShared;
}
