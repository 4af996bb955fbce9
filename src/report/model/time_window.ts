/** The visible part of a run, and the choice of axis. */

import { type Axis, type AxisKind, upperBound } from "./axis.ts";
import { NONE } from "./event_index.ts";
import type { Scene } from "./scene.ts";
import { timestampColumnPx } from "./timestamps.ts";
import {
  clampViewport,
  panViewport,
  revealPosition,
  type Viewport,
  zoomViewport,
} from "./viewport.ts";
import { findRelatedEvents, violationsAt } from "./violation_events.ts";

/** The number of events shown initially if they fit, and the width needed per event, in pixels. */
const INITIAL_EVENTS = 300;
const EVENT_PX = 3.4;
/** The minimum number of events shown initially, on the narrowest screen. */
const MIN_INITIAL_EVENTS = 40;
/** The minimum width of the window, in columns or in milliseconds. */
const MIN_SPAN: Readonly<Record<AxisKind, number>> = { order: 8, time: 0.5 };
/** The margin at both ends, as a fraction of the initial window. */
const PADDING = 0.015;
/** The margin on both sides of a violation's events, as a fraction of the window. */
const VIOLATION_MARGIN = 0.08;
/** The minimum distance between a violation's events on one lane, so that both are visible. */
const MIN_SEPARATION_PX = 12;
/** The width of a column around the initial violation, which leaves room for a message's name. */
const PROOF_COLUMN_PX = 32;
/**
 * To reveal an event, zoom in if the window is more than this many times as wide as the initial
 * one.
 */
const ZOOM_IN_THRESHOLD = 4;

/** The viewport of a diagram. All positions refer to the current axis. */
export class TimeWindow {
  #scene: Scene;
  #axisKind: AxisKind;
  #fullRange: Viewport = { start: 0, end: 1 };
  #viewport: Viewport = { start: 0, end: 1 };
  /** Whether to keep showing the whole run as it grows. */
  #showsAll = false;
  /** Whether the window has been moved or zoomed since it opened. */
  #hasMoved = false;
  readonly #getWidthPx: () => number;

  /** Opens the window at the scene's initial violation. `getWidthPx` returns the plot's width. */
  constructor(scene: Scene, getWidthPx: () => number, kind: AxisKind = "order") {
    this.#scene = scene;
    this.#getWidthPx = getWidthPx;
    this.#axisKind = scene.axes[kind] === null ? "order" : kind;
    const initialEvent = scene.initialViolation?.event ?? NONE;
    this.#updateFullRange();
    this.#viewport = this.#viewportAround(initialEvent);
    this.#widenToViolations(initialEvent);
  }

  get axis(): Axis {
    return this.#scene.axes[this.#axisKind] ?? this.#scene.axes.order!;
  }

  /** The whole run, with a margin at both ends. */
  get fullRange(): Viewport {
    return this.#fullRange;
  }

  get viewport(): Viewport {
    return this.#viewport;
  }

