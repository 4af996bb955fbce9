/**
 * Infers dependencies from transactions on lists. A list shows the order of its appends, so the
 * longest read of a key orders everything in it, and all other appends came later.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { MicroOp, Transactions, Write } from "./transactions.ts";

interface Read {
  readonly reader: number;
  /**
   * The writes that were read, without trailing appends of the reader itself, whose positions may
   * not be final yet.
   */
  readonly writes: readonly Write[];
}

/** Records the dependencies, and the anomalies that need no cycle. */
export function inferFromLists(history: Transactions): void {
  const readsByKey = new Map<number, Read[]>();
  for (const [reader, steps] of history.succeeded()) {
    for (const [index, [kind, key, value]] of steps.entries()) {
      if (kind !== "r") continue;
      const list = (value ?? []) as readonly unknown[];
      const writes = list.map((item) => history.resolveWrite(reader, key, item));
      const read = (a: string) => `${a} read ${briefJson(list)} from key ${key}`;
      if (new Set(list).size < list.length) {
        history.addAnomaly(
          "read-uncommitted",
          [reader],
          (a) => `${read(a)}, with an element twice`,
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
            `${read(a)}, where ${prematureWrite.value} comes earlier than it was appended`;
          history.addAnomaly(
            "read-uncommitted",
            [...new Set([reader, prematureWrite.transaction])],
            describe,
          );
        } else if (!isInternallyConsistent(list, writes, reader, earlierSteps)) {
          const describe = (a: string) => `${read(a)}, which contradicts its own earlier steps`;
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
  const lastRead = earlierSteps.findLastIndex(([kind]) => kind === "r");
  const laterAppends = earlierSteps.slice(lastRead + 1).map(([, , value]) => value);
  const earlier = lastRead >= 0
    ? (earlierSteps[lastRead]![2] ?? []) as readonly unknown[]
    : writes.filter((write) => write.transaction !== reader).map(({ value }) => value);
  const expected = [...earlier, ...laterAppends];
  return list.length === expected.length && list.every((item, i) => item === expected[i]);
}

function orderAppends(history: Transactions, key: number, reads: readonly Read[]): void {
  const longest = reads.reduce((a, b) => b.writes.length > a.writes.length ? b : a);
  const formatList = ({ writes }: Read) => briefJson(writes.map(({ value }) => value));
  const unreadWrites = history.committedWrites(key).filter((write) =>
    !longest.writes.includes(write)
  );
  const successors = (count: number) =>
    count < longest.writes.length ? [longest.writes[count]!] : unreadWrites;
  for (const [index, { transaction: writer, value }] of longest.writes.entries()) {
    for (const next of successors(index + 1)) {
      const explain = (a: string, b: string) =>
        `${b} appended ${next.value} to key ${key} after the ${value} of ${a}`;
      history.addDependency(writer, next.transaction, "ww", explain);
    }
  }
  for (const read of reads) {
    const { reader, writes } = read;
    if (writes.some((write, i) => write !== longest.writes[i])) {
      const describe = (a: string, b: string) =>
        `${a} read ${formatList(read)} from key ${key}, and ${b} read ${
          formatList(longest)
        }: neither is ` +
        "a prefix of the other";
      history.addAnomaly("read-uncommitted", [reader, longest.reader], describe);
      continue;
    }
    const latest = writes.at(-1);
    if (latest !== undefined) history.recordRead(reader, latest);
    for (const next of successors(writes.length)) {
      const explain = (a: string, b: string) =>
        `${a} read key ${key} without the ${next.value} that ${b} appended`;
      history.addDependency(reader, next.transaction, "rw", explain);
    }
  }
}
