/** Marks for verdicts, which differ in shape, word and colour. */

import type { ReportedOutcome } from "../../run_event.ts";
import { h } from "../elements.ts";

const MARKS: Readonly<Record<ReportedOutcome, string>> = {
  holds: "✓",
  violated: "✗",
  inconclusive: "?",
};

/** Shows an outcome with its mark, emphasised if `isPromised` is true. */
export function createOutcomeMark(
  outcome: ReportedOutcome,
  isPromised: boolean,
  text: string = outcome,
): HTMLElement {
  const className = `outcome ${outcome}${isPromised ? " promised" : ""}`;
  return h(
    "span",
    { class: className },
    h("span", { class: "sign", "aria-hidden": "true" }, MARKS[outcome]),
    h("span", { class: "word" }, ` ${text}`),
  );
}
