/**
 * How much disorder there is, in numbers.
 *
 * The original demo counts rounds out of order. Alone this misleads: one message lost early makes
 * all later rounds differ. So there are also counts of lost and duplicated messages, of messages
 * moved, and of pairs inverted.
 *
 * Only processes that left a whole journal, and stayed in the group or came back, are compared, and `compared` says how many: what the
 * others delivered is unknown, or only partly known, so none of it counts as lost or out of order.
 *
 * @module
 */

import { sum } from "../../core/protocol/sum.ts";
import { MULTICAST } from "../../core/history/journal.ts";
import type { Run } from "../../core/history/run.ts";
import { countInversions, countMoved } from "./displacement.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";

/** The measures of one run. All are counts; 0 is order. */
export interface Measures {
  /** How many processes were compared. */
  compared: number;
  /** Different messages that were multicast. */
  messages: number;
  /** The length of the longest delivery log, duplicates included. */
  rounds: number;
  /** Rounds in which at least one compared process delivered something different. A log that has
   * ended delivers nothing, which counts as different. */
  roundsOutOfOrder: number;
  /** Pairs of a multicast message and a compared process that never delivered it. What ended with a
   * crashed process, before anybody who stays could deliver it, isn't lost. */
  lost: number;
  /** How many of those are of processes that didn't finish the run: they may have held the messages
   * back, and might have delivered them later. */
  pending: number;
  /** Deliveries of messages that the process had already delivered. */
  duplicated: number;
  /** Against the reference log: how many messages would have to be removed from each other log for
   * the rest to be in the reference's order. Summed over the logs; only common messages count. */
  moved: number;
  /** Against the reference log: pairs of common messages in the opposite order, summed over the
   * logs. */
  inversions: number;
}

/**
 * Measures a run, in time O(D log D) for D deliveries.
 *
 * The reference log is the longest one without its duplicates; the lowest process number breaks
 * ties.
 */
export function measure(index: MessageIndex): Measures {
  const { logs, run } = index;
  const whole = logs.filter(({ damaged, gone, process }) =>
    !damaged && !gone && !run.cut?.has(process)
  );
  const rounds = Math.max(0, ...logs.map(({ messages }) => messages.length));
  return {
    compared: whole.length,
    rounds,
    roundsOutOfOrder: countRoundsOutOfOrder(whole, rounds),
    ...countLost(index, whole),
    duplicated: sum(logs.map(({ messages, firsts }) => messages.length - firsts.length)),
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
    const common = Math.min(messages.length, reference.messages.length);
    for (let i = 0; i < common; i++) {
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
  whole: readonly DeliveryLog[],
): Pick<Measures, "messages" | "lost" | "pending"> {
  const deliveredBy = index.countDeliveries(index.logs);
  const deliveredByWhole = index.countDeliveries(whole);
  const open = whole.filter(({ complete }) => !complete);
  const deliveredByOpen = index.countDeliveries(open);
  let messages = 0;
  let lost = 0;
  let pending = 0;
  for (let m = 0; m < index.size; m++) {
    // If its sender's journal can't tell, a delivery proves that it was multicast.
    const wasMulticast = index.multicastEvents[m]! >= 0 ||
      (deliveredBy[m]! > 0 && !index.neverMulticast(m));
    if (!wasMulticast) continue;
    messages++;
    if (deliveredByWhole[m] === 0 && index.isGone(index.senderOf(m))) continue;
    lost += whole.length - deliveredByWhole[m]!;
    pending += open.length - deliveredByOpen[m]!;
  }
  return { messages, lost, pending };
}

function countDisplaced(index: MessageIndex): Pick<Measures, "moved" | "inversions"> {
  let moved = 0;
  let inversions = 0;
  const reference = index.logs.reduce<DeliveryLog | undefined>(
    (best, log) => best === undefined || log.firsts.length > best.firsts.length ? log : best,
    undefined,
  );
  if (reference === undefined) return { moved, inversions };
  const positions = index.positionsIn(reference);
  for (const log of index.logs) {
    if (log === reference) continue;
    const common = commonPositions(log, positions);
    const movedHere = countMoved(common);
    if (movedHere === 0) continue; // In order: no pair is inverted.
    moved += movedHere;
    inversions += countInversions(common);
  }
  return { moved, inversions };
}

/** The reference positions of messages in both logs, in the order of this one. */
function commonPositions({ firsts }: DeliveryLog, positions: Int32Array): Int32Array {
  const common = new Int32Array(firsts.length);
  let count = 0;
  for (const m of firsts) {
    if (positions[m]! >= 0) common[count++] = positions[m]!;
  }
  return common.subarray(0, count);
}

/** How many messages the busiest process multicast. */
export function mostMulticast({ journals }: Run): number {
  const counts = journals.values().map((journal) =>
    journal.columns().kind.filter((kind) => kind === MULTICAST).length
  );
  return Math.max(0, ...counts);
}
