/**
 * The verdict of a simulated run of any protocol except ordered multicast: its properties,
 * violations and event counts.
 */

import { plural } from "../../../base/plural.ts";
import { capitalize, formatCount } from "../../model/formats.ts";
import type { LocatedViolation } from "../../model/lanes/violation_marks.ts";
import type { Excerpt, PropertyVerdict, ReportedRun } from "../../simulated_run.ts";
import { h } from "../elements.ts";
import {
  createPropertyTable,
  createWitnessLink,
  type PropertyRow,
} from "../verdict/property_table.ts";
import { createViolationBanner, describeViolation } from "../verdict/violation_banner.ts";

/** For each property, a function that shows its violation. */
export type ViolationLinks = ReadonlyMap<string, () => void>;

/**
 * Creates the elements that precede the timeline.
 *
 * @param shownViolation The violation at which the timeline opens, if any.
 */
export function createRunHeadline(
  { properties }: ReportedRun,
  summary: readonly string[],
  shownViolation: LocatedViolation | null,
): HTMLElement[] {
  const failures = properties.filter(({ sentence, isPromised }) => sentence !== null && isPromised);
  const failure = shownViolation ?? failures[0];
  const paragraphs = summary.map((paragraph) => h("p", { class: "prose" }, paragraph));
  if (failure === undefined) return paragraphs;
  const banner = createViolationBanner({
    ...describeViolation(failure.property, failure.sentence),
    otherCount: failures.length - 1,
  });
  return [banner, ...paragraphs];
}

/** Creates the table of properties and the event counts, which follow the timeline. */
export function createRunVerdict(run: ReportedRun, links: ViolationLinks): HTMLElement {
  const violated = run.properties.filter(({ sentence }) => sentence !== null);
  return h(
    "div",
    { id: "verdict" },
    h("h3", {}, describeViolationCount(violated)),
    createPropertyTable(run.properties.toSorted(violatedFirst).map((entry) => toRow(entry, links))),
    ...(run.counts.length === 0 ? [] : [countList(run.counts)]),
  );
}

function describeViolationCount(violated: readonly PropertyVerdict[]): string {
  const promisedCount = violated.filter(({ isPromised }) => isPromised).length;
  const unpromisedCount = violated.length - promisedCount;
  if (violated.length === 0) return "No violations";
  const parts = [
    ...(promisedCount === 0 ? [] : [plural(promisedCount, "violation")]),
    ...(unpromisedCount === 0 ? [] : [
      plural(
        unpromisedCount,
        "violation of an unpromised property",
        "violations of unpromised properties",
      ),
    ]),
  ];
  return parts.join(", and ");
}

function violatedFirst(a: PropertyVerdict, b: PropertyVerdict): number {
  return Number(a.sentence === null) - Number(b.sentence === null);
}

function toRow(verdict: PropertyVerdict, links: ViolationLinks): PropertyRow {
  const { property, sentence } = verdict;
  if (sentence === null) return { ...verdict, outcome: "holds", evidence: null };
  const evidence = createWitnessLink(`${capitalize(sentence)}.`, links.get(property));
  return { ...verdict, outcome: "violated", evidence };
}

/** Lists the non-zero counts. */
function countList(counts: ReportedRun["counts"]): HTMLElement {
  const nonZero = counts.filter(([, count]) => count > 0);
  return h(
    "details",
    { open: true },
    h("summary", {}, "What happened in this run"),
    nonZero.length === 0 ? h("p", { class: "muted" }, "Nothing happened.") : h(
      "dl",
      { class: "counts" },
      ...nonZero.map(([name, count]) =>
        h(
          "div",
          { class: `level-${indentLevel(name)}` },
          h("dt", {}, name.trim()),
          h("dd", {}, formatCount(count)),
        )
      ),
    ),
  );
}

/** Returns the nesting level of a row, which is indented by two spaces per level. */
function indentLevel(name: string): number {
  return (name.length - name.trimStart().length) / 2;
}

/** Returns a note for each list that is only partly shown. */
export function createExcerptNotes(
  excerpts: readonly (readonly [excerpt: Excerpt<unknown>, noun: string])[],
): HTMLElement[] {
  return excerpts.filter(([{ items, total }]) => items.length < total)
    .map(([{ items, total, first }, noun]) => {
      const from = formatCount(first + 1);
      const to = formatCount(first + items.length);
      return h(
        "p",
        { class: "legend muted" },
        `Only ${from} to ${to} of ${formatCount(total)} ${noun} are shown.`,
      );
    });
}

/** Returns a note on items omitted from the end of a list, or null if there are none. */
export function createOmittedNote(omittedCount: number, noun: string): HTMLElement | null {
  if (omittedCount === 0) return null;
  const subject = plural(omittedCount, `more ${noun} is`, `more ${noun}s are`);
  return h("p", { class: "legend muted" }, `${subject} not shown.`);
}
