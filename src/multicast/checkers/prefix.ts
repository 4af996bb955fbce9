/**
 * Checks the prefix property: every delivery log is a prefix of the longest one.
 *
 * Total order and agreement together imply this property at any point during a run. It is the
 * strictest property, since logs are compared position by position, including duplicates. A log may
 * be shorter than the others. A damaged journal may have lost a line in the middle, so a difference
 * in such a journal makes the verdict inconclusive.
 */

import type { DeliveryLog, MessageIndex, WitnessEvent } from "../history/message_index.ts";
import {
  holdsOrInconclusive,
  inconclusiveIfTooFewLogs,
  type Verdict,
  violated,
} from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkPrefix(index: MessageIndex): Verdict {
  const tooFewLogsVerdict = inconclusiveIfTooFewLogs("prefix", index.run, index.logs, "log");
  if (tooFewLogsVerdict !== null) return tooFewLogsVerdict;
  const longestLog = findLongest(index.logs);
  let inconclusiveReason: string | null = null;
  for (const log of index.logs) {
    const position = findDifference(log, longestLog);
    if (position < 0) continue;
    const delivery = witnessEventAt(log, position, index);
    const referenceDelivery = witnessEventAt(longestLog, position, index);
    if (!log.isDamaged && !longestLog.isDamaged) {
      return violated(
        "prefix",
        `delivery ${position + 1} is ${delivery.message} at process ${delivery.process}, ` +
          `but ${referenceDelivery.message} at process ${referenceDelivery.process}, whose log is the longest`,
        [delivery, referenceDelivery],
      );
    }
    inconclusiveReason ??=
      `process ${log.process}'s log differs from process ${longestLog.process}'s, ` +
      "and one of them is damaged";
  }
  return holdsOrInconclusive("prefix", inconclusiveReason);
}

/** Returns the longest log, preferring undamaged logs. If there is a tie, returns the first. */
function findLongest(logs: readonly DeliveryLog[]): DeliveryLog {
  return logs.reduce((best, log) => {
    if (log.isDamaged !== best.isDamaged) return best.isDamaged ? log : best;
    return log.messages.length > best.messages.length ? log : best;
  });
}

/** Returns the first position at which two logs differ, or -1 if one is a prefix of the other. */
function findDifference({ messages: a }: DeliveryLog, { messages: b }: DeliveryLog): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    if (a[i] !== b[i]) return i;
  }
  return -1;
}

function witnessEventAt(log: DeliveryLog, position: number, index: MessageIndex): WitnessEvent {
  const message = index.formatMessage(log.messages[position]!);
  return { process: log.process, position, message };
}
