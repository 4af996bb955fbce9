/**
 * Checks uniform agreement: if any process delivers a message, every correct process delivers it.
 *
 * "Uniform" means that a delivery counts even if the process crashes afterwards. Only a process
 * that finished the run can be shown never to have delivered a message. If a message is missing at
 * a process that didn't finish or left no log, the verdict is inconclusive.
 *
 * If the membership changes, agreement applies to the members that stay. An excluded process
 * needn't deliver anything, but its deliveries still count if the order is uniform.
 *
 * A message that no process delivered violates its sender's validity, not agreement.
 *
 * Hadzilacos and Toueg 1994, section 4.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holdsUnless, inconclusive, type Verdict, violated } from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkAgreement(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("agreement", "there is no log");
  const complete = index.logs.filter((log) => log.complete);
  const partial = findPartialDelivery(index, complete);
  if (partial !== null) {
    const lacking = complete.find((log) => !log.firsts.includes(partial.m))!;
    return violated(
      "agreement",
      `process ${partial.log.process} delivered ${index.nameOf(partial.m)}, ` +
        `but process ${lacking.process} never did`,
      [index.sight(partial.log, partial.m), index.sight(lacking, partial.m)],
    );
  }
  return holdsUnless("agreement", findDoubt(index));
}

interface Delivery {
  log: DeliveryLog;
  m: number;
}

/** Finds a delivery of a message that not all of `expected` delivered. */
function findPartialDelivery(
  index: MessageIndex,
  expected: readonly DeliveryLog[],
): Delivery | null {
  const deliveredBy = index.countDeliveries(expected);
  for (const log of index.logs) {
    for (const m of log.firsts) {
      if (deliveredBy[m]! < expected.length && !index.isStray(m)) return { log, m };
    }
  }
  return null;
}

function findDoubt(index: MessageIndex): string | null {
  const delivered = index.logs.some(({ firsts }) => firsts.length > 0);
  const missing = index.withoutJournal();
  if (delivered && missing !== undefined) return `there are no events of process ${missing}`;
  const expected = index.logs.filter((log) => !log.gone);
  const partial = findPartialDelivery(index, expected);
  if (partial === null) return null;
  const lacking = expected.find((log) => !log.firsts.includes(partial.m))!;
  return `process ${lacking.process} didn't finish, and hasn't delivered ` +
    index.nameOf(partial.m);
}
