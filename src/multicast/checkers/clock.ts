/**
 * Checks Lamport's clock condition: if event a happened before event b, then C(a) < C(b).
 *
 * The clock advances when a process multicasts or receives a message. So at each process the times
 * of these events strictly increase, and a message is received later than it was multicast.
 * Deliveries only read the clock. So delivery times never decrease, may equal the times of
 * neighbouring events, and are never earlier than the message's multicast. (Deliveries are only
 * compared with deliveries, because some logs record the message's timestamp instead of the
 * process's clock, which is valid too.)
 *
 * Events without a time are skipped. If no event has a time, the verdict is inconclusive, since an
 * order without a clock neither satisfies nor violates the condition. Only recorded events are
 * checked, so incomplete, truncated and damaged journals are checked like any others.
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
  let hasLogicalTimes = false;
  for (const log of index.logs) {
    const violation = findC1Violation(log) ?? findC2Violation(log, index);
    if (violation !== null) return violation;
    hasLogicalTimes ||= log.columns.time.some((time) => !Number.isNaN(time));
  }
  return hasLogicalTimes ? holds("clock") : inconclusive("clock", "no log records a logical clock");
}

/** C1: finds two events of one process between which the clock didn't advance. */
function findC1Violation(log: DeliveryLog): Verdict | null {
  const { kind, time } = log.columns;
  let lastClockEvent = -1; // The last multicast or receive event.
  let lastDelivery = -1;
  for (let event = 0; event < kind.length; event++) {
    if (Number.isNaN(time[event]!)) continue;
    if (kind[event] === DELIVER) {
      if (lastDelivery >= 0 && time[event]! < time[lastDelivery]!) {
        return describeC1Violation(log, lastDelivery, event);
      }
      lastDelivery = event;
    } else if (kind[event] === MULTICAST || kind[event] === RECEIVE) {
      if (lastClockEvent >= 0 && !(time[event]! > time[lastClockEvent]!)) {
        return describeC1Violation(log, lastClockEvent, event);
      }
      lastClockEvent = event;
    }
  }
  return null;
}

function describeC1Violation(log: DeliveryLog, earlierEvent: number, laterEvent: number): Verdict {
  const { kind, time } = log.columns;
  const earlierMessage = formatEventMessage(log, earlierEvent);
  const laterMessage = formatEventMessage(log, laterEvent);
  return violated(
    "clock",
    `process ${log.process} ${VERBS[kind[earlierEvent]!]} ${earlierMessage} at time ${
      time[earlierEvent]
    }, ` +
      `then ${VERBS[kind[laterEvent]!]} ${laterMessage} at time ${time[laterEvent]}`,
    [
      { process: log.process, position: earlierEvent, message: earlierMessage },
      { process: log.process, position: laterEvent, message: laterMessage },
    ],
  );
}

/**
 * C2: finds a message whose receive time isn't after its multicast time, or whose delivery time is
 * before its multicast time.
 */
function findC2Violation(log: DeliveryLog, index: MessageIndex): Verdict | null {
  const { kind, sender, seq, time } = log.columns;
  for (let event = 0; event < kind.length; event++) {
    if (kind[event] !== RECEIVE && kind[event] !== DELIVER) continue;
    const m = index.find(sender[event]!, seq[event]!);
    const multicastEvent = m < 0 ? -1 : index.multicastEvents[m]!;
    if (multicastEvent < 0) continue; // No journal records its multicast.
    const senderLog = index.logOf(sender[event]!)!;
    const multicastTime = senderLog.columns.time[multicastEvent]!;
    // Both comparisons are false if a time is missing.
    const isTooEarly = kind[event] === RECEIVE
      ? time[event]! <= multicastTime
      : time[event]! < multicastTime;
    if (!isTooEarly) continue;
    const message = formatEventMessage(log, event);
    return violated(
      "clock",
      `process ${log.process} ${VERBS[kind[event]!]} ${message} at time ${time[event]}, ` +
        `but process ${senderLog.process} multicast it at time ${multicastTime}`,
      [
        { process: log.process, position: event, message },
        { process: senderLog.process, position: multicastEvent, message },
      ],
    );
  }
  return null;
}

function formatEventMessage({ process, columns }: DeliveryLog, event: number): string {
  const sender = columns.kind[event] === MULTICAST ? process : columns.sender[event]!;
  return `${sender}:${columns.seq[event]}`;
}
