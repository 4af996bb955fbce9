/**
 * The space-time diagram of the run so far. It is laid out once for the whole run, and each frame
 * adds, removes and extends only the few shapes that have changed.
 */

import { h, sectionElement, svgElement } from "../../report/page/elements.ts";
import type { TimeRange } from "../model/guidance.ts";
import type { Size } from "../model/label_placement.ts";
import type { Timeline } from "../model/run_state.ts";
import { countMachines, type Scenario, SCENES } from "../model/scenario.ts";
import {
  type Arrow,
  laneY,
  MAX_LABEL_OVERHANG_PX,
  placeArrows,
  type PlacedMark,
  placeMarks,
  type Scale,
} from "../model/space_time.ts";
import type { Guide } from "./guide.ts";
import type { Frame, Player } from "./player.ts";
import { arrowPath, colorStyle, setText, syncChildren } from "./widgets.ts";

/** The room for the latest labels, beyond the present. */
const RIGHT_MARGIN_PX = 72;

const MARK_RADIUS_PX = 4;

const CROSS_PATH = "m-3-3l6 6m0-6l-6 6";

/** Something that is drawn from `fromX` on, and grows until `untilX`. */
interface Shape {
  readonly fromX: number;
  readonly untilX: number;
  readonly layer: "lines" | "marks";
  create(): SVGElement;
  grow?(element: SVGElement, x: number): void;
}

interface Drawing {
  readonly timeline: Timeline;
  readonly scale: Scale;
  readonly shapes: readonly Shape[];
}

export class LiveDiagram {
  readonly element: HTMLElement;
  readonly #guide: Guide;
  readonly #legend = h("span", { class: "legend muted" });
  readonly #lanes = h("div", { class: "lane-names" });
  readonly #layers = { lines: svgElement("g", {}), marks: svgElement("g", {}) };
  readonly #svg = svgElement("svg", {
    role: "img",
    "aria-label": "Messages between the processes",
  });
  readonly #cursor = h("div", { class: "now" });
  /** The shapes on the screen, and how far each has been drawn. */
  readonly #shown = new Map<Shape, { readonly element: SVGElement; x: number }>();
  #size: Size = { width: 0, height: 0 };
  #drawing: Drawing | null = null;
  #frame: Frame | null = null;

  constructor(player: Player, guide: Guide) {
    this.#guide = guide;
    this.#svg.append(this.#layers.lines, this.#layers.marks);
    const viewport = h("div", { class: "viewport" }, this.#cursor, this.#svg);
    this.element = sectionElement(
      "space-time",
      "Space-time diagram",
      this.#legend,
      h("div", {}, this.#lanes, viewport),
    );
    player.onFrame((frame) => {
      this.#frame = frame;
      this.#drawLanes(frame);
      this.#draw(frame);
    });
    new ResizeObserver(([entry]) => {
      this.#size = entry!.contentRect;
      if (this.#frame !== null) this.#draw(this.#frame);
    }).observe(viewport);
  }

  #drawLanes({ scenario, snapshots }: Frame): void {
    // A restarted process may have a new number, and shares its lane with the first one.
    const names = snapshots[0]!.processes.map(({ name, process }, machine) =>
      (process ?? machine) === machine ? name : `p${machine}/${name}`
    );
    setText(this.#legend, `${SCENES[scenario.scene].diagramLegend}  time →`);
    syncChildren(this.#lanes, names, (name) => h("strong", {}, name));
    this.element.style.setProperty("--lanes", String(names.length));
  }

  #draw({ scenario, timeline, timeMs }: Frame): void {
    const widthPx = this.#size.width - MAX_LABEL_OVERHANG_PX - RIGHT_MARGIN_PX;
    // After an action, the old picture stays for the moment that the new timeline takes.
    if (timeline === null || widthPx <= 0) return;
    const { fromMs, untilMs } = this.#guide.layout?.range ?? defaultRange(scenario, widthPx);
    const { shapes, scale: { pxPerMs } } = this.#prepare(scenario, timeline, {
      pxPerMs: widthPx / (untilMs - fromMs),
      laneHeightPx: this.#size.height / countMachines(scenario),
    });
    const nowX = Math.min(timeMs, timeline.durationMs) * pxPerMs;
    const firstX = Math.min(nowX, Math.max(fromMs * pxPerMs, nowX - widthPx));
    const leftX = Math.round(firstX - MAX_LABEL_OVERHANG_PX);
    this.#svg.style.transform = `translateX(${-leftX}px)`;
    this.#cursor.style.transform = `translateX(${nowX - leftX}px)`;
    this.#show(shapes.filter(({ fromX, untilX }) => fromX <= nowX && untilX >= leftX), nowX);
  }

  #prepare(scenario: Scenario, timeline: Timeline, scale: Scale): Drawing {
    const previous = this.#drawing;
    const isCurrent = previous?.timeline === timeline && previous.scale.pxPerMs === scale.pxPerMs &&
      previous.scale.laneHeightPx === scale.laneHeightPx;
    if (isCurrent) return previous;
    const shapes = [
      ...outageShapes(timeline, scale),
      ...holdingShapes(timeline, scale),
      ...placeArrows(scenario, timeline, scale).map(arrowShape),
      ...placeMarks(scenario, timeline, scale).map(markShape),
    ];
    this.#svg.style.width = `${timeline.durationMs * scale.pxPerMs + RIGHT_MARGIN_PX}px`;
    return this.#drawing = { timeline, scale, shapes };
  }

  #show(shapes: readonly Shape[], nowX: number): void {
    const stale = new Set(this.#shown.keys());
    for (const shape of shapes) {
      stale.delete(shape);
      const shown = this.#shown.getOrInsertComputed(shape, () => ({
        element: this.#layers[shape.layer].appendChild(shape.create()),
        x: NaN,
      }));
      const x = Math.min(nowX, shape.untilX);
      if (x !== shown.x) shape.grow?.(shown.element, x);
      shown.x = x;
    }
    for (const shape of stale) {
      this.#shown.get(shape)!.element.remove();
      this.#shown.delete(shape);
    }
  }
}

