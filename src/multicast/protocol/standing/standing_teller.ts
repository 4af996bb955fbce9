/**
 * Tells the user what happens in a group: nothing twice, and nothing too early.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Application } from "./application.ts";
import type { Awaited, StandingNews } from "./standing_news.ts";

/** Whoever was cut off, and hears somebody again, has heard by then if the others have gone on. */
const CORRECTED_WITHIN_MS: Millis = 1000;

/** The most warnings to remember. */
const MAX_WARNED = 1000;

/** Remembers what the user knows. */
export class StandingTeller {
  readonly #application: Pick<Application, "news">;
  readonly #warned = new Set<string>();
  #waiting = "";
  #blocked = "";
  #isCutOff = false;
  /** Whether it has heard the others again, without telling; and since when. */
  #isHealing = false;
  #healedAt: Millis = Infinity;

  /** Whether it reports nothing any more: the process is only in the group to leave it. */
  isMuted = false;

  constructor(application: Pick<Application, "news">) {
    this.#application = application;
  }

  /** Whether `tick` has something to do soon. */
  get isWatchful(): boolean {
    return this.#isHealing;
  }

  /** Tells all of it. */
  tell(...news: readonly StandingNews[]): void {
    if (this.isMuted) return;
    for (const each of news) this.#application.news(each);
  }

  /** It isn't in the group, and waits for these. */
  waiting(awaited: Awaited): void {
    const text = awaited.names.length === 0 ? "" : JSON.stringify(awaited);
    if (text === this.#waiting) return;
    this.#waiting = text;
    this.tell({ type: "waiting", ...awaited });
  }

  /** It is cut off from these. If that is nobody any more, time will tell whether it is in the group. */
  blocked({ names, reason = "unreachable" }: Awaited): void {
    const text = names.length === 0 ? "" : JSON.stringify([names, reason]);
    if (text === this.#blocked) return;
    this.#blocked = text;
    this.#isHealing = names.length === 0;
    this.#healedAt = Infinity;
    if (this.#isHealing) return;
    this.#isCutOff = true;
    this.tell({ type: "blocked", names, reason });
  }

  /** It is in a view, and can go on. */
  unblocked(): void {
    this.#blocked = "";
    this.#isHealing = false;
    if (this.#isCutOff) this.tell({ type: "blocked", names: [] });
    this.#isCutOff = false;
  }

  /** Tells what has become certain. */
  tick(now: Millis, isOutside: boolean): void {
    if (!this.#isHealing || isOutside) return;
    this.#healedAt = Math.min(this.#healedAt, now);
    if (now - this.#healedAt >= CORRECTED_WITHIN_MS) this.unblocked();
  }

  /** Warns, once. */
  warn(reason: string, isTaken = false): void {
    if (this.#warned.size >= MAX_WARNED || this.#warned.has(reason)) return;
    this.#warned.add(reason);
    this.tell({ type: "warning", reason, isTaken });
  }
}
