/**
 * The overview below the diagram, which shows the whole run and the current window. The window can
 * be dragged, resized at its edges, and moved with the arrow keys.
 */

import { panViewport, type Viewport } from "../../model/viewport.ts";
import { resetCanvas } from "../canvas.ts";
import { h, runKeyAction } from "../elements.ts";
import { isEventShown, type RenderFrame } from "./frame.ts";

const HEIGHT_PX = 40;
/** Dragging within this distance of the window's edge resizes the window. */
const RESIZE_MARGIN_PX = 7;
/** The minimum width of the thumb, the box that represents the window. */
const MIN_THUMB_PX = 10;

/** The part of the window that is dragged. */
type DragHandle = "start" | "end" | "both";

export class Overview {
  readonly element: HTMLElement;
  readonly #canvas = h("canvas", { "aria-hidden": "true" });
  readonly #thumb: HTMLElement;
  readonly #onMove: (viewport: Viewport) => void;
  #fullRange: Viewport = { start: 0, end: 1 };
  #window: Viewport = { start: 0, end: 1 };

  /**
   * @param controlledId The ID of the element that the overview scrolls.
   * @param onMove Called with the requested window.
   */
  constructor(controlledId: string, onMove: (viewport: Viewport) => void) {
    this.#onMove = onMove;
    this.#thumb = h("div", {
      class: "diagram-thumb",
      role: "scrollbar",
      tabindex: 0,
      "aria-controls": controlledId,
      "aria-orientation": "horizontal",
      "aria-label": "Visible part of the run",
      "aria-valuemin": 0,
      "aria-valuemax": 100,
      onkeydown: (event) => this.#handleKey(event as KeyboardEvent),
    });
    this.element = h(
      "div",
      {
        class: "diagram-overview",
        onpointerdown: (event) => this.#startDrag(event as PointerEvent),
      },
      this.#canvas,
      this.#thumb,
    );
  }

  /** Paints the density of the run's events, and its faults and violations. */
  paint(frame: RenderFrame, fullRange: Viewport): void {
    this.#fullRange = fullRange;
    const width = Math.max(1, this.element.clientWidth);
    const context = resetCanvas(this.#canvas, width, HEIGHT_PX);
    if (context === null) return;
    const x = (position: number) => this.#toPixel(position, width);
    paintFaultBands(context, frame, x, width);
    paintDensity(context, frame, x, width);
    context.fillStyle = frame.palette.bad;
    for (const { event } of frame.scene.violations) {
      if (!isEventShown(frame, event)) continue;
      context.fillRect(x(frame.axis.positions[event]!) - 1, 0, 2.5, HEIGHT_PX);
    }
  }

  /** Moves the thumb to show a window. */
  setWindow(window: Viewport): void {
    this.#window = window;
    const { start, end } = this.#fullRange;
    const leftPercent = (window.start - start) / (end - start) * 100;
    const widthPercent = (window.end - window.start) / (end - start) * 100;
    this.#thumb.style.left = `min(${leftPercent}%, calc(100% - ${MIN_THUMB_PX}px))`;
    this.#thumb.style.width = `max(${widthPercent}%, ${MIN_THUMB_PX}px)`;
    this.#thumb.setAttribute("aria-valuenow", String(Math.round(leftPercent + widthPercent / 2)));
  }

  #toPixel(position: number, width: number): number {
    return (position - this.#fullRange.start) / (this.#fullRange.end - this.#fullRange.start) *
      width;
  }

  #startDrag(event: PointerEvent): void {
    if (event.button !== 0) return;
    event.preventDefault();
    this.#thumb.focus({ preventScroll: true });
    const box = this.element.getBoundingClientRect();
    const positionAt = (clientX: number) =>
      this.#fullRange.start +
      (clientX - box.left) / box.width * (this.#fullRange.end - this.#fullRange.start);
    const pointerPx = event.clientX - box.left;
    const [left, right] = [this.#window.start, this.#window.end]
      .map((position) => this.#toPixel(position, box.width)) as [number, number];
    const isInside = pointerPx >= left - RESIZE_MARGIN_PX && pointerPx <= right + RESIZE_MARGIN_PX;
    const handle = handleAt(pointerPx, left, right);
    const grabPosition = positionAt(event.clientX);
    const initialWindow = isInside ? this.#window : this.#centredOn(grabPosition);
    if (!isInside) this.#onMove(initialWindow);
    const onPointerMove = (moveEvent: PointerEvent) => {
      const offset = positionAt(moveEvent.clientX) - grabPosition;
      const start = handle === "end" ? initialWindow.start : initialWindow.start + offset;
      const end = handle === "start" ? initialWindow.end : initialWindow.end + offset;
      if (start < end) this.#onMove({ start, end });
    };
    this.element.setPointerCapture(event.pointerId);
    this.element.addEventListener("pointermove", onPointerMove);
    const endDrag = () => this.element.removeEventListener("pointermove", onPointerMove);
    this.element.addEventListener("pointerup", endDrag, { once: true });
    this.element.addEventListener("pointercancel", endDrag, { once: true });
  }

  #centredOn(position: number): Viewport {
    const halfSpan = (this.#window.end - this.#window.start) / 2;
    return { start: position - halfSpan, end: position + halfSpan };
  }

  #handleKey(event: KeyboardEvent): void {
    const pan = (fraction: number) => this.#onMove(panViewport(this.#window, fraction));
    runKeyAction(event, {
      ArrowLeft: () => pan(-0.2),
      ArrowRight: () => pan(0.2),
      PageUp: () => pan(-1),
      PageDown: () => pan(1),
    });
  }
}

function handleAt(pointerPx: number, left: number, right: number): DragHandle {
  if (right - left < 4 * RESIZE_MARGIN_PX) return "both";
  if (Math.abs(pointerPx - left) <= RESIZE_MARGIN_PX) return "start";
  return Math.abs(pointerPx - right) <= RESIZE_MARGIN_PX ? "end" : "both";
}

function paintDensity(
  context: CanvasRenderingContext2D,
  frame: RenderFrame,
  x: (position: number) => number,
  width: number,
): void {
  const { axis: { positions }, palette } = frame;
  const counts = new Uint32Array(Math.ceil(width / 2) + 1);
  positions.forEach((position, event) => {
    if (!isEventShown(frame, event)) return;
    counts[Math.min(counts.length - 1, Math.max(0, x(position) >> 1))]!++;
  });
  const maxCount = counts.reduce((a, b) => Math.max(a, b), 1);
  context.fillStyle = palette.muted;
  context.globalAlpha = 0.75;
  counts.forEach((count, column) => {
    const height = Math.sqrt(count / maxCount) * (HEIGHT_PX - 8);
    context.fillRect(column * 2, HEIGHT_PX - height, 2, height);
  });
  context.globalAlpha = 1;
}

function paintFaultBands(
  context: CanvasRenderingContext2D,
  { scene: { faults, healedAt }, axis, palette }: RenderFrame,
  x: (position: number) => number,
  width: number,
): void {
  context.globalAlpha = 0.22;
  for (const { fault: { kind }, from, to } of faults) {
    const left = x(axis.positionAt(from));
    const right = kind === "crash" ? left + 2 : to === Infinity ? width : x(axis.positionAt(to));
    context.fillStyle = kind === "crash" || kind === "partition" ? palette.bad : palette.warn;
    context.fillRect(left, 0, Math.max(2, right - left), HEIGHT_PX);
  }
  context.globalAlpha = 1;
  context.fillStyle = palette.good;
  if (healedAt !== null) context.fillRect(x(axis.positionAt(healedAt)), 0, 2, HEIGHT_PX);
}
