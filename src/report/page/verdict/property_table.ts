/** The table of a run's properties, with their verdicts and evidence. */

import { propertyTitle } from "../../../base/property_title.ts";
import type { ReportedOutcome } from "../../run_event.ts";
import { captionedTable, type Child, h, scrollBox, tableHead } from "../elements.ts";
import { createOutcomeMark } from "./outcome_mark.ts";

export interface PropertyRow {
  readonly property: string;
  /** Without a full stop; empty if there is none. */
  readonly description: string;
  readonly isPromised: boolean;
  readonly outcome: ReportedOutcome;
  readonly evidence: Child;
}

export function createPropertyTable(rows: readonly PropertyRow[]): HTMLElement {
  const head = tableHead(["property", "verdict", "meaning"]);
  const body = h("tbody", {}, ...rows.map(createRow));
  const table = captionedTable("data properties", "The properties and their verdicts", head, body);
  return scrollBox("Properties", table);
}

function createRow(row: PropertyRow): HTMLElement {
  const { property, description, isPromised, outcome, evidence } = row;
  const promise = isPromised ? null : h("span", { class: "promise" }, " (not promised)");
  const meaning = description === "" ? null : h("span", { class: "muted" }, `${description}. `);
  return h(
    "tr",
    { "data-property": property },
    h("th", { scope: "row" }, propertyTitle(property)),
    h("td", {}, createOutcomeMark(outcome, isPromised), promise),
    h("td", {}, meaning, evidence),
  );
}

/** Shows the description of a violation, as a button if the page can show it. */
export function createWitnessLink(
  text: string,
  showViolation: (() => void) | undefined,
): HTMLElement {
  return showViolation === undefined
    ? h("span", { class: "witness" }, text)
    : h("button", { type: "button", class: "witness link", onclick: showViolation }, text);
}
