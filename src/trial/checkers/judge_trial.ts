/**
 * Judges a trial: whether the program kept to the protocol, whether it answered, and whether its answers
 * were right.
 *
 * @module
 */

import { briefText, sortedText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  faultsIn,
  type Finding,
  type Request,
  type Standing,
  type TrialRecord,
  type WorkloadName,
} from "../history/trial_history.ts";
import { whyForgotten } from "./circumstances.ts";
import { checkCounter } from "./counters.ts";
import { isStillMoving } from "./eventual.ts";
import { at, type Breach, counted, doubt, finding, succeeded } from "./finding.ts";
import { checkIsolation } from "./isolation/isolation.ts";
import type { IsolationLevel } from "./isolation/transactions.ts";
import { checkLogs } from "./logs.ts";
import { checkMulticast, type ClaimedOrder } from "./multicast.ts";
import { checkRegisters } from "./registers.ts";
import { checkSet, SET_WORDS } from "./sets.ts";

const ECHO = { property: "echo", meaning: "An answer has what its request had" };
const UNIQUENESS = { property: "uniqueness", meaning: "No id is given out twice" };

/** Judges `echo`. */
function checkEcho({ requests }: TrialRecord): Finding[] {
  const wrong = succeeded(requests, "echo").find(({ body, answer }) => answer!.echo !== body.echo);
  const breach = wrong && {
    sentence: `n${wrong.node} was asked to echo ${briefText(wrong.body.echo)}, and answered ${
      briefText(wrong.answer!.echo)
    }`,
    requests: [wrong],
  };
  return [finding(ECHO, breach ?? null)];
}

/** Judges `unique-ids`. */
function checkUniqueIds(record: TrialRecord): Finding[] {
  return [finding(UNIQUENESS, findTwins(record))];
}

function findTwins(record: TrialRecord): Breach | null {
  const given = new Map<string, Request>();
  for (const request of succeeded(record.requests, "generate")) {
    const { id } = request.answer!;
    const earlier = given.getOrInsert(sortedText(id), request);
    if (earlier === request) continue;
    const isSame = earlier.node === request.node;
    return {
      sentence:
        `n${earlier.node} gave out the id ${briefText(id)} ${at(earlier.answeredAt)}, and ` +
        `n${request.node} gave it out ${isSame ? "again" : "too"} ${at(request.answeredAt)}`,
      advice: isSame
        ? whyForgotten(record, [request.node], earlier.answeredAt)
        : "Nodes count by themselves: is a node's name part of its ids?",
      requests: [earlier, request],
    };
  }
  return null;
}

/** What a program is judged by. */
export interface Claims {
  readonly workload: WorkloadName;
  readonly order: readonly ClaimedOrder[];
  /** Whether what a node has delivered or acknowledged counts even if it crashes for good. */
  readonly uniform: boolean;
  readonly isolation: IsolationLevel;
  /** The share of requests that must succeed within `timeoutMs`. */
  readonly availability: number;
  readonly timeoutMs: Millis;
}

/** `inconclusive`: nothing is known to be wrong, but too little happened to say more. */
export type Verdict = "right" | "wrong" | "inconclusive";

/** All that is said about a trial. */
export interface TrialJudgement {
  readonly verdict: Verdict;
  readonly findings: readonly Finding[];
  /** The one that decides; null if the program was right. */
  readonly reason: Finding | null;
}

const PROTOCOL = {
  property: "protocol",
  meaning: "Nodes keep running, print only messages, and answer in the right form",
};

/** The errors that say that a program doesn't know a request: not supported, and malformed. */
const REFUSALS: readonly unknown[] = [10, 12];

/** With a smaller share of requests that succeed, hardly anything has been tested. */
const SUCCESS_MIN = 0.1;

const STILL_MOVING =
  "Nodes were still changing when that time was over: if they only take longer, " +
  "allow more with --settle";

/** Judges a trial that has ended. */
export function judgeTrial(record: TrialRecord, claims: Claims): TrialJudgement {
  const { trouble, endedAt } = record;
  // After some trouble, what is missing may just not have come yet.
  const findings = trouble === null
    ? [finding(PROTOCOL, null), checkAvailability(record, claims), ...checkWorkload(record, claims)]
    : [finding(PROTOCOL, { ...trouble, requests: [], nodes: [trouble.node], at: endedAt })];
  const promised = findings.filter(({ isPromised }) => isPromised);
  const violated = promised.filter(({ outcome }) => outcome === "violated");
  // A trial ends as soon as something is wrong for good, and then nodes may not have caught up.
  const wrong = violated.find(({ mayMend }) => !mayMend);
  const reason = wrong ?? violated[0] ?? promised.find(({ outcome }) => outcome !== "holds") ??
    null;
  return {
    verdict: reason === null ? "right" : violated.length > 0 ? "wrong" : "inconclusive",
    findings: wrong === undefined
      ? findings
      : findings.map((each) =>
        each.mayMend ? doubt(each, "the run ended before nodes had caught up") : each
      ),
    reason: reason?.mayMend && isStillMoving(record) ? { ...reason, advice: STILL_MOVING } : reason,
  };
}

