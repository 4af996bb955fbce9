/**
 * Quantifies the disorder of a run.
 *
 * Round n consists of each process's n-th delivery. Counting the rounds that differ is misleading
 * on its own, because one message lost early makes all later rounds differ. So this module also
 * counts lost and duplicated messages, moved messages, and inverted pairs.
 *
 * Only processes that left a whole journal, and stayed in the group or rejoined it, are compared.
 * The others' deliveries are at most partly known, so they never count as lost or out of order.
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
   * Rounds in which at least one compared process delivered something different. A log that has
   * ended delivers nothing, which counts as different.
   */
  roundsOutOfOrder: number;
  /**
   * Pairs of a multicast message and a compared process that never delivered it. A message doesn't
   * count if its sender crashed before any survivor could deliver it.
   */
  lost: number;
  /**
   * The part of `lost` at processes that didn't finish the run. They may have held the messages
   * back, and might have delivered them later.
   */
  pending: number;
  /** Deliveries of messages that the process had already delivered. */
  duplicated: number;
  /**
   * Against the reference log: how many messages would have to be removed from each other log for
   * the rest to be in the reference's order. Summed over the logs; only common messages count.
   */
  moved: number;
  /**
   * Against the reference log: pairs of common messages in the opposite order, summed over the
   * logs.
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
    roundsOutOfOrder: countRoundsOutOfOrder(comparedLogs, rounds),
    ...countLost(index, comparedLogs),
    duplicated: sum(
      logs.map(({ messages, firstDeliveries }) => messages.length - firstDeliveries.length),
    ),
    ...countDisplaced(index),
  };
}

function countRoundsOutOfOrder(logs: readonly DeliveryLog[], rounds: number): number {
  const [reference, ...others] = logs;
  if (reference === undefined) return 0;
  const differs = new Uint8Array(rounds);
  let shortest = reference.messages.length;
  let longest = reference.messages.length;
  for (const { messages } of others) {
    const commonEntries = Math.min(messages.length, reference.messages.length);
    for (let i = 0; i < commonEntries; i++) {
      if (messages[i] !== reference.messages[i]) differs[i] = 1;
    }
    shortest = Math.min(shortest, messages.length);
    longest = Math.max(longest, messages.length);
  }
  differs.fill(1, shortest, longest); // One log has ended, and another hasn't.
  return sum(differs);
}

function countLost(
  index: MessageIndex,
  comparedLogs: readonly DeliveryLog[],
): Pick<DisorderMeasures, "messages" | "lost" | "pending"> {
  const deliveredBy = index.countDeliveries(index.logs);
  const deliveredByCompared = index.countDeliveries(comparedLogs);
  const unfinishedLogs = comparedLogs.filter(({ isComplete }) => !isComplete);
  const deliveredByUnfinished = index.countDeliveries(unfinishedLogs);
  let messages = 0;
  let lost = 0;
  let pending = 0;
  for (let m = 0; m < index.messageCount; m++) {
    // If the sender's journal doesn't show it, a delivery proves that the message was multicast.
    const wasMulticast = index.multicastEvents[m]! >= 0 ||
      (deliveredBy[m]! > 0 && !index.wasNeverMulticast(m));
    if (!wasMulticast) continue;
    messages++;
    if (deliveredByCompared[m] === 0 && index.isExcluded(index.senderOf(m))) continue;
    lost += comparedLogs.length - deliveredByCompared[m]!;
    pending += unfinishedLogs.length - deliveredByUnfinished[m]!;
  }
  return { messages, lost, pending };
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
    const commonEntries = commonPositions(log, positions);
    const movedInLog = countMoved(commonEntries);
    if (movedInLog === 0) continue; // In order: no pair is inverted.
    moved += movedInLog;
    inversions += countInversions(commonEntries);
  }
  return { moved, inversions };
}

/** Returns the reference positions of the messages in both logs, in this log's order. */
function commonPositions({ firstDeliveries }: DeliveryLog, positions: Int32Array): Int32Array {
  const commonEntries = new Int32Array(firstDeliveries.length);
  let count = 0;
  for (const m of firstDeliveries) {
    if (positions[m]! >= 0) commonEntries[count++] = positions[m]!;
  }
  return commonEntries.subarray(0, count);
}

/** Returns the highest number of messages that any process multicast. */
export function maxMulticastCount({ journals }: Run): number {
  const counts = journals.values().map((journal) =>
    journal.columns().kind.filter((kind) => kind === MULTICAST).length
  );
  return Math.max(0, ...counts);
}
