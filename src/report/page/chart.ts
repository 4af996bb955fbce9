/** A chart that is redrawn when its width changes, with a table of the same data. */

import * as Plot from "@observablehq/plot";
import { captionedTable, h, scrollBox, svgElement } from "./elements.ts";

/** The stepper's position in a chart. */
interface ChartCursor {
  /** In the units of the plot's horizontal axis. */
  readonly x: number;
  /** The lanes involved, if the chart has lanes. */
  readonly lanes?: readonly number[];
}

const RING_RADIUS_PX = 8;

/**
 * Draws the cursor: a line with a triangle on top, and a ring in each lane involved, dashed in all
 * but the first.
 */
function drawCursor(plot: Element & Plot.Plot, cursor: ChartCursor | null): void {
  plot.querySelector(".present")?.remove();
  if (cursor === null) return;
  const x = plot.scale("x")!;
  const y = plot.scale("y")!;
  const [from, to] = x.domain as [number, number];
  if (cursor.x < from || cursor.x > to) return;
  const cursorPx = x.apply(cursor.x);
  const [top, bottom] = [...y.range as [number, number]].sort((a, b) => a - b);
  const group = svgElement("g", { class: "present", "pointer-events": "none" });
  group.append(
    svgElement("path", { d: `M${cursorPx} ${top}V${bottom}`, class: "line" }),
    svgElement("path", { d: `M${cursorPx - 6} ${top}h12l-6 9z`, class: "head" }),
    ...(cursor.lanes ?? []).map((lane, i) =>
      svgElement("circle", {
        cx: cursorPx,
        cy: y.apply(lane + 0.5),
        r: RING_RADIUS_PX,
        "stroke-dasharray": i === 0 ? "none" : "3 3",
        class: "ring",
      })
    ),
  );
  plot.append(group);
}

/** The common style of all plots: readable text in the colours of the theme. */
const PLOT_STYLE = {
  fontSize: "12px",
  fontFamily: "inherit",
  color: "var(--fg)",
  background: "transparent",
  overflow: "visible",
  maxWidth: "none",
} as const;

export interface ChartOptions {
  readonly title: string;
  /** Describes the chart for screen readers. */
  readonly description: string;
  /** Describes the plot for a width in CSS pixels. The chart adds that width and the common style. */
  readonly draw: (width: number) => Plot.PlotOptions;
  /** Whether the plot can be clicked. */
  readonly isInteractive?: boolean;
  /** Content between the title and the plot. */
  readonly header?: Node | null;
  /** The legend, below the plot. */
  readonly legend?: Node | null;
  /** Creates a table of the same data. Called when the user first opens it. */
  readonly table?: (() => HTMLElement) | null;
}

export interface Chart {
  readonly element: HTMLElement;
  /** Redraws the plot after its data has changed. */
  redraw(): void;
  /** Moves the cursor, or removes it if null. */
  setCursor(cursor: ChartCursor | null): void;
}

const MIN_WIDTH_PX = 280;

/** Creates a chart, which is drawn once it is in the document. */
export function createChart(options: ChartOptions): Chart {
  const { title, description, draw } = options;
  const role = options.isInteractive ? "group" : "img";
  const plot = h("div", { class: "plot scroll", role, "aria-label": `${title}. ${description}` });
  const element = h(
    "figure",
    { class: "picture" },
    h("figcaption", {}, h("h3", {}, title)),
    options.header ?? null,
    plot,
    options.legend ?? null,
    options.table ? collapsibleTable(title, options.table) : null,
  );
  let width = 0;
  let drawing: (Element & Plot.Plot) | null = null;
  let currentCursor: ChartCursor | null = null;
  const setCursor = (cursor: ChartCursor | null) => {
    currentCursor = cursor;
    if (drawing !== null) drawCursor(drawing, cursor);
  };
  const redraw = () => {
    if (width === 0) return;
    drawing = Plot.plot({ ...draw(width), width, style: PLOT_STYLE });
    // Plot labels each group of shapes with its kind, such as "rect", which tells a listener
    // nothing. The description and the tables are the text alternative.
    drawing.ariaHidden = "true";
    plot.replaceChildren(drawing);
    setCursor(currentCursor);
  };
  new ResizeObserver(() => {
    const newWidth = Math.max(MIN_WIDTH_PX, Math.floor(plot.clientWidth));
    if (plot.clientWidth === 0 || newWidth === width) return;
    width = newWidth;
    redraw();
  }).observe(plot);
  return { element, redraw, setCursor };
}

/** Creates a collapsible table whose content is built when it is first opened. */
export function collapsibleTable(
  title: string,
  buildTable: () => HTMLElement,
  { summary = "As a table", isOpen = false } = {},
): HTMLElement {
  const container = scrollBox(`${title}, as a table`, null, "table-box");
  const details = h("details", {}, h("summary", {}, summary), container);
  details.addEventListener("toggle", () => {
    if (details.open && container.childElementCount === 0) container.append(buildTable());
  });
  details.open = isOpen;
  return details;
}

/**
 * Creates a table with a caption for screen readers. The first cell of each row is its header, and
 * numeric columns are right-aligned.
 */
export function dataTable(
  caption: string,
  header: readonly string[],
  rows: readonly (readonly string[])[],
): HTMLTableElement {
  const isNumeric = header.map((_, column) =>
    rows.every((row) => NUMERIC_CELL.test(row[column] ?? ""))
  );
  const cellAttributes = (column: number) => ({ class: isNumeric[column] ? "number" : null });
  const cell = (text: string, column: number) =>
    column === 0
      ? h("th", { scope: "row", ...cellAttributes(column) }, text)
      : h("td", cellAttributes(column), text);
  const titles = header.map((name, i) => h("th", { scope: "col", ...cellAttributes(i) }, name));
  const body = h("tbody", {}, ...rows.map((row) => h("tr", {}, ...row.map(cell))));
  return captionedTable("data", caption, h("thead", {}, h("tr", {}, ...titles)), body);
}

/** Matches a number with an optional margin of error, unit and check mark, or an empty cell. */
const NUMERIC_CELL = /^[-+–]?[\d.,e-]*( ±\s[\d.]+)?( ?(ms|s|%|B|[kM]B\/s))?( [✓✗?])?$/;
