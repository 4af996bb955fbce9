/**
 * Infers dependencies from transactions on lists. A list shows the order of its appends, so the
 * longest read of a key gives the order of all appends that it contains. All other appends came
 * later.
 */

import { briefJson, canonicalJson } from "../../../base/json_text.ts";
import type { MicroOp } from "../../history/transaction.ts";
import type { Key, Transactions, Write } from "./transactions.ts";

interface Read {
  readonly reader: number;
  /**
   * The writes that were read, excluding the reader's own appends at the end of the list, whose
   * positions may not be final yet.
   */
  readonly writes: readonly Write[];
}

/** Records the dependencies, and the anomalies that can be detected without a cycle search. */
export function inferFromLists(history: Transactions): void {
  const readsByKey = new Map<Key, Read[]>();
  for (const [reader, steps] of history.succeeded()) {
    for (const [index, [kind, key, value]] of steps.entries()) {
      if (kind !== "r") continue;
      const list = (value ?? []) as readonly unknown[];
      const writes = list.map((item) => history.resolveWrite(reader, key, item));
      const describeRead = (a: string) => `${a} read ${briefJson(list)} from key ${key}`;
      if (new Set(list).size < list.length) {
        history.addAnomaly(
          "read-uncommitted",
          [reader],
          (a) => `${describeRead(a)}, with an element twice`,
        );
      } else if (writes.every((write) => write !== null)) {
        const settledWrites = writes.slice(
          0,
          writes.findLastIndex((write) => write.transaction !== reader) + 1,
        );
        readsByKey.getOrInsertComputed(key, () => []).push({ reader, writes: settledWrites });
        const earlierSteps = steps.slice(0, index).filter(([, k]) => k === key);
        const prematureWrite = writes.find((write, i) =>
          write.previous !== null && !writes.slice(0, i).includes(write.previous) ||
          write.transaction === reader && !earlierSteps.some(([, , value]) => value === write.value)
        );
        if (prematureWrite !== undefined) {
          const describe = (a: string) =>
            `${describeRead(a)}, where ${prematureWrite.value} comes earlier than it was appended`;
          history.addAnomaly(
            "read-uncommitted",
            [...new Set([reader, prematureWrite.transaction])],
            describe,
          );
        } else if (!isInternallyConsistent(list, writes, reader, earlierSteps)) {
          const describe = (a: string) =>
            `${describeRead(a)}, which contradicts its own earlier steps`;
          history.addAnomaly("snapshot-isolation", [reader], describe);
        }
      }
    }
  }
  for (const [key, reads] of readsByKey) orderAppends(history, key, reads);
}

/**
 * Whether a list ends with exactly the transaction's own appends so far, and extends the
 * transaction's previous read, if there was one.
 */
function isInternallyConsistent(
  list: readonly unknown[],
  writes: readonly Write[],
  reader: number,
  earlierSteps: readonly MicroOp[],
): boolean {
  const lastReadIndex = earlierSteps.findLastIndex(([kind]) => kind === "r");
  const laterAppends = earlierSteps.slice(lastReadIndex + 1).map(([, , value]) => value);
  const expectedPrefix = lastReadIndex >= 0
    ? (earlierSteps[lastReadIndex]![2] ?? []) as readonly unknown[]
    : writes.filter((write) => write.transaction !== reader).map(({ value }) => value);
  const expected = [...expectedPrefix, ...laterAppends];
  return list.length === expected.length &&
    list.every((item, i) => canonicalJson(item) === canonicalJson(expected[i]));
}

function orderAppends(history: Transactions, key: Key, reads: readonly Read[]): void {
  const longestRead = reads.reduce((a, b) => b.writes.length > a.writes.length ? b : a);
  const formatList = ({ writes }: Read) => briefJson(writes.map(({ value }) => value));
  const unreadWrites = history.committedWrites(key).filter((write) =>
    !longestRead.writes.includes(write)
  );
  const writesAfterPrefix = (prefixLength: number) =>
    prefixLength < longestRead.writes.length ? [longestRead.writes[prefixLength]!] : unreadWrites;
  for (const [index, { transaction: writer, value }] of longestRead.writes.entries()) {
    for (const next of writesAfterPrefix(index + 1)) {
      const explain = (a: string, b: string) =>
        `${b} appended ${next.value} to key ${key} after the ${value} of ${a}`;
      history.addDependency(writer, next.transaction, "ww", explain);
    }
  }
  for (const read of reads) {
    const { reader, writes } = read;
    if (writes.some((write, i) => write !== longestRead.writes[i])) {
      const describe = (a: string, b: string) =>
        `${a} read ${formatList(read)} from key ${key}, and ${b} read ${
          formatList(longestRead)
        }: neither is ` +
        "a prefix of the other";
      history.addAnomaly("read-uncommitted", [reader, longestRead.reader], describe);
      continue;
    }
    const latestWrite = writes.at(-1);
    if (latestWrite !== undefined) history.recordRead(reader, latestWrite);
    for (const next of writesAfterPrefix(writes.length)) {
      const explain = (a: string, b: string) =>
        `${a} read key ${key} without the ${next.value} that ${b} appended`;
      history.addDependency(reader, next.transaction, "rw", explain);
    }
  }
}
