/**
 * The space-time diagram: a lane for each process, time to the right, messages as slanted lines.
 *
 * ```ts ignore
 * const diagram = new SpaceTimeDiagram((event) => selection.select({ event }));
 * parent.append(diagram.element);
 * diagram.show(run);
 * ```
 */

import { type CausalCones, findCausalCones } from "../../model/causal_cones.ts";
import { NONE } from "../../model/event_index.ts";
import { nextEventCyclic, nextEventOfMessage, nextInLane } from "../../model/event_navigation.ts";
import { describeEvent } from "../../model/event_text.ts";
import { layOutGroup } from "../../model/group_layout.ts";
import { createScene, type Scene } from "../../model/scene.ts";
import { buildOrderSteps, type OrderStep, stepPosition } from "../../model/steps/order_steps.ts";
import { TimeWindow } from "../../model/time_window.ts";
import type { Viewport } from "../../model/viewport.ts";
import { findRelatedEvents, violationsAt } from "../../model/violation_events.ts";
import { h, type KeyActions, runKeyAction } from "../elements.ts";
import type { LoadedRun } from "../section.ts";
import { Stepper } from "../steps/stepper.ts";
import { onThemeChange } from "../theme.ts";
import {
  CONTROLS_HINT,
  createFaultList,
  describeSelection,
  formatDiagramLabel,
  TIMESTAMP_NOTE,
} from "./diagram_text.ts";
import { isEventShown, type RenderFrame } from "./frame.ts";
import { createDiagramLegend } from "./legend.ts";
import { Overview } from "./overview.ts";
import { layOutBars } from "./paint_hold_backs.ts";
import { firstOffscreenEvent } from "./paint_marks.ts";
import { readPalette } from "./palette.ts";
import { type DiagramOptions, type FilteredRun, RunFilter } from "./run_filter.ts";
import { Stage } from "./stage.ts";
import { formatStatus } from "./status_text.ts";
import { Toolbar } from "./toolbar.ts";
import { createViewsTable } from "./views_table.ts";

/** A movement has ended once the window hasn't moved for this long. */
const IDLE_MS = 150;

class FrameLoop {
  readonly #paint: () => void;
  #frameRequestId = 0;
  #movedAt = -Infinity;
  /** The timer that fires when the movement has ended; 0 if the window is at rest. */
  #idleTimer = 0;

  constructor(paint: () => void) {
    this.#paint = paint;
  }

  /**
   * Whether the window is moving, in which case frames must be cheap to paint. One more frame is
   * painted when the movement ends.
   */
  get isMoving(): boolean {
    return this.#idleTimer !== 0;
  }

  request(): void {
    if (this.#frameRequestId !== 0) return;
    this.#frameRequestId = requestAnimationFrame(() => {
      this.#frameRequestId = 0;
      this.#paint();
    });
  }

  /** Requests a frame because the window moved. */
  move(): void {
    const now = performance.now();
    if (now - this.#movedAt < IDLE_MS) {
      clearTimeout(this.#idleTimer);
      this.#idleTimer = setTimeout(() => {
        this.#idleTimer = 0;
        this.request();
      }, IDLE_MS);
    }
    this.#movedAt = now;
    this.request();
  }
}

export interface ShowOptions {
  /**
   * Whether this is the same run as before, with more events. The window and selection are kept,
   * and a window at the end follows the newest events.
   */
  readonly isUpdate?: boolean;
}

/** The run that is on the screen. */
interface ShownRun extends FilteredRun {
  readonly window: TimeWindow;
}

const NO_EVENTS: ReadonlySet<number> = new Set();

