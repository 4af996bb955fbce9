/** The box at the top of a report that states the violation at which the report opens. */

import { plural } from "../../../base/plural.ts";
import { propertyTitle } from "../../../base/property_title.ts";
import { findFailures } from "../../model/featured_runs.ts";
import { capitalize } from "../../model/formats.ts";
import { findInitialViolation } from "../../model/violation_events.ts";
import { h } from "../elements.ts";
import { nameRuns } from "../labels.ts";
import { getEventIndex } from "../page_data.ts";
import type { PageContext } from "../section.ts";

export interface BannerContent {
  /** What was violated. */
  readonly headline: string;
  /** The evidence, as a sentence. */
  readonly detail: string | null;
  /** The number of other violations, which the section `#verdict` lists. */
  readonly otherCount?: number;
}

export function createViolationBanner(
  { headline, detail, otherCount = 0 }: BannerContent,
): HTMLElement {
  return h(
    "p",
    { class: "violation-banner" },
    h("strong", {}, h("span", { "aria-hidden": "true" }, "✗ "), headline),
    detail === null ? null : ` ${detail}`,
    otherCount === 0 ? null : " ",
    otherCount === 0 ? null : h("a", { href: "#verdict" }, plural(otherCount, "more violation")),
  );
}

/** States that a property was violated. `sentence` is the checker's evidence. */
export function describeViolation(
  property: string,
  sentence: string | null,
  runName: string | null = null,
): BannerContent {
  const title = capitalize(propertyTitle(property));
  const headline = `${title} was violated${runName === null ? "" : ` with ${runName}`}`;
  return sentence === null
    ? { headline: `${headline}.`, detail: null }
    : { headline: `${headline}:`, detail: sentence.endsWith(".") ? sentence : `${sentence}.` };
}

/** Creates the banner for runs of ordered multicast; null if none of them failed. */
export function multicastViolationBanner(
  { report, runs, selection }: PageContext,
): HTMLElement | null {
  const { runIndex } = selection.current;
  const run = runs[runIndex];
  // `mpcomm test` has its own banner.
  if (run === undefined || report.testRun !== undefined) return null;
  const failures = findFailures(run.report);
  const index = getEventIndex(run);
  const verdict = (index && findInitialViolation(index, failures))?.verdict ?? failures[0];
  if (verdict === undefined) return null;
  return createViolationBanner({
    ...describeViolation(verdict.property, verdict.sentence, nameRuns(report.runs)[runIndex]),
    otherCount: report.runs.flatMap(findFailures).length - 1,
  });
}
