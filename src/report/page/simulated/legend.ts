/** The legend of a timeline, and links from violations to it. */

import type { LocatedViolation } from "../../model/lanes/violation_marks.ts";
import { h, svgElement } from "../elements.ts";
import type { Dropdown } from "./dropdown.ts";
import { type Icon, ICONS } from "./icons.ts";
import type { ViolationLinks } from "./run_verdict.ts";
import type { Timeline } from "./timeline.ts";

/**
 * Returns a function for each violated property that selects its message and scrolls to the
 * timeline.
 *
 * @param messages The message selector; null if there is none.
 */
export function violationLinks(
  violations: readonly LocatedViolation[],
  messages: Dropdown | null,
  lanes: Timeline,
): ViolationLinks {
  return new Map(violations.map(({ property, message, at }) => [property, () => {
    if (message !== null) messages?.select(message);
    lanes.show(at);
    lanes.element.scrollIntoView({ block: "nearest" });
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
  { icon: ICONS.pause, text: "paused, or links blocked" },
  { icon: ICONS.crash, text: "crashed, or links cut" },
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

export function iconElement({ tag, attributes }: Icon): Element {
  const svg = svgElement("svg", { width: 22, height: 14, "aria-hidden": "true" });
  svg.append(svgElement(tag, attributes));
  return svg;
}
