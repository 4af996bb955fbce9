/**
 * Quantifies the disorder of a run.
 *
 * Round n consists of each process's n-th delivery. Counting the rounds that differ is misleading
 * on its own, because one message lost early makes all later rounds differ. So this module also
 * counts lost and duplicated messages, moved messages, and inverted pairs.
 *
 * A process is compared only if its journal is neither damaged nor truncated, and it stayed in the
 * group or rejoined. The other processes' deliveries are at most partly known, so they never count
 * as lost or out of order.
 */

import { sum } from "../../base/sum.ts";
import { MULTICAST } from "../../history/journal.ts";
import type { Run } from "../../history/run.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { countInversions, countMoved } from "./displacement.ts";

/** All measures are counts, and 0 means no disorder. */
export interface DisorderMeasures {
  /** The number of processes that were compared. */
  compared: number;
  /** Distinct messages that were multicast. */
  messages: number;
  /** The length of the longest delivery log, duplicates included. */
  rounds: number;
  /**
   * The number of rounds in which the compared processes didn't all deliver the same message. A log
   * that has already ended counts as different, unless all logs are prefixes of the longest one.
   */
  roundsOutOfOrder: number;
  /**
   * The number of missing deliveries: one for each multicast message and each compared process that
   * never delivered it. A message doesn't count if its sender crashed before any survivor could
   * deliver it.
   */
  lost: number;
  /**
   * The part of `lost` that is missing at processes that didn't finish the run. These processes may
   * have held the messages back, and might have delivered them later.
   */
  pending: number;
  /** Deliveries of messages that the process had already delivered. */
  duplicated: number;
  /**
   * How many messages would have to be removed from a log for the rest to be in the order of the
   * reference log (see `measureDisorder`), summed over the logs. Only messages that are in both
   * logs count.
   */
  moved: number;
  /**
   * The number of message pairs that a log and the reference log have in opposite orders, summed
   * over the logs.
   */
  inversions: number;
}

/**
 * Measures a run, in O(D log D) time for D deliveries.
 *
 * The reference log is the longest one, not counting duplicates. The lowest process number breaks
 * ties.
 */
export function measureDisorder(index: MessageIndex): DisorderMeasures {
  const { logs, run } = index;
  const comparedLogs = logs.filter(({ isDamaged, isExcluded, process }) =>
    !isDamaged && !isExcluded && !run.cut?.has(process)
  );
  const rounds = Math.max(0, ...logs.map(({ messages }) => messages.length));
  return {
    compared: comparedLogs.length,
    rounds,
    roundsOutOfOrder: countRoundsOutOfOrder(comparedLogs),
    ...countLost(index, comparedLogs),
    duplicated: sum(
      logs.map(({ messages, firstDeliveries }) => messages.length - firstDeliveries.length),
    ),
    ...countDisplaced(index),
  };
}

function countRoundsOutOfOrder(logs: readonly DeliveryLog[]): number {
  const [longest, ...others] = logs.map(({ messages }) => messages)
    .sort((a, b) => b.length - a.length);
  if (longest === undefined) return 0;
  const isRoundDifferent = new Uint8Array(longest.length);
  for (const messages of others) {
    for (let i = 0; i < messages.length; i++) {
      if (messages[i] !== longest[i]) isRoundDifferent[i] = 1;
    }
  }
  if (!isRoundDifferent.includes(1)) return 0;
  isRoundDifferent.fill(1, others.at(-1)!.length); // One log has ended, and another hasn't.
  return sum(isRoundDifferent);
}

function countLost(
  index: MessageIndex,
  comparedLogs: readonly DeliveryLog[],
): Pick<DisorderMeasures, "messages" | "lost" | "pending"> {
  const deliveryCounts = index.countDeliveries(index.logs);
  const deliveredByCompared = index.countDeliveries(comparedLogs);
  const unfinishedLogs = comparedLogs.filter(({ isComplete }) => !isComplete);
  const deliveredByUnfinished = index.countDeliveries(unfinishedLogs);
  let messageCount = 0;
  let lost = 0;
  let pending = 0;
  for (let m = 0; m < index.messageCount; m++) {
    // If the sender's journal doesn't record the multicast, a delivery proves that it happened.
    const wasMulticast = index.multicastEvents[m]! >= 0 ||
      (deliveryCounts[m]! > 0 && !index.wasNeverMulticast(m));
    if (!wasMulticast) continue;
    messageCount++;
    if (deliveredByCompared[m] === 0 && index.isExcluded(index.senderOf(m))) continue;
    lost += comparedLogs.length - deliveredByCompared[m]!;
    pending += unfinishedLogs.length - deliveredByUnfinished[m]!;
  }
  return { messages: messageCount, lost, pending };
}

function countDisplaced(index: MessageIndex): Pick<DisorderMeasures, "moved" | "inversions"> {
  let moved = 0;
  let inversions = 0;
  const reference = index.logs.reduce<DeliveryLog | undefined>(
    (longestLog, log) =>
      longestLog === undefined || log.firstDeliveries.length > longestLog.firstDeliveries.length
        ? log
        : longestLog,
    undefined,
  );
  if (reference === undefined) return { moved, inversions };
  const positions = index.positionsIn(reference);
  for (const log of index.logs) {
    if (log === reference) continue;
    const referencePositions = commonPositions(log, positions);
    const movedInLog = countMoved(referencePositions);
    if (movedInLog === 0) continue; // In order: no pair is inverted.
    moved += movedInLog;
    inversions += countInversions(referencePositions);
  }
  return { moved, inversions };
}

/**
 * For each message that is in both logs, returns its position in the reference log. The result is
 * in this log's order.
 */
function commonPositions({ firstDeliveries }: DeliveryLog, positions: Int32Array): Int32Array {
  const referencePositions = new Int32Array(firstDeliveries.length);
  let count = 0;
  for (const m of firstDeliveries) {
    if (positions[m]! >= 0) referencePositions[count++] = positions[m]!;
  }
  return referencePositions.subarray(0, count);
}

/** Returns the highest number of messages that any process multicast. */
export function maxMulticastCount({ journals }: Run): number {
  const counts = journals.values().map((journal) =>
    journal.columns().kind.filter((kind) => kind === MULTICAST).length
  );
  return Math.max(0, ...counts);
}
