/**
 * A run's plan: messages and faults at fixed times, rather than drawn from the seed.
 *
 * Adding an entry doesn't change the run before that entry's time, provided that the fault period
 * and the load stay the same. The playground relies on this.
 */

import {
  blockedLinks,
  blocks,
  type IntervalFault,
  type PlannedDrop,
  type PointFault,
  processesOf,
} from "../../base/fault_plan.ts";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { Link } from "./fault_schedule.ts";
import {
  optional,
  PLANNED_CUTS,
  PLANNED_DROPS,
  PLANNED_PAUSES,
  PLANNED_TIMES,
  type SettingValues,
} from "./knob.ts";
import type { PlanOutcomes } from "./plan_outcomes.ts";
import type { Micros, VirtualTime } from "./virtual_time.ts";

/** The extra delay of a slow link: above any delay between regions, and below the timeouts. */
export const SLOW_LINK_DELAY_MS: Millis = 300;

export const PLAN_KNOBS = {
  sendPlan: optional(
    "--send",
    PLANNED_TIMES,
    "Additional messages at a given time, such as 2@3s from process 2 (default: none)",
  ),
  crashPlan: optional(
    "--crash",
    PLANNED_TIMES,
    "Crashes at a given time, such as 2@3s for process 2 (default: none)",
  ),
  restartPlan: optional(
    "--restart",
    PLANNED_TIMES,
    "When a crashed process is restarted, such as 2@6s (default: never)",
  ),
  pausePlan: optional(
    "--stop",
    PLANNED_PAUSES,
    "Pauses at a given time, such as 2@3s-5s (default: none)",
  ),
  cutPlan: optional(
    "--cut",
    PLANNED_CUTS,
    "Partitions at a given time: with 0,1/2,3,4@2s-8s, 0 and 1 reach none of the others " +
      "(default: none)",
  ),
  slowLinkPlan: optional(
    "--slow-link",
    PLANNED_CUTS,
    `Links that take ${SLOW_LINK_DELAY_MS}ms longer in both directions, such as 0/1@2s-8s ` +
      "(default: none)",
  ),
  dropPlan: optional(
    "--drop",
    PLANNED_DROPS,
    "Single losses: 0/1@3s drops the first transmission from 0 to 1 at or after 3s (default: none)",
  ),
};

/** Each list is sorted by time. */
export type PlannedEvents = Required<SettingValues<typeof PLAN_KNOBS>>;

export const NO_PLANNED_EVENTS: PlannedEvents = {
  sendPlan: [],
  crashPlan: [],
  restartPlan: [],
  pausePlan: [],
  cutPlan: [],
  slowLinkPlan: [],
  dropPlan: [],
};

/** Returns a run's planned events, with an empty list for each kind that it omits. */
export function resolvePlan(run: Partial<PlannedEvents>): PlannedEvents {
  return {
    sendPlan: run.sendPlan ?? [],
    crashPlan: run.crashPlan ?? [],
    restartPlan: run.restartPlan ?? [],
    pausePlan: run.pausePlan ?? [],
    cutPlan: run.cutPlan ?? [],
    slowLinkPlan: run.slowLinkPlan ?? [],
    dropPlan: run.dropPlan ?? [],
  };
}

/** Returns when the last planned event ends; 0 if there is none. */
export function planEndMs(run: Partial<PlannedEvents>): Millis {
  return Object.values(resolvePlan(run)).flat().reduce(
    (endMs, event) => Math.max(endMs, "atMs" in event ? event.atMs : event.untilMs),
    0,
  );
}

/** Returns the size of the smallest group that has every process that the plan names. */
export function countPlannedProcesses(run: Partial<PlannedEvents>): number {
  const processes = Object.values(resolvePlan(run)).flat().flatMap(processesOf);
  return processes.reduce((count, process) => Math.max(count, process + 1), 0);
}

