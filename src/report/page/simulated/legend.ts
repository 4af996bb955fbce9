/** The legend of a timeline, and links from violations to the timeline. */

import type { LocatedViolation } from "../../model/lanes/violation_marks.ts";
import { h, svgElement } from "../elements.ts";
import type { Dropdown } from "./dropdown.ts";
import { type Icon, ICONS } from "./icons.ts";
import type { ViolationLinks } from "./run_verdict.ts";
import type { Timeline } from "./timeline.ts";

/**
 * For each violated property, returns a callback that selects the offending message and scrolls to
 * the timeline.
 */
export function createViolationLinks(
  violations: readonly LocatedViolation[],
  messageSelector: Dropdown | null,
  timeline: Timeline,
): ViolationLinks {
  return new Map(violations.map(({ property, message, at }) => [property, () => {
    if (message !== null) messageSelector?.select(message);
    timeline.show(at);
    timeline.element.scrollIntoView({ block: "nearest" });
  }]));
}

/** Returns the legend entry for violations, if there are any. */
export function violationLegend(violations: readonly LocatedViolation[]): LegendEntry[] {
  return violations.length === 0 ? [] : [{ icon: ICONS.violation, text: "violation" }];
}

export interface LegendEntry {
  readonly icon: Icon;
  readonly text: string;
}

/** The legend entries for the faults of nodes and links. */
export const FAULT_LEGEND: readonly LegendEntry[] = [
  { icon: ICONS.pause, text: "paused, or links slow (messages delayed)" },
  { icon: ICONS.crash, text: "crashed, or links cut (messages lost)" },
  { icon: ICONS.absent, text: "left, or not started" },
];

/** Creates a legend from icons and their meanings. */
export function createLegend(entries: readonly LegendEntry[]): HTMLElement {
  return h(
    "ul",
    { class: "legend signs" },
    ...entries.map(({ icon, text }) => h("li", {}, iconElement(icon), ` ${text}`)),
  );
}

function iconElement({ tag, attributes }: Icon): Element {
  const shape = svgElement(tag, attributes);
  return svgElement("svg", { width: 22, height: 14, "aria-hidden": "true" }, shape);
}
