/** Builds a checker's finding for one property, and formats the phrases that all checkers share. */

import type { Millis } from "../../core/protocol/process.ts";
import type { Finding, Request, Witness } from "../history/trial_history.ts";

/** A property's name and description. */
export type Property = Pick<Finding, "property" | "meaning"> & Partial<Pick<Finding, "isPromised">>;

export interface Breach {
  /** Without a full stop. */
  readonly sentence: string;
  readonly advice?: string | null;
  /** The requests that show the violation. The last one makes it observable. */
  readonly requests: readonly Request[];
  /** Overrides, for violations that the requests alone don't locate. */
  readonly nodes?: readonly number[];
  readonly at?: Millis;
  readonly deliveries?: Witness["deliveries"];
  /** Whether the violation would disappear once the nodes catch up. */
  readonly mayMend?: boolean;
}

/** Creates the finding for a violation, or the finding that the property holds if there is none. */
export function finding(property: Property, breach: Breach | null): Finding {
  const holding: Finding = {
    isPromised: true,
    ...property,
    outcome: "holds",
    sentence: null,
    advice: null,
    mayMend: false,
    witness: null,
  };
  if (breach === null) return holding;
  const { sentence, advice = null, requests, deliveries = [], mayMend: mayResolve = false } =
    breach;
  const nodes = [...new Set(breach.nodes ?? requests.map(({ node }) => node))];
  const at = breach.at ?? Math.max(...requests.map(observedAt));
  const witness = { nodes, at, requests, deliveries };
  return { ...holding, outcome: "violated", sentence, advice, mayMend: mayResolve, witness };
}

/** Creates an inconclusive finding with its reason. */
export function doubt(property: Property, sentence: string): Finding {
  return { ...finding(property, null), outcome: "inconclusive", sentence };
}

/** Returns the first violation, or null. */
export function first(breaches: Iterable<Breach>): Breach | null {
  for (const breach of breaches) return breach;
  return null;
}

function observedAt({ askedAt: requestedAt, answeredAt }: Request): Millis {
  return answeredAt < Infinity ? answeredAt : requestedAt;
}

/** Formats a time: "at 1.203 s". */
export function at(ms: Millis): string {
  return `at ${seconds(ms)}`;
}

/** Formats a duration: "1.203 s". */
export function seconds(ms: Millis, digits = 3): string {
  return `${(ms / 1000).toFixed(digits)} s`;
}

export function ofType(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body }) => body.type === type);
}

/** Returns the successful requests of one type. */
export function succeeded(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body, outcome }) => outcome === "ok" && body.type === type);
}
