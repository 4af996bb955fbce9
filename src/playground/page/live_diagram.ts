/**
 * The space-time diagram of the run so far. It is laid out once for the whole run, and each frame
 * adds, removes and extends only the few shapes that have changed.
 */

import { h, sectionElement, svgElement } from "../../report/page/elements.ts";
import { hasHadFault } from "../model/faults.ts";
import type { TimeRange } from "../model/guidance.ts";
import type { Point, Size } from "../model/label_placement.ts";
import type { Timeline } from "../model/run_state.ts";
import { countMachines, type Scenario, SCENES } from "../model/scenario.ts";
import {
  type Arrow,
  type Bar,
  type PlacedMark,
  placeShapes,
  type Scale,
} from "../model/space_time.ts";
import {
  type Label,
  LABEL_GAP_PX,
  MAX_LABEL_OVERHANG_PX,
  placeLabels,
} from "../model/space_time_labels.ts";
import type { Guide } from "./guide.ts";
import type { Frame, Player } from "./player.ts";
import { arrowheadPath, colorStyle, directionOf, setText, syncChildren } from "./widgets.ts";

/** The room for the latest labels, beyond the present. */
const RIGHT_MARGIN_PX = 44;

const MARK_RADIUS_PX = 4.5;

/** A process that delivers its own message at once has a small dot inside the circle. */
const INNER_MARK_RADIUS_PX = 2.2;

const ARROWHEAD_PX = 7;

const CROSS_PATH = "m-3-3l6 6m0-6l-6 6";

/** The symbols that have no label of their own, in the order of the legend. */
const SYMBOLS = ["input", "output", "holding", "control", "repair", "lost", "heartbeat"] as const;

type SymbolName = typeof SYMBOLS[number];

/** The scenes name the other symbols. */
const COMMON_LEGEND = {
  holding: "has the token",
  control: "control message",
  lost: "lost",
  heartbeat: "heartbeat",
};

/** Something that is drawn from `fromX` on, and grows until `untilX`. */
interface Shape {
  readonly fromX: number;
  readonly untilX: number;
  readonly layer: "bars" | "lines" | "marks" | "labels";
  readonly symbols?: readonly SymbolName[];
  create(): SVGElement;
  grow?(element: SVGElement, x: number): void;
}

interface Drawing {
  readonly timeline: Timeline;
  readonly scale: Scale;
  readonly range: TimeRange | null;
  readonly isAfterFault: boolean;
  readonly shapes: readonly Shape[];
  /** Where each symbol first appears. */
  readonly symbolStarts: ReadonlyMap<SymbolName, number>;
  /** The diagram stops scrolling here, at the last event, so that it isn't left empty. */
  readonly lastX: number;
}

