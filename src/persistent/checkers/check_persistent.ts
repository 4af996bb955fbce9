/**
 * Checks a history of persistent multicast: what the coordinator stored, what it acknowledged to
 * senders, and what the participants logged. `logs.ts` checks the logs, and `td_rule.ts` checks
 * which member gets which message.
 */

import type { PersistentHistory, StoredEvent } from "../history/persistent_history.ts";
import { Timelines } from "../history/timelines.ts";
import { checkLatencyBounds } from "./latency_bounds.ts";
import { checkGroupTime, checkStaleLeaders } from "./leader_terms.ts";
import { checkLogs } from "./logs.ts";
import { checkRequestOrder } from "./request_order.ts";
import { checkTdRule } from "./td_rule.ts";
import { PERSISTENT_PROPERTIES, type PersistentViolation, violationAt } from "./verdict.ts";

/** Returns the first violation of each property. */
export function checkPersistent(history: PersistentHistory): PersistentViolation[] {
  const timelines = new Timelines(history.events);
  const violations = [
    checkDurability(history, timelines),
    checkQueues(history),
    checkSequence(history, timelines),
    ...checkLogs(history, timelines),
    ...checkTdRule(history, timelines),
    checkRequestOrder(history),
    checkLatencyBounds(history),
    checkStaleLeaders(history),
    checkGroupTime(history),
  ];
  return PERSISTENT_PROPERTIES.flatMap((property) =>
    violations.find((violation) => violation?.property === property) ?? []
  );
}

/**
 * Checks the message sequence of each timeline: sequence numbers have no gaps, each request is
 * stored once, and timestamps match the clock and never decrease.
 */
function checkSequence(
  { events, members }: PersistentHistory,
  timelines: Timelines,
): PersistentViolation | null {
  const messagesByRequest = new Map<string, StoredEvent>();
  let previous = { seq: 0, at: -Infinity };
  for (const [index, event] of events.entries()) {
    if (event.event === "restored") {
      const inheritedMessages = timelines.at(index).inheritedEvents.filter((event) =>
        event.event === "stored"
      );
      messagesByRequest.clear();
      for (const message of inheritedMessages) {
        messagesByRequest.set(`${message.sender} ${message.request}`, message);
      }
      previous = inheritedMessages.at(-1) ?? { seq: 0, at: -Infinity };
    }
    if (event.event !== "stored") continue;
    const { seq, at, handledAt, sender, request } = event;
    const key = `${sender} ${request}`;
    const messageLabel = `message ${seq} of ${members[sender]}`;
    const copy = messagesByRequest.get(key);
    if (copy !== undefined) {
      const witness = `${messageLabel} is also stored as message ${copy.seq}`;
      return { ...violationAt("once", witness, seq), otherSeq: copy.seq };
    }
    messagesByRequest.set(key, event);
    if (seq !== previous.seq + 1) {
      const witness = `${messageLabel} follows message ${previous.seq}`;
      return { ...violationAt("order", witness, seq), otherSeq: previous.seq };
    }
    if (at < previous.at) {
      return violationAt(
        "order",
        `${messageLabel} has time ${at}, but the previous message has time ${previous.at}`,
        seq,
      );
    }
    if (at !== handledAt) {
      return violationAt(
        "order",
        `${messageLabel} has time ${at}, but the clock showed ${handledAt}`,
        seq,
      );
    }
    previous = event;
  }
  return null;
}

/** Checks that every acknowledged message is stored under the acknowledged sequence number. */
function checkDurability(
  { events, members }: PersistentHistory,
  timelines: Timelines,
): PersistentViolation | null {
  for (const event of events) {
    if (event.event !== "acknowledged") continue;
    const { member, request, seq } = event;
    const messages = timelines.withSeq(seq);
    if (messages.some((message) => message.sender === member && message.request === request)) {
      continue;
    }
    const problem = messages.length === 0 ? "is not stored" : "is a different one";
    const name = members[member];
    const witness = `${name} got an acknowledgement for message ${seq}, which ${problem}`;
    return violationAt("durable", witness, seq);
  }
  return null;
}

/** Checks that no message leaves an offline queue silently before it is acknowledged. */
function checkQueues({ events, members }: PersistentHistory): PersistentViolation | null {
  const acknowledgedRequests = new Set<string>();
  for (const event of events) {
    if (event.event === "acknowledged") acknowledgedRequests.add(event.request);
    if (event.event !== "dequeued" || acknowledgedRequests.has(event.request)) continue;
    const witness = `${members[event.member]} dropped a queued message that wasn't acknowledged`;
    const place = { message: null, processes: [event.member], at: null };
    return { property: "durable", witness, place };
  }
  return null;
}
