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

import { setImmediate } from "node:timers/promises";
import { BOUND_MS } from "../scripts/run_tests/time_limits.ts";

export { BOUND_MS };

/** The real timers, since a test may replace the global ones. */
const { setTimeout, clearTimeout } = globalThis;

/** What is awaited. A function is called on a timeout, so it can add the latest state. */
type Description = string | (() => string);

/** What there is as long as there is nothing. */
type Nothing = undefined | null | false;

function isSomething<T>(found: T | Nothing): found is T {
  return found !== undefined && found !== null && found !== false;
}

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
      if (isSomething(found)) resolve(found);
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
  what: Description,
  boundMs = BOUND_MS,
): Promise<T> {
  const late = Promise.withResolvers<void>();
  const timer = setTimeout(late.resolve, boundMs);
  try {
    const result = await Promise.race([work.then((value) => ({ value })), late.promise]);
    if (result) return result.value;
    // Thrown here and not in the timer, so that the stack has the line that waits.
    throw new Error(`After ${boundMs} ms there is no ${typeof what === "string" ? what : what()}`);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Repeats `find` until it finds something, for changes that raise no event. Throws on a timeout,
 * even if `find` hangs.
 *
 * @param intervalMs The pause between two calls; 0 is one turn of the event loop.
 */
export async function poll<T>(
  what: Description,
  find: () => T | Nothing | Promise<T | Nothing>,
  intervalMs = 0,
  boundMs = BOUND_MS,
): Promise<T> {
  let isOver = false;
  const repeat = async () => {
    while (!isOver) {
      const found = await find();
      if (isSomething(found)) return found;
      await (intervalMs === 0 ? setImmediate() : new Promise((end) => setTimeout(end, intervalMs)));
    }
    return undefined;
  };
  try {
    return await inTime(repeat(), what, boundMs) as T;
  } finally {
    isOver = true;
  }
}