export class LiveDiagram {
  readonly element: HTMLElement;
  readonly #guide: Guide;
  readonly #legend = h("span", { class: "legend muted" });
  readonly #lanes = h("div", { class: "lane-names" });
  readonly #layers = {
    bars: svgElement("g", {}),
    lines: svgElement("g", {}),
    labels: svgElement("g", {}),
    marks: svgElement("g", {}),
  };
  readonly #svg = svgElement("svg", {
    role: "img",
    "aria-label": "Messages between the processes",
  });
  readonly #cursor = h("div", { class: "now" });
  readonly #td = h("div", { class: "td" });
  /** The shapes on the screen, and how far each has been drawn. */
  readonly #shown = new Map<Shape, { readonly element: SVGElement; x: number }>();
  #size: Size = { width: 0, height: 0 };
  #drawing: Drawing | null = null;
  #frame: Frame | null = null;

  constructor(player: Player, guide: Guide) {
    this.#guide = guide;
    this.#svg.append(...Object.values(this.#layers));
    const viewport = h("div", { class: "viewport" }, this.#td, this.#cursor, this.#svg);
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

  #drawLanes({ snapshots }: Frame): void {
    // A restarted process may have a new number, and shares its lane with the first one.
    const names = snapshots[0]!.processes.map(({ name, process }, machine) =>
      (process ?? machine) === machine ? name : `p${machine}/${name}`
    );
    syncChildren(this.#lanes, names, (name) => h("strong", {}, name));
    this.element.style.setProperty("--lanes", String(names.length));
  }

  #draw({ scenario, timeline, timeMs }: Frame): void {
    const widthPx = this.#size.width - MAX_LABEL_OVERHANG_PX - RIGHT_MARGIN_PX;
    // After an action, the old picture stays for the moment that the new timeline takes.
    if (timeline === null || widthPx <= 0) return;
    const { tdMs = 0 } = SCENES[scenario.scene];
    const range = this.#guide.layout?.range ?? null;
    const { fromMs, untilMs } = range ?? defaultRange(scenario, widthPx);
    const pxPerMs = widthPx / (untilMs - fromMs);
    const scale = { pxPerMs, laneHeightPx: this.#size.height / countMachines(scenario) };
    const isAfterFault = hasHadFault(scenario, timeMs);
    const { shapes, symbolStarts, lastX } = this.#prepare(
      scenario,
      timeline,
      scale,
      range,
      isAfterFault,
    );
    const nowX = Math.min(timeMs, timeline.durationMs) * pxPerMs;
    const firstX = Math.min(nowX, Math.max(fromMs * pxPerMs, Math.min(nowX, lastX) - widthPx));
    const leftX = Math.round(firstX - MAX_LABEL_OVERHANG_PX);
    this.#svg.style.transform = `translateX(${-leftX}px)`;
    this.#cursor.style.transform = `translateX(${nowX - leftX}px)`;
    this.#td.style.transform = `translateX(${nowX - leftX}px) translateX(-100%)`;
    this.#td.style.width = `${tdMs * pxPerMs}px`;
    setText(this.#td, tdMs === 0 ? "" : "last td");
    this.#show(shapes.filter(({ fromX, untilX }) => fromX <= nowX && untilX >= leftX), nowX);
    this.#drawLegend(
      scenario,
      SYMBOLS.filter((name) => (symbolStarts.get(name) ?? Infinity) <= nowX),
    );
  }

  #drawLegend({ scene }: Scenario, symbols: readonly SymbolName[]): void {
    const names = { ...COMMON_LEGEND, ...SCENES[scene].diagramLegend };
    const keys = [...symbols.map((symbol) => [symbol, names[symbol]]), ["present", "now"]];
    syncChildren(
      this.#legend,
      keys,
      ([symbol, name]) => h("span", { class: `key-${symbol}` }, name!),
    );
  }

  #prepare(
    scenario: Scenario,
    timeline: Timeline,
    scale: Scale,
    range: TimeRange | null,
    isAfterFault: boolean,
  ): Drawing {
    const previous = this.#drawing;
    const isCurrent = previous?.timeline === timeline && previous.isAfterFault === isAfterFault &&
      JSON.stringify([previous.scale, previous.range]) === JSON.stringify([scale, range]);
    if (isCurrent) return previous;
    const { pxPerMs, laneHeightPx } = scale;
    const geometry = placeShapes(scenario, timeline, scale, isAfterFault);
    // Outside lessons the diagram scrolls, so it has no edges.
    const labels = placeLabels(geometry, laneHeightPx, {
      minX: (range?.fromMs ?? 0) * pxPerMs - MAX_LABEL_OVERHANG_PX,
      maxX: (range?.untilMs ?? Infinity) * pxPerMs + RIGHT_MARGIN_PX,
      height: this.#size.height,
    });
    const shapes = [
      ...geometry.bars.map(barShape),
      ...geometry.heartbeats.map(heartbeatShape),
      ...geometry.arrows.map(arrowShape),
      ...geometry.marks.flatMap((mark, i) => markShapes(mark, geometry.marks[i - 1])),
      ...labels.map(labelShape),
    ];
    const symbolStarts = new Map<SymbolName, number>();
    for (const { symbols = [], fromX, untilX } of shapes) {
      for (const name of symbols) {
        const x = name === "lost" ? untilX : fromX;
        symbolStarts.set(name, Math.min(x, symbolStarts.get(name) ?? x));
      }
    }
    this.#svg.style.width = `${timeline.durationMs * pxPerMs + RIGHT_MARGIN_PX}px`;
    const eventXs = [
      ...geometry.marks.map(({ x }) => x),
      ...geometry.arrows.map(({ end }) => end.x),
      ...geometry.bars.map(({ fromX }) => fromX),
    ];
    const lastX = eventXs.length === 0 ? Infinity : Math.max(...eventXs);
    return this.#drawing = { timeline, scale, range, isAfterFault, shapes, symbolStarts, lastX };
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

function arrowShape({ start, end, transmission }: Arrow): Shape {
  const { chip, arrivesAtMs, isRepair } = transmission;
  const { process } = chip!;
  const symbols: SymbolName[] = [];
  if (process === null) symbols.push("control");
  if (isRepair) symbols.push("repair");
  if (arrivesAtMs === null) symbols.push("lost");
  return {
    fromX: start.x,
    untilX: end.x,
    layer: "lines",
    symbols,
    create() {
      const attributes = { class: ["arrow", ...symbols].join(" "), style: colorStyle(process) };
      return svgElement("g", attributes, svgElement("path", {}), svgElement("path", {}));
    },
    grow({ children: [shaft, head] }, x) {
      const progress = x === end.x ? 1 : (x - start.x) / (end.x - start.x);
      const tip = { x, y: start.y + progress * (end.y - start.y) };
      const headPx = Math.min(ARROWHEAD_PX, Math.hypot(tip.x - start.x, tip.y - start.y));
      shaft!.setAttribute("d", `M${start.x} ${start.y}L${tip.x} ${tip.y}`);
      head!.setAttribute(
        "d",
        arrivesAtMs === null && progress === 1
          ? `M${tip.x} ${tip.y}${CROSS_PATH}`
          : arrowheadPath(tip, directionOf(start, end), headPx),
      );
    },
  };
}

/** Events and details are drawn with their labels, or not at all. */
function markShapes(
  { x, y, kind, process }: PlacedMark,
  previous: PlacedMark | undefined,
): Shape[] {
  if (kind !== "input" && kind !== "output") return [];
  const isInner = previous?.kind === "input" && previous.x === x && previous.y === y;
  const r = isInner ? INNER_MARK_RADIUS_PX : MARK_RADIUS_PX;
  const circle = { class: kind, cx: x, cy: y, r, style: colorStyle(process) };
  const create = () => svgElement("circle", circle);
  return [{ fromX: x, untilX: x, layer: "marks", symbols: [kind], create }];
}

function heartbeatShape({ x, y }: Point): Shape {
  const create = () => svgElement("path", { class: "heartbeat", d: `M${x} ${y - 3}v6` });
  return { fromX: x, untilX: x, layer: "lines", symbols: ["heartbeat"], create };
}

function barShape({ kind, fromX, untilX, y, process }: Bar): Shape {
  return {
    fromX,
    untilX,
    layer: "bars",
    symbols: kind === "holding" ? [kind] : [],
    create: () => svgElement("path", { class: kind, style: colorStyle(process) }),
    grow: (path, x) => path.setAttribute("d", `M${fromX} ${y}H${x}`),
  };
}

function labelShape({ kind, text, process, anchor, x, y, width, height }: Label): Shape {
  return {
    fromX: anchor.x,
    untilX: Math.max(anchor.x, x + width / 2),
    layer: "labels",
    create() {
      const group = svgElement("g", { class: `label-${kind}`, style: colorStyle(process) });
      const textWidth = width - LABEL_GAP_PX;
      group.append(
        svgElement("rect", { x: x - textWidth / 2, y: y - height / 2, width: textWidth, height }),
      );
      if (kind === "event") {
        group.append(svgElement("path", { d: `M${anchor.x} ${anchor.y - 7}v14` }));
      }
      group.append(svgElement("text", { x, y }, text));
      return group;
    },
  };
}
