/**
 * Checks uniform agreement: if any process delivers a message, every correct process delivers it.
 *
 * "Uniform" means that a delivery counts even if the process crashes afterwards. A missing delivery
 * is a violation only at a process that finished the run. If a message is missing at a process that
 * didn't finish or left no log, the verdict is inconclusive.
 *
 * If the membership changes, agreement applies to the members that remain. An excluded process
 * needn't deliver anything, but its deliveries still count if the order is uniform.
 *
 * A message that no process delivered violates validity, not agreement.
 *
 * Hadzilacos and Toueg 1994, section 4.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holdsOrInconclusive, inconclusive, type Verdict, violated } from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkAgreement(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("agreement", "there is no log");
  const completeLogs = index.logs.filter((log) => log.isComplete);
  const partialDelivery = findPartialDelivery(index, completeLogs);
  if (partialDelivery !== null) {
    const logWithoutMessage = completeLogs.find((log) =>
      !log.firstDeliveries.includes(partialDelivery.m)
    )!;
    return violated(
      "agreement",
      `process ${partialDelivery.log.process} delivered ${
        index.formatMessage(partialDelivery.m)
      }, ` +
        `but process ${logWithoutMessage.process} never did`,
      [
        index.witnessEvent(partialDelivery.log, partialDelivery.m),
        index.witnessEvent(logWithoutMessage, partialDelivery.m),
      ],
    );
  }
  return holdsOrInconclusive("agreement", findInconclusiveReason(index));
}

interface Delivery {
  log: DeliveryLog;
  m: number;
}

/** Finds a delivery of a message that is missing from one of `expectedLogs`. */
function findPartialDelivery(
  index: MessageIndex,
  expectedLogs: readonly DeliveryLog[],
): Delivery | null {
  const deliveryCounts = index.countDeliveries(expectedLogs);
  for (const log of index.logs) {
    for (const m of log.firstDeliveries) {
      if (deliveryCounts[m]! < expectedLogs.length && !index.isDeliveredOnlyByExcluded(m)) {
        return { log, m };
      }
    }
  }
  return null;
}

function findInconclusiveReason(index: MessageIndex): string | null {
  const hasDeliveries = index.logs.some(({ firstDeliveries }) => firstDeliveries.length > 0);
  const processWithoutLog = index.findProcessWithoutJournal();
  if (hasDeliveries && processWithoutLog !== undefined) {
    return `there are no events of process ${processWithoutLog}`;
  }
  const expectedLogs = index.logs.filter((log) => !log.isExcluded);
  const partialDelivery = findPartialDelivery(index, expectedLogs);
  if (partialDelivery === null) return null;
  const logWithoutMessage = expectedLogs.find((log) =>
    !log.firstDeliveries.includes(partialDelivery.m)
  )!;
  return `process ${logWithoutMessage.process} didn't finish, and hasn't delivered ` +
    index.formatMessage(partialDelivery.m);
}
