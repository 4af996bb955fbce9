/**
 * FIFO order: if a process multicasts m before m', no process delivers m' unless it has delivered m
 * before.
 *
 * Each process must deliver a sender's messages in sequence, without leaving one out. There are two
 * ways to break that, and the witness says which: m comes *late*, after m'; or there is a *gap*,
 * and m never comes. A gap is a violation too, even in an order that may lose messages: the
 * definition requires that m was delivered, not that it was either first or lost.
 *
 * The same applies to a crashed process (its journal is a true beginning). In a damaged journal a
 * gap may be an unreadable line: inconclusive. So is the place of a message after a number that no
 * log mentions, unless the sender's own log shows that nothing had that number.
 *
 * Hadzilacos and Toueg 1994, section 3.2.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import { holdsUnless, inconclusive, type Property, type Verdict, violated } from "./verdict.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";

/** Judges FIFO order, in time O(D) for D deliveries. */
export function checkFifo(index: MessageIndex): Verdict {
  return judgeFifo("fifo", index);
}

/** Judges FIFO order for a property that includes it, at all processes or at some. */
export function judgeFifo(
  property: Property,
  index: MessageIndex,
  receivers = index.logs,
): Verdict {
  if (index.logs.length === 0) return inconclusive(property, "there is no log");
  let doubt = index.sequences.doubt;
  for (const log of receivers) {
    const fault = log.damaged ? findLate(log, index) : findOutOfTurn(log, index);
    if (fault !== null) return describe(property, log, fault, index);
    if (log.damaged) doubt ??= describeHole(log, index);
  }
  return holdsUnless(property, doubt);
}

/** `delivered` came before `earlier`, a message that the same sender had multicast before. */
interface OutOfTurn {
  delivered: number;
  earlier: number;
}

/** Finds the first message that isn't the next expected from its sender. */
function findOutOfTurn(log: DeliveryLog, index: MessageIndex): OutOfTurn | null {
  const { sequences } = index;
  const expected = new Map<ProcessId, number>();
  let sender = -1;
  let next = 0;
  for (const m of log.firsts) {
    const rank = sequences.rankOf(m);
    if (rank < 0) continue; // In doubt, or nobody's message, which integrity reports.
    if (index.senderOf(m) !== sender) {
      expected.set(sender, next);
      sender = index.senderOf(m);
      next = expected.get(sender) ?? 0;
    }
    if (rank !== next) return { delivered: m, earlier: sequences.at(sender, next) };
    next++;
  }
  return null;
}

/** Finds the first message that came after a later one from its sender; ignores gaps. */
function findLate(log: DeliveryLog, index: MessageIndex): OutOfTurn | null {
  const { sequences } = index;
  const latest = new Map<ProcessId, number>();
  for (const m of log.firsts) {
    const rank = sequences.rankOf(m);
    if (rank < 0) continue; // As above.
    const before = latest.get(index.senderOf(m));
    if (before !== undefined && sequences.rankOf(before) > rank) {
      return { delivered: before, earlier: m };
    }
    latest.set(index.senderOf(m), m);
  }
  return null;
}

/** Describes a gap in a damaged log without late messages. */
function describeHole(log: DeliveryLog, index: MessageIndex): string | null {
  const gap = findOutOfTurn(log, index);
  return gap && `process ${log.process}'s damaged log has ${index.nameOf(gap.delivered)} ` +
      `without ${index.nameOf(gap.earlier)}`;
}

function describe(
  property: Property,
  log: DeliveryLog,
  { delivered, earlier }: OutOfTurn,
  index: MessageIndex,
): Verdict {
  const sighting = index.sight(log, earlier);
  const fault = sighting.position < 0 ? "but never" : "before";
  return violated(
    property,
    `process ${log.process} delivered ${index.nameOf(delivered)} ${fault} ${sighting.message}, ` +
      `which process ${index.senderOf(earlier)} multicast earlier`,
    [index.sight(log, delivered), sighting],
  );
}
