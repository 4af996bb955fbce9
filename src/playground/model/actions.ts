/** What a visitor can do at a given time. Each action edits the scenario's plan from then on. */

import {
  blocks,
  type IntervalFault,
  type PlannedPartition,
  processesOf,
  startMs,
} from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { isCrashedAt, SLOW_LINK_DELAY_MS } from "../../simulation/simulator/planned_events.ts";
import { regionLinks } from "../../simulation/simulator/regions.ts";
import type { Transmission } from "./run_state.ts";
import {
  countMachines,
  EMPTY_PLAN,
  listBugs,
  type Plan,
  PLAN_KEYS,
  type Scenario,
  SCENES,
} from "./scenario.ts";

export interface Action {
  readonly label: string;
  /** When it takes effect. */
  readonly atMs: Millis;
  /** The lists of the plan that it replaces. */
  readonly change: Partial<Plan>;
}

/** A link in both directions, between two machines. */
export type Link = readonly [number, number];

type Interval = IntervalFault | PlannedPartition;

/** The labels of the actions that start and end a fault. */
type Labels = readonly [start: string, end: string];

type PlanEntry = Plan[keyof Plan][number];

export function listLinks(scenario: Scenario): Link[] {
  const machines = [...Array(countMachines(scenario)).keys()];
  const links = machines.flatMap((a) => machines.slice(a + 1).map((b): Link => [a, b]));
  return SCENES[scenario.scene].hasCoordinator
    ? links.filter(([, b]) => b === scenario.peers)
    : links;
}

export function canActAt({ scene }: Scenario, nowMs: Millis): boolean {
  return Math.ceil(nowMs) + 1 < SCENES[scene].faultPeriodMs;
}

export function listMachineActions(scenario: Scenario, machine: number, nowMs: Millis): Action[] {
  if (!canActAt(scenario, nowMs)) return [];
  const { hasCoordinator } = SCENES[scenario.scene];
  // A process fault comes a moment later, so that it doesn't undo what the process has just done.
  const atMs = Math.floor(nowMs) + 1;
  if (isCrashedAt(scenario, machine, nowMs)) {
    return [changeLife("Restart", "restartPlan", scenario, machine, atMs)];
  }
  const toggle = (labels: Labels, key: "pausePlan" | "offlinePlan") =>
    toggleProcess(labels, key, scenario, machine, atMs);
  const isPeer = machine < scenario.peers;
  const links = listLinks(scenario).filter((link) => link.includes(machine));
  return [
    ...(isPeer ? [send(scenario, machine, nowMs)] : []),
    ...(isPeer && hasCoordinator ? [toggle(["Disconnect", "Reconnect"], "offlinePlan")] : []),
    toggle(["Pause", "Resume"], "pausePlan"),
    changeLife("Crash", "crashPlan", scenario, machine, atMs),
    toggleLinks(["Cut its links", "Heal its links"], "cutPlan", scenario, links, nowMs),
  ];
}

export function listLinkActions(scenario: Scenario, link: Link, nowMs: Millis): Action[] {
  if (!canActAt(scenario, nowMs)) return [];
  return [
    toggleLinks(["Cut", "Heal"], "cutPlan", scenario, [link], nowMs),
    toggleLinks(["Slow down", "Restore speed"], "slowLinkPlan", scenario, [link], nowMs),
  ];
}

/** Returns the action that drops a transmission in flight, unless it is lost anyway. */
export function listDropActions(
  scenario: Scenario,
  transmission: Transmission,
  nowMs: Millis,
): Action[] {
  const { from, to, sentAtMs, arrivesAtMs, description } = transmission;
  if (!canActAt(scenario, nowMs) || arrivesAtMs === null || arrivesAtMs <= nowMs) return [];
  const dropPlan = insert(scenario.dropPlan, { from, to, atMs: sentAtMs });
  return [{ label: `Drop the ${description}`, atMs: nowMs, change: { dropPlan } }];
}

/** Returns whether one of these faults affects a link at a time. */
export function affectsLink(
  faults: readonly PlannedPartition[],
  link: Link,
  atMs: Millis,
): boolean {
  return faults.some((fault) => isActiveAt(fault, atMs) && blocks(fault, ...link));
}

/** Returns the one-way delay of a link at a time, without jitter. */
export function linkDelayMs({ regions, slowLinkPlan }: Scenario, link: Link, atMs: Millis): Millis {
  const extraMs = affectsLink(slowLinkPlan, link, atMs) ? SLOW_LINK_DELAY_MS : 0;
  return regionLinks(regions)!(...link).delayMs + extraMs;
}

/** Changes settings, and removes the bug and the actions that no longer fit them. */
export function changeSettings(scenario: Scenario, change: Partial<Scenario>): Scenario {
  const next = { ...scenario, ...change };
  const bug = listBugs(next).find((name) => name === next.bug) ?? null;
  if (next.peers === scenario.peers) return { ...next, bug };
  // The coordinator's number changes with the number of peers, so its actions go too.
  const keptPeers = Math.min(scenario.peers, next.peers);
  const plan = filterPlan(
    next,
    (entry) => processesOf(entry).every((machine) => machine < keptPeers),
  );
  return { ...next, ...plan, bug };
}

