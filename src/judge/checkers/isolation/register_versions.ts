/**
 * Infers dependencies from transactions on registers.
 *
 * A register doesn't show the order of its writes. Only these facts are certain:
 * - The empty state came first.
 * - If a transaction reads a value and then writes the key, its write follows that value.
 * - If the level respects real time, a write also follows any value observed before it started.
 *
 * `forced_orders.ts` derives further orders from these facts. The checker may therefore miss a rare
 * anomaly, but never reports a false one.
 */

import { briefJson, canonicalJson } from "../../../base/json_text.ts";
import { inferForcedOrders } from "./forced_orders.ts";
import type { MicroOp } from "../../history/transaction.ts";
import type { Key, Transactions, Write } from "./transactions.ts";

/** A value of a key, and the transactions that read it. */
interface Version {
  /** Null for the initial state, in which the key has no value. */
  readonly write: Write | null;
  readonly readers: number[];
  /** The readers that then wrote the key. */
  readonly overwriters: Set<number>;
}

/** Records the dependencies, and the anomalies that can be detected without a cycle search. */
export function inferFromRegisters(history: Transactions, initial: unknown): void {
  const versionsByKey = new Map<Key, Map<Write | null, Version>>();
  const getOrCreateVersion = (key: Key, write: Write | null) =>
    versionsByKey.getOrInsertComputed(key, () => new Map())
      .getOrInsertComputed(write, () => ({ write, readers: [], overwriters: new Set() }));
  for (const [transaction, steps] of history.succeeded()) {
    for (const [index, [kind, key, value]] of steps.entries()) {
      getOrCreateVersion(key, null);
      if (kind !== "r" || checkReadOfOwnWrite(history, transaction, steps, index)) continue;
      const isInitial = canonicalJson(value) === canonicalJson(initial);
      const write = isInitial ? null : history.resolveWrite(transaction, key, value);
      if (!isInitial && write === null) continue;
      if (write !== null) history.recordRead(transaction, write);
      if (write?.isLast === false || write?.transaction === transaction) continue;
      const { readers, overwriters } = getOrCreateVersion(key, write);
      readers.push(transaction);
      const writesLater = steps.some((step, i) => i > index && step[0] === "w" && step[1] === key);
      if (writesLater) overwriters.add(transaction);
    }
  }
  for (const [key, versions] of versionsByKey) {
    const writes = history.committedWrites(key).filter(({ isLast }) => isLast);
    for (const write of writes) getOrCreateVersion(key, write);
    for (const version of versions.values()) orderVersion(history, key, version, writes);
  }
  const versions = [...versionsByKey.values()].flatMap((keyVersions) => [...keyVersions.values()]);
  inferForcedOrders(
    history,
    versions.flatMap(({ write, readers }) => write ? [{ write, readers }] : []),
  );
}

/**
 * Whether a read returned its own transaction's write. Records an anomaly if the transaction is
 * internally inconsistent.
 */
function checkReadOfOwnWrite(
  history: Transactions,
  transaction: number,
  steps: readonly MicroOp[],
  index: number,
): boolean {
  const [, key, value] = steps[index]!;
  const previousStep = steps.slice(0, index).findLast((step) => step[1] === key);
  const readText = `read ${briefJson(value)} from key ${key}`;
  if (
    steps.some((step, i) => i > index && step[0] === "w" && step[1] === key && step[2] === value)
  ) {
    history.addAnomaly(
      "read-uncommitted",
      [transaction],
      (a) => `${a} ${readText} before writing that value itself`,
    );
  }
  if (previousStep === undefined) return false;
  if (canonicalJson(previousStep[2]) === canonicalJson(value)) return previousStep[0] === "w";
  const previousAction = `${previousStep[0] === "w" ? "written" : "read"} ${
    briefJson(previousStep[2])
  }`;
  history.addAnomaly(
    "snapshot-isolation",
    [transaction],
    (a) => `${a} ${readText} after it had ${previousAction} there`,
  );
  return false;
}

/** Orders a version and its readers before the writes that are known to follow it. */
function orderVersion(
  history: Transactions,
  key: Key,
  version: Version,
  writes: readonly Write[],
): void {
  const { write, readers, overwriters } = version;
  const readText = write === null
    ? `found key ${key} empty`
    : `read ${write.value} from key ${key}`;
  if (overwriters.size > 1) {
    const describe = (a: string, b: string) => `${a} and ${b} both ${readText}, and both wrote it`;
    history.addAnomaly(
      "snapshot-isolation",
      [...overwriters].slice(0, 2),
      describe,
      "A lost update (P4)",
    );
  }
  const firstObservedAt = write === null ? -Infinity : readers.reduce(
    (min, reader) => Math.min(min, history.endTime(reader)),
    history.endTime(write.transaction),
  );
  const lastReadAt = readers.reduce(
    (max, reader) => Math.max(max, history.requests[reader]!.start),
    -Infinity,
  );
  for (const { transaction, value } of writes) {
    if (transaction === write?.transaction) continue;
    const isKnownSuccessor = write === null || overwriters.has(transaction);
    if (isKnownSuccessor || firstObservedAt < history.requests[transaction]!.start) {
      const explain = (a: string, b: string) =>
        `${a} ${readText}, which ${b} replaced with ${value}`;
      for (const reader of readers) {
        history.addDependency(reader, transaction, isKnownSuccessor ? "rw" : "time", explain);
      }
    }
    if (write === null) continue;
    if (isKnownSuccessor) {
      history.addDependency(
        write.transaction,
        transaction,
        "ww",
        (a, b) => `${b} ${readText}, which ${a} wrote, and replaced it`,
      );
    } else if (history.endTime(transaction) < lastReadAt) {
      const explain = (a: string, b: string) =>
        `after ${a} had written ${value} and ended, another transaction ${readText}, which ${b} ` +
        "wrote";
      history.addDependency(transaction, write.transaction, "survival", explain);
    }
  }
}
