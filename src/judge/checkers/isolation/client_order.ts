/**
 * The orders that clients observe without looking at the data: each client's own order (its
 * session), and real time. At some levels they also show the order of a register's versions.
 */

import { findFirstTrue } from "../../../base/binary_search.ts";
import type { Dependencies, VersionOrder } from "./dependencies.ts";
import { type IndexedHistory, type Key, NOBODY, type Version } from "./indexed_history.ts";
import { externalReadsOf } from "./register_versions.ts";

/** Returns, by transaction, the successful one that its client completed before it, or `NOBODY`. */
function findSessionPredecessors(history: IndexedHistory): Int32Array {
  const predecessors = new Int32Array(history.transactions.length).fill(NOBODY);
  const latestByClient = new Map<string, number>();
  for (const [transaction, { client, start }] of history.transactions.entries()) {
    const latest = latestByClient.get(client);
    if (latest !== undefined && history.start(latest) < start && history.end(latest) <= start) {
      predecessors[transaction] = latest;
    }
    if (history.hasSucceeded(transaction)) latestByClient.set(client, transaction);
  }
  return predecessors;
}

export function addSessionEdges({ history, graph }: Dependencies): void {
  for (const [transaction, predecessor] of findSessionPredecessors(history).entries()) {
    if (predecessor !== NOBODY) graph.addEdge(predecessor, transaction, "session");
  }
}

/**
 * Orders each transaction before all transactions that started after it ended. The edges pass
 * through a chain of auxiliary vertices, one for each run of ends without a start between them.
 */
export function addRealTimeEdges({ history, graph }: Dependencies): void {
  const byEnd = [...history.transactions.keys()]
    .filter((transaction) => history.hasSucceeded(transaction))
    .sort((a, b) => history.end(a) - history.end(b));
  let endedCount = 0;
  let moment: number | null = null;
  for (const [transaction, { start }] of history.transactions.entries()) {
    const hasNextEnded = () => endedCount < byEnd.length && history.end(byEnd[endedCount]!) < start;
    if (hasNextEnded()) {
      const next = graph.addAuxiliaryVertex();
      if (moment !== null) graph.addEdge(moment, next, "link");
      while (hasNextEnded()) graph.addEdge(byEnd[endedCount++]!, next, "link");
      moment = next;
    }
    if (moment !== null) graph.addEdge(moment, transaction, "time");
  }
}

/** If snapshots include a client's earlier transactions, it never goes back to an older version. */
export function inferSessionOrders(history: IndexedHistory): VersionOrder[] {
  const orders: VersionOrder[] = [];
  const predecessors = findSessionPredecessors(history);
  const latestByClient = new Map<string, Map<Key, readonly [Version, transaction: number]>>();
  for (const [second, { client }] of history.transactions.entries()) {
    if (!history.hasSucceeded(second)) continue;
    if (predecessors[second] === NOBODY) latestByClient.set(client, new Map());
    const latestByKey = latestByClient.get(client)!;
    for (const later of [...externalReadsOf(history, second), ...history.finalWritesOf(second)]) {
      if (later.writer === NOBODY) continue;
      const [earlier, first] = latestByKey.get(later.key) ?? [later, second];
      if (earlier !== later && first !== second) {
        orders.push({ earlier, later, reason: "session", first, second });
      }
      latestByKey.set(later.key, [later, second]);
    }
  }
  return orders;
}

/** A version, and the extremes among its writer and readers. */
interface Zone {
  readonly version: Version;
  readonly firstToEnd: number;
  readonly lastToStart: number;
}

/**
 * If snapshots are current, version A precedes version B if a transaction that wrote or read A
 * ended before one that wrote or read B began (Gibbons and Korach 1997, Testing Shared Memories).
 *
 * Of all such B, this keeps the one that was observed first. That suffices to find a cycle whenever
 * these orders contradict each other, and whenever a read is stale.
 */
export function inferRealTimeOrders(dependencies: Dependencies): VersionOrder[] {
  const { history } = dependencies;
  const observedAt = (zone: Zone | undefined) => zone ? history.end(zone.firstToEnd) : Infinity;
  const orders: VersionOrder[] = [];
  for (const key of history.keys()) {
    const zones = key.writes.filter((write) => write.isFinal && dependencies.isCommitted(write))
      .map((version) => findZone(dependencies, version))
      .sort((a, b) => b.lastToStart - a.lastToStart);
    // By index: the two zones up to that index that were observed first.
    const earliest: (Zone | undefined)[] = [];
    const runnersUp: (Zone | undefined)[] = [];
    for (const zone of zones) {
      const [best, runnerUp] = [earliest.at(-1), runnersUp.at(-1)];
      const isBest = observedAt(zone) < observedAt(best);
      earliest.push(isBest ? zone : best);
      runnersUp.push(isBest ? best : observedAt(zone) < observedAt(runnerUp) ? zone : runnerUp);
    }
    for (const zone of zones) {
      const isLater = (transaction: number) => history.start(transaction) > observedAt(zone);
      const last = findFirstTrue(zones.length, (i) => !isLater(zones[i]!.lastToStart)) - 1;
      const next = earliest[last] === zone ? runnersUp[last] : earliest[last];
      if (next === undefined) continue;
      orders.push({
        earlier: zone.version,
        later: next.version,
        reason: "time",
        first: zone.firstToEnd,
        second: isLater(next.version.writer) ? next.version.writer : next.lastToStart,
      });
    }
  }
  return orders;
}

function findZone(dependencies: Dependencies, version: Version): Zone {
  const { history } = dependencies;
  let firstToEnd = version.writer;
  let lastToStart = version.writer;
  for (const reader of dependencies.readersOf(version)) {
    if (history.end(reader) < history.end(firstToEnd)) firstToEnd = reader;
    lastToStart = Math.max(lastToStart, reader);
  }
  return { version, firstToEnd, lastToStart };
}
