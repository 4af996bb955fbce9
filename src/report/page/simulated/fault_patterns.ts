/**
 * Fill patterns for faults in lanes: stripes for faults that stop progress, dots for faults that
 * delay it.
 */

import { svgElement } from "../elements.ts";

/** Creates an invisible element that defines the patterns for the whole page. */
export function createFaultPatterns(): Element {
  const stripes = { d: "M-1 7L7 -1M-1 1L1 -1M5 7L7 5", stroke: "var(--bad)", "stroke-width": 1 };
  return svgElement(
    "svg",
    { width: 0, height: 0, class: "visually-hidden", "aria-hidden": true },
    createPattern("stopped", "var(--bad)", svgElement("path", { ...stripes, opacity: 0.65 })),
    createPattern(
      "delayed",
      "var(--warn)",
      svgElement("circle", { cx: 3, cy: 3, r: 0.9, fill: "var(--warn)", opacity: 0.9 }),
    ),
  );
}

function createPattern(id: string, color: string, drawing: Element): Element {
  const size = { width: 6, height: 6 };
  const background = svgElement("rect", { ...size, fill: color, opacity: 0.2 });
  return svgElement(
    "pattern",
    { id, ...size, patternUnits: "userSpaceOnUse" },
    background,
    drawing,
  );
}
