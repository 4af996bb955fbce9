/**
 * Checks the isolation levels of transactions on registers or lists.
 *
 * Each level forbids some anomalies that are visible in one or two transactions, and cycles of
 * certain kinds of dependency. A cycle means that no order of the transactions explains what they
 * read. Registers hide the order of their writes, so the checker may miss a rare anomaly there.
 */

import { briefJson } from "../../../base/json_text.ts";
import type { Transaction } from "../../history/transaction.ts";
import {
  addRealTimeEdges,
  addSessionEdges,
  inferRealTimeOrders,
  inferSessionOrders,
} from "./client_order.ts";
import { Dependencies, type Rules } from "./dependencies.ts";
import { findForbiddenCycle } from "./explain_cycle.ts";
import { inferForcedOrders } from "./forced_orders.ts";
import { type Anomaly, IndexedHistory } from "./indexed_history.ts";
import {
  COMMON_LEVELS,
  implies,
  ISOLATION_LEVELS,
  type IsolationLevel,
  respectsRealTime,
  respectsSessions,
} from "./levels.ts";
import { inferFromLists } from "./list_versions.ts";
import { inferFromRegisters } from "./register_versions.ts";

export type { Anomaly };

export interface IsolationOptions {
  readonly dataType: "registers" | "lists";
  /** A register's initial value. The default is null. */
  readonly initial?: unknown;
  /** The levels to check. The default is all of them. */
  readonly levels?: readonly IsolationLevel[];
  /** With "elle", detect and infer only what Elle does, as Maelstrom configures it. */
  readonly rules?: "mpcomm" | "elle";
  /** Whether a register may return a value that nobody wrote. Elle's rules imply this. */
  readonly ignoresUnwrittenReads?: boolean;
  /** If false, times show only each client's own order, and no level may respect real time. */
  readonly hasRealTime?: boolean;
}

export interface IsolationResult<T extends Transaction = Transaction> {
  /** For each level that was checked: an anomaly that it forbids, or null if none was found. */
  readonly anomalies: ReadonlyMap<IsolationLevel, Anomaly<T> | null>;
  /** If not null, why a level without an anomaly can't be said to hold. */
  readonly undecided: string | null;
  /** For each level without an anomaly whose search reached a limit: what was left out. */
  readonly limits: ReadonlyMap<IsolationLevel, string>;
}

interface Outcome {
  readonly anomaly: Anomaly | null;
  readonly limit: string | null;
}

/** Checks a history. In a successful transaction on lists, each read must be null or an array. */
export function checkIsolation<T extends Transaction>(
  transactions: readonly T[],
  options: IsolationOptions,
): IsolationResult<T> {
  const { dataType, initial = null, levels = ISOLATION_LEVELS } = options;
  const history = new IndexedHistory(transactions, dataType === "lists" ? undefined : initial);
  const outcomes = new Map<IsolationLevel, Outcome>();
  const check = (level: IsolationLevel) =>
    outcomes.getOrInsertComputed(level, () => {
      const passed = outcomes.entries()
        .find(([stronger, { anomaly }]) => anomaly === null && implies(stronger, level));
      if (passed === undefined) return checkLevel(history, rulesOf(level, options));
      // The inferences of the weaker levels have no limits.
      const hasLimit = rulesOf(level, options).isAtomic;
      return { anomaly: null, limit: hasLimit ? passed[1].limit : null };
    });
  // A level that holds settles all the levels that it implies, so the strongest go first.
  for (const level of ISOLATION_LEVELS.toReversed()) {
    if (levels.includes(level)) check(level);
  }
  const anomalies = new Map<IsolationLevel, Anomaly<T> | null>();
  const limits = new Map<IsolationLevel, string>();
  for (const level of levels) {
    const { anomaly, limit } = check(level);
    // The anomaly of a weaker level is more serious, and easier to understand.
    const weakest = anomaly &&
      COMMON_LEVELS.find((weaker) => implies(level, weaker) && check(weaker).anomaly !== null);
    anomalies.set(level, check(weakest ?? level).anomaly as Anomaly<T> | null);
    if (limit !== null) limits.set(level, limit);
  }
  return { anomalies, undecided: describeAmbiguity(history), limits };
}

function rulesOf(level: IsolationLevel, options: IsolationOptions): Rules {
  const { dataType, rules, ignoresUnwrittenReads = false, hasRealTime = true } = options;
  const isElle = rules === "elle";
  // Without predicates, repeatable read forbids the same cycles as serializability.
  const isRepeatable = implies(level, "repeatable-read");
  return {
    dataType,
    isElle,
    ignoresUnwrittenReads: dataType === "registers" && (isElle || ignoresUnwrittenReads),
    forbidsDirtyReads: implies(level, "read-committed"),
    forbidsLostUpdates: implies(level, "cursor-stability"),
    isAtomic: implies(level, "read-atomic") || isRepeatable && !isElle,
    rwCycles: isRepeatable ? "all" : implies(level, "snapshot-isolation") ? "nonadjacent" : "none",
    respectsSessions: respectsSessions(level),
    respectsRealTime: respectsRealTime(level),
    hasRealTime,
  };
}

function checkLevel(history: IndexedHistory, rules: Rules): Outcome {
  const dependencies = new Dependencies(history, rules);
  const isLists = rules.dataType === "lists";
  const direct = isLists ? inferFromLists(dependencies) : inferFromRegisters(dependencies);
  if (direct !== null) return { anomaly: direct, limit: null };
  if (rules.respectsRealTime) addRealTimeEdges(dependencies);
  if (rules.respectsSessions) addSessionEdges(dependencies);
  const infersOrders = !isLists && !rules.isElle && rules.rwCycles !== "none";
  if (infersOrders && rules.respectsSessions) {
    dependencies.addOrders(
      rules.respectsRealTime ? inferRealTimeOrders(dependencies) : inferSessionOrders(history),
    );
  }
  let anomaly = findForbiddenCycle(dependencies);
  if (anomaly === null && infersOrders) {
    inferForcedOrders(dependencies);
    anomaly = findForbiddenCycle(dependencies);
  }
  return { anomaly, limit: anomaly === null ? dependencies.limit : null };
}

function describeAmbiguity({ repeatedWrite }: IndexedHistory): string | null {
  if (repeatedWrite === null) return null;
  const { key, value } = repeatedWrite;
  return `${key} gets the value ${briefJson(value)} more than once, so a read doesn't identify ` +
    "its writer";
}
