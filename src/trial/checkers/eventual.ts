/**
 * What the checkers of sets, counters and logs share: which writes are owed, and what each node had in
 * the end.
 *
 * @module
 */

import { sortedText } from "../../core/protocol/json_text.ts";
import { goneIn, nodesOf, type Request, type TrialRecord } from "../history/trial_history.ts";
import { type Breach, seconds } from "./finding.ts";

/** Whether a write must be there in the end. A node that crashes for good may take with it what it has
 * acknowledged, unless the program claims to be uniform. */
export function owedIn(record: TrialRecord, isUniform: boolean): (write: Request) => boolean {
  const gone = goneIn(record);
  return ({ outcome, node }) => outcome === "ok" && (isUniform || !gone.has(node));
}

/** What the living nodes answered in the end. */
export interface FinalAnswers {
  /** The latest successful request of each node that has one. */
  readonly latest: readonly Request[];
  /** That a node has none; null if all have. */
  readonly silence: Breach | null;
}

/** The answers to the final requests of a type. */
export function finalAnswers(record: TrialRecord, type: string): FinalAnswers {
const asked = new Map<number, Request>();
const answered = new Map<number, Request>();
  for (const request of record.requests) {
    if (!request.isFinal || request.body.type !== type) continue;
    asked.set(request.node, request);
    if (request.outcome === "ok") answered.set(request.node, request);
  }
  const latest = nodesOf(record).flatMap((node) => answered.get(node) ?? []);
  const unanswered = asked.values().find(({ node }) => !answered.has(node));
  if (unanswered === undefined) return { latest, silence: null };
  const how = unanswered.answer === null ? "no" : "only an error to a";
  return {
    latest,
    silence: {
      sentence: `n${unanswered.node} answered ${how} ${type} ${inTheEnd(record)}`,
      advice: "Does it still wait for a message that was lost?",
      requests: [unanswered],
      mayMend: true,
    },
  };
}

/** Whether something new was delivered or shown in the last quarter of the time to settle. */
export function isStillMoving({ requests, deliveries, healedAt, endedAt }: TrialRecord): boolean {
  const since = endedAt - (endedAt - healedAt) / 4;
  const shown = new Map<number, Set<string>>();
  for (const { isFinal, node, answer, answeredAt } of requests) {
    if (!isFinal || answer === null) continue;
    const own = shown.getOrInsertComputed(node, () => new Set());
    const content = answer.value ?? answer.messages ?? answer.msgs;
    // A set has no order, and Go goes through a map in another one each time.
    const text = sortedText(Array.isArray(content) ? content.map(sortedText).sort() : content);
    if (answeredAt > since && own.size > 0 && !own.has(text)) return true;
    own.add(text);
  }
  return (deliveries.at(-1)?.at ?? -Infinity) > since;
}

/** "10.0 s after the last request and fault". */
export function inTheEnd({ healedAt, endedAt }: TrialRecord): string {
  return `${seconds(Math.max(0, endedAt - healedAt), 1)} after the end of requests and faults`;
}
