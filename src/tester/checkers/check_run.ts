/**
 * Checks a test run: whether the program followed the protocol, whether it replied to requests, and
 * whether its replies were correct.
 */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { IsolationLevel } from "../../judge/checkers/isolation/levels.ts";
import { formatInteger, plural } from "../../base/plural.ts";
import type { Millis } from "../../base/process.ts";
import {
  type Finding,
  injectedFaults,
  type InterimVerdict,
  type Request,
  type Rules,
  type RunRecord,
  type WorkloadName,
} from "../history/run_history.ts";
import { explainRestart } from "./advice.ts";
import { checkCounter } from "./counters.ts";
import { isStillConverging } from "./eventual.ts";
import {
  createFinding,
  formatAt,
  formatSeconds,
  inconclusiveFinding,
  successfulRequests,
  type Violation,
} from "./finding.ts";
import { checkLogs } from "./logs.ts";
import { checkMulticast, type ClaimedOrder } from "./multicast.ts";
import { checkRegisters } from "./registers.ts";
import { checkSet, SET_SCHEMAS } from "./sets.ts";
import { checkTransactions } from "./transactions.ts";

const ECHO = { property: "echo", description: "An answer echoes its request" };
const UNIQUENESS = { property: "uniqueness", description: "No id is issued twice" };

function checkEcho({ requests }: RunRecord): Finding[] {
  const mismatch = successfulRequests(requests, "echo").find(({ body, answer }) =>
    answer!.echo !== body.echo
  );
  const violation = mismatch && {
    sentence: `n${mismatch.node} was asked to echo ${briefJson(mismatch.body.echo)}, and answered ${
      briefJson(mismatch.answer!.echo)
    }`,
    requests: [mismatch],
  };
  return [createFinding(ECHO, violation ?? null)];
}

function checkUniqueIds(record: RunRecord): Finding[] {
  return [createFinding(UNIQUENESS, findDuplicateId(record))];
}

function findDuplicateId(record: RunRecord): Violation | null {
  const requestsById = new Map<string, Request>();
  for (const request of successfulRequests(record.requests, "generate")) {
    const { id } = request.answer!;
    const earlier = requestsById.getOrInsert(canonicalJson(id), request);
    if (earlier === request) continue;
    const isSameNode = earlier.node === request.node;
    return {
      sentence:
        `n${earlier.node} issued the id ${briefJson(id)} ${formatAt(earlier.answeredAt)}, and ` +
        `n${request.node} issued it ${isSameNode ? "again" : "too"} ` +
        formatAt(request.answeredAt),
      advice: isSameNode
        ? explainRestart(record, [request.node], earlier.answeredAt)
        : "Each node counts independently: is the node's name part of its ids?",
      requests: [earlier, request],
    };
  }
  return null;
}

/** The guarantees that a program is checked against. */
export interface Claims {
  readonly workload: WorkloadName;
  readonly order: readonly ClaimedOrder[];
  /** Whether a node's deliveries and acknowledgements count even if it crashes permanently. */
  readonly uniform: boolean;
  readonly isolation: IsolationLevel;
  /** The fraction of requests that must succeed within `timeoutMs`. */
  readonly availability: number;
  readonly timeoutMs: Millis;
  /** Whose rules decide the verdict. The default is mpcomm's. */
  readonly rules?: Rules;
}

/**
 * "right" means that the program passed, and "wrong" that it failed. "inconclusive" means that no
 * violation was found, but the run tested too little to pass the program. These values appear in
 * JSON output.
 */
export type Verdict = "right" | "wrong" | "inconclusive";

/** The verdict on a test run, with its findings. */
export interface CheckResult {
  readonly verdict: Verdict;
  readonly findings: readonly Finding[];
  /** The finding that decided the verdict; null if the program passed. */
  readonly reason: Finding | null;
  /** Under Maelstrom's rules, what only mpcomm's rules reject; otherwise empty. */
  readonly warnings: readonly Finding[];
}

const PROTOCOL = {
  property: "protocol",
  description: "Nodes keep running, print only messages, and give well-formed answers",
};

/**
 * The error codes for a request that the program doesn't understand: not supported, and malformed.
 */
const UNSUPPORTED_CODES: readonly unknown[] = [10, 12];

/** The minimum fraction of requests that must succeed. Below it, the run has tested too little. */
const MIN_SUCCESS_FRACTION = 0.1;

const STILL_CONVERGING_ADVICE =
  "Nodes were still changing when the settling time ended: if they just need longer to converge, " +
  "raise --settle";

/** Checks a finished test run. */
export function checkRun(record: RunRecord, claims: Claims): CheckResult {
  const result = applyRules(record, claims);
  if (claims.rules !== "maelstrom") return { ...result, warnings: [] };
  const passed = new Set(
    result.findings.filter(({ outcome }) => outcome === "holds").map(({ property }) => property),
  );
  const warnings = applyRules(record, { ...claims, rules: "mpcomm" }).findings.filter((finding) =>
    finding.isPromised && finding.outcome !== "holds" && passed.has(finding.property)
  );
  return { ...result, warnings };
}

