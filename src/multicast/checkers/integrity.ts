/**
 * Checks integrity: a process delivers a message at most once, and only if the message was
 * previously multicast.
 *
 * Every delivery counts, even by a process that crashed later. Only the sender's journal shows
 * whether a message was multicast. If that journal is missing, or is incomplete or damaged and
 * doesn't mention the message, the verdict is inconclusive. The same applies if the logs record no
 * multicasts at all. However, an excluded process may have been killed before it could write its
 * last events, so its multicasts needn't be recorded. This checker verifies that the multicast
 * precedes the delivery only at the sender; the causal checker verifies this across processes.
 *
 * Hadzilacos and Toueg 1994, section 3.1.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holds, holdsOrInconclusive, inconclusive, type Verdict, violated } from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkIntegrity(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("integrity", "there is no log");
  let inconclusiveReason: string | null = null;
  for (const log of index.logs) {
    const violation = findDuplicate(log, index) ?? findUnsentDelivery(log, index) ??
      findEarlyDelivery(log, index);
    if (violation !== null) return violation;
    inconclusiveReason ??= findUnconfirmedMulticast(log, index);
  }
  return holdsOrInconclusive("integrity", inconclusiveReason);
}

/** Checks the part of integrity that deliveries alone can show. */
export function checkNoDuplication(index: MessageIndex): Verdict {
  for (const log of index.logs) {
    const violation = findDuplicate(log, index);
    if (violation !== null) return violation;
  }
  return holds("integrity");
}

function findDuplicate(log: DeliveryLog, index: MessageIndex): Verdict | null {
  const { messages, firstDeliveries } = log;
  if (messages.length === firstDeliveries.length) return null;
  // Up to the first duplicate, the arrays are equal.
  let duplicateIndex = 0;
  while (messages[duplicateIndex] === firstDeliveries[duplicateIndex]) duplicateIndex++;
  const m = messages[duplicateIndex]!;
  const message = index.formatMessage(m);
  return violated("integrity", `process ${log.process} delivered ${message} twice`, [
    index.witnessEvent(log, m),
    { process: log.process, position: duplicateIndex, message },
  ]);
}

function findUnsentDelivery(log: DeliveryLog, index: MessageIndex): Verdict | null {
  for (const m of log.firstDeliveries) {
    if (!index.wasNeverMulticast(m)) continue;
    const sender = index.senderOf(m);
    const explanation = index.logOf(sender) === undefined
      ? `but the group has no process ${sender}`
      : `which process ${sender} never multicast`;
    return violated(
      "integrity",
      `process ${log.process} delivered ${index.formatMessage(m)}, ${explanation}`,
      [index.witnessEvent(log, m)],
    );
  }
  return null;
}

/** Finds a message that its sender delivered before multicasting it. */
function findEarlyDelivery(log: DeliveryLog, index: MessageIndex): Verdict | null {
  const positions = index.positionsIn(log);
  let deliveredCount = 0;
  for (const action of log.actions) {
    if (action >= 0) {
      deliveredCount++;
      continue;
    }
    const position = positions[~action]!;
    if (position < 0 || position >= deliveredCount) continue;
    return violated(
      "integrity",
      `process ${log.process} delivered its own ${
        index.formatMessage(~action)
      } before it multicast it`,
      [index.witnessEvent(log, ~action)],
    );
  }
  return null;
}

/**
 * Describes a delivered message whose multicast the journals neither confirm nor rule out; null if
 * there is none.
 */
function findUnconfirmedMulticast(log: DeliveryLog, index: MessageIndex): string | null {
  for (const m of log.firstDeliveries) {
    const sender = index.senderOf(m);
    if (index.multicastEvents[m]! >= 0 || index.isExcluded(sender)) continue;
    if (!index.hasMulticasts) return "no log records a multicast";
    return `process ${log.process} delivered ${
      index.formatMessage(m)
    }, and process ${sender} left no ` +
      "complete log to confirm the multicast";
  }
  return null;
}
