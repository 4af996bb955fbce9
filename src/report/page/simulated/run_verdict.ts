/**
 * The verdict on a simulated run of any protocol except ordered multicast: its properties and
 * violations, and what happened.
 *
 * @module
 */

import { capital, counted, formatCount } from "../../model/formats.ts";
import type { Excerpt, JudgedProperty, ShownRun } from "../../simulated_run.ts";
import { h } from "../elements.ts";
import { outcomeMark } from "../verdict/signs.ts";

/** For each property, a function that shows its violation. */
export type BreachLinks = ReadonlyMap<string, () => void>;

/** The elements before the pictures. */
export function runVerdict(
  run: ShownRun,
  story: readonly string[],
  links: BreachLinks = new Map(),
): HTMLElement[] {
  const broken = run.properties.filter(({ sentence }) => sentence !== null);
  return [
    ...story.map((sentence) => h("p", { class: "story" }, sentence)),
    h("p", { class: "story" }, h("strong", {}, summaryOf(broken))),
    h("div", { class: "scroll" }, propertyTable(run.properties, links)),
    countList(run.counts),
  ];
}

function summaryOf(broken: readonly JudgedProperty[]): string {
  const promised = broken.filter(({ isPromised }) => isPromised).length;
  const others = broken.length - promised;
  if (broken.length === 0) return "No violations.";
  const parts = [
    ...(promised === 0 ? [] : [counted(promised, "violation")]),
    ...(others === 0 ? [] : [
      counted(others, "violation of an unpromised property", "violations of unpromised properties"),
    ]),
  ];
  return `${parts.join(", and ")}:`;
}

function propertyTable(
  properties: readonly JudgedProperty[],
  links: BreachLinks,
): HTMLElement {
  return h(
    "table",
    { class: "data properties" },
    h("caption", { class: "unseen" }, "The properties and their verdicts"),
    h(
      "thead",
      {},
      h(
        "tr",
        {},
        ...["property", "verdict", "meaning"].map((name) => h("th", { scope: "col" }, name)),
      ),
    ),
    h(
      "tbody",
      {},
      ...[...properties].sort(violatedFirst).map((one) =>
        propertyRow(one, links.get(one.property))
      ),
    ),
  );
}

function violatedFirst(one: JudgedProperty, other: JudgedProperty): number {
  return Number(one.sentence === null) - Number(other.sentence === null);
}

function propertyRow(
  { property, meaning, isPromised, sentence }: JudgedProperty,
  show: (() => void) | undefined,
): HTMLElement {
  return h(
    "tr",
    { "data-property": property },
    h("th", { scope: "row" }, property),
    h(
      "td",
      {},
      outcomeMark(sentence === null ? "holds" : "violated", isPromised),
      isPromised ? null : h("span", { class: "promise" }, " (not promised)"),
    ),
    h(
      "td",
      {},
      meaning === "" ? null : h("span", { class: "muted" }, `${meaning}. `),
      sentence === null ? null : witness(`${capital(sentence)}.`, show),
    ),
  );
}

/** The description of a violation: a button if it can be shown. */
function witness(words: string, show: (() => void) | undefined): HTMLElement {
  return show === undefined
    ? h("span", { class: "witness" }, words)
    : h("button", { type: "button", class: "witness link", onclick: show }, words);
}

/** The counts that aren't 0. */
function countList(counts: ShownRun["counts"]): HTMLElement {
  const some = counts.filter((_, i) => hasCounts(counts, i));
  return h(
    "details",
    { open: true },
    h("summary", {}, "What happened in this run"),
    some.length === 0 ? h("p", { class: "muted" }, "Nothing happened.") : h(
      "dl",
      { class: "counts" },
      ...some.map(([name, count]) =>
        h(
          "div",
          { class: `level-${levelOf(name)}` },
          h("dt", {}, name.trim()),
          h("dd", {}, formatCount(count)),
        )
      ),
    ),
  );
}

/** Whether a row or any of its sub-rows has a count. */
function hasCounts(counts: ShownRun["counts"], row: number): boolean {
  const [name, count] = counts[row]!;
  if (count > 0) return true;
  for (const [other, times] of counts.slice(row + 1)) {
    if (levelOf(other) <= levelOf(name)) return false;
    if (times > 0) return true;
  }
  return false;
}

/** The level of a row, which is indented by two spaces per level. */
function levelOf(name: string): number {
  return (name.length - name.trimStart().length) / 2;
}

/** A note for each list that is only partly shown. */
export function leftOut(
  excerpts: readonly (readonly [excerpt: Excerpt<unknown>, what: string])[],
): HTMLElement[] {
  return excerpts.filter(([{ items, total }]) => items.length < total)
    .map(([{ items, total, first }, what]) => {
      const from = formatCount(first + 1);
      const to = formatCount(first + items.length);
      return h(
        "p",
        { class: "legend muted" },
        `Only ${from} to ${to} of ${formatCount(total)} ${what} are shown.`,
      );
    });
}

/** A note on items that were left out at the end. */
export function leftBehind(left: number, what: string): HTMLElement | null {
  return left === 0
    ? null
    : h("p", { class: "legend muted" }, `${formatCount(left)} more ${what} are not shown.`);
}
