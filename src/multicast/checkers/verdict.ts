/**
 * A checker's verdict on a run: a property holds, is violated with a witness, or can't be decided.
 *
 * ```ts
 * import { violated } from "./verdict.ts";
 *
 * const verdict = violated("validity", "process 0 multicast 0:3 and never delivered it", [
 *   { process: 0, position: -1, message: "0:3" },
 * ]);
 * console.assert(verdict.witness?.messages[0] === "0:3");
 * ```
 */

import type { ProcessId } from "../../base/process.ts";
import type { WitnessEvent } from "../history/message_index.ts";

/** The properties, in reporting order. */
export const PROPERTIES = [
  "integrity",
  "validity",
  "agreement",
  "fifo",
  "causal",
  "total",
  "prefix",
  "clock",
  "views",
] as const;

/** A property that a run's deliveries may or may not have. */
export type Property = (typeof PROPERTIES)[number];

/** `inconclusive` means that the journals neither show a violation nor rule one out. */
export type Outcome = "holds" | "violated" | "inconclusive";

/**
 * The events that violate a property. The three arrays are parallel: `processes[i]` delivered
 * `messages[i]` at `positions[i]` of its delivery log.
 */
export interface Witness {
  readonly property: Property;
  /**
   * Describes the violation in one sentence, without a full stop: "process 2 delivered 0:17 before
   * 1:9, ...". The field name is part of the JSON output.
   */
  readonly sentence: string;
  readonly processes: number[];
  /**
   * Zero-based positions in the process's delivery log, including duplicates; -1 if the message was
   * never delivered. For `clock`, the positions are among all events of the process's journal.
   */
  readonly positions: number[];
  /** Message IDs: "0:17" is message 17 of process 0. */
  readonly messages: string[];
}

export interface Verdict {
  readonly property: Property;
  readonly outcome: Outcome;
  /** Non-null if and only if the outcome is `violated`. */
  readonly witness: Witness | null;
  /** Why the outcome is `inconclusive`, in one sentence without a full stop; otherwise null. */
  readonly reason: string | null;
}

export function holds(property: Property): Verdict {
  return { property, outcome: "holds", witness: null, reason: null };
}

export function inconclusive(property: Property, reason: string): Verdict {
  return { property, outcome: "inconclusive", witness: null, reason };
}

/** Returns a violation with these events as its witness. */
export function violated(
  property: Property,
  description: string,
  witnessEvents: readonly WitnessEvent[],
): Verdict {
  const witness: Witness = {
    property,
    sentence: description,
    processes: witnessEvents.map(({ process }) => process),
    positions: witnessEvents.map(({ position }) => position),
    messages: witnessEvents.map(({ message }) => message),
  };
  return { property, outcome: "violated", witness, reason: null };
}

/**
 * Returns a violation whose witness names only the processes, because no log positions are known.
 */
export function violatedBy(
  property: Property,
  description: string,
  processes: readonly ProcessId[],
): Verdict {
  const verdict = violated(property, description, []);
  return { ...verdict, witness: { ...verdict.witness!, processes: [...processes] } };
}

/**
 * Returns an inconclusive verdict if there are too few logs to compare; otherwise null. Two logs
 * are needed, or one for a single-process group.
 */
export function inconclusiveIfTooFewLogs(
  property: Property,
  { processes }: { readonly processes: number },
  { length }: readonly unknown[],
  noun: "log" | "digest",
): Verdict | null {
  if (length >= Math.min(2, Math.max(1, processes))) return null;
  return inconclusive(property, `there ${length === 0 ? "is no" : "is only one"} ${noun}`);
}

/** Returns `holds`, or `inconclusive` if a reason is given. */
export function holdsOrInconclusive(
  property: Property,
  inconclusiveReason: string | null,
): Verdict {
  return inconclusiveReason === null ? holds(property) : inconclusive(property, inconclusiveReason);
}

/** Returns an inconclusive verdict for every property. */
export function allInconclusive(reason: string): Readonly<Record<Property, Verdict>> {
  return Object.fromEntries(
    PROPERTIES.map((property) => [property, inconclusive(property, reason)]),
  ) as Record<Property, Verdict>;
}

/**
 * Turns `holds` into `inconclusive` if part of the run wasn't observed, since that part could
 * violate any property.
 *
 * @param unobservedReason Why part of the run wasn't observed, without a full stop; null if the
 * whole run was observed.
 */
export function downgradeIfUnobserved(
  verdicts: Readonly<Record<Property, Verdict>>,
  unobservedReason: string | null,
): Readonly<Record<Property, Verdict>> {
  if (unobservedReason === null) return verdicts;
  return Object.fromEntries(
    PROPERTIES.map((property) => {
      const verdict = verdicts[property];
      const wouldHold = verdict.outcome === "holds";
      return [property, wouldHold ? inconclusive(property, unobservedReason) : verdict];
    }),
  ) as Record<Property, Verdict>;
}
