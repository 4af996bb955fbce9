/**
 * A timeline with lanes. Buttons, keys and the pointer pan and zoom its time window, while the lane
 * names stay fixed.
 */

import type { FaultSpan } from "../../../history/network_trace.ts";
import { formatTimestamp } from "../../model/formats.ts";
import { buildFaultTableRows } from "../../model/lanes/fault_bars.ts";
import type { LaneItems } from "../../model/lanes/lane_items.ts";
import type { LocatedViolation } from "../../model/lanes/violation_marks.ts";
import { type TimeSpan, windowBefore, WindowBounds } from "../../model/lanes/window_bounds.ts";
import type { Step } from "../../model/steps/step.ts";
import { type Chart, type ChartOptions, createChart, dataTable } from "../chart.ts";
import { h, type KeyActions, labelledButton, runKeyAction } from "../elements.ts";
import { Stepper } from "../steps/stepper.ts";
import { createFaultPatterns } from "./fault_patterns.ts";
import { computeMsPerPixel, drawLanePlot, leftMargin } from "./lane_plot.ts";

export interface TimelineOptions extends Omit<ChartOptions, "draw"> {
  /** Returns what to draw, which may depend on a selection. */
  readonly items: () => LaneItems;
  readonly durationMs: number;
  /** The violation at which the timeline opens, if any. */
  readonly violation: LocatedViolation | null;
  /** Null for the whole run. By default, the window has the steps that led to the violation. */
  readonly initialWindow?: TimeSpan | null;
  /** A control that selects a message, shown beside the buttons. */
  readonly selector?: HTMLElement | null;
  /** Returns the steps, which may also depend on the selection. */
  readonly steps: () => readonly Step[];
  /**
   * The process names, indexed by the process numbers in the steps. The last lanes of the timeline
   * belong to these processes, in the same order.
   */
  readonly names: readonly string[];
  /** Other charts with the same time axis (in seconds), which also show the stepper's cursor. */
  readonly linkedCharts: readonly Chart[];
}

export interface Timeline extends Chart {
  /** Moves the cursor to a time, and scrolls the window there if necessary. */
  show(at: number): void;
}

/** The target height of all lanes together, and limits for one lane. */
const TARGET_HEIGHT_PX = 320;
const MIN_LANE_PX = 24;
const MAX_LANE_PX = 46;

const ZOOM_FACTOR = 0.5;

export function createTimeline(options: TimelineOptions): Timeline {
  const { items, durationMs, violation, selector = null, steps, names, linkedCharts } = options;
  const initialSteps = steps();
  const { initialWindow = violation && windowBefore(violation.at, initialSteps) } = options;
  const bounds = new WindowBounds(durationMs);
  const lanes = items().lanes;
  const laneHeight = Math.min(MAX_LANE_PX, Math.max(MIN_LANE_PX, TARGET_HEIGHT_PX / lanes.length));
  let window = initialWindow === null ? bounds.fullRange : bounds.clamp(initialWindow);
  let width = 0;
  let cursorAt = NaN;
  const windowLabel = h("output", { class: "muted" });
  const chart = createChart({
    ...options,
    isInteractive: true,
    description:
      `${options.description}. Arrow keys move the time window, + and - zoom, 0 shows the whole run, ` +
      "comma and full stop step through it",
    draw: (newWidth) => {
      width = newWidth;
      return drawLanePlot(items(), window, { width, laneHeight });
    },
  });
  const setWindow = (newWindow: TimeSpan) => {
    window = newWindow;
    windowLabel.textContent = describeWindow(window, bounds);
    chart.redraw();
  };
  /** Zooming keeps the cursor fixed if it is in view. */
  const zoomAnchor = () => cursorAt >= window.from && cursorAt <= window.to ? cursorAt : undefined;
  const timeAt = (px: number) => window.from + (px - leftMargin(lanes, width)) * msPerPixel();
  const msPerPixel = () => computeMsPerPixel(lanes, window, width);
  const actions: WindowActions = {
    earlier: () => setWindow(bounds.step(window, -1)),
    later: () => setWindow(bounds.step(window, 1)),
    zoomIn: () => setWindow(bounds.scale(window, ZOOM_FACTOR, zoomAnchor())),
    zoomOut: () => setWindow(bounds.scale(window, 1 / ZOOM_FACTOR, zoomAnchor())),
    showAll: () => setWindow(bounds.fullRange),
  };
  const plot = chart.element.querySelector<HTMLElement>(".plot")!;
  plot.before(createFaultPatterns(), createWindowBar(actions, selector, windowLabel));
  listenToKeys(plot, actions);
  listenToPointer(plot, {
    drag: (deltaPx) =>
      setWindow(
        bounds.clamp({
          from: window.from - deltaPx * msPerPixel(),
          to: window.to - deltaPx * msPerPixel(),
        }),
      ),
    wheel: (px, factor) => setWindow(bounds.scale(window, factor, timeAt(px))),
  });
  windowLabel.textContent = describeWindow(window, bounds);
  const reveal = (at: number) => {
    if (at < window.from || at > window.to) setWindow(bounds.around(at, window.to - window.from));
  };
  const stepper = new Stepper({
    names,
    onStep: (step, isUserAction) => {
      cursorAt = step?.at ?? NaN;
      if (isUserAction) reveal(cursorAt);
      const firstLane = lanes.length - names.length;
      const stepLanes = step?.processes.map((process) => firstLane + process) ?? [];
      chart.setCursor(step === null ? null : { x: step.at, lanes: stepLanes });
      for (const linkedChart of linkedCharts) {
        linkedChart.setCursor(step === null ? null : { x: step.at / 1000 });
      }
    },
  });
  plot.after(stepper.element);
  stepper.listenTo(chart.element);
  stepper.show(initialSteps);
  const show = (at: number) => {
    reveal(at);
    stepper.follow((cursor) => cursor.goToTime(at));
  };
  if (violation !== null) show(violation.at);
  const redraw = () => {
    chart.redraw();
    stepper.replace(steps());
  };
  return { ...chart, redraw, show };
}

