/**
 * Checks the isolation levels of `txn-rw-register` and `txn-list-append`.
 *
 * Each level forbids some anomalies that are visible in one or two transactions, and cycles of
 * certain kinds of dependency. A cycle means that no order of the transactions explains what they
 * read.
 */

import type { Finding, RunRecord } from "../../history/run_history.ts";
import { createFinding, type Violation } from "../finding.ts";
import { type Dependency, type DependencyKind, findCycle } from "./dependencies.ts";
import { inferFromLists } from "./list_versions.ts";
import { inferFromRegisters } from "./register_versions.ts";
import { ISOLATION_LEVELS, type IsolationLevel, Transactions } from "./transactions.ts";

/**
 * An isolation level: its description, the kinds of dependency that must not form a cycle, and the
 * name of the anomaly if they do.
 */
interface Level {
  readonly description: string;
  readonly kinds: readonly DependencyKind[];
  readonly cycleName: string;
}

const LEVELS: Readonly<Record<IsolationLevel, Level>> = {
  "read-uncommitted": {
    description:
      "Reads return only values that were written, and writes have one order across all keys",
    kinds: ["ww"],
    cycleName: "A cycle of writes (G0)",
  },
  "read-committed": {
    description: "Reads return only committed values",
    kinds: ["ww", "wr"],
    cycleName: "A circular flow of information (G1c)",
  },
  "snapshot-isolation": {
    description: "A transaction reads from one state, and no update is lost",
    kinds: ["ww", "wr", "rw"],
    cycleName: "A read skew (G-single, G-nonadjacent)",
  },
  "serializable": {
    description: "Transactions appear to run one after the other",
    kinds: ["ww", "wr", "rw", "forced"],
    cycleName: "A cycle with anti-dependencies (G2), such as a write skew",
  },
  "strict-serializable": {
    description:
      "Transactions appear to run one after the other, each between its request and its answer",
    kinds: ["ww", "wr", "rw", "time", "survival", "forced"],
    cycleName: "A stale read or write",
  },
};

/** Checks all isolation levels. Only `claimedLevel` and the weaker levels are required to hold. */
export function checkIsolation(
  { requests }: RunRecord,
  dataType: "registers" | "lists",
  claimedLevel: IsolationLevel,
): Finding[] {
  const history = new Transactions(requests);
  if (dataType === "lists") inferFromLists(history);
  else inferFromRegisters(history);
  addRealTimeDependencies(history);
  let violation: Violation | null = null;
  return ISOLATION_LEVELS.map((property, index) => {
    violation ??= history.anomalies.get(property) ?? findForbiddenCycle(property, history);
    const isPromised = index <= ISOLATION_LEVELS.indexOf(claimedLevel);
    return createFinding(
      { property, description: LEVELS[property].description, isPromised },
      violation,
    );
  });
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
  for (const [transaction, { requestedAt }] of history.requests.entries()) {
    while (endedCount < byEndTime.length && history.endTime(byEndTime[endedCount]!) < requestedAt) {
      endedCount++;
    }
    if (endedCount > 0) {
      history.addDependency(chainStart + endedCount - 1, transaction, "time", null);
    }
  }
}

function findForbiddenCycle(level: IsolationLevel, history: Transactions): Violation | null {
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
  return history.createViolation(cycle.map(({ from }) => from), describe, name);
}
