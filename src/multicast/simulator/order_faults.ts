/**
 * What goes wrong in a run of ordered multicast, and when: drawn from the seed, or planned.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import {
  chooseSome,
  cutLinks,
  drawBrokenPair,
  type Fault,
} from "../../simulation/simulator/fault_schedule.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import { linksBetween } from "../history/fault_trace.ts";
import {
  type Changes,
  NO_CHANGES,
  NO_PLANS,
  type Plans,
  type SimulationOptions,
} from "./order_simulation_options.ts";
import type { Occasion } from "./simulated_body.ts";

/** The changes of a run, with those that it omits. Without an order, members never change. */
export function changesOf(run: SimulationOptions): Changes & Plans {
  const none: Changes & Plans = { ...NO_CHANGES, ...NO_PLANS };
  const changes = Object.keys(none).flatMap((name) => {
    const value = run[name as keyof typeof none];
    return value === undefined ? [] : [[name, value]];
  });
  const all = withoutStrangers({ ...none, ...Object.fromEntries(changes) }, run.processes);
  if (all.patienceMs !== null && run.order !== "none") return all;
  return {
    ...all,
    patienceMs: null,
    restarts: 0,
    restartPlan: [],
    joins: 0,
    leaves: 0,
    oneWayFaults: 0,
  };
}

/** How many addresses a run can use: those of its first members, of joiners, and of moves. */
export function countPlaces(size: number, { joins, restarts, moveRate }: Changes): number {
  return size + joins + (moveRate > 0 ? restarts : 0);
}

/** A swarm draws how many processes there are, so some that are planned for may not exist. */
function withoutStrangers(changes: Changes & Plans, size: number): Changes & Plans {
  const { crashPlan, restartPlan, stopPlan, cutPlan } = changes;
  const exists = ({ process }: { readonly process: number }) => process < size;
  return {
    ...changes,
    crashPlan: crashPlan.filter(exists),
    restartPlan: restartPlan.filter(exists),
    stopPlan: stopPlan.filter(exists),
    cutPlan: cutPlan.map((cut) => {
      return { ...cut, parts: cut.parts.map((part) => part.filter((p) => p < size)) };
    }),
  };
}

/** When nothing that is planned can happen any more. */
export function planEnd(run: Partial<Plans>): Millis {
  const { crashPlan, restartPlan, stopPlan, cutPlan } = { ...NO_PLANS, ...run };
  const moments = [...crashPlan, ...restartPlan].map(({ atMs }) => atMs);
  return Math.max(0, ...moments, ...[...stopPlan, ...cutPlan].map(({ untilMs }) => untilMs));
}

/** After the last planned fault, a group has its patience and this time to get over it. */
const SETTLE_MS: Millis = 1000;

/** Before this, a run isn't over: all has to happen that is planned, and the group to get over it. */
export function settledMs(run: Changes & Plans): Millis {
  const endMs = planEnd(run);
  return endMs === 0 ? 0 : endMs + (run.patienceMs === null ? 0 : run.patienceMs + SETTLE_MS);
}

/** An event, and when it happens. */
type Planned = readonly [Micros, Occasion];

/** The share of refusals that come from a proxy, while datagrams still pass. */
const PROXY_SHARE = 0.3;

/** A run whose members come and go. */
interface ChangingRun {
  readonly options: SimulationOptions;
  readonly changes: Changes & Plans;
  /** How many machines there are, with those on which somebody starts later. */
  readonly places: number;
}

