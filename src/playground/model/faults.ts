/** What a scenario's plan says about its faults. */

import { startMs } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { Outage } from "./run_state.ts";
import { type Scenario, SCENES } from "./scenario.ts";

/**
 * Returns whether there has been a fault other than a dropped message. Until then, a scene may hide
 * its fault handling.
 */
export function hasHadFault(scenario: Scenario, nowMs: Millis): boolean {
  const { bug, lossRate, crashPlan, pausePlan, cutPlan, slowLinkPlan } = scenario;
  if (bug !== null || lossRate > 0) return true;
  return [crashPlan, pausePlan, cutPlan, slowLinkPlan].some((faults) =>
    faults.some((fault) => startMs(fault) <= nowMs)
  );
}

/** Lists the pauses, and then the crashes. */
export function listOutages(scenario: Scenario): Outage[] {
  const { scene, crashPlan, restartPlan, pausePlan } = scenario;
  // The other simulators restart every crashed process when the network heals.
  const endMs = scene === "order" ? Infinity : SCENES[scene].faultPeriodMs;
  const crashes = crashPlan.map(({ process, atMs }): Outage => {
    const restarts = restartPlan.filter((each) => each.process === process && each.atMs > atMs);
    const untilMs = Math.min(endMs, ...restarts.map(startMs));
    return { process, fromMs: atMs, untilMs, status: "crashed" };
  });
  return [
    ...pausePlan.map((fault): Outage => ({ ...fault, status: "paused" })),
    ...crashes,
  ];
}

/** Returns when a machine handles an arrival: after any pause, or never (null) if it is down. */
export function findHandlingMs(
  outages: readonly Outage[],
  machine: number,
  arrivesAtMs: Millis,
): Millis | null {
  const outage = outages.findLast(({ process, fromMs, untilMs }) =>
    process === machine && fromMs <= arrivesAtMs && arrivesAtMs < untilMs
  );
  if (outage === undefined) return arrivesAtMs;
  return outage.status === "paused" ? findHandlingMs(outages, machine, outage.untilMs) : null;
}
