/**
 * Helpers for checking eventual consistency: which writes must survive, and each node's final
 * state.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import { canonicalJson } from "../../base/json_text.ts";
import {
  allNodes,
  crashedNodes,
  type Request,
  type Rules,
  type RunRecord,
} from "../history/run_history.ts";
import type { Violation } from "./finding.ts";

/**
 * Returns a predicate for whether a write must be visible eventually. Writes acknowledged by a node
 * that crashes permanently may be lost, unless the program claims to be uniform.
 */
export function requiredWritePredicate(
  record: RunRecord,
  isUniform: boolean,
): (write: Request) => boolean {
  const crashed = crashedNodes(record);
  return ({ outcome, node }) => outcome === "ok" && (isUniform || !crashed.has(node));
}

/** The replies of the live nodes to their final requests. */
export interface FinalAnswers {
  /** The latest successful request of each node that has one. */
  readonly latest: readonly Request[];
  /** The violation if a node has no successful request; otherwise null. */
  readonly unanswered: Violation | null;
}

/**
 * Collects the replies to the final requests of one type. Maelstrom ignores those that fail, so
 * under its rules one node's reply is enough.
 */
export function collectFinalAnswers(record: RunRecord, type: string, rules: Rules): FinalAnswers {
  const lastRequests = new Map<number, Request>();
  const lastSuccesses = new Map<number, Request>();
  for (const request of record.requests) {
    if (!request.isFinal || request.body.type !== type) continue;
    lastRequests.set(request.node, request);
    if (request.outcome === "ok") lastSuccesses.set(request.node, request);
  }
  const latest = allNodes(record).flatMap((node) => lastSuccesses.get(node) ?? []);
  const pending = lastRequests.values().find(({ node }) => !lastSuccesses.has(node));
  if (pending === undefined || rules === "maelstrom" && latest.length > 0) {
    return { latest, unanswered: null };
  }
  const replyText = pending.answer === null ? "no" : "only an error to a";
  return {
    latest,
    unanswered: {
      sentence: `n${pending.node} answered ${replyText} ${type} ${formatRunEnd(record)}`,
      advice: pending.malformedAnswer?.advice ??
        "Is the node still waiting for a message that was lost?",
      requests: [pending],
      mayResolve: true,
    },
  };
}

/** Whether a node delivered or returned something new in the last quarter of the settling time. */
export function isStillConverging({ requests, deliveries, healedAt, endedAt }: RunRecord): boolean {
  const lastQuarterStart = endedAt - (endedAt - healedAt) / 4;
  const seenByNode = new Map<number, Set<string>>();
  for (const { isFinal, node, answer, answeredAt } of requests) {
    if (!isFinal || answer === null) continue;
    const seen = seenByNode.getOrInsertComputed(node, () => new Set());
    const content = answer.value ?? answer.messages ?? answer.msgs;
    // Sets are unordered, and Go iterates over a map in a different order each time.
    const text = canonicalJson(
      Array.isArray(content) ? content.map(canonicalJson).sort() : content,
    );
    if (answeredAt > lastQuarterStart && seen.size > 0 && !seen.has(text)) return true;
    seen.add(text);
  }
  return (deliveries.at(-1)?.at ?? -Infinity) > lastQuarterStart;
}

/** Formats the end of a run: "10.0 s after the end of requests and faults". */
export function formatRunEnd({ healedAt, endedAt }: RunRecord): string {
  return `${
    formatSeconds(Math.max(0, endedAt - healedAt), 1)
  } after the end of requests and faults`;
}
