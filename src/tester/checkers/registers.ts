/** Checks `lin-kv` with the linearizability checker of `mpcomm judge`. */

import { checkLinearizability } from "../../judge/checkers/linearizability.ts";
import type { Operation } from "../../judge/history/operation.ts";
import type { Finding, Request, Rules, RunRecord } from "../history/run_history.ts";
import { explainRestart } from "./advice.ts";
import { createFinding, inconclusiveFinding } from "./finding.ts";

const LINEARIZABILITY = {
  property: "linearizability",
  description:
    "Each request appears to take effect at one instant before its answer, as on a single copy",
};

const KEY_DOES_NOT_EXIST_CODE = 20;

export function checkRegisters(record: RunRecord, rules: Rules): Finding[] {
  const checked = rules === "mpcomm" ? record.requests : withoutEmptyAnswers(record.requests);
  const requests = new Map(checked.map((request) => [toOperation(request), request]));
  const { outcome, violations: [violation], undecidedKeys } = checkLinearizability(
    requests.keys(),
    { readOnlyType: "register" },
  );
  if (outcome === "inconclusive") {
    const reason = `the requests for ${undecidedKeys[0]} allow too many orders to try them all`;
    return [inconclusiveFinding(LINEARIZABILITY, reason)];
  }
  if (violation === undefined) return [createFinding(LINEARIZABILITY, null)];
  const involved = violation.operations.map((operation) => requests.get(operation)!);
  const firstRequestedAt = Math.min(...involved.map(({ requestedAt }) => requestedAt));
  const rejectedRequest = involved.find(({ outcome }) => outcome === "failed");
  const nodes = involved.map(({ node }) => node);
  return [createFinding(LINEARIZABILITY, {
    sentence: `${violation.sentence} (in seconds)`,
    advice: rejectedRequest !== undefined
      ? `n${rejectedRequest.node} answered with error ${rejectedRequest.answer!.code}, which ` +
        "means that the request had no effect: if that isn't certain, use error 13"
      : explainRestart(record, nodes, firstRequestedAt) ??
        "Can a node answer from a stale copy, or before enough other nodes have a write?",
    requests: involved,
  })];
}

/**
 * Omits the answers that Maelstrom doesn't check: the errors 20 and 22, and reads of null. It fails
 * a program that has no other answer to a type of request, so in that case they are kept.
 */
function withoutEmptyAnswers(requests: readonly Request[]): Request[] {
  const isEmpty = ({ body, outcome, answer }: Request) =>
    outcome === "ok" &&
    (answer!.type === "error" || body.type === "read" && answer!.value === null);
  const succeededTypes = new Set(
    requests.filter((request) => request.outcome === "ok" && !isEmpty(request)).map(({ body }) =>
      body.type
    ),
  );
  return requests.filter((request) => !isEmpty(request) || !succeededTypes.has(request.body.type));
}

/**
 * Converts a request to an operation for the checker. The start is rounded down and the end is
 * rounded up to tenths of a millisecond, which is easier to read and never makes the check
 * stricter.
 */
function toOperation(request: Request): Operation {
  const { client, node, body, answer, outcome, requestedAt, answeredAt } = request;
  const commonFields = {
    client: `${client}@n${node}`,
    key: `key:${body.key}`,
    start: Math.floor(10 * requestedAt) / 10_000,
    end: outcome === "ok" ? Math.ceil(10 * answeredAt) / 10_000 : Infinity,
    failed: outcome === "failed",
  };
  const hasSucceeded = outcome === "ok" && answer!.type !== "error";
  if (body.type === "write") return { ...commonFields, op: "put", value: body.value };
  if (body.type === "read" || answer?.code === KEY_DOES_NOT_EXIST_CODE) {
    return { ...commonFields, op: "get", value: hasSucceeded ? answer!.value : null };
  }
  const result = outcome === "ok" ? { result: hasSucceeded } : {};
  return { ...commonFields, op: "cas", old: body.from, value: body.to, ...result };
}
