/** The result of checking a history by one model. */

import type { History } from "../history/history.ts";
import type { Operation } from "../history/operation.ts";
import type { IsolationLevel } from "./isolation/levels.ts";
import type { LinearizabilityVerdict, Violation } from "./linearizability.ts";
import type { Model } from "./models.ts";

export interface Verdict extends LinearizabilityVerdict {
  /** Null if no model fits the history. */
  readonly model: Model | null;
  /** The level that was checked, or null for linearizability. */
  readonly isolation: IsolationLevel | null;
  /** The operations as the model interprets them. */
  readonly operations: readonly Operation[];
  /** Why the outcome is inconclusive; otherwise null. */
  readonly reason: string | null;
  /** The first few. An isolation anomaly has the key "", and its operations are T1, T2, and so on. */
  readonly violations: readonly Violation[];
  /** What limits the verdict, as full sentences. */
  readonly caveats: readonly string[];
}

/** Returns the judgement of a history that wasn't checked. */
export function unjudged({ operations }: Pick<History, "operations">, reason: string): Verdict {
  return {
    model: null,
    isolation: null,
    operations,
    outcome: "inconclusive",
    reason,
    violations: [],
    violatedKeys: [],
    undecidedKeys: [],
    caveats: [],
  };
}
