/**
 * Checks that enough requests succeeded. Otherwise, a program could pass by rejecting every
 * request, since it would never give a wrong reply.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import { briefJson } from "../../base/json_text.ts";
import { formatInteger, plural } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import {
  type Finding,
  injectedFaults,
  type Request,
  type Rules,
  type RunRecord,
  type WorkloadName,
} from "../history/run_history.ts";
import { createFinding, formatAt, inconclusiveFinding, type Property } from "./finding.ts";

/**
 * The error codes for a request that the program doesn't understand: not supported, and malformed.
 */
const UNSUPPORTED_CODES: readonly unknown[] = [10, 12];

/** The minimum fraction of requests that must succeed. Below it, the run has tested too little. */
const MIN_SUCCESS_FRACTION = 0.1;

/** The same without faults. */
const MIN_FAULT_FREE_FRACTION = 1 / 3;

/** The error codes of a transaction that aborts: aborted, and conflict. */
const ABORT_CODES: readonly unknown[] = [14, 30];

/** The workloads whose solutions commonly elect a leader. */
const LEADER_WORKLOADS: readonly WorkloadName[] = ["lin-kv", "txn-list-append", "txn-rw-register"];

/** A longer outage isn't taken for an election. */
const MAX_ELECTION_MS = 5000;

/** A transaction may hold its locks for this time and a round trip after its answer. */
const UNLOCK_MS = 20;

const FAULT_FREE: Property = {
  property: "availability",
  description: "Without faults, every request succeeds once its node has started to serve",
};

const DESCRIPTIONS: Readonly<Record<Rules, string>> = {
  mpcomm: "A tenth of the requests succeed, and some of each type",
  maelstrom: "Some requests of each type succeed in time",
};

/** @param availability The fraction of requests that must succeed within `timeoutMs`. */
export function checkAvailability(
  record: RunRecord,
  availability: number,
  timeoutMs: Millis,
  rules: Rules,
): Finding {
  const shareText = `${Number((100 * availability).toFixed(3))}%`;
  const property = {
    property: "availability",
    description: availability > 0
      ? `${shareText} of the requests to running nodes succeed in time`
      : DESCRIPTIONS[rules],
  };
  const nodeFaults = injectedFaults(record).filter(({ process }) => process !== null);
  const isHitByFault = ({ node, requestedAt, answeredAt, crashedAt }: Request) => {
    const waitedUntil = Math.min(answeredAt, requestedAt + timeoutMs);
    if (crashedAt !== undefined && crashedAt <= waitedUntil) return true;
    return nodeFaults.some(({ process, at, end }) =>
      process === node && at <= waitedUntil && requestedAt <= (end ?? Infinity)
    );
  };
  const eligible = record.requests.filter((request) => !request.isFinal && !isHitByFault(request));
  const unsuccessful = eligible.filter((request) => !hasSucceededWithin(request, timeoutMs));
  if (eligible.length - unsuccessful.length < availability * eligible.length - 1e-9) {
    const sentence =
      `${formatInteger(unsuccessful.length)} of ${plural(eligible.length, "request")} didn't ` +
      `succeed in time, but ${shareText} must succeed; first failure: ` +
      `${describeOutcome(unsuccessful[0]!)}`;
    return createFinding(property, {
      sentence,
      advice: unsuccessful[0]!.malformedAnswer?.advice ?? null,
      requests: [unsuccessful[0]!],
    });
  }
  if (rules === "maelstrom") return checkEachType(property, record.requests, timeoutMs, rules);
  if (record.requests.every(({ isFinal }) => isFinal)) {
    return inconclusiveFinding(property, "no request was sent");
  }
  const eachType = checkEachType(property, record.requests, Infinity, rules);
  if (eachType.outcome !== "holds") return eachType;
  const successCount = eligible.filter(({ outcome }) => outcome === "ok").length;
  if (successCount < MIN_SUCCESS_FRACTION * eligible.length) {
    const successText = `only ${successCount} of ${plural(eligible.length, "request")} succeeded`;
    return inconclusiveFinding(
      property,
      `${successText}; last failure: ${describeOutcome(unsuccessful.at(-1)!)}`,
    );
  }
  return createFinding(property, null);
}

/**
 * Checks that every request of a run without faults succeeded. A request may lose a conflict, and a
 * node may fail until its first success, as it must while the first leader is elected.
 */
