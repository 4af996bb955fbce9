/** Coalesces repaints: any number of changes causes a single one, in the browser's next frame. */

/** A movement is over after this time without change, in milliseconds. */
const IDLE_MS = 150;

export class FrameLoop {
  readonly #paint: () => void;
  #frame = 0;
  #movedAt = -Infinity;
  /** The timer that ends a movement, or 0. */
  #idleTimer = 0;

  constructor(paint: () => void) {
    this.#paint = paint;
  }

  /**
   * Whether a movement is in progress, so that frames must be cheap. A final frame follows its end.
   */
  get isMoving(): boolean {
    return this.#idleTimer !== 0;
  }

  request(): void {
    if (this.#frame !== 0) return;
    this.#frame = requestAnimationFrame(() => {
      this.#frame = 0;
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