  /**
   * Switches to a later scene of the same run. A window that shows the newest events follows them;
   * any other window stays where it is.
   */
  grow(scene: Scene): void {
    const { start, end } = this.#viewport;
    const isFollowing = end >= this.#fullRange.end;
    const wasShowingAll = isFollowing && start <= this.#fullRange.start;
    // Timestamps get longer during a run, and then need wider columns.
    const mustFitTimestamps = scene.hasTimestamps && !this.#hasMoved;
    this.#scene = scene;
    if (scene.axes[this.#axisKind] === null) this.#axisKind = "order";
    this.#updateFullRange();
    if (this.#showsAll) this.showAll();
    else if (wasShowingAll || mustFitTimestamps) {
      this.#viewport = this.#viewportAround(scene.index.length - 1);
    } else if (isFollowing) {
      this.setViewport({ start: this.#fullRange.end - (end - start), end: this.#fullRange.end });
    } else this.setViewport({ start, end });
  }

  /** Switches to a differently filtered scene of the same run, staying at about the same events. */
  refilter(scene: Scene): void {
    const middleEvent = (this.edgeEvent("first") + this.edgeEvent("last")) >> 1;
    this.#scene = scene;
    if (this.#axisKind === "time") return;
    this.#updateFullRange();
    if (this.#showsAll) this.showAll();
    else this.#viewport = this.#viewportAround(middleEvent);
  }

  /**
   * Switches to another axis, if the scene has it. The same events stay visible, and so does
   * `event`, unless it is {@linkcode NONE}.
   */
  setAxis(kind: AxisKind, event: number): void {
    if (this.#scene.axes[kind] === null || kind === this.#axisKind) return;
    const first = this.edgeEvent("first");
    const last = this.edgeEvent("last");
    this.#axisKind = kind;
    this.#updateFullRange();
    this.#viewport = this.#viewportBetween(first, last);
    if (event !== NONE) {
      this.setViewport(revealPosition(this.#viewport, this.axis.positions[event]!));
    }
  }

  /** Moves the window, within the limits of the run. */
  setViewport(viewport: Viewport): void {
    this.#showsAll = false;
    this.#hasMoved = true;
    this.#viewport = clampViewport(this.#fullRange, viewport, MIN_SPAN[this.#axisKind]);
  }

  /** Shows the whole run, and keeps doing so as it grows. */
  showAll(): void {
    this.setViewport(this.#fullRange);
    this.#showsAll = true;
  }

  /**
   * Returns the first or last visible event. If none is visible, returns the first or last event of
   * the run.
   */
  edgeEvent(edge: "first" | "last"): number {
    const { positions } = this.axis;
    const { start, end: last } = this.#viewport;
    const isInside = (position: number) => position >= start && position <= last;
    const event = edge === "first"
      ? positions.findIndex(isInside)
      : positions.findLastIndex(isInside);
    return event >= 0 ? event : edge === "first" ? 0 : positions.length - 1;
  }

  /** Moves by a fraction of the window's width, to the left if negative. */
  pan(fraction: number): void {
    this.setViewport(panViewport(this.#viewport, fraction));
  }

  /**
   * Multiplies the window's span by `factor`, keeping the point at `fraction` of the width fixed.
   * Returns whether the span changed.
   */
  zoom(factor: number, fraction: number): boolean {
    const { start, end } = this.#viewport;
    this.setViewport(zoomViewport(this.#viewport, factor, start + (end - start) * fraction));
    return this.#viewport.end - this.#viewport.start !== end - start;
  }

  /** Moves to the start or the end of the run. */
  goTo(edge: "first" | "last"): void {
    const span = this.#viewport.end - this.#viewport.start;
    const { start: first, end: last } = this.#fullRange;
    this.setViewport(
      edge === "first" ? { start: first, end: first + span } : { start: last - span, end: last },
    );
  }

  /** Centres the window on a position. */
  centre(position: number): void {
    const { start, end } = this.#viewport;
    this.pan((position - (start + end) / 2) / (end - start));
  }

  /** Moves to an event, and zooms in if necessary to distinguish it from others. */
  reveal(event: number): void {
    const closeUpViewport = this.#viewportAround(event);
    const { start, end } = this.#viewport;
    const needsZoom =
      end - start > ZOOM_IN_THRESHOLD * (closeUpViewport.end - closeUpViewport.start);
    this.setViewport(
      needsZoom ? closeUpViewport : revealPosition(this.#viewport, this.axis.positions[event]!),
    );
  }

  /**
   * Like `reveal`, but for all events of a violation. Switches to the order axis if some of those
   * events overlap on the time axis.
   */
  revealViolation(event: number): void {
    this.reveal(event);
    this.#widenToViolations(event);
    if (this.#axisKind === "order" || !this.#hasOverlappingEvents(event)) return;
    this.setAxis("order", event);
    this.#widenToViolations(event);
  }

  /**
   * Returns an event's position as a fraction of the window's width; outside 0 to 1 if it isn't
   * visible.
   */
  fractionOf(event: number): number {
    const { start, end } = this.#viewport;
    return (this.axis.positions[event]! - start) / (end - start);
  }

  /**
   * Widens the window until it contains all events of the violations at this event, and the
   * multicasts of their messages if those events can then still be told apart.
   */
  #widenToViolations(event: number): void {
    const { index, violations } = this.#scene;
    const viewport = this.#viewport;
    this.#widenTo([...findRelatedEvents(index, violations, event)]);
    if (!this.#hasOverlappingEvents(event, MIN_SEPARATION_PX / 2)) return;
    this.#viewport = viewport;
    this.#widenTo(violationsAt(violations, event).flat());
  }

  #widenTo(events: readonly number[]): void {
    const positions = events.map((event) => this.axis.positions[event]!);
    const { start, end } = this.#viewport;
    const [lowest, highest] = [Math.min(...positions), Math.max(...positions)];
    const margin = VIOLATION_MARGIN * Math.max(end - start, highest - lowest);
    const first = lowest - margin;
    const last = highest + margin;
    if (first >= start && last <= end) return;
    const span = Math.max(end - start, last - first);
    const middle = (first + last) / 2;
    this.#viewport = this.#clamp({ start: middle - span / 2, end: middle + span / 2 });
  }

  /** Whether two events of a violation at this event are too close to distinguish. */
  #hasOverlappingEvents(event: number, separationPx = MIN_SEPARATION_PX): boolean {
    const { violations, index: { columns: { process } } } = this.#scene;
    const { start, end } = this.#viewport;
    const minSeparation = separationPx / this.#getWidthPx() * (end - start);
    const { positions } = this.axis;
    return violationsAt(violations, event).some((events) =>
      events.some((a) =>
        events.some((b) =>
          a < b && process[a] === process[b] && positions[b]! - positions[a]! < minSeparation
        )
      )
    );
  }

  #updateFullRange(): void {
    const { start, end } = this.axis;
    const minSpan = MIN_SPAN[this.#axisKind];
    const span = Math.max(end - start, minSpan);
    const fraction = Math.min(1, INITIAL_EVENTS / Math.max(1, this.#scene.shownEvents.length));
    const padding = Math.max(span * fraction * PADDING, minSpan / 8);
    this.#fullRange = { start: start - padding, end: start + span + padding };
  }

  /** Returns a window of the initial size around an event. */
  #viewportAround(event: number): Viewport {
    const { shownEvents } = this.#scene;
    const shownCount = shownEvents.length;
    if (shownCount === 0) return this.#fullRange;
    const fittingEventCount = Math.max(
      MIN_INITIAL_EVENTS,
      Math.round(this.#getWidthPx() / EVENT_PX),
    );
    const count = Math.min(INITIAL_EVENTS, fittingEventCount);
    const rank = upperBound(shownEvents, event) - 1;
    const first = Math.max(0, Math.min(rank - (count >> 1), shownCount - count));
    const events = shownEvents.subarray(first, first + count);
    const window = this.#fitLabels(
      this.#viewportBetween(events[0]!, events.at(-1)!),
      events,
      event,
    );
    if (event === NONE) return window;
    return this.#clamp(revealPosition(window, this.axis.positions[event]!));
  }

  /**
   * Narrows a window until timestamps and the initial violation's labels fit side by side. The
   * window keeps its start if `event` is {@linkcode NONE}, and is otherwise centred on that event.
   */
  #fitLabels(window: Viewport, events: Int32Array, event: number): Viewport {
    const { hasTimestamps, index, initialViolation } = this.#scene;
    const proofColumnPx = event === initialViolation?.event ? PROOF_COLUMN_PX : 0;
    const columnPx = Math.max(proofColumnPx, hasTimestamps ? timestampColumnPx(index, events) : 0);
    const span = this.#getWidthPx() / columnPx;
    if (this.#axisKind !== "order" || window.end - window.start <= span) return window;
    const start = event === NONE ? window.start : this.axis.positions[event]! - span / 2;
    return this.#clamp({ start, end: start + span });
  }

  /** Returns a window from one event to another. */
  #viewportBetween(first: number, last: number): Viewport {
    const { positions } = this.axis;
    const padding = (positions[last]! - positions[first]!) * PADDING;
    const start = first === 0 ? this.#fullRange.start : positions[first]! - padding;
    const end = last === positions.length - 1 ? this.#fullRange.end : positions[last]! + padding;
    return this.#clamp({ start, end });
  }

  #clamp(viewport: Viewport): Viewport {
    return clampViewport(this.#fullRange, viewport, MIN_SPAN[this.#axisKind]);
  }
}