function applyRules(record: RunRecord, claims: Claims): Omit<CheckResult, "warnings"> {
  const { nodeError, endedAt } = record;
  // After a node error, missing data may simply not have arrived yet, so check nothing else.
  const findings = nodeError === null
    ? [
      createFinding(PROTOCOL, null),
      checkAvailability(record, claims),
      ...checkWorkload(record, claims),
    ]
    : [
      createFinding(PROTOCOL, { ...nodeError, requests: [], nodes: [nodeError.node], at: endedAt }),
    ];
  const promised = findings.filter(({ isPromised }) => isPromised);
  const violated = promised.filter(({ outcome }) => outcome === "violated");
  // A run ends at the first permanent violation, when the nodes may not have caught up yet.
  const permanent = violated.find(({ mayResolve }) => !mayResolve);
  const reason = permanent ?? violated[0] ?? promised.find(({ outcome }) => outcome !== "holds") ??
    null;
  return {
    verdict: reason === null ? "right" : violated.length > 0 ? "wrong" : "inconclusive",
    findings: permanent === undefined
      ? findings
      : findings.map((result) =>
        result.mayResolve
          ? inconclusiveFinding(result, "the run ended before nodes had caught up")
          : result
      ),
    reason: reason?.mayResolve && isStillConverging(record)
      ? { ...reason, advice: STILL_CONVERGING_ADVICE }
      : reason,
  };
}

/** Returns the verdict that the run would get if it ended now. */
export function interimVerdict(record: RunRecord, claims: Claims): InterimVerdict {
  const { verdict, reason } = applyRules(record, claims);
  return verdict !== "wrong" ? "right" : reason!.mayResolve ? "unsettled" : "wrong";
}

function checkWorkload(record: RunRecord, claims: Claims): Finding[] {
  const { workload, order, uniform, isolation } = claims;
  switch (workload) {
    case "echo":
      return checkEcho(record);
    case "unique-ids":
      return checkUniqueIds(record);
    case "broadcast":
    case "g-set":
      return checkSet(record, SET_SCHEMAS[workload], uniform);
    case "multicast":
      return checkMulticast(record, order, uniform);
    case "g-counter":
    case "pn-counter":
      return checkCounter(record, uniform);
    case "kafka":
      return checkLogs(record, uniform);
    case "lin-kv":
      return checkRegisters(record, claims.rules ?? "mpcomm");
    case "txn-rw-register":
      return checkTransactions(record, "registers", isolation);
    case "txn-list-append":
      return checkTransactions(record, "lists", isolation);
  }
}

/**
 * Checks that enough requests succeeded. Otherwise, a program could pass by rejecting every
 * request, since it would never give a wrong reply.
 */
function checkAvailability(record: RunRecord, { availability, timeoutMs }: Claims): Finding {
  const shareText = `${Number((100 * availability).toFixed(3))}%`;
  const property = {
    property: "availability",
    description: availability > 0
      ? `${shareText} of the requests to running nodes succeed in time`
      : "A tenth of the requests succeed, and some of each type",
  };
  const nodeFaults = injectedFaults(record).filter(({ process }) => process !== null);
  const eligible = record.requests.filter(({ isFinal, node, requestedAt, answeredAt }) =>
    !isFinal &&
    !nodeFaults.some(({ process, at, end }) =>
      process === node && at <= Math.min(answeredAt, requestedAt + timeoutMs) &&
      requestedAt <= (end ?? Infinity)
    )
  );
  const unsuccessful = eligible.filter(({ outcome, requestedAt, answeredAt }) =>
    outcome !== "ok" || answeredAt - requestedAt > timeoutMs
  );
  if (eligible.length - unsuccessful.length < availability * eligible.length - 1e-9) {
    const sentence =
      `${formatInteger(unsuccessful.length)} of ${plural(eligible.length, "request")} didn't ` +
      `succeed in time, but ${shareText} must succeed; first failure: ` +
      `${describeOutcome(unsuccessful[0]!)}`;
    return createFinding(property, { sentence, requests: [unsuccessful[0]!] });
  }
  if (record.requests.every(({ isFinal }) => isFinal)) {
    return inconclusiveFinding(property, "no request was sent");
  }
  for (const [type, ofSameType] of Map.groupBy(record.requests, ({ body }) => body.type)) {
    if (ofSameType.some(({ outcome }) => outcome === "ok")) continue;
    const sentence = `no ${type} succeeded; the last of ${ofSameType.length}: ${
      describeOutcome(ofSameType.at(-1)!)
    }`;
    const isUnsupported = ofSameType.every(({ answer }) =>
      UNSUPPORTED_CODES.includes(answer?.code)
    );
    if (!isUnsupported) return inconclusiveFinding(property, sentence);
    const advice = "Is this the workload that the program was written for?";
    return createFinding(property, { sentence, advice, requests: [ofSameType.at(-1)!] });
  }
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

function describeOutcome(
  { node, body, answer, outcome, requestedAt, answeredAt }: Request,
): string {
  const requestText = `n${node} was asked ${briefJson(body)} ${formatAt(requestedAt)}`;
  if (answer === null) return `${requestText}, and never answered`;
  if (outcome === "ok") {
    return `${requestText}, and didn't answer until ${formatSeconds(answeredAt)}`;
  }
  const text = answer.text === undefined ? "" : `: ${briefJson(answer.text)}`;
  return `${requestText}, and answered with error ${answer.code}${text}`;
}
