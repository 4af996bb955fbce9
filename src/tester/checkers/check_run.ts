/**
 * Checks a test run: whether the program followed the protocol, whether it replied to requests, and
 * whether its replies were correct.
 */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { IsolationLevel } from "../../judge/checkers/isolation/levels.ts";
import type { Millis } from "../../base/process.ts";
import {
  type Finding,
  type InterimVerdict,
  isFaultFree,
  type Request,
  type Rules,
  type RunRecord,
  type WorkloadName,
} from "../history/run_history.ts";
import { explainRestart } from "./advice.ts";
import { checkAvailability, checkFaultFreeAvailability } from "./availability.ts";
import { checkCounter } from "./counters.ts";
import { isStillConverging } from "./eventual.ts";
import {
  createFinding,
  formatAt,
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
  /** The fraction of requests that must succeed within `timeoutMs`; null if none is claimed. */
  readonly availability: number | null;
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
  /**
   * Under Maelstrom's rules, the faults that didn't fail the run: what only mpcomm's rules reject,
   * and extra fields in answers. Otherwise empty.
   */
  readonly warnings: readonly Finding[];
}

const PROTOCOL = {
  property: "protocol",
  description: "Nodes keep running, print only messages, and give well-formed answers",
};

const NO_EXTRA_FIELDS = {
  property: "fields",
  description: "Answers have only the fields that Maelstrom expects",
};

const STALE_STORE_ADVICE =
  "Each node was read once, and seq-kv and lww-kv may answer with old values: does the program " +
  "make sure that it reads the latest ones, and that no update overwrites another?";

const STILL_CONVERGING_ADVICE =
  "Nodes were still changing when the settling time ended: if they just need longer to converge, " +
  "raise --settle";

/** Checks a finished test run. */
export function checkRun(record: RunRecord, claims: Claims): CheckResult {
  const { rules = "mpcomm" } = claims;
  const findings = collectFindings(record, claims, rules);
  return {
    ...decideVerdict(record, findings),
    warnings: rules === "maelstrom" ? collectWarnings(record, claims, findings) : [],
  };
}

function collectFindings(record: RunRecord, claims: Claims, rules: Rules): Finding[] {
  const { nodeError, endedAt } = record;
  // After a node error, missing data may simply not have arrived yet, so check nothing else.
  if (nodeError?.kind === "setUp") {
    return [inconclusiveFinding(PROTOCOL, nodeError.sentence, nodeError.advice)];
  }
  if (nodeError !== null) {
    const violation = { ...nodeError, requests: [], nodes: [nodeError.node], at: endedAt };
    return [createFinding(PROTOCOL, violation)];
  }
  const answers = checkAnswers(record, rules);
  const findings = checkWorkload(record, claims, rules);
  if (endedAt < record.healedAt) {
    // The load was cut short, so only violations that nothing can undo are certain.
    const doubt = (finding: Finding) => inconclusiveFinding(finding, "the run ended early");
    const isCertain = ({ outcome, mayResolve }: Finding) => outcome === "violated" && !mayResolve;
    return [answers, ...findings.map((finding) => isCertain(finding) ? finding : doubt(finding))];
  }
  const share = requiredAvailability(claims, rules);
  const availability = checkAvailability(record, share ?? 0, claims.timeoutMs, rules);
  // Another violation may be why requests failed, and then is the better explanation.
  const needsAll = share === null && rules === "mpcomm" && isFaultFree(record) &&
    ![availability, ...findings].some(isUnmet);
  const served = needsAll ? checkFaultFreeAvailability(record, claims.workload) : availability;
  return [answers, served, ...findings];
}

function requiredAvailability({ workload, availability }: Claims, rules: Rules): number | null {
  // Maelstrom's echo checker expects an answer to every request, whatever the options say.
  return rules === "maelstrom" && workload === "echo" ? 1 : availability;
}

/** Under mpcomm's rules, a malformed answer ends the run. Maelstrom's clients ignore it. */
function checkAnswers({ requests }: RunRecord, rules: Rules): Finding {
  const request = requests.find(({ malformedAnswer }) => malformedAnswer !== undefined);
  if (request === undefined) return createFinding(PROTOCOL, null);
  const { sentence, advice } = request.malformedAnswer!;
  return createFinding({ ...PROTOCOL, isPromised: rules === "mpcomm" }, {
    sentence: `n${request.node} ${sentence}`,
    advice,
    requests: [request],
  });
}