/** Different processes can send at the same instant, but one process sends one message at a time. */
function send(scenario: Scenario, process: number, nowMs: Millis): Action {
  const { scene, sendPlan, pausePlan } = scenario;
  const { sendLabel } = SCENES[scene];
  const isPaused = pausePlan.some((pause) => pause.process === process && isActiveAt(pause, nowMs));
  const nextMs = Math.ceil(nowMs);
  const isTaken = sendPlan.some((entry) => entry.process === process && entry.atMs === nextMs);
  const atMs = isTaken ? nextMs + 1 : nextMs;
  return {
    label: isPaused ? `${sendLabel} after the pause` : sendLabel,
    atMs,
    change: { sendPlan: insert(sendPlan, { process, atMs }) },
  };
}

/** Crashes or restarts a process. Its later actions assumed the opposite, so they are removed. */
function changeLife(
  label: string,
  key: "crashPlan" | "restartPlan",
  scenario: Scenario,
  process: number,
  atMs: Millis,
): Action {
  const isOwn = (entry: PlanEntry) => "process" in entry && entry.process === process;
  const plan = filterPlan(scenario, (entry) => !isOwn(entry) || startMs(entry) < atMs);
  const change = {
    ...plan,
    pausePlan: endIntervals<IntervalFault>(plan.pausePlan, isOwn, atMs),
    [key]: insert(plan[key], { process, atMs }),
  };
  return { label, atMs, change };
}

/** Ends a process's fault, or starts one that lasts until its next such fault or its next crash. */
function toggleProcess(
  [startLabel, endLabel]: Labels,
  key: "pausePlan" | "offlinePlan",
  scenario: Scenario,
  process: number,
  atMs: Millis,
): Action {
  const faults = scenario[key];
  const isCurrent = (fault: IntervalFault) => fault.process === process && isActiveAt(fault, atMs);
  if (faults.some(isCurrent)) {
    return { label: endLabel, atMs, change: { [key]: endIntervals(faults, isCurrent, atMs) } };
  }
  const laterTimes = [...faults, ...scenario.crashPlan]
    .filter((fault) => fault.process === process && startMs(fault) > atMs)
    .map(startMs);
  const untilMs = Math.min(SCENES[scenario.scene].faultPeriodMs, ...laterTimes);
  return {
    label: startLabel,
    atMs,
    change: { [key]: insert(faults, { process, fromMs: atMs, untilMs }) },
  };
}

/** Ends a fault if all these links have it, and otherwise starts it on all of them. */
function toggleLinks(
  [startLabel, endLabel]: Labels,
  key: "cutPlan" | "slowLinkPlan",
  scenario: Scenario,
  links: readonly Link[],
  nowMs: Millis,
): Action {
  const atMs = Math.ceil(nowMs);
  const healthyLinks = links.filter((link) => !affectsLink(scenario[key], link, nowMs));
  if (healthyLinks.length === 0) {
    const isCurrent = (fault: PlannedPartition) =>
      links.some((link) => affectsLink([fault], link, nowMs));
    // A partition from a URL may cover other links too, which keep their fault.
    const splitByLink = (fault: PlannedPartition) =>
      listLinks(scenario).filter((link) => blocks(fault, ...link)).map(([a, b]) => ({
        ...fault,
        parts: [[a], [b]],
      }));
    const faults = scenario[key].flatMap<PlannedPartition>((fault) =>
      isCurrent(fault) ? splitByLink(fault) : fault
    );
    return { label: endLabel, atMs, change: { [key]: endIntervals(faults, isCurrent, atMs) } };
  }
  const untilMs = SCENES[scenario.scene].faultPeriodMs;
  const faults = healthyLinks.map(([a, b]) => ({ parts: [[a], [b]], fromMs: atMs, untilMs }));
  return { label: startLabel, atMs, change: { [key]: insert(scenario[key], ...faults) } };
}

function isActiveAt({ fromMs, untilMs }: Interval, atMs: Millis): boolean {
  return fromMs <= atMs && atMs < untilMs;
}

/** Ends the matching faults by `atMs`, and removes those that never start. */
function endIntervals<T extends Interval>(
  faults: readonly T[],
  matches: (fault: T) => boolean,
  atMs: Millis,
): T[] {
  return faults
    .map((fault) => matches(fault) ? { ...fault, untilMs: Math.min(fault.untilMs, atMs) } : fault)
    .filter(({ fromMs, untilMs }) => fromMs < untilMs);
}

function insert<T extends PlanEntry>(entries: readonly T[], ...newEntries: T[]): T[] {
  return [...entries, ...newEntries].sort((a, b) => startMs(a) - startMs(b));
}

function filterPlan(plan: Plan, isKept: (entry: PlanEntry) => boolean): Plan {
  const lists = PLAN_KEYS.map((key) => [key, plan[key].filter(isKept)]);
  return { ...EMPTY_PLAN, ...Object.fromEntries(lists) };
}
