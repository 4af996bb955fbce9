/**
 * How tests wait: for events, by looking again whenever there is news, and never so long that a test
 * that has failed goes on for ever.
 *
 * ```ts
 * import { News } from "./waiter.ts";
 *
 * const lines: string[] = [];
 * const news = new News(() => `lines: ${lines.join()}`);
 * setTimeout(() => (lines.push("ready"), news.tell()));
 * await news.until('"ready"', () => lines.includes("ready"));
 * ```
 */

/** No test waits longer than this for one thing, however busy the machine is. */
export const BOUND_MS = 300_000;

/** What there is as long as there is nothing. */
type Nothing = undefined | null | false;

/** News of something that tests wait for. */
export class News {
  readonly #state: () => string;
  readonly #boundMs: number;
  readonly #watchers = new Set<() => void>();
  #isTold = false;
  #isOver = false;

  /** `state` says for an error what there is instead of what was awaited. */
  constructor(state: () => string = () => "", boundMs = BOUND_MS) {
    this.#state = state;
    this.#boundMs = boundMs;
  }

  /** Whether no more news can come. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Lets those who wait look again, but not in the middle of what happens at once. */
  tell(): void {
    if (this.#isTold) return;
    this.#isTold = true;
    queueMicrotask(() => {
      this.#isTold = false;
      for (const look of this.#watchers) look();
    });
  }

  /** Tells the last news: who finds nothing now waits in vain. */
  end(): void {
    this.#isOver = true;
    this.tell();
  }

  /**
   * Looks now and at all news, until there is something. Throws an `Error` if nothing more can come,
   * or it takes too long.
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