/** Draws or looks up who comes and goes when, and who can't reach whom. */
export function planChanges(
  { options, changes, places }: ChangingRun,
  random: Random,
): readonly Planned[] {
  const { processes: size, faultPeriodMs, faults } = options;
  const { joins, leaves, linkCuts, restartPlan } = changes;
  const moment = () => Math.floor(random.between(0, faultPeriodMs * 1000));
  const plan: Planned[] = [];
  for (let place = size; place < size + joins; place++) {
    plan.push([moment(), { kind: "start", process: place }]);
  }
  for (const { process, atMs } of restartPlan) {
    plan.push([micros(atMs), { kind: "start", process }]);
  }
  for (const process of chooseSome(size, Math.min(leaves, size - 1), random)) {
    plan.push([moment(), { kind: "leave", process }]);
  }
  const cuts = { places, periodMs: faultPeriodMs, maxMs: faults.partitionMaxMs };
  for (const fault of [...drawLinkCuts(linkCuts, cuts, random), ...plannedFaults(changes)]) {
    plan.push([fault.at, { kind: "fault", fault }]);
    if (fault.end !== Infinity) plan.push([fault.end, { kind: "recover", fault }]);
  }
  if (size < 2) return plan;
  for (let i = 0; i < changes.firewalls; i++) plan.push(...drawFirewall(options, places, random));
  for (let i = 0; i < changes.oneWayFaults; i++) {
    plan.push(...drawOneWayFault(moment(), size, places, random));
  }
  return plan;
}

/** Connections between two sides are refused for a while. A firewall drops their datagrams too. */
function drawFirewall(
  { faults, faultPeriodMs }: SimulationOptions,
  places: number,
  random: Random,
): Planned[] {
  const { at, end } = drawSpan(faultPeriodMs, faults.partitionMaxMs, random);
  const links = cutLinks("symmetric", places, random);
  const fault: Fault = { kind: "partition", mode: "symmetric", links, at, end };
  const refusals: Planned[] = [[at, { kind: "reject", fault }], [end, { kind: "unreject", fault }]];
  if (random.chance(PROXY_SHARE)) return refusals;
  return [[at, { kind: "fault", fault }], ...refusals, [end, { kind: "recover", fault }]];
}

/** For good, a process can only send, or only receive, or can't reach one other. In the last case the
 * group may exclude either of the two. */
function drawOneWayFault(at: Micros, size: number, places: number, random: Random): Planned[] {
  const [place, peer] = chooseSome(size, 2, random) as [number, number];
  const isOneLink = random.chance(1 / 3);
  const isOutgoing = random.chance(0.5);
  const others = isOneLink ? [peer] : [...Array(places).keys()].filter((other) => other !== place);
  const links = others.map((other) =>
    isOutgoing ? { from: place, to: other } : { from: other, to: place }
  );
  const fault: Fault = { kind: "partition", mode: "one-way", links, at, end: Infinity };
  const stranded = isOneLink ? [place, peer] : [place];
  return [
    [at, { kind: "fault", fault }],
    ...stranded.map((process): Planned => [at, { kind: "strand", process }]),
  ];
}

/** Draws which pairs of machines can't reach each other, and when. */
function drawLinkCuts(
  count: number,
  { places, periodMs, maxMs }: { places: number; periodMs: Millis; maxMs: Millis },
  random: Random,
): Fault[] {
  if (places < 2) return [];
  return Array.from({ length: count }, () => {
    const { at, end } = drawSpan(periodMs, maxMs, random);
    return { kind: "partition", mode: "symmetric", links: drawBrokenPair(places, random), at, end };
  });
}

function drawSpan(periodMs: Millis, maxMs: Millis, random: Random): Pick<Fault, "at" | "end"> {
  const period = micros(periodMs);
  const at = Math.floor(random.between(0, period));
  return { at, end: Math.min(period, at + 1 + Math.floor(random.between(0, micros(maxMs)))) };
}

/** The planned faults. */
function plannedFaults({ crashPlan, stopPlan, cutPlan }: Plans): Fault[] {
  return [
    ...crashPlan.map(({ process, atMs }): Fault => {
      return { kind: "crash", process, at: micros(atMs), end: Infinity };
    }),
    ...stopPlan.map(({ process, fromMs, untilMs }): Fault => {
      return { kind: "pause", process, at: micros(fromMs), end: micros(untilMs) };
    }),
    ...cutPlan.map(({ parts, fromMs, untilMs }): Fault => {
      const links = linksBetween(parts);
      const [at, end] = [micros(fromMs), micros(untilMs)];
      return { kind: "partition", mode: "symmetric", links, at, end };
    }),
  ];
}

function micros(ms: Millis): Micros {
  return Math.round(ms * 1000);
}
