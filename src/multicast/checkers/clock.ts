/**
 * Checks Lamport's clock condition: if event a happened before event b, then C(a) < C(b).
 *
 * The clock counts multicasts and receipts from the network. So at each process the times of these
 * events strictly increase, and a message is received later than it was multicast. Deliveries only
 * read the clock. So their times never decrease, may equal each other and those of neighbouring
 * events, and never precede their own multicast. (Deliveries are only compared with deliveries,
 * because some logs record the message's timestamp instead of the process's clock, which is valid
 * too.)
 *
 * Events without a time are skipped. Without any time at all the verdict is inconclusive, since an
 * order without a clock neither satisfies nor violates the condition. Only recorded events are
 * checked, so crashed, truncated and damaged journals count as far as they go.
 *
 * Lamport 1978, section 1, conditions C1 and C2.
 */

import { DELIVER, MULTICAST, RECEIVE } from "../../history/journal.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holds, inconclusive, type Verdict, violated } from "./verdict.ts";

const VERBS = ["multicast", "received", "delivered"] as const;

/** Takes O(E) time for E events. */
export function checkClock(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("clock", "there is no log");
  let timed = false;
  for (const log of index.logs) {
    const violation = findC1Violation(log) ?? findC2Violation(log, index);
    if (violation !== null) return violation;
    timed ||= log.columns.time.some((time) => !Number.isNaN(time));
  }
  return timed ? holds("clock") : inconclusive("clock", "no log records a logical clock");
}

/** C1: finds two events of one process between which the clock didn't advance. */
function findC1Violation(log: DeliveryLog): Verdict | null {
  const { kind, time } = log.columns;
  let counted = -1; // The last event that the clock counts.
  let read = -1; // The last delivery.
  for (let event = 0; event < kind.length; event++) {
    if (Number.isNaN(time[event]!)) continue;
    if (kind[event] === DELIVER) {
      if (read >= 0 && time[event]! < time[read]!) return describeC1Violation(log, read, event);
      read = event;
    } else if (kind[event] === MULTICAST || kind[event] === RECEIVE) {
      if (counted >= 0 && !(time[event]! > time[counted]!)) {
        return describeC1Violation(log, counted, event);
      }
      counted = event;
    }
  }
  return null;
}

function describeC1Violation(log: DeliveryLog, before: number, after: number): Verdict {
  const { kind, time } = log.columns;
  const first = nameEvent(log, before);
  const second = nameEvent(log, after);
  return violated(
    "clock",
    `process ${log.process} ${VERBS[kind[before]!]} ${first} at time ${time[before]}, ` +
      `then ${VERBS[kind[after]!]} ${second} at time ${time[after]}`,
    [
      { process: log.process, position: before, message: first },
      { process: log.process, position: after, message: second },
    ],
  );
}

/** C2: finds a message received no later, or delivered earlier, than it was multicast. */
function findC2Violation(log: DeliveryLog, index: MessageIndex): Verdict | null {
  const { kind, sender, seq, time } = log.columns;
  for (let event = 0; event < kind.length; event++) {
    if (kind[event] !== RECEIVE && kind[event] !== DELIVER) continue;
    const m = index.find(sender[event]!, seq[event]!);
    const multicast = m < 0 ? -1 : index.multicastEvents[m]!;
    if (multicast < 0) continue; // No journal records its multicast.
    const origin = index.logOf(sender[event]!)!;
    const sent = origin.columns.time[multicast]!;
    // Both comparisons are false if a time is missing.
    const back = kind[event] === RECEIVE ? time[event]! <= sent : time[event]! < sent;
    if (!back) continue;
    const message = nameEvent(log, event);
    return violated(
      "clock",
      `process ${log.process} ${VERBS[kind[event]!]} ${message} at time ${time[event]}, ` +
        `but process ${origin.process} multicast it at time ${sent}`,
      [
        { process: log.process, position: event, message },
        { process: origin.process, position: multicast, message },
      ],
    );
  }
  return null;
}

function nameEvent({ process, columns }: DeliveryLog, event: number): string {
  const sender = columns.kind[event] === MULTICAST ? process : columns.sender[event]!;
  return `${sender}:${columns.seq[event]}`;
}