/** The diagram, empty until `show` is called. */
export class SpaceTimeDiagram {
  readonly element: HTMLElement;
  readonly #stage: Stage;
  readonly #overview: Overview;
  readonly #toolbar: Toolbar;
  readonly #filter: RunFilter;
  readonly #status = h("p", { class: "diagram-status muted" });
  readonly #details = h("p", { class: "diagram-details", role: "status", "aria-live": "polite" });
  readonly #timestampNote = h("p", { class: "diagram-timestamps", hidden: true }, TIMESTAMP_NOTE);
  readonly #footer = h("div");
  /** Null for a run in progress. */
  readonly #stepper: Stepper<OrderStep> | null;
  readonly #frameLoop = new FrameLoop(() => this.#paint());
  readonly #onSelect: (event: number | null) => void;
  /** Reads the current scene on each call, because a run in progress grows. */
  readonly #hasMessages = (sender: number, first: number, last: number) =>
    this.#shownRun?.scene.index.hasMessagesInRange(sender, first, last) ?? true;
  #palette = readPalette();
  #shownRun: ShownRun | null = null;
  #cones: CausalCones | null = null;
  #relatedEvents = NO_EVENTS;
  #currentStep: OrderStep | null = null;
  #hoveredEvent = NONE;
  #isOverviewStale = true;

