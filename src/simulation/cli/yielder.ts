/** Splits long computations into slices, so that the event loop can handle signals and output. */

/** The number of events in a slice: about 10 ms of work. */
const SLICE_EVENTS = 5000;
/** How often the computation yields to show progress and handle signals. */
const YIELD_INTERVAL_MS = 100;

/** Yields to the event loop periodically. */
export class Yielder {
  readonly #stop: AbortSignal;
  readonly #onYield: () => void;
  #yieldedAt = performance.now();

  /** Calls `onYield` before each yield. Aborting `stop` ends the computation. */
  constructor(stop: AbortSignal, onYield: () => void) {
    this.#stop = stop;
    this.#onYield = onYield;
  }

  /** Yields if the yield interval has elapsed. Returns whether the computation should continue. */
  async maybeYield(): Promise<boolean> {
    if (performance.now() - this.#yieldedAt >= YIELD_INTERVAL_MS) {
      this.#onYield();
      await new Promise((resolve) => setTimeout(resolve, 0));
      this.#yieldedAt = performance.now();
    }
    return !this.#stop.aborted;
  }
}

/**
 * Runs a simulation to its end in slices. Returns the real time that it took in milliseconds, or
 * null if it was interrupted.
 */
export async function runInSlices(
  simulation: { advance(maxEvents: number): boolean },
  yielder: Yielder,
): Promise<number | null> {
  let elapsedMs = 0;
  for (let isOver = false; !isOver;) {
    if (!await yielder.maybeYield()) return null;
    const resumedAt = performance.now();
    isOver = simulation.advance(SLICE_EVENTS);
    elapsedMs += performance.now() - resumedAt;
  }
  return elapsedMs;
}