/** How the verdict would be if a trial ended now. */
export function standingOf(record: TrialRecord, claims: Claims): Standing {
  const { verdict, reason } = judgeTrial(record, claims);
  return verdict !== "wrong" ? "right" : reason!.mayMend ? "unsettled" : "wrong";
}

function checkWorkload(record: TrialRecord, claims: Claims): Finding[] {
  const { workload, order, uniform, isolation } = claims;
  switch (workload) {
    case "echo":
      return checkEcho(record);
    case "unique-ids":
      return checkUniqueIds(record);
    case "broadcast":
    case "g-set":
      return checkSet(record, SET_WORDS[workload], uniform);
    case "multicast":
      return checkMulticast(record, order, uniform);
    case "g-counter":
    case "pn-counter":
      return checkCounter(record, uniform);
    case "kafka":
      return checkLogs(record, uniform);
    case "lin-kv":
      return checkRegisters(record);
    case "txn-rw-register":
      return checkIsolation(record, "registers", isolation);
    case "txn-list-append":
      return checkIsolation(record, "lists", isolation);
  }
}

/** A program that refuses everything is never caught with a wrong answer, so it isn't called right. */
function checkAvailability(record: TrialRecord, { availability, timeoutMs }: Claims): Finding {
  const share = `${Number((100 * availability).toFixed(3))}%`;
  const property = {
    property: "availability",
    meaning: availability > 0
      ? `${share} of the requests to running nodes succeed in time`
      : "A tenth of the requests succeed, and some of each type",
  };
  const down = faultsIn(record).filter(({ process }) => process !== null);
  const asked = record.requests.filter(({ isFinal, node, askedAt, answeredAt }) =>
    !isFinal &&
    !down.some(({ process, at, end }) =>
      process === node && at <= Math.min(answeredAt, askedAt + timeoutMs) &&
      askedAt <= (end ?? Infinity)
    )
  );
  const missed = asked.filter(({ outcome, askedAt, answeredAt }) =>
    outcome !== "ok" || answeredAt - askedAt > timeoutMs
  );
  if (asked.length - missed.length < availability * asked.length - 1e-9) {
    const sentence = `${missed.length.toLocaleString("en-US")} of ${
      counted(asked.length, "request")
    } didn't succeed in time, and ${share} must; the first: ${fateOf(missed[0]!)}`;
    return finding(property, { sentence, requests: [missed[0]!] });
  }
  if (record.requests.every(({ isFinal }) => isFinal)) return doubt(property, "nothing was asked");
  for (const [type, own] of Map.groupBy(record.requests, ({ body }) => body.type)) {
    if (own.some(({ outcome }) => outcome === "ok")) continue;
    const sentence = `no ${type} succeeded; the last of ${own.length}: ${fateOf(own.at(-1)!)}`;
    const isRefused = own.every(({ answer }) => REFUSALS.includes(answer?.code));
    if (!isRefused) return doubt(property, sentence);
    const advice = "Is this the workload that the program was written for?";
    return finding(property, { sentence, advice, requests: [own.at(-1)!] });
  }
  const successes = asked.filter(({ outcome }) => outcome === "ok").length;
  if (successes < SUCCESS_MIN * asked.length) {
    const share = `only ${successes} of ${counted(asked.length, "request")} succeeded`;
    return doubt(property, `${share}; the last that didn't: ${fateOf(missed.at(-1)!)}`);
  }
  return finding(property, null);
}

function fateOf({ node, body, answer, outcome, askedAt, answeredAt }: Request): string {
  const asked = `n${node} was asked ${briefText(body)} ${at(askedAt)}`;
  if (answer === null) return `${asked}, and never answered`;
  if (outcome === "ok") return `${asked}, and answered only ${at(answeredAt)}`;
  const text = answer.text === undefined ? "" : `: ${briefText(answer.text)}`;
  return `${asked}, and answered with error ${answer.code}${text}`;
}
