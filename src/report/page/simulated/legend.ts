/**
 * The legend of a timeline, and links from violations to it.
 *
 * @module
 */

import type { ShownBreach } from "../../model/lanes/breaches.ts";
import { h, svgElement } from "../elements.ts";
import type { Choice } from "./choice.ts";
import type { BreachLinks } from "./run_verdict.ts";
import { type Sign, SIGNS } from "./signs.ts";
import type { Timeline } from "./timeline.ts";

/**
 * Returns a function for each violated property that selects its message and scrolls to the
 * timeline.
 *
 * @param messages The message selector; null if there is none.
 */
export function breachLinks(
  breaches: readonly ShownBreach[],
  messages: Choice | null,
  lanes: Timeline,
): BreachLinks {
  return new Map(breaches.map(({ property, message, at }) => [property, () => {
    if (message !== null) messages?.choose(message);
    lanes.show(at);
    lanes.element.scrollIntoView({ block: "nearest" });
  }]));
}

/** Returns the legend entry for violations, if there are any. */
export function breachLegend(breaches: readonly ShownBreach[]): LegendEntry[] {
  return breaches.length === 0 ? [] : [{ sign: SIGNS.breach, text: "violation" }];
}

export interface LegendEntry {
  readonly sign: Sign;
  readonly text: string;
}

/** The legend entries for the faults of nodes and links. */
export const FAULT_LEGEND: readonly LegendEntry[] = [
  { sign: SIGNS.pause, text: "paused, or links blocked" },
  { sign: SIGNS.crash, text: "crashed, or links cut" },
  { sign: SIGNS.absent, text: "left, or not started" },
];

/** Creates a legend from icons and their meanings. */
export function legendOf(entries: readonly LegendEntry[]): HTMLElement {
  return h(
    "ul",
    { class: "legend signs" },
    ...entries.map(({ sign: icon, text }) => h("li", {}, signElement(icon), ` ${text}`)),
  );
}

export function signElement({ tag, attributes }: Sign): Element {
  const svg = svgElement("svg", { width: 22, height: 14, "aria-hidden": "true" });
  svg.append(svgElement(tag, attributes));
  return svg;
}
