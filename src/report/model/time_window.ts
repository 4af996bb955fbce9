/**
 * The visible part of a run, and the axis.
 *
 * @module
 */

import { type Axis, type AxisKind, firstAbove } from "./axis.ts";
import { NONE } from "./event_index.ts";
import type { Scene } from "./scene.ts";
import { moved, revealing, type Viewport, within, zoomed } from "./viewport.ts";
import { violationsAt } from "./violation_events.ts";

/** The number of events shown initially, if there is room, and the room for one in pixels. */
const EVENTS_AT_FIRST = 300;
const EVENT_PX = 3.4;
/** The minimum number, on the narrowest screen. */
const EVENTS_AT_LEAST = 40;
/** The minimum width of the window, in steps and in milliseconds. */
const LEAST_SPAN: Readonly<Record<AxisKind, number>> = { order: 8, time: 0.5 };
/** The margin at both ends, as a share of the initial window. */
const PADDING = 0.015;
/** The margin on both sides of the events that violate a property together. */
const BESIDE = 0.08;
/** The minimum distance between events of one process that violate a property together, so that
 * both can be seen. */
const APART_PX = 12;
/** A window this many times wider than the initial one is narrowed to reveal an event. */
const WIDE = 4;

/** The window. All positions refer to its axis. */
export class TimeWindow {
  #scene: Scene;
  #kind: AxisKind;
  #whole: Viewport = { start: 0, end: 1 };
  #viewport: Viewport = { start: 0, end: 1 };
  /** Whether to keep showing the whole run as it grows. */
  #showsAll = false;
  readonly #width: () => number;

  /** Opens at the scene's violation. `width` returns the width in pixels. */
  constructor(scene: Scene, width: () => number, kind: AxisKind = "order") {
    this.#scene = scene;
    this.#width = width;
    this.#kind = scene.axes[kind] === null ? "order" : kind;
    const opening = scene.opening?.event ?? NONE;
    this.#measure();
    this.#viewport = this.#around(opening);
    this.#widen(opening);
  }

  /** The current axis. */
  get axis(): Axis {
    return this.#scene.axes[this.#kind] ?? this.#scene.axes.order!;
  }

  /** The whole run, with a margin at both ends. */
  get whole(): Viewport {
    return this.#whole;
  }

  /** The visible part. */
  get viewport(): Viewport {
    return this.#viewport;
  }

