/**
 * Checks the isolation levels of transactions on registers or lists.
 *
 * Each level forbids some anomalies that are visible in one or two transactions, and cycles of
 * certain kinds of dependency. A cycle means that no order of the transactions explains what they
 * read.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { Transaction } from "../../history/transaction.ts";
import { type Dependency, type DependencyKind, findCycle } from "./dependencies.ts";
import { inferFromLists } from "./list_versions.ts";
import { inferFromRegisters } from "./register_versions.ts";
import { ISOLATION_LEVELS, type IsolationLevel } from "./levels.ts";
import { type Anomaly, Transactions } from "./transactions.ts";

export type { Anomaly };

export interface IsolationOptions {
  readonly dataType: "registers" | "lists";
  /** A register's initial value. The default is null. */
  readonly initial?: unknown;
  /** The levels to check. The default is all of them. */
  readonly levels?: readonly IsolationLevel[];
}

export interface IsolationResult<T extends Transaction = Transaction> {
  /** For each level that was checked: an anomaly that it forbids, or null if none was found. */
  readonly anomalies: ReadonlyMap<IsolationLevel, Anomaly<T> | null>;
  /** If not null, why a level without an anomaly can't be said to hold. */
  readonly undecided: string | null;
  /** For each level whose search for anomalies reached a limit: what was left out. */
  readonly limits: ReadonlyMap<IsolationLevel, string>;
}

/**
 * An isolation level: the kinds of dependency that must not form a cycle, and the
 * name of the anomaly if they do.
 */
interface Level {
  readonly kinds: readonly DependencyKind[];
  readonly cycleName: string;
}

const LEVELS: Readonly<Record<IsolationLevel, Level>> = {
  "read-uncommitted": {
    kinds: ["ww"],
    cycleName: "A cycle of writes (G0)",
  },
  "read-committed": {
    kinds: ["ww", "wr"],
    cycleName: "A circular flow of information (G1c)",
  },
  "snapshot-isolation": {
    kinds: ["ww", "wr", "rw"],
    cycleName: "A read skew (G-single, G-nonadjacent)",
  },
  "serializable": {
    kinds: ["ww", "wr", "rw", "forced"],
    cycleName: "A cycle with anti-dependencies (G2), such as a write skew",
  },
  "strict-serializable": {
    kinds: ["ww", "wr", "rw", "time", "survival", "forced"],
    cycleName: "A stale read or write",
  },
};

export function checkIsolation<T extends Transaction>(
  transactions: readonly T[],
  { dataType, initial = null, levels = ISOLATION_LEVELS }: IsolationOptions,
): IsolationResult<T> {
  const history = new Transactions(transactions);
  const anomalies = new Map<IsolationLevel, Anomaly<T> | null>(
    levels.map((level) => [level, null]),
  );
  if (history.repeatedWrite !== null) {
    const { key, value } = history.repeatedWrite;
    const undecided = `${
      briefJson(value)
    } is written to key ${key} more than once, so a read doesn't identify its writer`;
    return { anomalies, undecided, limits: new Map() };
  }
  if (dataType === "lists") inferFromLists(history);
  else inferFromRegisters(history, initial);
  addRealTimeDependencies(history);
  let anomaly: Anomaly | null = null;
  for (const level of ISOLATION_LEVELS) {
    anomaly ??= history.anomalies.get(level) ?? findForbiddenCycle(level, history);
    if (anomalies.has(level)) anomalies.set(level, anomaly as Anomaly<T> | null);
  }
  return { anomalies, undecided: null, limits: new Map() };
}

/**
 * Orders each transaction before all transactions that started after it ended. The dependencies
 * pass through a chain with one vertex for each end time, which needs far fewer edges than linking
 * each pair.
 */
function addRealTimeDependencies(history: Transactions): void {
  const chainStart = history.requests.length;
  const byEndTime = [...history.succeeded()].map(([transaction]) => transaction)
    .sort((a, b) => history.endTime(a) - history.endTime(b));
  for (const [index, transaction] of byEndTime.entries()) {
    history.addDependency(
      transaction,
      chainStart + index,
      "time",
      (a, b) => `${a} had ended before ${b} began`,
    );
    history.addDependency(chainStart + index, chainStart + index + 1, "time", null);
  }
  let endedCount = 0;
  for (const [transaction, { start }] of history.requests.entries()) {
    while (endedCount < byEndTime.length && history.endTime(byEndTime[endedCount]!) < start) {
      endedCount++;
    }
    if (endedCount > 0) {
      history.addDependency(chainStart + endedCount - 1, transaction, "time", null);
    }
  }
}

function findForbiddenCycle(level: IsolationLevel, history: Transactions): Anomaly | null {
  const { kinds, cycleName: name } = LEVELS[level];
  const dependencies = history.dependencies.filter(({ kind }) => kinds.includes(kind));
  const anyCycle = findCycle(dependencies, level === "snapshot-isolation");
  if (anyCycle === null) return null;
  // Prefer a cycle without `survival` and `forced` dependencies, which are the hardest to
  // understand and are seldom needed.
  const preferredCycle = findCycle(
    dependencies.filter(({ kind }) => kind !== "survival" && kind !== "forced"),
    level === "snapshot-isolation",
  );
  const cycle = (preferredCycle ?? anyCycle).filter(({ explain }) => explain !== null);
  const describe = (...names: string[]) =>
    `no order explains these transactions: ${
      cycle.map(({ explain }: Dependency, i) => explain!(names[i]!, names[(i + 1) % names.length]!))
        .join("; ")
    }`;
  return history.createAnomaly(cycle.map(({ from }) => from), describe, name);
}
