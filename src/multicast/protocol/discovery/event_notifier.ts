/**
 * Reports a named group's events to the application. It suppresses duplicates, and reports the end
 * of a blockage only once that is certain.
 */

import type { Millis } from "../../../base/process.ts";
import type { Application } from "./application.ts";
import type { Awaited, NamedGroupEvent } from "./named_group_events.ts";

/**
 * A process that reaches the others again learns within this time whether they have excluded it.
 */
const EXCLUSION_NOTICE_MS: Millis = 1000;

const MAX_REMEMBERED_WARNINGS = 1000;

export class EventNotifier {
  readonly #application: Pick<Application, "onEvent">;
  readonly #warned = new Set<string>();
  #waiting = "";
  #blocked = "";
  #isCutOff = false;
  /** Whether the others are reachable again but that hasn't been reported yet; and since when. */
  #isHealing = false;
  #healedAt: Millis = Infinity;

  /** Suppresses all events, because the process is only in the group to leave it. */
  isMuted = false;

  constructor(application: Pick<Application, "onEvent">) {
    this.#application = application;
  }

  /** Whether `tick` has to be called regularly. */
  get needsPolling(): boolean {
    return this.#isHealing;
  }

  emit(...events: readonly NamedGroupEvent[]): void {
    if (this.isMuted) return;
    for (const event of events) this.#application.onEvent(event);
  }

  /** Reports that this process is outside, and whom it waits for. */
  waiting(awaited: Awaited): void {
    const text = awaited.names.length === 0 ? "" : JSON.stringify(awaited);
    if (text === this.#waiting) return;
    this.#waiting = text;
    this.emit({ type: "waiting", ...awaited });
  }

  /**
   * Reports that this process has no quorum. An empty list isn't reported yet, since the process
   * may have been excluded.
   */
  blocked({ names, reason = "unreachable" }: Awaited): void {
    const text = names.length === 0 ? "" : JSON.stringify([names, reason]);
    if (text === this.#blocked) return;
    this.#blocked = text;
    this.#isHealing = names.length === 0;
    this.#healedAt = Infinity;
    if (this.#isHealing) return;
    this.#isCutOff = true;
    this.emit({ type: "blocked", names, reason });
  }

  /** Reports that this process is in a view with a quorum. */
  unblocked(): void {
    this.#blocked = "";
    this.#isHealing = false;
    if (this.#isCutOff) this.emit({ type: "blocked", names: [] });
    this.#isCutOff = false;
  }

  /** Reports the end of a blockage once no exclusion has followed it. */
  tick(now: Millis, isOutside: boolean): void {
    if (!this.#isHealing || isOutside) return;
    this.#healedAt = Math.min(this.#healedAt, now);
    if (now - this.#healedAt >= EXCLUSION_NOTICE_MS) this.unblocked();
  }

  /** Reports a warning, unless the same one was reported before. */
  warn(reason: string, isTaken = false): void {
    if (this.#warned.size >= MAX_REMEMBERED_WARNINGS || this.#warned.has(reason)) return;
    this.#warned.add(reason);
    this.emit({ type: "warning", reason, isTaken });
  }
}
