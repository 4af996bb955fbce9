/**
 * Pointer gestures and the wheel: drag to pan, pinch or use the wheel to zoom, tap to select.
 *
 * Vertical swipes are left to the browser (`touch-action` in the style sheet), so that the page can
 * be scrolled over the diagram on a phone. Zoom libraries don't leave them to the browser.
 */

/** Receives gestures. Positions are in pixels from the plot's top left corner. */
export interface GestureListener {
  /** Moves the plot with the pointer. */
  pan(dx: number): void;
  /**
   * Multiplies the visible span by `factor`, keeping `x` fixed. Returns whether the span changed.
   */
  zoom(factor: number, x: number): boolean;
  tap(x: number, y: number): void;
  /** Reports the pointer's position; null when the pointer has left the plot. */
  hover(at: { readonly x: number; readonly y: number } | null): void;
}

/** A press counts as a tap if the pointer moves no more than this many pixels. */
const TAP_TOLERANCE_PX = 5;
/**
 * If the page was scrolled this recently, the wheel keeps scrolling the page instead of zooming.
 */
const SCROLL_GRACE_MS = 300;
/**
 * The base-2 logarithm of the zoom factor per pixel of wheel movement. The higher rate applies
 * while Ctrl is held, which is also how touchpads report a pinch.
 */
const WHEEL_ZOOM_RATE = 0.002;
const PINCH_ZOOM_RATE = 0.012;
const WHEEL_LINE_PX = 18;

export function listenToGestures(element: HTMLElement, listener: GestureListener): void {
  const pointers = new PointerTracker(element, listener);
  element.addEventListener("pointerdown", (event) => pointers.down(event));
  element.addEventListener("pointermove", (event) => pointers.move(event));
  element.addEventListener("pointerup", (event) => pointers.up(event, true));
  element.addEventListener("pointercancel", (event) => pointers.up(event, false));
  element.addEventListener("pointerleave", () => listener.hover(null));
  listenToWheel(element, listener);
}

interface Point {
  x: number;
  y: number;
}

/** Tracks the pointers that are pressed. */
class PointerTracker {
  readonly #element: HTMLElement;
  readonly #listener: GestureListener;
  readonly #pressedPointers = new Map<number, Point>();
  #travelledPx = 0;

  constructor(element: HTMLElement, listener: GestureListener) {
    this.#element = element;
    this.#listener = listener;
  }

  down(event: PointerEvent): void {
    if (event.button !== 0) return;
    if (this.#pressedPointers.size === 0) this.#travelledPx = 0;
    this.#pressedPointers.set(event.pointerId, localPoint(this.#element, event));
  }

  move(event: PointerEvent): void {
    const to = localPoint(this.#element, event);
    if (event.buttons === 0) this.#pressedPointers.delete(event.pointerId); // Released outside the element.
    const from = this.#pressedPointers.get(event.pointerId);
    if (from === undefined) {
      if (event.pointerType === "mouse") this.#listener.hover(to);
      return;
    }
    this.#travelledPx += Math.abs(to.x - from.x) + Math.abs(to.y - from.y);
    if (this.#pressedPointers.size === 2) this.#pinch(event.pointerId, from, to);
    else if (this.#travelledPx > TAP_TOLERANCE_PX) {
      this.#element.setPointerCapture(event.pointerId);
      this.#listener.hover(null);
      this.#listener.pan(to.x - from.x);
    } else return; // Keep the old position, so that this movement still counts if the gesture becomes a drag.
    this.#pressedPointers.set(event.pointerId, to);
  }

  up(event: PointerEvent, isReleased: boolean): void {
    if (
      !this.#pressedPointers.delete(event.pointerId) || !isReleased ||
      this.#travelledPx > TAP_TOLERANCE_PX
    ) return;
    const { x, y } = localPoint(this.#element, event);
    this.#listener.tap(x, y);
  }

  #pinch(id: number, from: Point, to: Point): void {
    const [otherPoint] = [...this.#pressedPointers].filter(([pointerId]) => pointerId !== id).map((
      [, point],
    ) => point);
    const oldDistance = Math.max(10, Math.hypot(from.x - otherPoint!.x, from.y - otherPoint!.y));
    const newDistance = Math.max(10, Math.hypot(to.x - otherPoint!.x, to.y - otherPoint!.y));
    this.#listener.pan((to.x - from.x) / 2);
    this.#listener.zoom(oldDistance / newDistance, (to.x + otherPoint!.x) / 2);
  }
}

function listenToWheel(element: HTMLElement, listener: GestureListener): void {
  let scrolledAt = -Infinity;
  addEventListener("scroll", ({ timeStamp }) => scrolledAt = timeStamp, { passive: true });
  element.addEventListener("wheel", (event) => {
    const { deltaMode, shiftKey, ctrlKey, timeStamp } = event;
    const pxPerUnit = deltaMode === WheelEvent.DOM_DELTA_LINE ? WHEEL_LINE_PX : 1;
    const dx = event.deltaX * pxPerUnit;
    const dy = event.deltaY * pxPerUnit;
    if (shiftKey || Math.abs(dx) > Math.abs(dy)) listener.pan(-(dx === 0 ? dy : dx));
    else if (!ctrlKey && timeStamp - scrolledAt < SCROLL_GRACE_MS) return;
    else {
      const exponent = dy * (ctrlKey ? PINCH_ZOOM_RATE : WHEEL_ZOOM_RATE);
      const didZoom = listener.zoom(2 ** exponent, localPoint(element, event).x);
      if (!didZoom && !ctrlKey) return; // At the zoom limit, let the page scroll.
    }
    event.preventDefault();
  }, { passive: false });
}

function localPoint(element: HTMLElement, { clientX, clientY }: MouseEvent): Point {
  const { left, top } = element.getBoundingClientRect();
  return { x: clientX - left, y: clientY - top };
}
