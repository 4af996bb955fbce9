/**
 * The part of a report that is common to the simulated runs of all protocols except ordered
 * multicast.
 */

import type { Millis } from "../base/process.ts";
import { propertyTitle } from "../base/property_title.ts";
import type { FaultSpan } from "../history/network_trace.ts";
import type { ViolationLocation } from "../history/violation_location.ts";

/** The verdict on one property. */
export interface PropertyVerdict {
  readonly property: string;
  /** Describes the property, without a full stop. */
  readonly description: string;
  readonly isPromised: boolean;
  /** Describes the violation, without a full stop; null if the property holds. */
  readonly sentence: string | null;
  /** Where the property was violated; null if it holds, or if the location is unknown. */
  readonly location: ViolationLocation | null;
}

/** A campaign, and the one run from that campaign that the report shows. */
export interface ReportedRun {
  readonly seed: number;
  /** How many runs the campaign had, and how many of them violated a promised property. */
  readonly runs: number;
  readonly failedRuns: number;
  /** The verdicts on the run that is shown. */
  readonly properties: readonly PropertyVerdict[];
  /**
   * The event counts of the run that is shown. An indented name is a subcategory of the name above
   * it.
   */
  readonly counts: readonly (readonly [name: string, count: number])[];
}

/** A violation, as found by a checker. */
export interface FoundViolation {
  readonly property: string;
  /** Describes the violation, without a full stop. */
  readonly witness: string;
  /** Where the violation happened, if known. */
  readonly place?: ViolationLocation;
}

/** The verdicts and faults of a simulated run. Times are in milliseconds since its start. */
export interface SimulatedRunReport {
  readonly run: ReportedRun;
  readonly durationMs: Millis;
  /** When the faults ended. */
  readonly healedAt: Millis;
  readonly faults: readonly FaultSpan[];
  /** The number of faults that the report omits. */
  readonly faultsOmitted: number;
}

/** The input for the report of a simulated run. */
export interface SimulatedRunInput {
  readonly spans: readonly FaultSpan[];
  readonly healedAt: Millis;
  readonly violations: readonly FoundViolation[];
  /** Violations of properties that aren't promised with these settings. */
  readonly notPromised?: readonly FoundViolation[];
  readonly campaign: Omit<ReportedRun, "properties">;
}

const MAX_TEXT_LENGTH = 80;

/** The maximum number of faults in a report. The earliest are kept. */
const MAX_FAULTS = 2000;

/**
 * Builds the part that all reports of simulated runs share.
 *
 * @param descriptions The description of each promised property.
 */
export function buildSimulatedRunReport(
  { spans, healedAt, violations, notPromised = [], campaign }: SimulatedRunInput,
  endAt: Millis,
  descriptions: Readonly<Record<string, string>>,
): SimulatedRunReport {
  return {
    run: { ...campaign, properties: buildPropertyVerdicts(descriptions, violations, notPromised) },
    durationMs: roundToMicros(endAt),
    healedAt: roundToMicros(Math.min(healedAt, endAt)),
    ...truncateFaults(spans),
  };
}

/** Keeps the earliest `MAX_FAULTS` faults, and rounds their times for the report. */
export function truncateFaults(
  faults: readonly FaultSpan[],
): Pick<SimulatedRunReport, "faults" | "faultsOmitted"> {
  const earliestFaults = faults.slice(0, MAX_FAULTS);
  return {
    faults: earliestFaults.map((span) => ({
      ...span,
      at: roundToMicros(span.at),
      end: span.end === null ? null : roundToMicros(span.end),
    })),
    faultsOmitted: faults.length - earliestFaults.length,
  };
}

/**
 * Combines the properties' descriptions with the violations found. A described property holds
 * unless it has a violation; other properties are listed only if violated.
 */
export function buildPropertyVerdicts(
  descriptions: Readonly<Record<string, string>>,
  violations: readonly FoundViolation[],
  notPromised: readonly FoundViolation[],
): PropertyVerdict[] {
  const allViolations = [...violations, ...notPromised];
  const undescribed = allViolations.filter(({ property }) =>
    !Object.hasOwn(descriptions, property)
  );
  const names = [...Object.keys(descriptions), ...undescribed.map(({ property }) => property)];
  return names.map((property) => {
    const violation = allViolations.find((violation) => violation.property === property);
    return {
      property,
      description: descriptions[property] ?? "",
      isPromised: !notPromised.some((violation) => violation.property === property),
      sentence: violation?.witness ?? null,
      location: violation?.place === undefined ? null : roundLocation(violation.place),
    };
  });
}

/**
 * Rounds a violation's time in the same way as the run's duration, so that the violation can't
 * appear after the end of the run.
 */
function roundLocation(location: ViolationLocation): ViolationLocation {
  return { ...location, at: location.at === null ? null : roundToMicros(location.at) };
}

/** Describes each violation, or returns "No violations." */
export function describeViolations({ properties }: ReportedRun): string[] {
  const violationTexts = properties.flatMap(({ property, sentence, isPromised }) =>
    sentence === null ? [] : [
      `${propertyTitle(property)} ${
        isPromised ? "was violated" : "does not hold (not promised)"
      }: ${sentence}.`,
    ]
  );
  return violationTexts.length === 0 ? ["No violations."] : violationTexts;
}

/** A contiguous part of a list. */
export interface Excerpt<T> {
  readonly items: readonly T[];
  /** The length of the whole list, and the index at which the part starts. */
  readonly total: number;
  readonly first: number;
}

/**
 * Takes at most `maxItems` items. If an item matches `isFocus`, the excerpt surrounds the first
 * match, with a quarter of its items before the match. Otherwise it starts at the first item.
 */
export function takeExcerpt<T>(
  items: readonly T[],
  maxItems: number,
  isFocus: (item: T) => boolean = () => false,
): Excerpt<T> {
  const total = items.length;
  if (total <= maxItems) return { items, total, first: 0 };
  const focusIndex = Math.max(0, items.findIndex(isFocus));
  const first = Math.min(Math.max(0, focusIndex - Math.floor(maxItems / 4)), total - maxItems);
  return { items: items.slice(first, first + maxItems), total, first };
}

/** Truncates a text to `MAX_TEXT_LENGTH` characters, without splitting a surrogate pair. */
export function truncateText(text: string): string {
  return [...text.slice(0, 2 * MAX_TEXT_LENGTH)].slice(0, MAX_TEXT_LENGTH).join("");
}

/** Rounds a time to microseconds, the resolution of the simulator. */
export function roundToMicros(ms: Millis): Millis {
  return Math.round(ms * 1000) / 1000;
}

/** Rounds a time; returns null for Infinity, which means never. */
export function timeOrNull(ms: Millis): Millis | null {
  return Number.isFinite(ms) ? roundToMicros(ms) : null;
}
