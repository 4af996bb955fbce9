/**
 * Total order: all processes deliver their messages in one order.
 *
 * Two checks: no two processes deliver two messages in opposite orders (pairwise), and the logs
 * together contain no cycle. The second implies the first and is cheaper, so it decides; the first
 * gives a simpler witness. A process that misses a message breaks agreement, not total order;
 * crashed processes' deliveries count (uniform).
 *
 * Hadzilacos and Toueg 1994, section 3.4.
 *
 * @module
 */

import { holds, tooFewLogs, type Verdict, violated } from "./verdict.ts";
import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";

/** Judges total order in time O(D), or O(N·D) if broken, for N processes and D deliveries. */
export function checkTotal(index: MessageIndex): Verdict {
  const doubtful = tooFewLogs("total", index.run, index.logs, "log");
  if (doubtful !== null) return doubtful;
  const cycle = findCycle(index);
  if (cycle === null) return holds("total");
  return findOppositePair(index) ?? cycle;
}

/**
 * Finds messages that were delivered in a cycle, in time O(D) for D deliveries.
 *
 * Pairs alone do not show it. With p: 1 2, q: 2 3 and r: 3 1 no pair has two messages in common,
 * yet 1 before 2 before 3 before 1.
 *
 * **How.** Merge the logs: a message is taken when it heads every log that still contains it. If
 * all logs are used up, that order agrees with them all. If the merge is stuck, every head is
 * further back in some other log, behind that log's head: following this from log to log must
 * return, which gives the cycle, with each process in it at most once.
 */
function findCycle(index: MessageIndex): Verdict | null {
  const heads = merge(index);
  const start = index.logs.findIndex((log, i) => heads[i]! < log.firsts.length);
  if (start < 0) return null;
  return describe(followCycle(index, heads, start), index);
}

/** Takes messages while one heads every log that contains it; returns each log's position. */
function merge(index: MessageIndex): Uint32Array {
  const { logs, size } = index;
  const heads = new Uint32Array(logs.length);
  const containing = index.countDeliveries(logs); // How many logs contain the message ...
  const heading = new Uint32Array(size); // ... and how many it heads.
  const firstHeaded = new Int32Array(size).fill(-1); // A linked list of the logs that it heads.
  const nextHeaded = new Int32Array(logs.length).fill(-1);
  const ready: number[] = [];
  const show = (log: number) => {
    const { firsts } = logs[log]!;
    const head = heads[log]!;
    if (head === firsts.length) return; // Used up.
    const m = firsts[head]!;
    nextHeaded[log] = firstHeaded[m]!;
    firstHeaded[m] = log;
    heading[m]!++;
    if (heading[m] === containing[m]) ready.push(m);
  };
  logs.forEach((_, log) => show(log));
  for (let m = ready.pop(); m !== undefined; m = ready.pop()) {
    let log = firstHeaded[m]!;
    while (log >= 0) {
      const next = nextHeaded[log]!;
      heads[log]!++;
      show(log);
      log = next;
    }
  }
  return heads;
}

/** In `log`, message `before` came before message `after`. */
interface Step {
  log: DeliveryLog;
  before: number;
  after: number;
}

function followCycle({ logs, size }: MessageIndex, heads: Uint32Array, start: number): Step[] {
  const behindHeadOf = new Int32Array(size).fill(-1);
  for (const [log, { firsts }] of logs.entries()) {
    for (let i = heads[log]! + 1; i < firsts.length; i++) behindHeadOf[firsts[i]!] = log;
  }
  const steps: Step[] = [];
  const stepTo = new Map<number, number>();
  let after = logs[start]!.firsts[heads[start]!]!;
  while (!stepTo.has(after)) {
    stepTo.set(after, steps.length);
    const holder = behindHeadOf[after]!;
    const log = logs[holder]!;
    const before = log.firsts[heads[holder]!]!;
    steps.push({ log, before, after });
    after = before;
  }
  // The steps lead back in time: reverse them, so that each begins where the last one ended.
  return steps.slice(stepTo.get(after)!).reverse();
}

function describe(steps: readonly Step[], index: MessageIndex): Verdict {
  const sentence = steps.map(({ log, before, after }) =>
    `process ${log.process} delivered ${index.nameOf(before)} before ${index.nameOf(after)}`
  ).join(", ");
  const sightings = steps.flatMap(({ log, before, after }) => [
    index.sight(log, before),
    index.sight(log, after),
  ]);
  return violated("total", sentence, sightings);
}

/**
 * Finds two processes that delivered two messages in opposite orders: each pair's positions of
 * common messages must strictly increase. In time O(N·D) for N processes and D deliveries.
 */
function findOppositePair(index: MessageIndex): Verdict | null {
  for (const [second, reference] of index.logs.entries()) {
    if (reference.firsts.length < 2) continue;
    const positions = index.positionsIn(reference);
    for (let first = 0; first < second; first++) {
      const fault = comparePair(index.logs[first]!, reference, positions, index);
      if (fault !== null) return fault;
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
  let last = -1;
  let lastMessage = -1;
  for (const m of log.firsts) {
    const position = positions[m]!;
    if (position < 0) continue;
    if (position < last) {
      return violated(
        "total",
        `process ${log.process} delivered ${index.nameOf(lastMessage)} before ` +
          `${index.nameOf(m)}, but process ${reference.process} delivered ${index.nameOf(m)} first`,
        [
          index.sight(log, lastMessage),
          index.sight(log, m),
          index.sight(reference, m),
          index.sight(reference, lastMessage),
        ],
      );
    }
    last = position;
    lastMessage = m;
  }
  return null;
}