function defaultRange({ scene }: Scenario, widthPx: number): TimeRange {
  return { fromMs: 0, untilMs: widthPx / SCENES[scene].diagramPxPerMs };
}

function arrowShape({ start, end, chip: { process }, isLost }: Arrow): Shape {
  return {
    fromX: start.x,
    untilX: end.x,
    layer: "lines",
    create: () =>
      svgElement("path", {
        class: process === null ? "arrow control" : "arrow",
        style: colorStyle(process),
      }),
    grow(element, x) {
      const progress = x === end.x ? 1 : (x - start.x) / (end.x - start.x);
      const tip = { x, y: start.y + progress * (end.y - start.y) };
      const path = isLost && progress === 1
        ? `M${start.x} ${start.y}L${tip.x} ${tip.y}${CROSS_PATH}`
        : arrowPath(start, tip);
      element.setAttribute("d", path);
    },
  };
}

function markShape({ x, y, kind, text, process, labelX }: PlacedMark): Shape {
  return {
    fromX: x,
    untilX: x,
    layer: "marks",
    create() {
      const group = svgElement("g", { class: `event ${kind}`, style: colorStyle(process) });
      if (kind !== "detail") {
        group.append(svgElement("circle", { cx: x, cy: y, r: MARK_RADIUS_PX }));
      }
      if (labelX !== null) group.append(createLabel(text, labelX, y));
      return group;
    },
  };
}

function holdingShapes({ steps }: Timeline, scale: Scale): Shape[] {
  return steps.flatMap((step): Shape[] => {
    if (!("holdsUntilMs" in step)) return [];
    const fromX = step.at * scale.pxPerMs;
    return [{
      fromX,
      untilX: step.holdsUntilMs * scale.pxPerMs,
      layer: "lines",
      create: () => svgElement("path", { class: "holding", style: colorStyle(step.machine) }),
      grow: (path, x) => path.setAttribute("d", `M${fromX} ${laneY(step.machine, scale)}H${x}`),
    }];
  });
}

function outageShapes({ outages }: Timeline, scale: Scale): Shape[] {
  return outages.map(({ process, fromMs, untilMs, status }) => {
    const fromX = fromMs * scale.pxPerMs;
    const y = laneY(process, scale);
    return {
      fromX,
      untilX: untilMs * scale.pxPerMs,
      layer: "lines",
      create() {
        const group = svgElement("g", { class: "outage" });
        group.append(svgElement("path", {}), createLabel(status, fromX, y));
        return group;
      },
      grow: (group, x) => group.firstElementChild!.setAttribute("d", `M${fromX} ${y}H${x}`),
    };
  });
}

function createLabel(text: string, x: number, y: number): SVGElement {
  const label = svgElement("text", { x, y });
  label.textContent = text;
  return label;
}
