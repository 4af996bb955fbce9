/** Builds a checker's finding for one property, and formats the phrases that all checkers share. */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import type { Finding, Request, Witness } from "../history/run_history.ts";

/** A property's name and description. */
export type Property =
  & Pick<Finding, "property" | "description">
  & Partial<Pick<Finding, "isPromised">>;

/**
 * A violation of a property. `nodes`, `at` and `deliveries` are needed only if `requests` doesn't
 * show where and when it happened.
 */
export interface Violation extends Partial<Pick<Witness, "nodes" | "at" | "deliveries">> {
  /** A description of the violation, without a final period. */
  readonly sentence: string;
  readonly advice?: string | null;
  /** The requests that show the violation. The last one makes it observable. */
  readonly requests: readonly Request[];
  /** Whether the violation may disappear once the nodes catch up. */
  readonly mayResolve?: boolean;
}

/** Creates the finding for a violation, or the finding that the property holds if there is none. */
export function createFinding(property: Property, violation: Violation | null): Finding {
  const passed: Finding = {
    isPromised: true,
    ...property,
    outcome: "holds",
    sentence: null,
    advice: null,
    mayResolve: false,
    witness: null,
  };
  if (violation === null) return passed;
  const { sentence, advice = null, requests, deliveries = [], mayResolve = false } = violation;
  const nodes = [...new Set(violation.nodes ?? requests.map(({ node }) => node))];
  const violatedAt = violation.at ?? Math.max(...requests.map(observedAt));
  const witness = { nodes, at: violatedAt, requests, deliveries };
  return { ...passed, outcome: "violated", sentence, advice, mayResolve, witness };
}

/** Creates an inconclusive finding with its reason. */
export function inconclusiveFinding(
  property: Property,
  sentence: string,
  advice: string | null = null,
): Finding {
  return { ...createFinding(property, null), outcome: "inconclusive", sentence, advice };
}

/** Returns the first violation, or null. */
export function firstViolation(violations: Iterable<Violation>): Violation | null {
  for (const violation of violations) return violation;
  return null;
}

function observedAt({ requestedAt, answeredAt }: Request): Millis {
  return answeredAt < Infinity ? answeredAt : requestedAt;
}

/** Formats a time: "at 1.203 s". */
export function formatAt(ms: Millis): string {
  return `at ${formatSeconds(ms)}`;
}

export function requestsOfType(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body }) => body.type === type);
}

/** Returns the successful requests of one type. */
export function successfulRequests(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body, outcome }) => outcome === "ok" && body.type === type);
}
