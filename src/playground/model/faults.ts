/** What a scenario's plan says about its faults. */

import { type IntervalFault, startMs } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { ProcessState } from "./run_state.ts";
import { type Scenario, SCENES } from "./scenario.ts";

export interface Outage extends IntervalFault {
  readonly status: Exclude<ProcessState["status"], "running">;
}

/**
 * Returns whether there has been more trouble than a dropped message. Until then, a scene may hide
 * its fault handling.
 */
export function hasHadFault(scenario: Scenario, nowMs: Millis): boolean {
  const { bug, lossRate, crashPlan, pausePlan, cutPlan, slowLinkPlan } = scenario;
  if (bug !== null || lossRate > 0) return true;
  return [crashPlan, pausePlan, cutPlan, slowLinkPlan].some((faults) =>
    faults.some((fault) => startMs(fault) <= nowMs)
  );
}

export function listOutages(scenario: Scenario): Outage[] {
  const { scene, crashPlan, restartPlan, pausePlan, offlinePlan } = scenario;
  // The other simulators restart every crashed process when the network heals.
  const endMs = scene === "order" ? Infinity : SCENES[scene].faultPeriodMs;
  const crashes = crashPlan.map(({ process, atMs }): Outage => {
    const restarts = restartPlan.filter((each) => each.process === process && each.atMs > atMs);
    const untilMs = Math.min(endMs, ...restarts.map(startMs));
    return { process, fromMs: atMs, untilMs, status: "crashed" };
  });
  return [
    ...offlinePlan.map((fault): Outage => ({ ...fault, status: "offline" })),
    ...pausePlan.map((fault): Outage => ({ ...fault, status: "paused" })),
    ...crashes,
  ];
}
