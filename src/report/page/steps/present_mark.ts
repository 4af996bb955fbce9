/**
 * Marks the present moment in a plot: a line with a triangle at its top, and a ring in the lane of each
 * process concerned.
 *
 * @module
 */

import type { Plot } from "@observablehq/plot";
import { svgElement } from "../elements.ts";

/** A moment in a plot. */
export interface Present {
  /** In the units of the plot's horizontal axis. */
  readonly x: number;
  /** The lanes concerned, if the plot has lanes. */
  readonly lanes?: readonly number[];
}

const RING_PX = 8;

/** Moves the mark. Plots that weren't made by Observable Plot have none. */
export function markPresent(plot: Element, present: Present | null): void {
  plot.querySelector(".present")?.remove();
  if (present === null || !("scale" in plot)) return;
  const scaleOf = (name: "x" | "y") => (plot as unknown as Plot).scale(name)!;
  const x = scaleOf("x");
  const y = scaleOf("y");
  const [from, to] = x.domain as [number, number];
  if (present.x < from || present.x > to) return;
  const at = x.apply(present.x);
  const [top, bottom] = [...y.range as [number, number]].sort((one, other) => one - other);
  const group = svgElement("g", { class: "present", "pointer-events": "none" });
  group.append(
    svgElement("path", { d: `M${at} ${top}V${bottom}`, class: "line" }),
    svgElement("path", { d: `M${at - 6} ${top}h12l-6 9z`, class: "head" }),
    ...(present.lanes ?? []).map((lane, i) =>
      svgElement("circle", {
        cx: at,
        cy: y.apply(lane + 0.5),
        r: i === 0 ? RING_PX : RING_PX / 2,
        class: "ring",
      })
    ),
  );
  plot.append(group);
}
