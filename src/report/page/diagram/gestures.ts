/**
 * Pointer gestures and the wheel: drag to pan, pinch or use the wheel to zoom, tap to select.
 *
 * Vertical swipes are left to the browser (`touch-action` in the style sheet), so that the page can
 * be scrolled over the diagram on a phone. Zoom libraries don't do that.
 */

/** Receives gestures. Positions are in pixels from the plot's top left corner. */
export interface GestureListener {
  /** Moves the plot with the pointer. */
  pan(dx: number): void;
  /** Shows `factor` times as much, keeping `x` fixed. Returns whether anything changed. */
  zoom(factor: number, x: number): boolean;
  tap(x: number, y: number): void;
  /** The pointer's position; null when it has left. */
  hover(at: { readonly x: number; readonly y: number } | null): void;
}

/** A pointer that moves less than this, in pixels, is a tap. */
const TAP_PX = 5;
/** If the page was scrolled within this time, in milliseconds, the wheel continues to scroll it. */
const SCROLLING_MS = 300;
/**
 * The base-2 logarithm of the zoom factor per wheel pixel. It is higher with Ctrl, which touchpads
 * also send for pinches.
 */
const WHEEL_POWER = 0.002;
const PINCH_POWER = 0.012;
/** The height of a wheel line in pixels. */
const LINE_PX = 18;

export function listenToGestures(element: HTMLElement, listener: GestureListener): void {
  const pointers = new Pointers(element, listener);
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
class Pointers {
  readonly #element: HTMLElement;
  readonly #listener: GestureListener;
  readonly #down = new Map<number, Point>();
  #travelled = 0;

  constructor(element: HTMLElement, listener: GestureListener) {
    this.#element = element;
    this.#listener = listener;
  }

  down(event: PointerEvent): void {
    if (event.button !== 0) return;
    if (this.#down.size === 0) this.#travelled = 0;
    this.#down.set(event.pointerId, localPoint(this.#element, event));
  }

  move(event: PointerEvent): void {
    const to = localPoint(this.#element, event);
    if (event.buttons === 0) this.#down.delete(event.pointerId); // Released outside the element.
    const from = this.#down.get(event.pointerId);
    if (from === undefined) {
      if (event.pointerType === "mouse") this.#listener.hover(to);
      return;
    }
    this.#travelled += Math.abs(to.x - from.x) + Math.abs(to.y - from.y);
    if (this.#down.size === 2) this.#pinch(event.pointerId, from, to);
    else if (this.#travelled > TAP_PX) {
      this.#element.setPointerCapture(event.pointerId);
      this.#listener.hover(null);
      this.#listener.pan(to.x - from.x);
    } else return; // Keep the old position, so that this movement is applied if it becomes a drag.
    this.#down.set(event.pointerId, to);
  }

  up(event: PointerEvent, isDone: boolean): void {
    if (!this.#down.delete(event.pointerId) || !isDone || this.#travelled > TAP_PX) return;
    const { x, y } = localPoint(this.#element, event);
    this.#listener.tap(x, y);
  }

  #pinch(id: number, from: Point, to: Point): void {
    const [other] = [...this.#down].filter(([each]) => each !== id).map(([, point]) => point);
    const before = Math.max(10, Math.hypot(from.x - other!.x, from.y - other!.y));
    const after = Math.max(10, Math.hypot(to.x - other!.x, to.y - other!.y));
    this.#listener.pan((to.x - from.x) / 2);
    this.#listener.zoom(before / after, (to.x + other!.x) / 2);
  }
}

function listenToWheel(element: HTMLElement, listener: GestureListener): void {
  let scrolledAt = -Infinity;
  addEventListener("scroll", ({ timeStamp }) => scrolledAt = timeStamp, { passive: true });
  element.addEventListener("wheel", (event) => {
    const { deltaMode, shiftKey, ctrlKey, timeStamp } = event;
    const unit = deltaMode === WheelEvent.DOM_DELTA_LINE ? LINE_PX : 1;
    const dx = event.deltaX * unit;
    const dy = event.deltaY * unit;
    if (shiftKey || Math.abs(dx) > Math.abs(dy)) listener.pan(-(dx === 0 ? dy : dx));
    else if (!ctrlKey && timeStamp - scrolledAt < SCROLLING_MS) return;
    else {
      const power = dy * (ctrlKey ? PINCH_POWER : WHEEL_POWER);
      const isZoomed = listener.zoom(2 ** power, localPoint(element, event).x);
      if (!isZoomed && !ctrlKey) return; // At the zoom limit, let the page scroll.
    }
    event.preventDefault();
  }, { passive: false });
}

function localPoint(element: HTMLElement, { clientX, clientY }: MouseEvent): Point {
  const { left, top } = element.getBoundingClientRect();
  return { x: clientX - left, y: clientY - top };
}
