/**
 * Judges `txn-rw-register` and `txn-list-append`: how well are transactions isolated from each other?
 *
 * Each level forbids some anomalies that a transaction or two show, and cycles of some dependencies.
 * A cycle means that no order of the transactions explains what they read.
 *
 * @module
 */

import type { Finding, TrialRecord } from "../../history/trial_history.ts";
import { type Breach, finding } from "../finding.ts";
import { type Dependency, type DependencyKind, findCycle } from "./dependencies.ts";
import { inferFromLists } from "./list_versions.ts";
import { inferFromRegisters } from "./register_versions.ts";
import { ISOLATION_LEVELS, type IsolationLevel, Transactions } from "./transactions.ts";

/** What a level means, which dependencies may form no cycle, and what such a cycle is called. */
interface Level {
  readonly meaning: string;
  readonly kinds: readonly DependencyKind[];
  readonly cycle: string;
}

const LEVELS: Readonly<Record<IsolationLevel, Level>> = {
  "read-uncommitted": {
    meaning: "Reads find only what was written, and writes have one order on all keys",
    kinds: ["ww"],
    cycle: "A cycle of writes (G0)",
  },
  "read-committed": {
    meaning: "Reads find only what transactions have committed",
    kinds: ["ww", "wr"],
    cycle: "A circular flow of information (G1c)",
  },
  "snapshot-isolation": {
    meaning: "A transaction reads from one state, and no update is lost",
    kinds: ["ww", "wr", "rw"],
    cycle: "A read skew (G-single, G-nonadjacent)",
  },
  "serializable": {
    meaning: "Transactions seem to happen one after the other",
    kinds: ["ww", "wr", "rw", "forced"],
    cycle: "A cycle with anti-dependencies (G2), such as a write skew",
  },
  "strict-serializable": {
    meaning: "They seem to do so between their requests and their answers",
    kinds: ["ww", "wr", "rw", "time", "survival", "forced"],
    cycle: "A stale read or write",
  },
};

/** Judges all levels; those up to `claimed` are promised. */
export function checkIsolation(
  { requests }: TrialRecord,
  of: "registers" | "lists",
  claimed: IsolationLevel,
): Finding[] {
  const all = new Transactions(requests);
  if (of === "lists") inferFromLists(all);
  else inferFromRegisters(all);
  addRealTime(all);
  let breach: Breach | null = null;
  return ISOLATION_LEVELS.map((property, place) => {
    breach ??= all.anomalies.get(property) ?? findCycleAt(property, all);
    const isPromised = place <= ISOLATION_LEVELS.indexOf(claimed);
    return finding({ property, meaning: LEVELS[property].meaning, isPromised }, breach);
  });
}

/** Puts each transaction before all that began after its end. They are joined by a chain of moments,
 * one for each end, which takes far fewer dependencies than to join each pair. */
function addRealTime(all: Transactions): void {
  const { length } = all.requests;
  const ended = [...all.succeeded()].map(([number]) => number)
    .sort((a, b) => all.endOf(a) - all.endOf(b));
  for (const [place, number] of ended.entries()) {
    all.depend(number, length + place, "time", (a, b) => `${a} had ended before ${b} began`);
    all.depend(length + place, length + place + 1, "time", null);
  }
  let over = 0;
  for (const [number, { askedAt }] of all.requests.entries()) {
    while (over < ended.length && all.endOf(ended[over]!) < askedAt) over++;
    if (over > 0) all.depend(length + over - 1, number, "time", null);
  }
}

function findCycleAt(level: IsolationLevel, all: Transactions): Breach | null {
  const { kinds, cycle: name } = LEVELS[level];
  const dependencies = all.dependencies.filter(({ kind }) => kinds.includes(kind));
  const any = findCycle(dependencies, level === "snapshot-isolation");
  if (any === null) return null;
  // Those are the hardest to follow, and seldom needed.
  const plain = findCycle(
    dependencies.filter(({ kind }) => kind !== "survival" && kind !== "forced"),
    level === "snapshot-isolation",
  );
  const cycle = (plain ?? any).filter(({ why }) => why !== null);
  const words = (...names: string[]) =>
    `no order explains these transactions: ${
      cycle.map(({ why }: Dependency, i) => why!(names[i]!, names[(i + 1) % names.length]!))
        .join("; ")
    }`;
  return all.breach(cycle.map(({ from }) => from), words, name);
}