export function checkFaultFreeAvailability(record: RunRecord, workload: WorkloadName): Finding {
  const requests = record.requests.filter(({ isFinal }) => !isFinal);
  const successes = requests.filter(({ outcome }) => outcome === "ok");
  const readyAt = new Map(successes.toReversed().map(({ node, answeredAt }) => [node, answeredAt]));
  const allReadyAt = Math.max(...readyAt.values());
  const conflicts = new Set(findConflicts(requests, record.delayMs ?? 0));
  const failures = requests.filter((request) =>
    request.outcome !== "ok" && !conflicts.has(request) &&
    request.requestedAt >= (readyAt.get(request.node) ?? allReadyAt)
  );
  const total = plural(requests.length, "request");
  if (failures.length > 0) {
    const sentence = `${formatInteger(failures.length)} of ${total} failed without any fault; ` +
      `first failure: ${describeOutcome(failures[0]!)}`;
    if (LEADER_WORKLOADS.includes(workload) && isOneOutage(failures, successes)) {
      const advice = "The nodes recovered, as after an election. Repeat the test, or pass the " +
        "share that must succeed, as in --availability 90%";
      return inconclusiveFinding(FAULT_FREE, sentence, advice);
    }
    return createFinding(FAULT_FREE, {
      sentence,
      advice: "Does a node retry a request, or forward it to the leader? If requests may fail, " +
        "pass the share that must succeed, as in --availability 50%",
      requests: [failures[0]!],
      mayResolve: failures.every(({ answer }) => answer === null),
    });
  }
  if (successes.length >= MIN_FAULT_FREE_FRACTION * requests.length) {
    return createFinding(FAULT_FREE, null);
  }
  return inconclusiveFinding(
    FAULT_FREE,
    `only ${successes.length} of ${total} succeeded, without any fault`,
    "If the nodes need long to start, raise --time. If requests conflict, lower --rate",
  );
}

/** Whether the failures are close together, and each node's are in a row and followed by a success. */
function isOneOutage(failures: readonly Request[], successes: readonly Request[]): boolean {
  if (failures.at(-1)!.requestedAt - failures[0]!.requestedAt > MAX_ELECTION_MS) return false;
  return Map.groupBy(failures, ({ node }) => node).entries().every(([node, own]) => {
    const [startAt, endAt] = [own[0]!.requestedAt, own.at(-1)!.requestedAt];
    const later = successes.filter((each) => each.node === node && each.requestedAt > startAt);
    return later.length > 0 && later.every(({ answeredAt }) => answeredAt > endAt);
  });
}

/**
 * Yields the answered requests that overlap another on their key, and the aborted transactions that
 * overlap any other.
 */
function* findConflicts(requests: readonly Request[], delayMs: Millis): Generator<Request> {
  const lastAnswered = new Map<unknown, Request>();
  for (const request of requests) {
    const { body: { type, key }, answer, requestedAt, answeredAt } = request;
    const isTransaction = type === "txn";
    if (answer === null || key === undefined && !isTransaction) continue;
    const other = lastAnswered.get(key);
    const lingerMs = isTransaction ? UNLOCK_MS + 2 * delayMs : 0;
    if (other !== undefined && other.answeredAt + lingerMs >= requestedAt) {
      yield* [other, request].filter((each) =>
        !isTransaction || ABORT_CODES.includes(each.answer!.code)
      );
    }
    if (other === undefined || other.answeredAt < answeredAt) lastAnswered.set(key, request);
  }
}

function hasSucceededWithin(
  { outcome, requestedAt, answeredAt }: Request,
  timeoutMs: Millis,
): boolean {
  return outcome === "ok" && answeredAt - requestedAt <= timeoutMs;
}

/** Checks that some request of each type succeeded. */
function checkEachType(
  property: Property,
  requests: readonly Request[],
  timeoutMs: Millis,
  rules: Rules,
): Finding {
  for (const [type, ofSameType] of Map.groupBy(requests, ({ body }) => body.type)) {
    if (ofSameType.some((request) => hasSucceededWithin(request, timeoutMs))) continue;
    const last = ofSameType.at(-1)!;
    const sentence = `no ${type} succeeded; the last of ${ofSameType.length}: ${
      describeOutcome(last)
    }`;
    const isUnsupported = ofSameType.every(({ answer }) =>
      UNSUPPORTED_CODES.includes(answer?.code)
    );
    if (!isUnsupported && rules === "mpcomm") return inconclusiveFinding(property, sentence);
    const advice = isUnsupported
      ? "Is this the workload that the program was written for?"
      : last.malformedAnswer?.advice ?? null;
    // A final request may yet succeed, once the nodes have recovered.
    const mayResolve = !isUnsupported && last.isFinal;
    return createFinding(property, { sentence, advice, requests: [last], mayResolve });
  }
  return createFinding(property, null);
}

function describeOutcome(
  { node, body, answer, malformedAnswer, outcome, requestedAt, answeredAt }: Request,
): string {
  const requestText = `n${node} was asked ${briefJson(body)} ${formatAt(requestedAt)}`;
  if (answer === null && malformedAnswer !== undefined) {
    return `n${node} ${malformedAnswer.sentence}`;
  }
  if (answer === null) return `${requestText}, and never answered`;
  if (outcome === "ok") {
    return `${requestText}, and didn't answer until ${formatSeconds(answeredAt)}`;
  }
  const text = answer.text === undefined ? "" : `: ${briefJson(answer.text)}`;
  return `${requestText}, and answered with error ${answer.code}${text}`;
}
