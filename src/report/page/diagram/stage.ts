/** The drawing area of the diagram: lane names, plot and tooltip. */

import { NONE } from "../../model/event_index.ts";
import { nextInStack } from "../../model/event_navigation.ts";
import type { LaneLayout } from "../../model/lane_layout.ts";
import type { Scene } from "../../model/scene.ts";
import { resetCanvas } from "../canvas.ts";
import { h } from "../elements.ts";
import { isEventShown, type RenderFrame } from "./frame.ts";
import { listenToGestures } from "./gestures.ts";
import { eventsAt } from "./hit_testing.ts";
import { computeVisibleLines, type PaintedLines } from "./message_lines.ts";
import { paintAxis } from "./paint_axis.ts";
import { paintCurrentStep } from "./paint_current_step.ts";
import { paintFaults } from "./paint_faults.ts";
import { describeGroupAt, paintLanes, paintViewInstallations, paintViews } from "./paint_group.ts";
import { paintHoldBacks } from "./paint_hold_backs.ts";
import { paintLabels, placeLabels } from "./paint_labels.ts";
import { findVisibleEvents, paintMarks, type VisibleEvents } from "./paint_marks.ts";
import { paintMessages } from "./paint_messages.ts";
import { eventPoint, paintCones, paintRings } from "./paint_selection.ts";

/** Lanes closer together than this, in pixels, have no second line of text. */
const MIN_TWO_LINE_GAP_PX = 34;

/** The number at the end of a name, which is kept even if the name is truncated. */
const NUMBER_SUFFIX = / \(\d+\)$/;

/** Fills a list with the names of the visible lanes. */
function showLaneNames(list: HTMLElement, scene: Scene, layout: LaneLayout): void {
  list.replaceChildren(
    ...layout.shownProcesses.map((process) => laneNameElement(scene, layout, process)),
  );
  list.classList.toggle("two-lines", layout.gap >= MIN_TWO_LINE_GAP_PX);
  list.style.height = `${layout.height}px`;
}

function laneNameElement(
  scene: Scene,
  { yByProcess, gap }: LaneLayout,
  process: number,
): HTMLElement {
  const { region, hasLog, isLogDamaged, isComplete } = scene.report.processes[process]!;
  const name = scene.names[process]!;
  const faults = scene.report.trace?.faults ?? [];
  const hasCrashed = faults.some((fault) => fault.kind === "crash" && fault.process === process);
  const exitReason = hasCrashed ? "crashed" : scene.group?.exitReason(process) ?? null;
  const numberSuffix = NUMBER_SUFFIX.exec(name)?.[0].trim();
  const subtitle = !hasLog
    ? "no log"
    : isLogDamaged
    ? "log damaged"
    : exitReason !== null
    ? exitReason
    : !isComplete
    ? "incomplete"
    : region;
  const item = h(
    "li",
    {
      title: [name, `process ${process}`, region, subtitle === region ? null : subtitle]
        .filter(Boolean).join(", "),
    },
    h("span", { class: "diagram-chip" }),
    h(
      "span",
      { class: "diagram-label" },
      h("span", { class: "diagram-name" }, name.replace(NUMBER_SUFFIX, "")),
      numberSuffix === undefined ? null : h("span", {}, numberSuffix),
    ),
    subtitle !== null && gap >= MIN_TWO_LINE_GAP_PX ? h("small", {}, subtitle) : null,
  );
  item.style.top = `${yByProcess[process]}px`;
  item.style.setProperty("--chip", `var(--s${process % 8})`);
  return item;
}

/** How far the content of a lane extends below the lane's name, in pixels. */
const LANE_EXTENT_PX = 30;

/** Receives user input from the stage. Fractions are relative to the plot's width. */
export interface StageListener {
  pan(fraction: number): void;
  /** Returns whether anything changed. */
  zoom(factor: number, fraction: number): boolean;
  /**
   * `event` is -1 if the tap hit no event; `text` then describes the tapped view marker, if any.
   */
  tap(event: number, text: string | null): void;
  hover(event: number): void;
  keyDown(event: KeyboardEvent): void;
  describe(event: number): string;
  resize(): void;
}

export class Stage {
  readonly id = "diagram-plot";
  readonly element: HTMLElement;
  readonly #canvas = h("canvas");
  readonly #laneNameList = h("ol", { class: "diagram-names" });
  readonly #plot: HTMLElement;
  readonly #tooltip = h("div", { class: "diagram-tip", hidden: true, "aria-hidden": "true" });
  readonly #listener: StageListener;
  #width = 0;
  #lastPainted: { frame: RenderFrame; lines: PaintedLines } | null = null;
  /** The tooltip for a view marker under the pointer. */
  #markerTooltip: { readonly text: string; readonly x: number; readonly y: number } | null = null;

