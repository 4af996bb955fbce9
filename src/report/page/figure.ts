/**
 * A plot that is redrawn when its width changes, with a table of the same data.
 *
 * @module
 */

import type { Plot } from "@observablehq/plot";
import { h, svgElement } from "./elements.ts";

/** A moment in a plot. */
interface Present {
  /** In the units of the plot's horizontal axis. */
  readonly x: number;
  /** The lanes concerned, if the plot has lanes. */
  readonly lanes?: readonly number[];
}

const RING_PX = 8;

/** Moves the mark. Plots that weren't made by Observable Plot have none. */
function markPresent(plot: Element, present: Present | null): void {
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

/** The common style of all plots: readable text in the colours of the theme. */
export const PLOT_STYLE = {
  fontSize: "12px",
  fontFamily: "inherit",
  color: "var(--fg)",
  background: "transparent",
  overflow: "visible",
  maxWidth: "none",
} as const;

/** The parts of a figure. */
export interface FigureParts {
  readonly title: string;
  /** Describes the plot to people who can't see it. */
  readonly description: string;
  /** Draws the plot for a width in CSS pixels. */
  readonly draw: (width: number) => Element;
  /** The minimum width in CSS pixels; on a narrower screen, the plot scrolls. */
  readonly widthMin?: number;
  /** Whether the plot can be clicked. */
  readonly isInteractive?: boolean;
  /** Content between the title and the plot. */
  readonly above?: Node | null;
  /** The legend, below the plot. */
  readonly legend?: Node | null;
  /** Creates a table of the same data when it is first opened. */
  readonly table?: (() => HTMLElement) | null;
}

/** A figure on the page. */
export interface Figure {
  readonly element: HTMLElement;
  /** Redraws the plot after its data has changed. */
  redraw(): void;
  /** Marks a moment in the plot, or none. */
  mark(present: Present | null): void;
}

/** The default minimum width. */
const WIDTH_MIN = 280;

/** Creates a figure, which is drawn once it is in the document. */
export function figure(parts: FigureParts): Figure {
  const { title, description, draw, widthMin = WIDTH_MIN } = parts;
  const role = parts.isInteractive ? "group" : "img";
  const plot = h("div", { class: "plot scroll", role, "aria-label": `${title}. ${description}` });
  const element = h(
    "figure",
    { class: "picture" },
    h("figcaption", {}, h("h3", {}, title)),
    parts.above ?? null,
    plot,
    parts.legend ?? null,
    parts.table ? tableBelow(title, parts.table) : null,
  );
  let width = 0;
  let marked: Present | null = null;
  const mark = (present: Present | null) => {
    marked = present;
    const drawn = plot.firstElementChild;
    if (drawn !== null) markPresent(drawn, marked);
  };
  const redraw = () => {
    if (width === 0) return;
    plot.replaceChildren(draw(width));
    mark(marked);
  };
  new ResizeObserver(() => {
    const now = Math.max(widthMin, Math.floor(plot.clientWidth));
    if (plot.clientWidth === 0 || now === width) return;
    width = now;
    redraw();
  }).observe(plot);
  return { element, redraw, mark };
}

/** A table that is created when it is first opened, which may be at once. */
export function tableBelow(
  title: string,
  make: () => HTMLElement,
  { summary = "As a table", isOpen = false } = {},
): HTMLElement {
  const place = h("div", {
    class: "scroll table-box",
    tabindex: 0,
    role: "region",
    "aria-label": `${title}, as a table`,
  });
  const details = h("details", {}, h("summary", {}, summary), place);
  details.addEventListener("toggle", () => {
    if (details.open && place.childElementCount === 0) place.append(make());
  });
  details.open = isOpen;
  return details;
}

/** A table with a caption for screen readers. The first cell of each row is its header; columns of
 * numbers are right-aligned. */
export function dataTable(
  caption: string,
  header: readonly string[],
  rows: readonly (readonly string[])[],
): HTMLTableElement {
  const isNumeric = header.map((_, column) => rows.every((row) => NUMERIC.test(row[column] ?? "")));
  const kind = (column: number) => ({ class: isNumeric[column] ? "number" : null });
  const cell = (text: string, column: number) =>
    column === 0 ? h("th", { scope: "row", ...kind(column) }, text) : h("td", kind(column), text);
  return h(
    "table",
    { class: "data" },
    h("caption", { class: "unseen" }, caption),
    h(
      "thead",
      {},
      h("tr", {}, ...header.map((name, i) => h("th", { scope: "col", ...kind(i) }, name))),
    ),
    h("tbody", {}, ...rows.map((row) => h("tr", {}, ...row.map(cell)))),
  );
}

/** A number, optionally with an error, a unit and a mark; or nothing. */
const NUMERIC = /^[-+–]?[\d.,e-]*( ±\s[\d.]+)?( ?(ms|s|%|B|[kM]B\/s))?( [✓✗?])?$/;
