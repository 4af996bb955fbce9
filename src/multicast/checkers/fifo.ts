/**
 * Checks FIFO order: if a process multicasts m before m', no process delivers m' unless it has
 * already delivered m.
 *
 * Each process must deliver a sender's messages in sequence, without skipping any. The witness
 * distinguishes two violations: m is *late* and follows m', or there is a *gap* and m is never
 * delivered. A gap is a violation even in an order that may lose messages, because the definition
 * requires that m was delivered.
 *
 * The same applies to a crashed process, whose journal ends early but omits no events. In a damaged
 * journal a gap may be an unreadable line, so the verdict is inconclusive. The verdict is also
 * inconclusive for a message that follows a sequence number that no log mentions, unless the
 * sender's log shows that the number was unused.
 *
 * Hadzilacos and Toueg 1994, section 3.2.
 */

import type { ProcessId } from "../../base/process.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import {
  holdsOrInconclusive,
  inconclusive,
  type Property,
  type Verdict,
  violated,
} from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkFifo(index: MessageIndex): Verdict {
  return checkFifoFor("fifo", index);
}

/** Checks FIFO order as part of `property`, at all processes or only at `receivers`. */
export function checkFifoFor(
  property: Property,
  index: MessageIndex,
  receivers = index.logs,
): Verdict {
  if (index.logs.length === 0) return inconclusive(property, "there is no log");
  let inconclusiveReason = index.sequences.uncertaintyReason;
  for (const log of receivers) {
    const violation = log.isDamaged ? findLateDelivery(log, index) : findOutOfSequence(log, index);
    if (violation !== null) return describeViolation(property, log, violation, index);
    if (log.isDamaged) inconclusiveReason ??= describeGap(log, index);
  }
  return holdsOrInconclusive(property, inconclusiveReason);
}

/** `delivered` was delivered before `earlier`, which the same sender had multicast first. */
interface FifoViolation {
  delivered: number;
  earlier: number;
}

/** Finds the first message that isn't the next expected from its sender. */
function findOutOfSequence(log: DeliveryLog, index: MessageIndex): FifoViolation | null {
  const { sequences } = index;
  const expectedRanks = new Map<ProcessId, number>();
  let sender = -1;
  let expectedRank = 0;
  for (const m of log.firstDeliveries) {
    const rank = sequences.rankOf(m);
    if (rank < 0) continue; // Unknown rank, or no sender, which the integrity checker reports.
    if (index.senderOf(m) !== sender) {
      expectedRanks.set(sender, expectedRank);
      sender = index.senderOf(m);
      expectedRank = expectedRanks.get(sender) ?? 0;
    }
    if (rank !== expectedRank) return { delivered: m, earlier: sequences.at(sender, expectedRank) };
    expectedRank++;
  }
  return null;
}

/** Finds the first message that was delivered after a later one from its sender. Ignores gaps. */
function findLateDelivery(log: DeliveryLog, index: MessageIndex): FifoViolation | null {
  const { sequences } = index;
  const latestBySender = new Map<ProcessId, number>();
  for (const m of log.firstDeliveries) {
    const rank = sequences.rankOf(m);
    if (rank < 0) continue; // Skipped, as in `findOutOfSequence`.
    const previous = latestBySender.get(index.senderOf(m));
    if (previous !== undefined && sequences.rankOf(previous) > rank) {
      return { delivered: previous, earlier: m };
    }
    latestBySender.set(index.senderOf(m), m);
  }
  return null;
}

/** Describes the first gap in a damaged log that has no late messages; null if there is no gap. */
function describeGap(log: DeliveryLog, index: MessageIndex): string | null {
  const gap = findOutOfSequence(log, index);
  return gap && `process ${log.process}'s damaged log has ${index.formatMessage(gap.delivered)} ` +
      `without ${index.formatMessage(gap.earlier)}`;
}

function describeViolation(
  property: Property,
  log: DeliveryLog,
  { delivered, earlier }: FifoViolation,
  index: MessageIndex,
): Verdict {
  const earlierDelivery = index.witnessEvent(log, earlier);
  const relation = earlierDelivery.position < 0 ? "but never" : "before";
  return violated(
    property,
    `process ${log.process} delivered ${
      index.formatMessage(delivered)
    } ${relation} ${earlierDelivery.message}, ` +
      `which process ${index.senderOf(earlier)} multicast earlier`,
    [index.witnessEvent(log, delivered), earlierDelivery],
  );
}
