/** Checks `txn-rw-register` and `txn-list-append` with the isolation checker. */

import { briefJson } from "../../base/json_text.ts";
import { type Anomaly, checkIsolation } from "../../judge/checkers/isolation/isolation.ts";
import {
  COMMON_LEVELS,
  implies,
  ISOLATION_LEVELS,
  type IsolationLevel,
  LEVEL_DESCRIPTIONS,
} from "../../judge/checkers/isolation/levels.ts";
import type { MicroOp, Transaction } from "../../judge/history/transaction.ts";
import type { Finding, Request, Rules, RunRecord } from "../history/run_history.ts";
import { createFinding, formatAt, inconclusiveFinding, type Violation } from "./finding.ts";

interface RequestedTransaction extends Transaction {
  readonly request: Request;
}

/** Checks the claimed level and the common ones. Only those that it implies must hold. */
export function checkTransactions(
  { requests }: RunRecord,
  dataType: "registers" | "lists",
  claimedLevel: IsolationLevel,
  rules: Rules = "mpcomm",
): Finding[] {
  const levels = ISOLATION_LEVELS.filter((level) =>
    level === claimedLevel || COMMON_LEVELS.includes(level)
  );
  const { anomalies, undecided, limits } = checkIsolation(requests.map(toTransaction), {
    dataType,
    levels,
    rules: rules === "maelstrom" ? "elle" : "mpcomm",
  });
  return levels.map((level) => {
    const property = {
      property: level,
      description: LEVEL_DESCRIPTIONS[level],
      isPromised: implies(claimedLevel, level),
    };
    const anomaly = anomalies.get(level);
    if (anomaly) return createFinding(property, toViolation(anomaly));
    if (undecided !== null) return inconclusiveFinding(property, undecided);
    const limit = limits.get(level);
    const sentence = limit === undefined ? null : `no anomaly was found, but ${limit}`;
    return { ...createFinding(property, null), sentence };
  });
}

function toTransaction(request: Request): RequestedTransaction {
  const { client, body, answer, outcome, requestedAt, answeredAt } = request;
  return {
    client,
    steps: (outcome === "ok" ? answer! : body).txn as readonly MicroOp[],
    start: requestedAt,
    end: outcome === "ok" || outcome === "failed" ? answeredAt : Infinity,
    failed: outcome === "failed",
    request,
  };
}

function toViolation({ name, sentence, transactions }: Anomaly<RequestedTransaction>): Violation {
  const legend = transactions.map(({ steps, start, request }, i) =>
    `T${i + 1} is ${briefJson(steps, 120)}, sent to n${request.node} ${formatAt(start)}`
  );
  // Written values start at 1, so a 0 is the default value of the program's language.
  const heading = sentence.startsWith("T1 read 0 from")
    ? "A key without a value must be read as null"
    : name;
  return {
    sentence,
    advice: [heading, ...legend].join(". "),
    requests: transactions.map(({ request }) => request),
  };
}