  /** @param onSelect Called when the user selects an event or clears the selection. */
  constructor(onSelect: (event: number | null) => void, options: DiagramOptions = {}) {
    this.#onSelect = onSelect;
    this.#stage = new Stage({
      pan: (fraction) => this.#moveWindow((window) => window.pan(fraction)),
      zoom: (factor, fraction) =>
        this.#moveWindow((window) => window.zoom(factor, fraction)) ?? false,
      tap: (event, text) => this.#handleTap(event, text),
      hover: (event) => this.#hover(event),
      keyDown: (event) => this.#handleKey(event),
      describe: (event) => describeEvent(this.#shownRun!.scene, event),
      resize: () => this.#repaintAll(),
    });
    this.#overview = new Overview(
      this.#stage.id,
      (viewport) => this.#moveWindow((window) => window.setViewport(viewport)),
    );
    this.#toolbar = new Toolbar({
      setAxis: (kind) =>
        this.#moveWindow((window) => window.setAxis(kind, this.#cones?.event ?? NONE)),
      zoom: (factor) => this.#zoomAtSelected(factor),
      showAll: () => this.#showAll(),
      showViolation: (direction) => this.#showViolation(direction),
      setDimming: (isDimming) => isDimming ? this.#showProof() : this.#frameLoop.request(),
    });
    this.#filter = new RunFilter(
      () => this.#applyFilter(),
      () => this.#showAll(),
      options,
    );
    this.#stepper = options.isLive ? null : new Stepper({
      names: null,
      onStep: (step, isUserAction) => this.#markStep(step, isUserAction),
    });
    const { form, note } = this.#filter.elements;
    this.element = h(
      "div",
      { class: "diagram" },
      h("div", { class: "diagram-head" }, this.#toolbar.element, form, note),
      this.#timestampNote,
      this.#stage.element,
      this.#overview.element,
      this.#stepper?.element ?? null,
      this.#status,
      this.#details,
      this.#footer,
      h("p", { class: "diagram-hint muted" }, CONTROLS_HINT),
    );
    this.#stepper?.listenTo(this.element);
    onThemeChange(() => this.#repaintAll());
  }

  show(run: LoadedRun, { isUpdate = false }: ShowOptions = {}): void {
    if (run.events === null) return;
    const scene = createScene(run.report, run.events);
    const previous = this.#shownRun;
    if (isUpdate && previous !== null) this.#grow(previous, scene);
    else this.#load(scene);
    this.#updateDetails(scene);
    this.#updateControls();
    this.#repaintAll();
  }

  /** Selects an event or clears the selection. `reveal` scrolls the event into view. */
  select(event: number | null, reveal = false): void {
    if (this.#shownRun === null) return;
    const { scene } = this.#shownRun;
    const isValidEvent = event !== null && event >= 0 && event < scene.index.length;
    if (isValidEvent && reveal) this.#reveal(event, "revealViolation");
    if ((isValidEvent ? event : null) === (this.#cones?.event ?? null)) return;
    this.#toolbar.isDimming = false;
    this.#highlight(scene, isValidEvent ? event : NONE);
    this.#updateDetails(scene);
    if (isValidEvent) {
      this.#stepper?.follow((cursor) => cursor.goTo(({ events }) => events.includes(event)));
    }
    this.#frameLoop.request();
  }

  /** Highlights the events that are related to an event. */
  #highlight({ index, violations }: Scene, event: number): void {
    this.#cones = event === NONE ? null : findCausalCones(index, event);
    this.#relatedEvents = event === NONE ? NO_EVENTS : findRelatedEvents(index, violations, event);
  }

  #updateDetails(scene: Scene): void {
    this.#details.textContent = describeSelection(scene, this.#cones);
    this.#details.classList.toggle("selected", this.#cones !== null);
  }

  // --- content

  #load(scene: Scene): void {
    this.#highlight(scene, NONE);
    this.#hoveredEvent = NONE;
    const run = this.#filter.reset(scene, this.#hasMessages);
    this.#stage.setLanes(run.scene, run.layout);
    const { initialViolation } = scene;
    // Membership changes are best seen over the whole run, and their durations on the time axis.
    const showsViewChanges = scene.opensAtViewChange && initialViolation === null &&
      this.#stepper !== null;
    // Keep the user's choice of axis, so that runs can be compared.
    const axisKind = this.#shownRun?.window.axis.kind ??
      (showsViewChanges && scene.sharesClock ? "time" : undefined);
    const window = new TimeWindow(run.scene, () => this.#stage.width, axisKind);
    if (showsViewChanges) window.showAll();
    this.#shownRun = { ...run, window };
    if (this.#stepper !== null) this.#toolbar.showProof(scene);
    this.#stepper?.show(
      buildOrderSteps(run),
      initialViolation !== null
        ? ({ verdict }) => verdict === initialViolation.verdict
        : showsViewChanges
        ? ({ kind, flight, events }) => kind === "fault" && flight === null && events.length === 0
        : undefined,
    );
  }

  /** Updates the run with more events. */
  #grow({ scene: previousScene, window }: ShownRun, newScene: Scene): void {
    this.#hoveredEvent = NONE;
    if (newScene.names.length > previousScene.names.length) {
      this.#filter.extend(newScene, this.#hasMessages);
    }
    const run = this.#filterRun(newScene);
    const { scene } = run;
    window.grow(scene);
    this.#shownRun = { ...run, window };
    if (this.#cones === null) return;
    const process = previousScene.index.columns.process[this.#cones.event]!;
    const event = scene.index.lane(process)[previousScene.index.rankOf[this.#cones.event]!];
    this.#highlight(scene, event ?? NONE);
  }

  #applyFilter(): void {
    if (this.#shownRun === null) return;
    const { window, scene } = this.#shownRun;
    this.#toolbar.isDimming = false;
    this.#shownRun = { window, ...this.#filterRun(scene) };
    window.refilter(this.#shownRun.scene);
    const offscreenEvent = firstOffscreenEvent(this.#buildFrame(this.#shownRun));
    if (offscreenEvent !== NONE) this.#moveWindow((window) => window.reveal(offscreenEvent));
    this.#stepper?.replace(buildOrderSteps(this.#shownRun));
    this.#repaintAll();
  }

  #filterRun(scene: Scene): FilteredRun {
    const run = this.#filter.apply(scene);
    this.#stage.setLanes(run.scene, run.layout);
    return run;
  }

  #updateControls(): void {
    if (this.#shownRun === null) return;
    const { scene, window, holdBackLanes } = this.#shownRun;
    this.#toolbar.show(window.axis.kind, scene);
    this.#timestampNote.hidden = !scene.hasTimestamps;
    const goTo = (ms: number) =>
      this.#moveWindow((window) => window.centre(window.axis.positionAt(ms)));
    this.#footer.replaceChildren(
      ...createViewsTable(scene, goTo),
      createDiagramLegend(scene, holdBackLanes),
      ...createFaultList(scene, goTo),
    );
  }

  // --- window

  #moveWindow<T>(action: (window: TimeWindow) => T): T | undefined {
    if (this.#shownRun === null) return undefined;
    const { scene, window } = this.#shownRun;
    const { kind } = window.axis;
    const result = action(window);
    if (window.axis.kind !== kind) {
      this.#toolbar.show(window.axis.kind, scene);
      this.#repaintAll();
    }
    this.#frameLoop.move();
    return result;
  }

  #showAll(): void {
    this.#toolbar.isDimming = false;
    this.#filter.endExcerpt();
    this.#moveWindow((window) => window.showAll());
  }

  /** Returns to the initial violation, with the other events dimmed. */
  #showProof(): void {
    this.#selectAndNotify(NONE);
    this.#reveal(this.#shownRun!.scene.initialViolation!.event, "revealViolation");
    this.#toolbar.isDimming = true; // Both calls may have cleared it.
  }

  /** Handles a zoom button or key, keeping the selected event in place. */
  #zoomAtSelected(factor: number): void {
    this.#moveWindow((window) => {
      const fraction = this.#cones === null ? NaN : window.fractionOf(this.#cones.event);
      window.zoom(factor, fraction > 0 && fraction < 1 ? fraction : 0.5);
    });
  }

  #reveal(event: number, action: "reveal" | "revealViolation"): void {
    const { index, violations } = this.#shownRun!.scene;
    const neededEvents = action === "reveal"
      ? [event]
      : [event, ...violationsAt(violations, event).flat()];
    this.#filter.ensureVisible(this.#shownRun!, neededEvents);
    this.#moveWindow((window) => window[action](event));
    this.#stage.scrollToLane(
      this.#shownRun!.layout.shownProcesses.indexOf(index.columns.process[event]!),
    );
  }

  /**
   * Moves to the next or previous violation, starting from the selected event. If nothing is
   * selected, moves to the initial violation if that is in view, and otherwise searches from the
   * window's edge.
   */
  #showViolation(direction: 1 | -1): void {
    if (this.#shownRun === null) return;
    const { scene: { violations, initialViolation }, window } = this.#shownRun;
    const fraction = initialViolation === null ? NaN : window.fractionOf(initialViolation.event);
    if (this.#cones === null && fraction > 0 && fraction < 1) {
      return this.#moveSelection(initialViolation!.event, "revealViolation");
    }
    const startEvent = this.#cones?.event ??
      window.edgeEvent(direction === 1 ? "first" : "last") - direction / 2;
    this.#moveSelection(
      nextEventCyclic(violations.map(({ event }) => event), startEvent, direction),
      "revealViolation",
    );
  }

  /**
   * Marks the current step. If the user chose the step, also reveals it and clears the selection.
   */
  #markStep(step: OrderStep | null, isUserAction: boolean): void {
    this.#currentStep = step;
    this.#frameLoop.request();
    if (step === null || !isUserAction) return;
    this.#toolbar.isDimming = false;
    if (this.#cones !== null) this.#selectAndNotify(NONE);
    const event = step.events.at(-1);
    this.#moveWindow((window) => {
      if (event !== undefined) return window.reveal(event);
      const { start, end } = window.viewport;
      const position = stepPosition(step, window.axis);
      if (position < start || position > end) window.centre(position);
    });
  }

  // --- pointer and keys

  #selectAndNotify(event: number): void {
    this.select(event === NONE ? null : event);
    this.#onSelect(event === NONE ? null : event);
  }

  /**
   * Selects the tapped event and, if an event was hovered, moves the hover to it. If the tap hit no
   * event, shows `text` instead.
   */
  #handleTap(event: number, text: string | null): void {
    if (this.#hoveredEvent !== NONE) this.#hover(event);
    this.#selectAndNotify(event);
    if (this.#shownRun === null) return;
    if (event === NONE) {
      this.#updateDetails(this.#shownRun.scene);
      if (text !== null) this.#details.textContent = `${text}.`;
      return;
    }
    const { layout, scene: { index } } = this.#shownRun;
    this.#stage.uncoverLane(
      layout.shownProcesses.indexOf(index.columns.process[event]!),
      this.#details,
    );
  }

  #hover(event: number): void {
    if (event === this.#hoveredEvent) return;
    this.#hoveredEvent = event;
    this.#frameLoop.request();
  }

  #handleKey(event: KeyboardEvent): void {
    if (this.#shownRun === null) return;
    const run = this.#shownRun;
    const pan = (fraction: number) => this.#moveWindow((window) => window.pan(fraction));
    const pick = () => this.#moveSelection(this.#stage.nearestToMiddle(this.#buildFrame(run)));
    const selectedEvent = this.#cones?.event ?? NONE;
    const hasSelection = selectedEvent !== NONE;
    runKeyAction(event, {
      ArrowLeft: () => pan(-0.15),
      ArrowRight: () => pan(0.15),
      PageUp: () => pan(-0.9),
      PageDown: () => pan(0.9),
      Home: () => this.#moveWindow((window) => window.goTo("first")),
      End: () => this.#moveWindow((window) => window.goTo("last")),
      "+": () => this.#zoomAtSelected(1 / 1.5),
      "=": () => this.#zoomAtSelected(1 / 1.5),
      "-": () => this.#zoomAtSelected(1.5),
      Enter: pick,
      " ": pick,
      ...hasSelection && { Escape: () => this.#selectAndNotify(NONE) },
      ...hasSelection && !event.shiftKey && this.#selectionKeys(run, selectedEvent),
    });
  }

  /** The arrows move the selection along its lane, or to the same message in another lane. */
  #selectionKeys(run: ShownRun, selectedEvent: number): KeyActions {
    const { scene: { index }, layout: { shownProcesses } } = run;
    const along = (step: 1 | -1) =>
      nextInLane(index, selectedEvent, step, (event) => isEventShown(run, event));
    const across = (step: 1 | -1) => nextEventOfMessage(index, selectedEvent, step, shownProcesses);
    return {
      ArrowLeft: () => this.#moveSelection(along(-1)),
      ArrowRight: () => this.#moveSelection(along(1)),
      ArrowUp: () => this.#moveSelection(across(-1)),
      ArrowDown: () => this.#moveSelection(across(1)),
    };
  }

  #moveSelection(event: number, action: "reveal" | "revealViolation" = "reveal"): void {
    if (event === NONE) return;
    this.#reveal(event, action);
    this.#selectAndNotify(event);
  }

  // --- frames

  /** Repaints everything, after sizes, colours or content have changed. */
  #repaintAll(): void {
    this.#palette = readPalette();
    this.#isOverviewStale = true;
    this.#frameLoop.request();
  }

  #buildFrame({ scene, window, layout, isShown, holdBackLanes }: ShownRun): RenderFrame {
    const viewport: Viewport = window.viewport;
    const showsProof = this.#toolbar.isDimming;
    const frame = {
      scene,
      viewport,
      layout,
      isShown,
      holdBackLanes,
      axis: window.axis,
      group: layOutGroup(scene, window.axis),
      palette: this.#palette,
      width: this.#stage.width,
      cones: this.#cones,
      showsProof,
      relatedEvents: showsProof ? scene.proofEvents : this.#relatedEvents,
      currentStep: this.#currentStep,
      isMoving: this.#frameLoop.isMoving,
      hoveredEvent: this.#hoveredEvent,
    };
    return { ...frame, bars: layOutBars(frame) };
  }

  #paint(): void {
    if (this.#shownRun === null) return;
    const { scene, layout, window } = this.#shownRun;
    const frame = this.#buildFrame(this.#shownRun);
    const paintedContents = this.#stage.paint(frame);
    this.#stage.label = formatDiagramLabel(scene, layout.shownProcesses);
    const statusText = formatStatus(frame, { ...paintedContents, ...this.#filter.current });
    if (this.#status.textContent !== statusText) this.#status.textContent = statusText;
    if (this.#isOverviewStale) this.#overview.paint(frame, window.fullRange);
    this.#isOverviewStale = false;
    this.#overview.setWindow(window.viewport);
  }
}
