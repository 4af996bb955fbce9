/**
 * Infers dependencies from the steps of transactions on registers.
 *
 * A register doesn't show the order of its writes. At every level, the checker relies on these:
 * - The initial value came first.
 * - If a transaction reads a value and then writes the key, its write follows that value.
 * - If a transaction writes a key and then reads a concurrent transaction's value there, that value
 *   follows its write. `OwnWrites` has the exception.
 *
 * Two reads show no order: the levels that let them differ also let the second be the older one.
 */

import { briefJson } from "../../../base/json_text.ts";
import { AtomicReads } from "./atomic_reads.ts";
import { Dependencies, type VersionOrder } from "./dependencies.ts";
import { findForbiddenCycle } from "./explain_cycle.ts";
import {
  type Anomaly,
  type IndexedHistory,
  type Key,
  NOBODY,
  type Version,
} from "./indexed_history.ts";

/** What a transaction has done to a key so far. */
interface Access {
  /** The version of its latest step, and whether that was a read. */
  latest: Version;
  isLatestRead: boolean;
  /** The version that it read, if its first step was a read. */
  readonly externalRead: Version | null;
  latestWrite: Version | null;
}

/**
 * What reads show about their own transaction's earlier writes.
 *
 * The weak levels allow a store to apply a transaction's writes only when it commits. There, a
 * value that is read after a write precedes that write. So unless the history shows that writes
 * take effect at once, the `write-read` orders count only if they form a cycle by themselves, which
 * is a cycle in both directions.
 */
interface OwnWrites {
  readonly orders: VersionOrder[];
  /** Whether any read returned its own transaction's write. */
  wasSeen: boolean;
  /** Whether any read returned a value that certainly preceded its own transaction's write. */
  wasMissed: boolean;
}

/** Records the dependencies. Returns the first anomaly that the steps show by themselves. */
export function inferFromRegisters(dependencies: Dependencies): Anomaly | null {
  const { history, rules } = dependencies;
  const orders: VersionOrder[] = [];
  const ownWrites: OwnWrites = { orders: [], wasSeen: false, wasMissed: false };
  const atomicReads = new AtomicReads(dependencies);
  for (const transaction of history.transactions.keys()) {
    if (!history.hasSucceeded(transaction)) continue;
    const anomaly = addSteps(dependencies, transaction, orders, ownWrites) ??
      (rules.isAtomic ? atomicReads.add(transaction, externalReadsOf(history, transaction)) : null);
    if (anomaly !== null) return anomaly;
  }
  for (const { initial, writes } of rules.rwCycles === "none" ? [] : history.keys()) {
    if (dependencies.readersOf(initial).length === 0) continue;
    for (const later of writes) {
      if (later.isFinal) orders.push({ earlier: initial, later, reason: "initial" });
    }
  }
  dependencies.addOrders(orders.concat(atomicReads.orders));
  if (ownWrites.orders.length === 0) return null;
  if (ownWrites.wasSeen && !ownWrites.wasMissed) {
    dependencies.addOrders(ownWrites.orders);
    return null;
  }
  const separate = new Dependencies(history, rules);
  separate.addOrders(ownWrites.orders);
  return findForbiddenCycle(separate);
}

/** Returns the versions that a successful transaction read in its first step on each key. */
export function externalReadsOf(history: IndexedHistory, transaction: number): Version[] {
  const reads: Version[] = [];
  const accessedKeys = new Set<Key>();
  for (const [kind, name, value] of history.transactions[transaction]!.steps) {
    const key = history.key(name);
    if (key === null || accessedKeys.has(key)) continue;
    accessedKeys.add(key);
    if (kind === "r") reads.push(key.versionOf(value ?? null));
  }
  return reads;
}

function addSteps(
  dependencies: Dependencies,
  transaction: number,
  orders: VersionOrder[],
  ownWrites: OwnWrites,
): Anomaly | null {
  const { history, rules } = dependencies;
  const accesses = new Map<Key, Access>();
  for (const [step, [kind, name, value]] of history.transactions[transaction]!.steps.entries()) {
    const key = history.key(name);
    if (key === null) continue;
    const version = key.versionOf(value ?? null);
    const isRead = kind === "r";
    const previous = accesses.get(key);
    const anomaly = isRead
      ? checkRead(dependencies, transaction, step, version, previous)
      : checkWrite(dependencies, transaction, previous);
    if (anomaly !== null) return anomaly;
    if (isRead && (previous === undefined || !rules.isElle)) {
      dependencies.addRead(transaction, version);
      const write = key.finalWriteOf(transaction);
      const isOrdered = write !== null && write.step > step && version.writer !== transaction;
      if (isOrdered && (version.isFinal || !rules.isElle)) {
        orders.push({ earlier: version, later: write, reason: "read-write" });
      }
      // Without real time, no writer is known to be concurrent.
      if (previous?.latestWrite && rules.hasRealTime) {
        addReadAfterWrite(history, version, previous, ownWrites);
      }
    }
    accesses.set(key, {
      latest: version,
      isLatestRead: isRead,
      externalRead: previous ? previous.externalRead : isRead ? version : null,
      latestWrite: isRead ? previous?.latestWrite ?? null : version,
    });
  }
  return null;
}

function checkRead(
  dependencies: Dependencies,
  reader: number,
  step: number,
  version: Version,
  previous: Access | undefined,
): Anomaly | null {
  const anomaly = dependencies.checkOrigin(reader, step, version) ??
    dependencies.checkIsFinal(reader, version);
  if (anomaly !== null || !dependencies.rules.isAtomic) return anomaly;
  if (previous === undefined || previous.latest === version) return null;
  return dependencies.history.createAnomaly(
    "An internal inconsistency",
    (name) =>
      `${name(reader)} read ${briefJson(version.value)} from ${version.key} after it had ` +
      `${previous.isLatestRead ? "read" : "written"} ${briefJson(previous.latest.value)} there`,
    ["internal"],
  );
}

function checkWrite(
  dependencies: Dependencies,
  writer: number,
  previous: Access | undefined,
): Anomaly | null {
  if (previous === undefined || previous.latestWrite !== null) return null;
  const basis = dependencies.rules.isElle ? previous.externalRead! : previous.latest;
  return dependencies.addUpdate(writer, basis);
}

function addReadAfterWrite(
  history: IndexedHistory,
  read: Version,
  { latestWrite, externalRead }: Access,
  ownWrites: OwnWrites,
): void {
  const write = latestWrite!;
  if (read === write) {
    ownWrites.wasSeen = true;
  } else if (
    read.writer === NOBODY || read.writer === write.writer || read === externalRead ||
    history.end(read.writer) < history.start(write.writer)
  ) {
    ownWrites.wasMissed = true;
  } else {
    ownWrites.orders.push({ earlier: write, later: read, reason: "write-read" });
  }
}
