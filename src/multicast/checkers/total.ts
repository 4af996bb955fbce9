/**
 * Checks total order: all processes deliver messages in the same order.
 *
 * There are two conditions: no two processes deliver two messages in opposite orders, and the union
 * of the logs contains no cycle. The cycle check is stronger and cheaper, so it determines the
 * verdict; the pairwise check gives a simpler witness. A process that misses a message violates
 * agreement, not total order. The deliveries of crashed processes count, so the property is
 * uniform.
 *
 * Hadzilacos and Toueg 1994, section 3.4.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { holds, inconclusiveIfTooFewLogs, type Verdict, violated } from "./verdict.ts";

/** Takes O(D) time, or O(N·D) after a violation, for N processes and D deliveries. */
export function checkTotal(index: MessageIndex): Verdict {
  const tooFewLogsVerdict = inconclusiveIfTooFewLogs("total", index.run, index.logs, "log");
  if (tooFewLogsVerdict !== null) return tooFewLogsVerdict;
  const cycleVerdict = findCycle(index);
  if (cycleVerdict === null) return holds("total");
  return findOppositePair(index) ?? cycleVerdict;
}

/**
 * Finds messages that were delivered in a cycle, in O(D) time for D deliveries.
 *
 * Comparing pairs of processes isn't enough. If p delivers 1 2, q delivers 2 3 and r delivers 3 1,
 * no pair has two messages in common, yet 1 precedes 2, 2 precedes 3, and 3 precedes 1.
 *
 * The logs are merged: a message is consumed when it is at the head of every log that contains it.
 * If all logs are consumed, the merged order agrees with every log. If the merge gets stuck, each
 * head message also occurs after the head of some other log. Following these edges from log to log
 * yields a cycle, in which each process occurs at most once.
 */
function findCycle(index: MessageIndex): Verdict | null {
  const heads = mergeLogs(index);
  const stuckLogIndex = index.logs.findIndex((log, i) => heads[i]! < log.firstDeliveries.length);
  if (stuckLogIndex < 0) return null;
  return describeCycle(followCycle(index, heads, stuckLogIndex), index);
}

/**
 * Consumes each message that is at the head of every log that contains it. Returns the position
 * reached in each log.
 */
function mergeLogs(index: MessageIndex): Uint32Array {
  const { logs, messageCount } = index;
  const heads = new Uint32Array(logs.length);
  const containingCounts = index.countDeliveries(logs); // The number of logs that contain each message.
  const headCounts = new Uint32Array(messageCount); // The number of logs with each message at their head.
  const firstLogByHead = new Int32Array(messageCount).fill(-1); // With the next array, a linked list of those logs.
  const nextLogWithSameHead = new Int32Array(logs.length).fill(-1);
  const readyMessages: number[] = [];
  const registerHead = (logIndex: number) => {
    const { firstDeliveries } = logs[logIndex]!;
    const head = heads[logIndex]!;
    if (head === firstDeliveries.length) return; // The log is consumed.
    const m = firstDeliveries[head]!;
    nextLogWithSameHead[logIndex] = firstLogByHead[m]!;
    firstLogByHead[m] = logIndex;
    headCounts[m]!++;
    if (headCounts[m] === containingCounts[m]) readyMessages.push(m);
  };
  logs.forEach((_, log) => registerHead(log));
  for (let m = readyMessages.pop(); m !== undefined; m = readyMessages.pop()) {
    let logIndex = firstLogByHead[m]!;
    while (logIndex >= 0) {
      const next = nextLogWithSameHead[logIndex]!;
      heads[logIndex]!++;
      registerHead(logIndex);
      logIndex = next;
    }
  }
  return heads;
}

/** In `log`, message `before` precedes message `after`. */
interface CycleEdge {
  log: DeliveryLog;
  before: number;
  after: number;
}

function followCycle(
  { logs, messageCount }: MessageIndex,
  heads: Uint32Array,
  stuckLogIndex: number,
): CycleEdge[] {
  const blockingLogByMessage = new Int32Array(messageCount).fill(-1);
  for (const [logIndex, { firstDeliveries }] of logs.entries()) {
    for (let i = heads[logIndex]! + 1; i < firstDeliveries.length; i++) {
      blockingLogByMessage[firstDeliveries[i]!] = logIndex;
    }
  }
  const edges: CycleEdge[] = [];
  const edgeIndexByMessage = new Map<number, number>();
  let after = logs[stuckLogIndex]!.firstDeliveries[heads[stuckLogIndex]!]!;
  while (!edgeIndexByMessage.has(after)) {
    edgeIndexByMessage.set(after, edges.length);
    const logIndex = blockingLogByMessage[after]!;
    const log = logs[logIndex]!;
    const before = log.firstDeliveries[heads[logIndex]!]!;
    edges.push({ log, before, after });
    after = before;
  }
  // The edges lead back in time. Reverse them, so that each starts where the previous one ends.
  return edges.slice(edgeIndexByMessage.get(after)!).reverse();
}

function describeCycle(edges: readonly CycleEdge[], index: MessageIndex): Verdict {
  const description = edges.map(({ log, before, after }) =>
    `process ${log.process} delivered ${index.formatMessage(before)} before ${
      index.formatMessage(after)
    }`
  ).join(", ");
  const witnessEvents = edges.flatMap(({ log, before, after }) => [
    index.witnessEvent(log, before),
    index.witnessEvent(log, after),
  ]);
  return violated("total", description, witnessEvents);
}

/**
 * Finds two processes that delivered two messages in opposite orders. Their common messages, taken
 * in one log's order, must have strictly increasing positions in the other log. Takes O(N·D) time
 * for N processes and D deliveries.
 */
function findOppositePair(index: MessageIndex): Verdict | null {
  for (const [second, reference] of index.logs.entries()) {
    if (reference.firstDeliveries.length < 2) continue;
    const positions = index.positionsIn(reference);
    for (let first = 0; first < second; first++) {
      const violation = comparePair(index.logs[first]!, reference, positions, index);
      if (violation !== null) return violation;
    }
  }
  return null;
}

function comparePair(
  log: DeliveryLog,
  reference: DeliveryLog,
  positions: Int32Array,
  index: MessageIndex,
): Verdict | null {
  let lastPosition = -1;
  let lastMessage = -1;
  for (const m of log.firstDeliveries) {
    const position = positions[m]!;
    if (position < 0) continue;
    if (position < lastPosition) {
      return violated(
        "total",
        `process ${log.process} delivered ${index.formatMessage(lastMessage)} before ` +
          `${index.formatMessage(m)}, but process ${reference.process} delivered ${
            index.formatMessage(m)
          } first`,
        [
          index.witnessEvent(log, lastMessage),
          index.witnessEvent(log, m),
          index.witnessEvent(reference, m),
          index.witnessEvent(reference, lastMessage),
        ],
      );
    }
    lastPosition = position;
    lastMessage = m;
  }
  return null;
}
