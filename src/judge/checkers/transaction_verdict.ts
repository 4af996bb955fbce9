/**
 * Judges transactions by an isolation level, as far as their history shows it. Without invocations,
 * a history doesn't show real time, and without processes, it doesn't show sessions.
 */

import type { History } from "../history/history.ts";
import { type Operation, stepsOf, UNKNOWN_CLIENT } from "../history/operation.ts";
import type { Transaction } from "../history/transaction.ts";
import { type Anomaly, checkIsolation } from "./isolation/isolation.ts";
import {
  implies,
  ISOLATION_LEVELS,
  type IsolationLevel,
  respectsRealTime,
  respectsSessions,
} from "./isolation/levels.ts";
import { describeStricterRules } from "./isolation/stricter_rules.ts";
import type { Violation } from "./linearizability.ts";
import type { Model } from "./models.ts";
import { unjudged, type Verdict } from "./verdict.ts";

interface RecordedTransaction extends Transaction {
  readonly operation: Operation;
}

/** Elle's default. */
const DEFAULT_LEVEL = "strict-serializable";

/** @param requested The default is the strongest level that the history can show. */
export function judgeTransactions(
  history: History,
  model: Model,
  requested: IsolationLevel | undefined,
): Verdict {
  const level = requested ?? DEFAULT_LEVEL;
  const checkable = ISOLATION_LEVELS.filter((each) => findMissingOrder(history, each) === null);
  const weaker = checkable.findLast((each) => implies(level, each))!;
  const verdict = judgeLevel(history, model, weaker);
  if (weaker === level) return verdict;
  if (verdict.outcome !== "holds") return { ...verdict, isolation: requested ?? weaker };
  const sessionVerdict = judgeNamedSessions(history, model, level);
  if (sessionVerdict?.outcome === "violated") {
    return { ...sessionVerdict, isolation: requested ?? sessionVerdict.isolation };
  }
  const gap = `${findMissingOrder(history, level)}, so ${level} can't be checked`;
  if (requested === undefined) {
    return { ...verdict, caveats: [`The history ${gap}.`, ...verdict.caveats] };
  }
  // Real time includes each client's order, even if the clients are unknown.
  const stronger = checkable.find((each) => implies(each, level));
  const strongerVerdict = stronger && judgeLevel(history, model, stronger);
  if (strongerVerdict?.outcome === "holds") return { ...strongerVerdict, isolation: level };
  const reason = `the history satisfies ${weaker}, but ${gap}`;
  return { ...verdict, isolation: level, outcome: "inconclusive", reason };
}

/** If only some transactions name their process, their sessions can still prove a violation. */
function judgeNamedSessions(history: History, model: Model, level: IsolationLevel): Verdict | null {
  const { hasSessions, operations } = history;
  if (hasSessions || operations.every(({ client }) => client === UNKNOWN_CLIENT)) return null;
  const sessionLevel = ISOLATION_LEVELS.findLast((each) =>
    implies(level, each) && !respectsRealTime(each)
  )!;
  return judgeLevel(history, model, sessionLevel);
}

/** Returns what a history lacks for a level, as a predicate, or null. */
function findMissingOrder(history: History, level: IsolationLevel): string | null {
  if (respectsRealTime(level)) {
    return history.hasRealTime ? null : "has no invocations to show real time";
  }
  if (history.hasSessions || !respectsSessions(level)) return null;
  return "doesn't name each transaction's process";
}

function judgeLevel(history: History, model: Model, level: IsolationLevel): Verdict {
  const { hasRealTime } = history;
  const { anomalies, undecided, limits } = checkIsolation(toTransactions(history), {
    dataType: model.isolationOf!,
    initial: model.initial,
    levels: [level],
    hasRealTime,
  });
  const verdict = { ...unjudged(history, ""), model, isolation: level, reason: null };
  const anomaly = anomalies.get(level) ?? null;
  if (anomaly !== null) {
    const caveats = describeStricterRules(anomaly.stricterRules, level);
    return { ...verdict, outcome: "violated", violations: [toViolation(anomaly)], caveats };
  }
  if (undecided === null) {
    const caveats = [...limits.values()].map((limit) => `No anomaly was found, but ${limit}.`);
    return { ...verdict, outcome: "holds", caveats };
  }
  const hasAlternative = model.isolationOf === "registers" && hasRealTime;
  const advice = hasAlternative ? "--model multi-register allows that" : "write each value once";
  return { ...verdict, reason: `${undecided}: ${advice}` };
}

/** A transaction without a process gets a session of its own. */
function toTransactions({ operations, hasSessions }: History): RecordedTransaction[] {
  return operations.map((operation, index) => {
    const { start, end, failed = false } = operation;
    const isNamed = hasSessions || operation.client !== UNKNOWN_CLIENT;
    const client = isNamed ? operation.client : `${UNKNOWN_CLIENT} ${index}`;
    return { client, steps: stepsOf(operation), start, end, failed, operation };
  });
}

function toViolation({ name, sentence, transactions }: Anomaly<RecordedTransaction>): Violation {
  return {
    key: "",
    sentence: `${name}: ${sentence}`,
    operations: transactions.map(({ operation }) => operation),
    selfContained: true,
  };
}
