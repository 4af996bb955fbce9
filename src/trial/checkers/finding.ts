/**
 * What a checker says about one property of a trial, and the words that all checkers share.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Finding, Request, Witness } from "../history/trial_history.ts";

/** A property: its name, and what it means, as a sentence without a full stop. */
export type Property = Pick<Finding, "property" | "meaning"> & Partial<Pick<Finding, "isPromised">>;

/** A violation. */
export interface Breach {
  /** Without a full stop. */
  readonly sentence: string;
  readonly advice?: string | null;
  /** The requests that show it; the last one does so for all to see. */
  readonly requests: readonly Request[];
  /** Where requests don't say it all. */
  readonly nodes?: readonly number[];
  readonly at?: Millis;
  readonly deliveries?: Witness["deliveries"];
  /** Whether it is gone once nodes have caught up. */
  readonly mayMend?: boolean;
}

/** The finding that a property is violated so, or that it holds. */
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
  const { sentence, advice = null, requests, deliveries = [], mayMend = false } = breach;
  const nodes = [...new Set(breach.nodes ?? requests.map(({ node }) => node))];
  const at = breach.at ?? Math.max(...requests.map(knownAt));
  const witness = { nodes, at, requests, deliveries };
  return { ...holding, outcome: "violated", sentence, advice, mayMend, witness };
}

/** The finding that the trial can't tell, and why. */
export function doubt(property: Property, sentence: string): Finding {
  return { ...finding(property, null), outcome: "inconclusive", sentence };
}

/** The first violation that something yields; null if it yields none. */
export function first(breaches: Iterable<Breach>): Breach | null {
  for (const breach of breaches) return breach;
  return null;
}

function knownAt({ askedAt, answeredAt }: Request): Millis {
  return answeredAt < Infinity ? answeredAt : askedAt;
}

/** "at 1.203 s". */
export function at(ms: Millis): string {
  return `at ${seconds(ms)}`;
}

/** "1.203 s". */
export function seconds(ms: Millis, digits = 3): string {
  return `${(ms / 1000).toFixed(digits)} s`;
}

/** "1 message", "1,200 messages". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

/** The requests of one type. */
export function ofType(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body }) => body.type === type);
}

/** Those of them that have succeeded. */
export function succeeded(requests: readonly Request[], type: string): Request[] {
  return requests.filter(({ body, outcome }) => outcome === "ok" && body.type === type);
}