/**
 * Lists the faults of a timeline in a table.
 *
 * @param serverName The name to show for a fault that concerns neither a process nor links.
 */
export function createFaultTable(
  faults: readonly FaultSpan[],
  names: readonly string[],
  serverName = "",
): HTMLElement {
  return dataTable(
    "Faults",
    ["what", "who", "from", "to"],
    buildFaultTableRows(faults, names, serverName),
  );
}

function describeWindow(window: TimeSpan, bounds: WindowBounds): string {
  if (bounds.isFullRange(window)) return `the whole run, ${formatTimestamp(bounds.durationMs)}`;
  return `${formatTimestamp(window.from)} to ${formatTimestamp(window.to)} of ${
    formatTimestamp(bounds.durationMs)
  }`;
}

interface WindowActions {
  readonly earlier: () => void;
  readonly later: () => void;
  readonly zoomIn: () => void;
  readonly zoomOut: () => void;
  readonly showAll: () => void;
}

/** Creates the bar with the buttons and a label for the current window. */
function createWindowBar(
  actions: WindowActions,
  selector: HTMLElement | null,
  label: HTMLElement,
): HTMLElement {
  return h(
    "div",
    { class: "window", role: "group", "aria-label": "Time window" },
    labelledButton("←", "Earlier", actions.earlier),
    labelledButton("→", "Later", actions.later),
    labelledButton("+", "Zoom in", actions.zoomIn),
    labelledButton("−", "Zoom out", actions.zoomOut),
    labelledButton("Whole run", "Show the whole run", actions.showAll),
    selector,
    label,
    h("span", { class: "hint muted" }, "(drag to move, or use the arrow keys, + and −)"),
  );
}

/** Makes the plot focusable, and handles its keys. */
function listenToKeys(plot: HTMLElement, actions: WindowActions): void {
  const actionByKey: KeyActions = {
    ArrowLeft: actions.earlier,
    ArrowRight: actions.later,
    "+": actions.zoomIn,
    "=": actions.zoomIn,
    "-": actions.zoomOut,
    "0": actions.showAll,
  };
  plot.tabIndex = 0;
  plot.addEventListener("keydown", (event) => runKeyAction(event, actionByKey));
}

/**
 * Pointer gestures. `deltaPx` is the horizontal distance dragged; `px` is the pointer's distance
 * from the plot's left edge.
 */
interface PointerActions {
  readonly drag: (deltaPx: number) => void;
  readonly wheel: (px: number, factor: number) => void;
}

/** Dragging moves the window. The wheel zooms only with Ctrl; without Ctrl, it scrolls the page. */
function listenToPointer(plot: HTMLElement, { drag, wheel }: PointerActions): void {
  let lastX: number | null = null;
  // Use the capture phase, because Plot's own listeners stop the event.
  plot.addEventListener("pointerdown", (event) => {
    if (event.button === 0 && event.pointerType === "mouse") lastX = event.clientX;
  }, { capture: true });
  plot.addEventListener("pointermove", (event) => {
    if (lastX === null || Math.abs(event.clientX - lastX) < 4) return;
    plot.setPointerCapture(event.pointerId);
    const previousX = lastX;
    lastX = event.clientX;
    drag(event.clientX - previousX);
  });
  for (const endEventType of ["pointerup", "pointercancel"] as const) {
    plot.addEventListener(endEventType, () => lastX = null);
  }
  plot.addEventListener("wheel", (event) => {
    if (!event.ctrlKey) return;
    event.preventDefault();
    wheel(event.clientX - plot.getBoundingClientRect().left, Math.exp(event.deltaY / 300));
  }, { passive: false });
}