  constructor(listener: StageListener) {
    this.#listener = listener;
    this.#plot = h(
      "div",
      {
        id: this.id,
        class: "diagram-plot",
        role: "application",
        "aria-roledescription": "diagram",
        tabindex: 0,
        onkeydown: (event) => listener.keyDown(event as KeyboardEvent),
      },
      this.#canvas,
      this.#tooltip,
    );
    this.element = h("div", { class: "diagram-stage" }, this.#laneNameList, this.#plot);
    listenToGestures(this.#plot, {
      pan: (dx) => listener.pan(-dx / this.width),
      zoom: (factor, x) => listener.zoom(factor, x / this.width),
      tap: (x, y) =>
        listener.tap(
          nextInStack(this.#eventsAt(x, y), this.#selectedEvent),
          this.#describeMarkerAt(x, y),
        ),
      hover: (at) => this.#hover(at),
    });
    new ResizeObserver(() => this.#updateWidth()).observe(this.#plot);
  }

  /** The plot's width in pixels, estimated until the plot is in the document. */
  get width(): number {
    return this.#width > 0 ? this.#width : Math.max(240, Math.min(1640, innerWidth - 180));
  }

  /** The label for screen readers. */
  set label(text: string) {
    if (this.#plot.getAttribute("aria-label") !== text) {
      this.#plot.setAttribute("aria-label", text);
    }
  }

  /** Shows the names of the lanes, and adjusts the height. */
  setLanes(scene: Scene, layout: LaneLayout): void {
    showLaneNames(this.#laneNameList, scene, layout);
    this.#plot.style.height = `${layout.height}px`;
  }

  /** Scrolls the page until a lane is visible. `lane` is an index into the displayed lanes. */
  scrollToLane(lane: number): void {
    this.#laneNameList.children[lane]?.scrollIntoView({ block: "nearest" });
  }

  /** Scrolls the page until a lane isn't covered by an element at the bottom of the screen. */
  uncoverLane(lane: number, overlay: HTMLElement): void {
    const nameElement = this.#laneNameList.children[lane];
    if (nameElement === undefined) return;
    const laneBottom = nameElement.getBoundingClientRect().bottom + LANE_EXTENT_PX;
    scrollBy(0, Math.max(0, laneBottom - overlay.getBoundingClientRect().top));
  }

  /** Paints a frame, and returns the events and lines that it contained. */
  paint(frame: RenderFrame): { visible: VisibleEvents; paintedLines: PaintedLines } {
    const visible = findVisibleEvents(frame);
    const paintedLines = computeVisibleLines(frame);
    this.#lastPainted = { frame, lines: paintedLines };
    const context = resetCanvas(this.#canvas, frame.width, frame.layout.height);
    if (context !== null) {
      paintAxis(context, frame);
      paintViews(context, frame);
      paintFaults(context, frame);
      paintCones(context, frame);
      paintLanes(context, frame);
      paintHoldBacks(context, frame);
      paintMessages(context, frame, paintedLines);
      const labels = placeLabels(context, frame, visible);
      const labelledEvents = labels.filter(({ isShifted }) => !isShifted).map(({ event }) => event);
      paintViewInstallations(context, frame);
      paintMarks(context, frame, visible, paintedLines.lines, new Set(labelledEvents));
      paintLabels(context, frame, labels);
      paintRings(context, frame);
      paintCurrentStep(context, frame);
    }
    this.#positionTooltip(frame);
    return { visible, paintedLines };
  }

  /** Returns the visible event nearest to the middle of the plot, or -1. */
  nearestToMiddle(frame: RenderFrame): number {
    const { axis: { positions }, viewport: { start, end } } = frame;
    const middle = (start + end) / 2;
    let nearestEvent = NONE;
    for (const e of findVisibleEvents(frame).events) {
      const isNearer = nearestEvent === NONE ||
        Math.abs(positions[e]! - middle) < Math.abs(positions[nearestEvent]! - middle);
      if (isNearer) nearestEvent = e;
    }
    return nearestEvent;
  }

  #updateWidth(): void {
    const { clientWidth } = this.#plot;
    if (clientWidth === 0 || clientWidth === this.#width) return;
    this.#width = clientWidth;
    this.#listener.resize();
  }

  get #selectedEvent(): number {
    return this.#lastPainted?.frame.cones?.event ?? NONE;
  }

  #eventsAt(x: number, y: number): number[] {
    if (this.#lastPainted === null) return [];
    const { frame, lines } = this.#lastPainted;
    return eventsAt(frame, lines.lines, x, y);
  }

  /** Describes the view marker at a point, if any. */
  #describeMarkerAt(x: number, y: number): string | null {
    return this.#lastPainted === null ? null : describeGroupAt(this.#lastPainted.frame, x, y);
  }

  /**
   * Highlights the selected event if the pointer is on it, otherwise the event that a click would
   * select.
   */
  #hover(at: { readonly x: number; readonly y: number } | null): void {
    const events = at === null ? [] : this.#eventsAt(at.x, at.y);
    const event = events.includes(this.#selectedEvent) ? this.#selectedEvent : events[0] ?? NONE;
    const markerText = at === null || event !== NONE ? null : this.#describeMarkerAt(at.x, at.y);
    this.#markerTooltip = markerText === null ? null : { text: markerText, x: at!.x, y: at!.y };
    this.#plot.classList.toggle("pointing", event !== NONE || markerText !== null);
    this.#listener.hover(event);
    if (this.#lastPainted !== null) this.#positionTooltip(this.#lastPainted.frame);
  }

  #positionTooltip(frame: RenderFrame): void {
    const { hoveredEvent, width } = frame;
    const point = this.#markerTooltip ??
      (hoveredEvent === NONE || !isEventShown(frame, hoveredEvent)
        ? null
        : eventPoint(frame, hoveredEvent));
    this.#tooltip.hidden = point === null;
    if (point === null) return;
    this.#tooltip.textContent = this.#markerTooltip?.text ?? this.#listener.describe(hoveredEvent);
    const isLeftOfPoint = point.x > width / 2;
    this.#tooltip.style.left = isLeftOfPoint ? "auto" : `${point.x + 14}px`;
    this.#tooltip.style.right = isLeftOfPoint ? `${width - point.x + 14}px` : "auto";
    this.#tooltip.style.top = `${point.y + 12}px`;
  }
}
