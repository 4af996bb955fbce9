/**
 * A timeline with lanes. Buttons, keys and the pointer move and zoom its time window; the names of
 * the lanes stay in place.
 *
 * @module
 */

import type { FaultSpan } from "../../../core/history/network_trace.ts";
import { faultRows } from "../../model/lanes/fault_bars.ts";
import type { LaneItems } from "../../model/lanes/lane_items.ts";
import { type TimeSpan, WindowFrame } from "../../model/lanes/window_frame.ts";
import type { Step } from "../../model/steps/step.ts";
import { formatAt } from "../../model/formats.ts";
import { h } from "../elements.ts";
import { dataTable, type Figure, figure, type FigureParts } from "../figure.ts";
import { Stepper } from "../steps/stepper.ts";
import { faultPatterns } from "./fault_patterns.ts";
import { lanePlot, marginFor, pixelMs } from "./lane_plot.ts";
import { listenToKeys, listenToPointer, type Moves, windowBar } from "./window_controls.ts";

/** The parts of a timeline. */
export interface TimelineParts extends Omit<FigureParts, "draw"> {
  /** Returns what to draw, which may depend on a selection. */
  readonly items: () => LaneItems;
  readonly durationMs: number;
  /** The initial time window; null for the whole run. */
  readonly opensWith: TimeSpan | null;
  /** Returns what happened, which may depend on the selection, too. */
  readonly steps: () => readonly Step[];
  /** The processes that steps name by number, in the order of their lanes, which are the last. */
  readonly names: readonly string[];
  /** Plots over the same time, in seconds, which mark the present moment as well. */
  readonly others: readonly Figure[];
}

/** A timeline. */
export interface Timeline extends Figure {
  /** Moves the present moment to a time, and the window, unless that is already visible. */
  show(at: number): void;
}

/** The height that all lanes should have together, and limits for one lane. */
const HEIGHT_PX = 560;
const LANE_MIN_PX = 20;
const LANE_MAX_PX = 46;

const ZOOM = 0.5;

/** Creates a timeline. */
export function timeline(
  { items, durationMs, opensWith, steps, names, others, ...parts }: TimelineParts,
): Timeline {
  const frame = new WindowFrame(durationMs);
  const lanes = items().lanes;
  const laneHeight = Math.min(LANE_MAX_PX, Math.max(LANE_MIN_PX, HEIGHT_PX / lanes.length));
  let window = opensWith === null ? frame.whole : frame.fit(opensWith);
  let width = 0;
  let present = NaN;
  const said = h("output", { class: "muted" });
  const made = figure({
    ...parts,
    isInteractive: true,
    description:
      `${parts.description}. Arrow keys move the time window, + and - zoom, 0 shows the whole run, ` +
      "comma and full stop step through it",
    draw: (now) => {
      width = now;
      return lanePlot(items(), window, { width, laneHeight });
    },
  });
  const look = (next: TimeSpan) => {
    window = next;
    said.textContent = describe(window, frame);
    made.redraw();
  };
  /** The present moment stays in place, if it is in view. */
  const presentAt = () => present >= window.from && present <= window.to ? present : undefined;
  const scaleAt = (px: number) => window.from + (px - marginFor(lanes, width)) * perPixel();
  const perPixel = () => pixelMs(lanes, window, width);
  const moves: Moves = {
    earlier: () => look(frame.step(window, -1)),
    later: () => look(frame.step(window, 1)),
    zoomIn: () => look(frame.scale(window, ZOOM, presentAt())),
    zoomOut: () => look(frame.scale(window, 1 / ZOOM, presentAt())),
    all: () => look(frame.whole),
  };
  const plot = made.element.querySelector<HTMLElement>(".plot")!;
  plot.before(faultPatterns(), windowBar(moves, said));
  listenToKeys(plot, moves);
  listenToPointer(plot, {
    drag: (px) =>
      look(frame.fit({ from: window.from - px * perPixel(), to: window.to - px * perPixel() })),
    wheel: (px, factor) => look(frame.scale(window, factor, scaleAt(px))),
  });
  said.textContent = describe(window, frame);
  const reveal = (at: number) => {
    if (at < window.from || at > window.to) look(frame.around(at, window.to - window.from));
  };
  const stepper = new Stepper({
    names,
    onStep: (step, isChosen) => {
      present = step?.at ?? NaN;
      if (isChosen) reveal(present);
      const firstLane = lanes.length - names.length;
      const shown = step?.processes.map((process) => firstLane + process) ?? [];
      made.mark(step === null ? null : { x: step.at, lanes: shown });
      for (const other of others) other.mark(step === null ? null : { x: step.at / 1000 });
    },
  });
  plot.after(stepper.element);
  stepper.listenTo(made.element);
  stepper.show(steps());
  return {
    ...made,
    redraw: () => {
      made.redraw();
      stepper.replace(steps());
    },
    show: (at) => {
      reveal(at);
      stepper.follow((walk) => walk.goToTime(at));
    },
  };
}

/**
 * Lists the faults of a timeline in a table.
 *
 * @param other The name to show for a fault that concerns neither a process nor links.
 */
export function faultTable(
  faults: readonly FaultSpan[],
  names: readonly string[],
  other = "",
): HTMLElement {
  return dataTable(
    "What went wrong",
    ["what", "who", "from", "to"],
    faultRows(faults, names, other),
  );
}

function describe(window: TimeSpan, frame: WindowFrame): string {
  if (frame.isWhole(window)) return `the whole run, ${formatAt(frame.durationMs)}`;
  return `${formatAt(window.from)} to ${formatAt(window.to)} of ${formatAt(frame.durationMs)}`;
}
