/**
 * The space-time diagram: a lane for each process, time to the right, messages as slanted lines.
 *
 * ```ts ignore
 * const diagram = new SpaceTimeDiagram((event) => selection.select({ event }));
 * parent.append(diagram.element);
 * diagram.show(order);
 * ```
 *
 * @module
 */

import { type CausalCones, causalCones } from "../../model/causal_cones.ts";
import { NONE } from "../../model/event_index.ts";
import { layOutGroup } from "../../model/group_layout.ts";
import { nextInLane, nextOfMessage, nextOfSome } from "../../model/event_walk.ts";
import { describeEvent } from "../../model/event_words.ts";
import { makeScene, type Scene } from "../../model/scene.ts";
import { type OrderStep, orderSteps, placeOfStep } from "../../model/steps/order_steps.ts";
import { TimeWindow } from "../../model/time_window.ts";
import { namedWith, violationsAt } from "../../model/violation_events.ts";
import type { Viewport } from "../../model/viewport.ts";
import { h } from "../elements.ts";
import type { LoadedOrder } from "../section.ts";
import { Stepper } from "../steps/stepper.ts";
import { onThemeChange } from "../theme.ts";
import { detailsOf, faultList, labelOf } from "./diagram_text.ts";
import { FrameLoop } from "./frame_loop.ts";
import { HINT, type KeyCommand, readKey } from "./keyboard.ts";
import { diagramLegend } from "./legend.ts";
import { Overview } from "./overview.ts";
import { layOutBars } from "./paint_hold_backs.ts";
import { readPalette } from "./palette.ts";
import { firstOutside } from "./paint_marks.ts";
import { isEventShown, type Picture } from "./picture.ts";
import { type FilteredRun, RunFilter } from "./run_filter.ts";
import { Stage } from "./stage.ts";
import { statusText } from "./status_text.ts";
import { Toolbar } from "./toolbar.ts";
import { viewsTable } from "./views_table.ts";

/** Options for showing a run. */
export interface ShowOptions {
  /** The run is the same as before, with more events: the window and selection stay, and a window
   * at the end follows the newest events. */
  readonly grown?: boolean;
}

/** The state of the run on the screen. */
interface Shown extends FilteredRun {
  readonly window: TimeWindow;
}

const NOTHING: ReadonlySet<number> = new Set();

/** The diagram, empty until `show` is called. */
export class SpaceTimeDiagram {
  readonly element: HTMLElement;
  readonly #stage: Stage;
  readonly #overview: Overview;
  readonly #toolbar: Toolbar;
  readonly #filter: RunFilter;
  readonly #status = h("p", { class: "diagram-status muted" });
  readonly #details = h("p", { class: "diagram-details", role: "status", "aria-live": "polite" });
  readonly #foot = h("div");
  /** Null for a run in progress. */
  readonly #stepper: Stepper<OrderStep> | null;
  readonly #frames = new FrameLoop(() => this.#paint());
  readonly #onSelect: (event: number | null) => void;
  /** For a run in progress, uses the events at the time of the call. */
  readonly #hasMessages = (sender: number, first: number, last: number) =>
    this.#shown?.scene.index.hasAny(sender, first, last) ?? true;
  #palette = readPalette();
  #shown: Shown | null = null;
  #cones: CausalCones | null = null;
  #named = NOTHING;
  #present: OrderStep | null = null;
  #hovered = NONE;
  #isOverviewStale = true;

