/**
 * Infers dependencies from transactions on lists. A list tells in which order it was appended to, so
 * the longest read of a key has the order of all that is in it, and everything else came later.
 *
 * @module
 */

import { briefText } from "../../../core/protocol/json_text.ts";
import type { Step, Transactions, Write } from "./transactions.ts";

interface Read {
  readonly by: number;
  /** What it found, without the appends of its own transaction at the end: those may not have their
   * places yet. */
  readonly writes: readonly Write[];
}

/** Notes the dependencies and the plain anomalies. */
export function inferFromLists(all: Transactions): void {
  const keys = new Map<number, Read[]>();
  for (const [by, steps] of all.succeeded()) {
    for (const [place, [kind, key, value]] of steps.entries()) {
      if (kind !== "r") continue;
      const list = (value ?? []) as readonly unknown[];
      const writes = list.map((item) => all.sourceOf(by, key, item));
      const read = (a: string) => `${a} read ${briefText(list)} from key ${key}`;
      if (new Set(list).size < list.length) {
        all.note("read-uncommitted", [by], (a) => `${read(a)}, with an element twice`);
      } else if (writes.every((write) => write !== null)) {
        const others = writes.slice(0, writes.findLastIndex((write) => write.by !== by) + 1);
        keys.getOrInsertComputed(key, () => []).push({ by, writes: others });
        const before = steps.slice(0, place).filter(([, k]) => k === key);
        const early = writes.find((write, i) =>
          write.previous !== null && !writes.slice(0, i).includes(write.previous) ||
          write.by === by && !before.some(([, , value]) => value === write.value)
        );
        if (early !== undefined) {
          const words = (a: string) =>
            `${read(a)}, where ${early.value} comes earlier than it was appended`;
          all.note("read-uncommitted", [...new Set([by, early.by])], words);
        } else if (!fitsOwnSteps(list, writes, by, before)) {
          const words = (a: string) => `${read(a)}, which doesn't fit its own steps before that`;
          all.note("snapshot-isolation", [by], words);
        }
      }
    }
  }
  for (const [key, reads] of keys) order(all, key, reads);
}

/** Whether a list ends with exactly what its transaction has appended so far, and is what that has read
 * before, if it has. */
function fitsOwnSteps(
  list: readonly unknown[],
  writes: readonly Write[],
  by: number,
  before: readonly Step[],
): boolean {
  const lastRead = before.findLastIndex(([kind]) => kind === "r");
  const since = before.slice(lastRead + 1).map(([, , value]) => value);
  const earlier = lastRead >= 0
    ? (before[lastRead]![2] ?? []) as readonly unknown[]
    : writes.filter((write) => write.by !== by).map(({ value }) => value);
  const expected = [...earlier, ...since];
  return list.length === expected.length && list.every((item, i) => item === expected[i]);
}

function order(all: Transactions, key: number, reads: readonly Read[]): void {
  const longest = reads.reduce((a, b) => b.writes.length > a.writes.length ? b : a);
  const listOf = ({ writes }: Read) => briefText(writes.map(({ value }) => value));
  const unseen = all.committedTo(key).filter((write) => !longest.writes.includes(write));
  const successors = (count: number) =>
    count < longest.writes.length ? [longest.writes[count]!] : unseen;
  for (const [place, { by, value }] of longest.writes.entries()) {
    for (const next of successors(place + 1)) {
      const why = (a: string, b: string) =>
        `${b} appended ${next.value} to key ${key} behind the ${value} of ${a}`;
      all.depend(by, next.by, "ww", why);
    }
  }
  for (const read of reads) {
    const { by, writes } = read;
    if (writes.some((write, i) => write !== longest.writes[i])) {
      const words = (a: string, b: string) =>
        `${a} read ${listOf(read)} from key ${key}, and ${b} read ${listOf(longest)}: ` +
        "neither is the beginning of the other";
      all.note("read-uncommitted", [by, longest.by], words);
      continue;
    }
    const latest = writes.at(-1);
    if (latest !== undefined) all.readFrom(by, latest);
    for (const next of successors(writes.length)) {
      const why = (a: string, b: string) =>
        `${a} read key ${key} without the ${next.value} that ${b} appended`;
      all.depend(by, next.by, "rw", why);
    }
  }
}
