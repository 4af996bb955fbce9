/**
 * Checks validity: a correct process delivers its own multicasts.
 *
 * The check uses each journal's multicast events. A process that didn't finish the run may have
 * crashed, or may deliver its messages later. So if such a process is missing deliveries or left no
 * journal, the verdict is inconclusive rather than violated. A process that was excluded and never
 * rejoined is exempt.
 *
 * Hadzilacos and Toueg 1994, section 3.1.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holdsOrInconclusive, inconclusive, type Verdict, violated } from "./verdict.ts";

/** Takes O(D) time for D deliveries. */
export function checkValidity(index: MessageIndex): Verdict {
  if (index.logs.length === 0) return inconclusive("validity", "there is no log");
  let inconclusiveReason: string | null = null;
  for (const log of index.logs) {
    if (log.isExcluded) continue;
    const m = findUndelivered(log, index);
    if (m < 0) continue;
    const message = index.formatMessage(m);
    if (log.isComplete) {
      return violated(
        "validity",
        `process ${log.process} multicast ${message} and never delivered it`,
        [
          index.witnessEvent(log, m),
        ],
      );
    }
    inconclusiveReason ??=
      `process ${log.process} didn't finish, and hasn't delivered its ${message}`;
  }
  return holdsOrInconclusive("validity", inconclusiveReason ?? findInconclusiveReason(index));
}

/** Returns the first message that a process multicast and didn't deliver, or -1. */
function findUndelivered(log: DeliveryLog, index: MessageIndex): number {
  const positions = index.positionsIn(log);
  for (const action of log.actions) {
    if (action < 0 && positions[~action] === -1) return ~action;
  }
  return -1;
}

function findInconclusiveReason(index: MessageIndex): string | null {
  const needsRecordedMulticast = (m: number) => !index.isExcluded(index.senderOf(m));
  if (
    !index.hasMulticasts &&
    index.logs.some(({ firstDeliveries }) => firstDeliveries.some(needsRecordedMulticast))
  ) {
    return "no log records a multicast";
  }
  const processWithoutLog = index.findProcessWithoutJournal();
  return processWithoutLog === undefined
    ? null
    : `there are no events of process ${processWithoutLog}`;
}
