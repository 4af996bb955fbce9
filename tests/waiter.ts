/**
 * Lets tests wait for a condition, which is checked after every event, with a timeout.
 *
 * ```ts
 * import { Waiter } from "./waiter.ts";
 *
 * const lines: string[] = [];
 * const waiter = new Waiter(() => `lines: ${lines.join()}`);
 * setTimeout(() => (lines.push("ready"), waiter.notify()));
 * await waiter.until('"ready"', () => lines.includes("ready"));
 * ```
 */

/** No test waits longer than this for one thing, however busy the machine is. */
export const BOUND_MS = 300_000;

/** What there is as long as there is nothing. */
type Nothing = undefined | null | false;

/** A condition variable for tests. */
export class Waiter {
  readonly #state: () => string;
  readonly #boundMs: number;
  readonly #watchers = new Set<() => void>();
  #isNotified = false;
  #isOver = false;

  /** `state` says for an error what there is instead of what was awaited. */
  constructor(state: () => string = () => "", boundMs = BOUND_MS) {
    this.#state = state;
    this.#boundMs = boundMs;
  }

  /** Whether no more events can come. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Lets those who wait look again, but not in the middle of what happens at once. */
  notify(): void {
    if (this.#isNotified) return;
    this.#isNotified = true;
    queueMicrotask(() => {
      this.#isNotified = false;
      for (const look of this.#watchers) look();
    });
  }

  /** Signals the last event. A condition that is still false then fails. */
  end(): void {
    this.#isOver = true;
    this.notify();
  }

  /**
   * Checks the condition now and after each event. Throws if no more events can come, or on a
   * timeout.
   */
  async until<T>(what: string, find: () => T | Nothing): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const look = () => {
      const found = find();
      if (found !== undefined && found !== null && found !== false) resolve(found);
      else if (this.#isOver) reject(new Error(`It ended without ${what}. ${this.#state()}`));
    };
    this.#watchers.add(look);
    look();
    try {
      return await inTime(promise, () => `${what}. ${this.#state()}`, this.#boundMs);
    } finally {
      this.#watchers.delete(look);
    }
  }
}

/** Waits for `work`; throws an `Error` with what is missing if it takes too long. */
export async function inTime<T>(
  work: Promise<T>,
  what: () => string,
  boundMs = BOUND_MS,
): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => late.reject(new Error(`After ${boundMs} ms there is no ${what()}`)),
    boundMs,
  );
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}