/** Returns whether the plan has crashed a process by this time, and hasn't restarted it. */
export function isCrashedAt(plan: PlannedEvents, process: ProcessId, atMs: Millis): boolean {
  const countUntilThen = (events: PlannedEvents["crashPlan"]) =>
    events.filter((event) => event.process === process && event.atMs <= atMs).length;
  return countUntilThen(plan.crashPlan) > countUntilThen(plan.restartPlan);
}

/**
 * Carries out planned events. Each method is called at the event's time, and gets the event for
 * `PlanOutcomes`.
 */
export interface PlanTarget {
  send(process: ProcessId, event: PointFault): void;
  crash(process: ProcessId, event: PointFault): void;
  restart(process: ProcessId, event: PointFault): void;
  pause(process: ProcessId, untilMs: Millis, event: IntervalFault): void;
  cut(links: readonly Link[], untilMs: Millis): void;
  /** Only for bookkeeping: `PlannedLinkFaults` delays the traffic. */
  onSlowLinks(links: readonly Link[], untilMs: Millis): void;
}

/** Schedules all events but the drops. Faults come before the sends at the same time. */
export function schedulePlan(plan: PlannedEvents, time: VirtualTime, target: PlanTarget): void {
  for (const event of plan.crashPlan) time.at(event.atMs, () => target.crash(event.process, event));
  for (const event of plan.restartPlan) {
    time.at(event.atMs, () => target.restart(event.process, event));
  }
  for (const event of plan.pausePlan) {
    time.at(event.fromMs, () => target.pause(event.process, event.untilMs, event));
  }
  for (const cut of plan.cutPlan) {
    time.at(cut.fromMs, () => target.cut(blockedLinks(cut), cut.untilMs));
  }
  for (const slowLinks of plan.slowLinkPlan) {
    time.at(slowLinks.fromMs, () => target.onSlowLinks(blockedLinks(slowLinks), slowLinks.untilMs));
  }
  for (const event of plan.sendPlan) time.at(event.atMs, () => target.send(event.process, event));
}

/** The planned faults that a network applies to each transmission. */
export class PlannedLinkFaults {
  readonly #plan: PlannedEvents;
  readonly #outcomes: PlanOutcomes | undefined;
  readonly #numberOf: (process: ProcessId) => ProcessId;
  /** When each drop took effect. */
  readonly #droppedAt = new Map<PlannedDrop, Micros>();

  /** @param numberOf Returns the number that a sender or receiver has in the plan. */
  constructor(
    plan: PlannedEvents,
    outcomes?: PlanOutcomes,
    numberOf = (process: ProcessId): ProcessId => process,
  ) {
    this.#numberOf = numberOf;
    this.#plan = plan;
    this.#outcomes = outcomes;
    for (const drop of plan.dropPlan) {
      outcomes?.explain(drop, `the process sent nothing more to process ${drop.to}`);
    }
  }

  extraDelayMs(from: ProcessId, to: ProcessId, now: Micros): Millis {
    const nowMs = now / 1000;
    for (const slowLinks of this.#plan.slowLinkPlan) {
      const isActive = slowLinks.fromMs <= nowMs && nowMs < slowLinks.untilMs;
      if (isActive && blocks(slowLinks, this.#numberOf(from), this.#numberOf(to))) {
        return SLOW_LINK_DELAY_MS;
      }
    }
    return 0;
  }

  /** Returns whether to drop what is sent now. A drop takes everything sent at that instant. */
  shouldDrop(from: ProcessId, to: ProcessId, now: Micros): boolean {
    let isDropped = false;
    for (const drop of this.#plan.dropPlan) {
      if (drop.from !== this.#numberOf(from) || drop.to !== this.#numberOf(to)) continue;
      if (Math.round(drop.atMs * 1000) > now) continue;
      if (this.#droppedAt.getOrInsert(drop, now) !== now) continue;
      this.#outcomes?.confirm(drop);
      isDropped = true;
    }
    return isDropped;
  }
}