/** Returns the faults that the findings under Maelstrom's rules don't hold against the program. */
function collectWarnings(
  record: RunRecord,
  claims: Claims,
  findings: readonly Finding[],
): Finding[] {
  const reported = new Set(findings.filter(isUnmet).map(({ property }) => property));
  const hasEndedEarly = findings.some(isPermanentViolation);
  const warnings = collectFindings(record, claims, "mpcomm").filter((finding) =>
    isUnmet(finding) && !reported.has(finding.property) && !(hasEndedEarly && finding.mayResolve)
  );
  const request = record.requests.find(({ extraField }) => extraField !== undefined);
  if (request === undefined) return warnings;
  return [
    ...warnings,
    createFinding(NO_EXTRA_FIELDS, {
      sentence: `n${request.node} answered ${request.body.type} with the extra field ` +
        `${briefJson(request.extraField)}, which mpcomm ignores but Maelstrom itself rejects`,
      requests: [request],
    }),
  ];
}

/** Whether a finding keeps the program from passing. */
export function isUnmet({ isPromised, outcome }: Finding): boolean {
  return isPromised && outcome !== "holds";
}

export function isPermanentViolation({ isPromised, outcome, mayResolve }: Finding): boolean {
  return isPromised && outcome === "violated" && !mayResolve;
}

function decideVerdict(
  record: RunRecord,
  findings: readonly Finding[],
): Omit<CheckResult, "warnings"> {
  const unmet = findings.filter(isUnmet);
  const violated = unmet.filter(({ outcome }) => outcome === "violated");
  // A run ends at the first permanent violation, when the nodes may not have caught up yet.
  const permanent = findings.find(isPermanentViolation);
  const reason = permanent ?? violated[0] ?? unmet[0] ?? null;
  return {
    verdict: reason === null ? "right" : violated.length > 0 ? "wrong" : "inconclusive",
    findings: permanent === undefined
      ? findings
      : findings.map((result) =>
        result.mayResolve
          ? inconclusiveFinding(result, "the run ended before nodes had caught up")
          : result
      ),
    reason: reason?.mayResolve ? adviseOnSettling(record, reason) : reason,
  };
}

/** Replaces a finding's advice if the nodes might have been right had they been read for longer. */
function adviseOnSettling(record: RunRecord, finding: Finding): Finding {
  if (record.isReadOnce) return { ...finding, advice: STALE_STORE_ADVICE };
  return isStillConverging(record) ? { ...finding, advice: STILL_CONVERGING_ADVICE } : finding;
}

/**
 * Returns the verdict that the run would get if it ended now. The run also waits for warnings to
 * resolve, so that they aren't about nodes that were still catching up.
 */
export function interimVerdict(record: RunRecord, claims: Claims): InterimVerdict {
  const { verdict, reason, warnings } = checkRun(record, claims);
  if (verdict === "wrong") return reason!.mayResolve ? "unsettled" : "wrong";
  return warnings.some(({ mayResolve }) => mayResolve) ? "unsettled" : "right";
}

function checkWorkload(record: RunRecord, claims: Claims, rules: Rules): Finding[] {
  const { workload, order, uniform, isolation } = claims;
  switch (workload) {
    case "echo":
      return checkEcho(record);
    case "unique-ids":
      return checkUniqueIds(record);
    case "broadcast":
    case "g-set":
      return checkSet(record, SET_SCHEMAS[workload], uniform, rules);
    case "multicast":
      return checkMulticast(record, order, uniform);
    case "g-counter":
    case "pn-counter":
      return checkCounter(record, uniform, rules);
    case "kafka":
      return checkLogs(record, uniform, rules);
    case "lin-kv":
      return checkRegisters(record, rules);
    case "txn-rw-register":
      return checkTransactions(record, "registers", isolation, rules);
    case "txn-list-append":
      return checkTransactions(record, "lists", isolation, rules);
  }
}
