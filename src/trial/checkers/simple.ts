/**
 * The workloads in which each answer can be judged by itself: `echo` and `unique-ids`.
 *
 * @module
 */

import { briefText, sortedText } from "../../core/protocol/json_text.ts";
import type { Finding, Request, TrialRecord } from "../history/trial_history.ts";
import { whyForgotten } from "./circumstances.ts";
import { at, type Breach, finding, succeeded } from "./finding.ts";

const ECHO = { property: "echo", meaning: "An answer has what its request had" };
const UNIQUENESS = { property: "uniqueness", meaning: "No id is given out twice" };

/** Judges `echo`. */
export function checkEcho({ requests }: TrialRecord): Finding[] {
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
export function checkUniqueIds(record: TrialRecord): Finding[] {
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
