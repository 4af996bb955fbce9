/**
 * Infers dependencies from transactions on registers.
 *
 * A register doesn't tell in which order it was written. Only this is certain: nothing came first; a
 * transaction that reads a value and then writes comes behind that value; and where real time counts,
 * so does one that begins after somebody had seen the value. More follows from these
 * (`forced_orders.ts`). So a rare anomaly may stay hidden, but none is made up.
 *
 * @module
 */

import { briefText } from "../../../core/protocol/json_text.ts";
import { forceOrders } from "./forced_orders.ts";
import type { Step, Transactions, Write } from "./transactions.ts";

/** A value of a key, and who has read it. */
interface Version {
  /** Null for the beginning, when the key has no value. */
  readonly write: Write | null;
  readonly readers: number[];
  /** Those of them that then wrote the key. */
  readonly overwriters: Set<number>;
}

/** Notes the dependencies and the plain anomalies. */
export function inferFromRegisters(all: Transactions): void {
  const keys = new Map<number, Map<Write | null, Version>>();
  const versionOf = (key: number, write: Write | null) =>
    keys.getOrInsertComputed(key, () => new Map())
      .getOrInsertComputed(write, () => ({ write, readers: [], overwriters: new Set() }));
  for (const [number, steps] of all.succeeded()) {
    for (const [place, [kind, key, value]] of steps.entries()) {
      versionOf(key, null);
      if (kind !== "r" || isOwn(all, number, steps, place)) continue;
      const write = value === null ? null : all.sourceOf(number, key, value);
      if (value !== null && write === null) continue;
      if (write !== null) all.readFrom(number, write);
      if (write?.isLast === false || write?.by === number) continue;
      const { readers, overwriters } = versionOf(key, write);
      readers.push(number);
      const writesLater = steps.some((step, i) => i > place && step[0] === "w" && step[1] === key);
      if (writesLater) overwriters.add(number);
    }
  }
  for (const [key, versions] of keys) {
    const writes = all.committedTo(key).filter(({ isLast }) => isLast);
    for (const write of writes) versionOf(key, write);
    for (const version of versions.values()) order(all, key, version, writes);
  }
  const versions = [...keys.values()].flatMap((own) => [...own.values()]);
  forceOrders(all, versions.flatMap(({ write, readers }) => write ? [{ write, readers }] : []));
}

/** Whether a read found what its own transaction had written. Notes it if a transaction contradicts
 * itself. */
function isOwn(all: Transactions, number: number, steps: readonly Step[], place: number): boolean {
  const [, key, value] = steps[place]!;
  const before = steps.slice(0, place).findLast((step) => step[1] === key);
  const read = `read ${briefText(value)} from key ${key}`;
  if (
    steps.some((step, i) => i > place && step[0] === "w" && step[1] === key && step[2] === value)
  ) {
    all.note("read-uncommitted", [number], (a) => `${a} ${read} before it wrote that itself`);
  }
  if (before === undefined) return false;
  if (before[2] === value) return before[0] === "w";
  const did = `${before[0] === "w" ? "written" : "read"} ${briefText(before[2])}`;
  all.note("snapshot-isolation", [number], (a) => `${a} ${read} after it had ${did} there`);
  return false;
}

/** Puts a version, and those who read it, before the writes that are known to follow it. */
function order(all: Transactions, key: number, version: Version, writes: readonly Write[]): void {
  const { write, readers, overwriters } = version;
  const found = write === null ? `found key ${key} empty` : `read ${write.value} from key ${key}`;
  if (overwriters.size > 1) {
    const words = (a: string, b: string) => `${a} and ${b} both ${found}, and both wrote it`;
    all.note("snapshot-isolation", [...overwriters].slice(0, 2), words, "A lost update (P4)");
  }
  const seenAt = write === null
    ? -Infinity
    : readers.reduce((least, each) => Math.min(least, all.endOf(each)), all.endOf(write.by));
  const lastReadAt = readers.reduce(
    (most, each) => Math.max(most, all.requests[each]!.askedAt),
    -1,
  );
  for (const { by, value } of writes) {
    if (by === write?.by) continue;
    const isKnown = write === null || overwriters.has(by);
    if (isKnown || seenAt < all.requests[by]!.askedAt) {
      const why = (a: string, b: string) => `${a} ${found}, which ${b} replaced with ${value}`;
      for (const reader of readers) all.depend(reader, by, isKnown ? "rw" : "time", why);
    }
    if (write === null) continue;
    if (isKnown) {
      all.depend(write.by, by, "ww", (a, b) => `${b} ${found}, which ${a} wrote, and replaced it`);
    } else if (all.endOf(by) < lastReadAt) {
      const why = (a: string, b: string) =>
        `after ${a} had written ${value} and ended, somebody ${found}, which ${b} wrote`;
      all.depend(by, write.by, "survival", why);
    }
  }
}
