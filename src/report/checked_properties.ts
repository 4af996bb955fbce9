/** Decides which properties a run is checked against, and which violation the page shows first. */

import type { NetworkTrace } from "../history/network_trace.ts";
import type { ReportedVerdict, ViolatingDelivery } from "./report_data.ts";

/**
 * Whether the protocol promises a property, and whether the run is required to satisfy that
 * property.
 */
type PropertyStatus = Pick<ReportedVerdict, "isPromised" | "isRequired">;

/** Whether the property is required, so that a violation fails the run. */
export function isPropertyRequired(
  { isPromised, isRequired = isPromised }: PropertyStatus,
): boolean {
  return isRequired;
}

/**
 * Returns "promised" or "not promised". If `--check` overrides the default, says whether the
 * property was checked.
 */
export function describePropertyStatus(status: PropertyStatus): string {
  const { isPromised } = status;
  if (isPropertyRequired(status) === isPromised) return isPromised ? "promised" : "not promised";
  return isPromised ? "promised, not checked" : "checked";
}

/**
 * Whether the membership changed or a process crashed. If so, the page initially shows that change,
 * unless a required property was violated.
 */
export function hasMembershipChange(
  { trace, views }: { readonly trace: NetworkTrace | null; readonly views?: unknown },
): boolean {
  return views !== undefined || (trace?.faults ?? []).some(({ kind }) => kind === "crash");
}

/** The fraction of an excerpt that precedes the violation. */
const FRACTION_BEFORE_VIOLATION = 1 / 3;

/** Whether a property's violations are located by event index rather than by delivery index. */
export function isLocatedByEvent(property: string): boolean {
  return property === "clock";
}

/** A delivery that violates a property. */
export interface FirstViolation {
  readonly property: string;
  readonly delivery: ViolatingDelivery;
}

/** Returns the first violating delivery, preferring required properties; null if there is none. */
export function findFirstViolation(verdicts: readonly ReportedVerdict[]): FirstViolation | null {
  const violatedVerdicts = verdicts.filter(({ violatingDeliveries }) =>
    violatingDeliveries.length > 0
  );
  const first = violatedVerdicts.find(isPropertyRequired) ?? violatedVerdicts[0];
  return first === undefined
    ? null
    : { property: first.property, delivery: first.violatingDeliveries[0]! };
}

/**
 * Returns the start of an excerpt of at most `maxLength` items that contains the item at
 * `position`.
 */
export function chooseExcerptStart(position: number, total: number, maxLength: number): number {
  return Math.max(
    0,
    Math.min(position - Math.floor(maxLength * FRACTION_BEFORE_VIOLATION), total - maxLength),
  );
}