  /**
   * @param onSelect Called when the user selects an event, or none.
   * @param lanesHeight For a run in progress, which is always shown as a whole: the height that all
   * lanes should have together, in pixels.
   */
  constructor(onSelect: (event: number | null) => void, lanesHeight?: () => number) {
    this.#onSelect = onSelect;
    this.#stage = new Stage({
      pan: (share) => this.#move((window) => window.pan(share)),
      zoom: (factor, share) => this.#move((window) => window.zoom(factor, share)) ?? false,
      tap: (event, words) => this.#tap(event, words),
      hover: (event) => this.#hover(event),
      press: (event) => this.#press(event),
      describe: (event) => describeEvent(this.#shown!.scene, event),
      resize: () => this.#restyle(),
    });
    this.#overview = new Overview(
      this.#stage.id,
      (viewport) => this.#move((window) => window.look(viewport)),
    );
    this.#toolbar = new Toolbar({
      chooseAxis: (kind) =>
        this.#move((window) => window.chooseAxis(kind, this.#cones?.event ?? NONE)),
      zoom: (factor) => this.#zoomAtSelected(factor),
      showAll: () => this.#showAll(),
      showViolation: (step) => this.#showViolation(step),
    });
    this.#filter = new RunFilter(
      () => this.#applyFilter(),
      () => this.#showAll(),
      lanesHeight,
    );
    this.#stepper = lanesHeight !== undefined ? null : new Stepper({
      names: null,
      onStep: (step, isChosen) => this.#mark(step, isChosen),
    });
    const { form, note } = this.#filter.elements;
    this.element = h(
      "div",
      { class: "diagram" },
      h("div", { class: "diagram-head" }, this.#toolbar.element, form),
      note,
      this.#stage.element,
      this.#overview.element,
      this.#stepper?.element ?? null,
      this.#status,
      this.#details,
      this.#foot,
      h("p", { class: "diagram-hint muted" }, HINT),
    );
    this.#stepper?.listenTo(this.element);
    onThemeChange(() => this.#restyle());
  }

  /** Shows a run. */
  show(order: LoadedOrder, { grown = false }: ShowOptions = {}): void {
    if (order.events === null) return;
    const scene = makeScene(order.report, order.events);
    const before = this.#shown;
    if (grown && before !== null) this.#grow(before, scene);
    else this.#begin(scene);
    this.#tellDetails(scene);
    this.#showTools();
    this.#restyle();
  }

  /** Selects an event of the run, or none; `reveal` brings it into view. */
  select(event: number | null, reveal = false): void {
    if (this.#shown === null) return;
    const { scene } = this.#shown;
    const isEvent = event !== null && event >= 0 && event < scene.index.length;
    if (isEvent && reveal) this.#reveal(event, "revealViolation");
    if ((isEvent ? event : null) === (this.#cones?.event ?? null)) return;
    this.#light(scene, isEvent ? event : NONE);
    this.#tellDetails(scene);
    if (isEvent) this.#stepper?.follow((walk) => walk.goTo(({ events }) => events.includes(event)));
    this.#frames.request();
  }

  /** Highlights what is related to an event. */
  #light({ index, violations }: Scene, event: number): void {
    this.#cones = event === NONE ? null : causalCones(index, event);
    this.#named = event === NONE ? NOTHING : namedWith(index, violations, event);
  }

  #tellDetails(scene: Scene): void {
    this.#details.textContent = detailsOf(scene, this.#cones);
    this.#details.classList.toggle("selected", this.#cones !== null);
  }

  // --- content

  #begin(scene: Scene): void {
    this.#light(scene, NONE);
    this.#hovered = NONE;
    const run = this.#filter.begin(scene, this.#hasMessages);
    this.#stage.setLanes(run.scene, run.layout);
    const { opening } = scene;
    // Who was in the group when is seen in the whole run, and how long changes took in real time.
    const showsGroup = scene.isOfGroup && opening === null && this.#stepper !== null;
    // Whoever has chosen an axis compares runs on it.
    const kind = this.#shown?.window.axis.kind ??
      (showsGroup && scene.sharesClock ? "time" : undefined);
    const window = new TimeWindow(run.scene, () => this.#stage.width, kind);
    if (showsGroup) window.showAll();
    this.#shown = { ...run, window };
    this.#stepper?.show(
      orderSteps(run),
      opening !== null
        ? ({ events }) => events.includes(opening.event)
        : showsGroup
        ? ({ kind, flight, events }) => kind === "fault" && flight === null && events.length === 0
        : undefined,
    );
  }

  /** Updates the run with more events. */
  #grow({ scene: before, window }: Shown, grown: Scene): void {
    this.#hovered = NONE;
    if (grown.names.length > before.names.length) this.#filter.extend(grown, this.#hasMessages);
    const run = this.#filtered(grown);
    const { scene } = run;
    window.grow(scene);
    this.#shown = { ...run, window };
    if (this.#cones === null) return;
    const process = before.index.columns.process[this.#cones.event]!;
    const event = scene.index.lane(process)[before.index.rankOf[this.#cones.event]!];
    this.#light(scene, event ?? NONE);
  }

  #applyFilter(): void {
    if (this.#shown === null) return;
    const { window, scene } = this.#shown;
    this.#shown = { window, ...this.#filtered(scene) };
    window.narrow(this.#shown.scene);
    const first = firstOutside(this.#picture(this.#shown));
    if (first !== NONE) this.#move((window) => window.reveal(first));
    this.#stepper?.replace(orderSteps(this.#shown));
    this.#restyle();
  }

  #filtered(scene: Scene): FilteredRun {
    const run = this.#filter.run(scene);
    this.#stage.setLanes(run.scene, run.layout);
    return run;
  }

  #showTools(): void {
    if (this.#shown === null) return;
    const { scene, window, held } = this.#shown;
    this.#toolbar.show(window.axis.kind, scene);
    const goTo = (ms: number) => this.#move((window) => window.centre(window.axis.placeOf(ms)));
    this.#foot.replaceChildren(
      ...viewsTable(scene, goTo),
      diagramLegend(scene, held),
      ...faultList(scene, goTo),
    );
  }

  // --- window

  #move<T>(how: (window: TimeWindow) => T): T | undefined {
    if (this.#shown === null) return undefined;
    const { scene, window } = this.#shown;
    const { kind } = window.axis;
    const result = how(window);
    if (window.axis.kind !== kind) {
      this.#toolbar.show(window.axis.kind, scene);
      this.#restyle();
    }
    this.#frames.move();
    return result;
  }

  #showAll(): void {
    this.#filter.endExcerpt();
    this.#move((window) => window.showAll());
  }

  /** Zooms by a button or key, keeping the selected event in place. */
  #zoomAtSelected(factor: number): void {
    this.#move((window) => {
      const share = this.#cones === null ? NaN : window.shareOf(this.#cones.event);
      window.zoom(factor, share > 0 && share < 1 ? share : 0.5);
    });
  }

  #reveal(event: number, how: "reveal" | "revealViolation"): void {
    const { index, violations } = this.#shown!.scene;
    const wanted = how === "reveal" ? [event] : [event, ...violationsAt(violations, event).flat()];
    this.#filter.uncover(this.#shown!, wanted);
    this.#move((window) => window[how](event));
    this.#stage.scrollToLane(this.#shown!.layout.shown.indexOf(index.columns.process[event]!));
  }

  /** Goes to the next violation after the selected event. Without a selection, goes to the one
   * described below the diagram or, if that is out of view, starts at the window's edge. */
  #showViolation(step: 1 | -1): void {
    if (this.#shown === null) return;
    const { scene: { violations, opening }, window } = this.#shown;
    const share = opening === null ? NaN : window.shareOf(opening.event);
    if (this.#cones === null && share > 0 && share < 1) {
      return this.#walk(opening!.event, "revealViolation");
    }
    const here = this.#cones?.event ?? window.edge(step === 1 ? "first" : "last") - step / 2;
    this.#walk(nextOfSome(violations.map(({ event }) => event), here, step), "revealViolation");
  }

  /** Marks the present step. If somebody went there, it comes into view, and the selection ends. */
  #mark(step: OrderStep | null, isChosen: boolean): void {
    this.#present = step;
    this.#frames.request();
    if (step === null || !isChosen) return;
    if (this.#cones !== null) this.#choose(NONE);
    const event = step.events.at(-1);
    this.#move((window) => {
      if (event !== undefined) return window.reveal(event);
      const { start, end } = window.viewport;
      const place = placeOfStep(step, window.axis);
      if (place < start || place > end) window.centre(place);
    });
  }

  // --- pointer and keys

  #choose(event: number): void {
    this.select(event === NONE ? null : event);
    this.#onSelect(event === NONE ? null : event);
  }

  /** The pointer stays on the event that was just selected. Without one, tells what else is there. */
  #tap(event: number, words: string | null): void {
    if (this.#hovered !== NONE) this.#hover(event);
    this.#choose(event);
    if (this.#shown === null) return;
    if (event === NONE) {
      this.#tellDetails(this.#shown.scene);
      if (words !== null) this.#details.textContent = `${words}.`;
      return;
    }
    const { layout, scene: { index } } = this.#shown;
    this.#stage.uncoverLane(layout.shown.indexOf(index.columns.process[event]!), this.#details);
  }

  #hover(event: number): void {
    if (event === this.#hovered) return;
    this.#hovered = event;
    this.#frames.request();
  }

  #press(event: KeyboardEvent): void {
    if (this.#shown === null) return;
    const command = readKey(event, this.#cones !== null);
    if (command === null) return;
    event.preventDefault();
    this.#execute(command, this.#shown);
  }

  #execute(command: KeyCommand, shown: Shown): void {
    const { scene: { index }, layout } = shown;
    const here = this.#cones?.event ?? NONE;
    switch (command.do) {
      case "pan":
        return this.#move((window) => window.pan(command.share));
      case "zoom":
        return this.#zoomAtSelected(command.factor);
      case "goto":
        return this.#move((window) => window.goTo(command.end));
      case "step":
        return this.#walk(
          nextInLane(index, here, command.by, (event) => isEventShown(shown, event)),
        );
      case "cross":
        return this.#walk(nextOfMessage(index, here, command.by, layout.shown));
      case "pick":
        return this.#walk(this.#stage.nearestToMiddle(this.#picture(this.#shown!)));
      case "clear":
        return this.#choose(NONE);
    }
  }

  #walk(event: number, how: "reveal" | "revealViolation" = "reveal"): void {
    if (event === NONE) return;
    this.#reveal(event, how);
    this.#choose(event);
  }

  // --- frames

  /** Repaints everything, after sizes, colours or content have changed. */
  #restyle(): void {
    this.#palette = readPalette();
    this.#isOverviewStale = true;
    this.#frames.request();
  }

  #picture({ scene, window, layout, isShown, held }: Shown): Picture {
    const viewport: Viewport = window.viewport;
    const picture = {
      scene,
      viewport,
      layout,
      isShown,
      held,
      axis: window.axis,
      group: layOutGroup(scene, window.axis),
      palette: this.#palette,
      width: this.#stage.width,
      cones: this.#cones,
      named: this.#named,
      present: this.#present,
      isMoving: this.#frames.isMoving,
      hovered: this.#hovered,
    };
    return { ...picture, bars: layOutBars(picture) };
  }

  #paint(): void {
    if (this.#shown === null) return;
    const { scene, layout, window } = this.#shown;
    const picture = this.#picture(this.#shown);
    const frame = this.#stage.paint(picture);
    this.#stage.label = labelOf(scene, layout.shown);
    const words = statusText(picture, { ...frame, ...this.#filter.current });
    if (this.#status.textContent !== words) this.#status.textContent = words;
    if (this.#isOverviewStale) this.#overview.paint(picture, window.whole);
    this.#isOverviewStale = false;
    this.#overview.place(window.viewport);
  }
}
