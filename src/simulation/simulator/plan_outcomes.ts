/**
 * Tracks which planned events of a run took effect. An event counts as skipped until the simulator
 * confirms it, so a cause that nobody foresaw is reported too.
 */

import {
  type IntervalFault,
  type PlannedDrop,
  type PointFault,
  startMs,
} from "../../base/fault_plan.ts";
import type { Millis, ProcessId } from "../../base/process.ts";

/** Cuts and slow links aren't tracked: they don't depend on any process's state. */
export type TrackedEvent = PointFault | IntervalFault | PlannedDrop;

/** The option that plans an event, without its dashes. */
export type PlannedAction = "send" | "crash" | "restart" | "stop" | "drop" | "offline";

/** A planned event that had no effect. The fields are part of the JSON output. */
export interface SkippedEvent {
  readonly action: PlannedAction;
  /** For a drop, the sender. */
  readonly process: ProcessId;
  readonly atMs: Millis;
  readonly reason: string;
}

export class PlanOutcomes {
  readonly #confirmed = new Set<TrackedEvent>();
  readonly #reasons = new Map<TrackedEvent, string>();

  confirm(event: TrackedEvent): void {
    this.#confirmed.add(event);
  }

  /** Sets the reason to report if the event is never confirmed. */
  explain(event: TrackedEvent, reason: string): void {
    this.#reasons.set(event, reason);
  }

  /** Lists the unconfirmed events of a run's plan, sorted by time. */
  listSkipped(plan: TrackedPlan): SkippedEvent[] {
    const list = (action: PlannedAction, events: readonly TrackedEvent[] = []) =>
      events.filter((event) => !this.#confirmed.has(event)).map((event): SkippedEvent => ({
        action,
        process: "process" in event ? event.process : event.from,
        atMs: startMs(event),
        reason: this.#reasons.get(event) ?? "the run ended first",
      }));
    return [
      ...list("crash", plan.crashPlan),
      ...list("restart", plan.restartPlan),
      ...list("stop", plan.pausePlan),
      ...list("offline", plan.offlinePlan),
      ...list("send", plan.sendPlan),
      ...list("drop", plan.dropPlan),
    ].sort((a, b) => a.atMs - b.atMs);
  }
}

interface TrackedPlan {
  readonly sendPlan?: readonly PointFault[];
  readonly crashPlan?: readonly PointFault[];
  readonly restartPlan?: readonly PointFault[];
  readonly pausePlan?: readonly IntervalFault[];
  readonly offlinePlan?: readonly IntervalFault[];
  readonly dropPlan?: readonly PlannedDrop[];
}