  /** Continues with a later scene of the same run. A window that shows the newest events follows
   * them; any other stays. */
  grow(scene: Scene): void {
    const { start, end } = this.#viewport;
    const follows = end >= this.#whole.end;
    const showedAll = follows && start <= this.#whole.start;
    this.#scene = scene;
    if (scene.axes[this.#kind] === null) this.#kind = "order";
    this.#measure();
    if (this.#showsAll) this.showAll();
    else if (showedAll) this.#viewport = this.#around(scene.index.length - 1);
    else if (follows) this.look({ start: this.#whole.end - (end - start), end: this.#whole.end });
    else this.look({ start, end });
  }

  /** Continues with the same run after other events are shown, in about the same place. */
  narrow(scene: Scene): void {
    const middle = (this.edge("first") + this.edge("last")) >> 1;
    this.#scene = scene;
    if (this.#kind === "time") return;
    this.#measure();
    if (this.#showsAll) this.showAll();
    else this.#viewport = this.#around(middle);
  }

  /** Changes the axis, if it is available. The same events stay visible, and so does `event`
   * (unless it is -1). */
  chooseAxis(kind: AxisKind, event: number): void {
    if (this.#scene.axes[kind] === null || kind === this.#kind) return;
const first = this.edge("first");
const last = this.edge("last");
    this.#kind = kind;
    this.#measure();
    this.#viewport = this.#from(first, last);
    if (event !== NONE) this.look(revealing(this.#viewport, this.axis.places[event]!));
  }

  /** Moves the window, within the limits of the run. */
  look(viewport: Viewport): void {
    this.#showsAll = false;
    this.#viewport = within(this.#whole, viewport, LEAST_SPAN[this.#kind]);
  }

  /** Shows the whole run, and keeps doing so as it grows. */
  showAll(): void {
    this.look(this.#whole);
    this.#showsAll = true;
  }

  /** The first or last visible event; if there is none, that of the run. */
  edge(end: "first" | "last"): number {
    const { places } = this.axis;
    const { start, end: last } = this.#viewport;
    const isInside = (place: number) => place >= start && place <= last;
    const event = end === "first" ? places.findIndex(isInside) : places.findLastIndex(isInside);
    return event >= 0 ? event : end === "first" ? 0 : places.length - 1;
  }

  /** Moves by a share of the window's width, to the left if negative. */
  pan(share: number): void {
    this.look(moved(this.#viewport, share));
  }

  /** Shows `factor` times as much, keeping the position at `share` of the width in place. Returns
   * whether anything changed. */
  zoom(factor: number, share: number): boolean {
    const { start, end } = this.#viewport;
    this.look(zoomed(this.#viewport, factor, start + (end - start) * share));
    return this.#viewport.end - this.#viewport.start !== end - start;
  }

  /** Goes to the beginning or to the end of the run. */
  goTo(end: "first" | "last"): void {
    const span = this.#viewport.end - this.#viewport.start;
    const { start: first, end: last } = this.#whole;
    this.look(
      end === "first" ? { start: first, end: first + span } : { start: last - span, end: last },
    );
  }

  /** Centres the window on a position. */
  centre(place: number): void {
    const { start, end } = this.#viewport;
    this.pan((place - (start + end) / 2) / (end - start));
  }

  /** Moves to an event, and zooms in if necessary to tell it from others. */
  reveal(event: number): void {
    const near = this.#around(event);
    const { start, end } = this.#viewport;
    const isWide = end - start > WIDE * (near.end - near.start);
    this.look(isWide ? near : revealing(this.#viewport, this.axis.places[event]!));
  }

  /** The same for a violation, with all events that violate the property together. If some of them
   * are in the same place in real time, switches to the order axis. */
  revealViolation(event: number): void {
    this.reveal(event);
    this.#widen(event);
    if (this.#kind === "order" || !this.#isMerged(event)) return;
    this.chooseAxis("order", event);
    this.#widen(event);
  }

  /** The position of an event as a share of the window's width; outside of 0 to 1 if it isn't
   * visible. */
  shareOf(event: number): number {
    const { start, end } = this.#viewport;
    return (this.axis.places[event]! - start) / (end - start);
  }

  /** Widens the window until it contains all events that violate a property together with this one. */
  #widen(event: number): void {
    const places = violationsAt(this.#scene.violations, event).flat()
      .map((each) => this.axis.places[each]!);
    const { start, end } = this.#viewport;
    const margin = BESIDE * (end - start);
const first = Math.min(...places) - margin;
const last = Math.max(...places) + margin;
    if (first >= start && last <= end) return;
    const span = Math.max(end - start, last - first);
    const middle = (first + last) / 2;
    this.#viewport = this.#within({ start: middle - span / 2, end: middle + span / 2 });
  }

  /** Whether an event violates a property together with others, and two of them are in the same
   * place. */
  #isMerged(event: number): boolean {
    const { violations, index: { columns: { process } } } = this.#scene;
    const { start, end } = this.#viewport;
    const apart = APART_PX / this.#width() * (end - start);
    const { places } = this.axis;
    return violationsAt(violations, event).some((all) =>
      all.some((a) =>
        all.some((b) => a < b && process[a] === process[b] && places[b]! - places[a]! < apart)
      )
    );
  }

  #measure(): void {
    const { start, end } = this.axis;
    const least = LEAST_SPAN[this.#kind];
    const span = Math.max(end - start, least);
    const share = Math.min(1, EVENTS_AT_FIRST / Math.max(1, this.#scene.shown.length));
    const room = Math.max(span * share * PADDING, least / 8);
    this.#whole = { start: start - room, end: start + span + room };
  }

  /** A window of the initial size around an event. */
  #around(event: number): Viewport {
    const { shown } = this.#scene;
    const { length } = shown;
    if (length === 0) return this.#whole;
    const room = Math.max(EVENTS_AT_LEAST, Math.round(this.#width() / EVENT_PX));
    const many = Math.min(EVENTS_AT_FIRST, room);
    const rank = firstAbove(shown, event) - 1;
    const first = Math.max(0, Math.min(rank - (many >> 1), length - many));
    const window = this.#from(shown[first]!, shown[Math.min(length, first + many) - 1]!);
    if (event === NONE) return window;
    return this.#within(revealing(window, this.axis.places[event]!));
  }

  /** A window from one event to another. */
  #from(first: number, last: number): Viewport {
    const { places } = this.axis;
    const room = (places[last]! - places[first]!) * PADDING;
    const start = first === 0 ? this.#whole.start : places[first]! - room;
    const end = last === places.length - 1 ? this.#whole.end : places[last]! + room;
    return this.#within({ start, end });
  }

  #within(viewport: Viewport): Viewport {
    return within(this.#whole, viewport, LEAST_SPAN[this.#kind]);
  }
}
