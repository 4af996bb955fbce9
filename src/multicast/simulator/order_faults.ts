/**
 * Schedules the membership faults of an ordered multicast run, whether drawn from the seed or
 * planned.
 */

import type { IntervalFault, PlannedPartition, PointFault } from "../../base/fault_plan.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import {
  drawLinkCut,
  drawPartitionLinks,
  type Fault,
  sampleProcesses,
} from "../../simulation/simulator/fault_schedule.ts";
import {
  planEndMs,
  type PlannedEvents,
  resolvePlan,
} from "../../simulation/simulator/planned_events.ts";
import type { Micros } from "../../simulation/simulator/virtual_time.ts";
import { linksBetween } from "../history/fault_trace.ts";
import {
  FIXED_MEMBERSHIP,
  type MembershipOptions,
  type OrderSimulationOptions,
} from "./order_simulation_options.ts";
import type { ScheduledEvent } from "./simulated_node.ts";

/**
 * Returns the membership options and fault plans of a run, with defaults for those that it omits.
 * With `--order none`, the membership is fixed.
 */
export function resolveMembershipOptions(
  run: OrderSimulationOptions,
): MembershipOptions & PlannedEvents {
  const overrides = Object.keys(FIXED_MEMBERSHIP).flatMap((name) => {
    const value = run[name as keyof MembershipOptions];
    return value === undefined ? [] : [[name, value]];
  });
  const resolved: MembershipOptions & PlannedEvents = {
    ...FIXED_MEMBERSHIP,
    ...Object.fromEntries(overrides),
    ...resolvePlan(run),
  };
  if (resolved.failureTimeoutMs !== null && ORDER_TRAITS[run.order].isReliable) return resolved;
  return {
    ...resolved,
    failureTimeoutMs: null,
    restarts: 0,
    restartPlan: [],
    joins: 0,
    leaves: 0,
    oneWayFaults: 0,
  };
}

/**
 * Returns the number of slots that a run can use. A slot is a machine address; each initial member
 * and each joiner needs one, as does each process that restarts at a new address.
 */
export function countSlots(size: number, { joins, restarts, moveRate }: MembershipOptions): number {
  return size + joins + (moveRate > 0 ? restarts : 0);
}

/** After the last planned fault, a group may take its failure timeout plus this time to recover. */
const RECOVERY_ALLOWANCE_MS: Millis = 1000;

/**
 * Returns the earliest time at which a run may end: after all planned faults are over and the group
 * has had time to recover.
 */
export function earliestEndMs(run: MembershipOptions & PlannedEvents): Millis {
  const endMs = planEndMs(run);
  return endMs === 0
    ? 0
    : endMs + (run.failureTimeoutMs === null ? 0 : run.failureTimeoutMs + RECOVERY_ALLOWANCE_MS);
}

type TimedEvent = readonly [Micros, ScheduledEvent];

/**
 * The share of firewall faults that model a proxy, which refuses connections but lets datagrams
 * pass.
 */
const PROXY_SHARE = 0.3;

interface MembershipPlanInput {
  readonly options: OrderSimulationOptions;
  readonly membershipOptions: MembershipOptions & PlannedEvents;
  /** The number of slots, including those whose processes start later. */
  readonly slotCount: number;
}

/** Returns the run's joins, restarts, leaves, cuts and firewalls, with their times. */
export function planMembershipEvents(
  { options, membershipOptions, slotCount }: MembershipPlanInput,
  random: Random,
): readonly TimedEvent[] {
  const { processes: size, faultPeriodMs, faults } = options;
  const { joins, leaves, linkCuts, crashPlan, restartPlan } = membershipOptions;
  const drawTime = () => Math.floor(random.between(0, faultPeriodMs * 1000));
  const plan: TimedEvent[] = [];
  for (let slot = size; slot < size + joins; slot++) {
    plan.push([drawTime(), { kind: "start", process: slot }]);
  }
  // Simultaneous events run in the order of this list, and a restart must follow its crash.
  const immediateRestarts: TimedEvent[] = [];
  for (const planned of restartPlan) {
    const { process, atMs } = planned;
    const isImmediate = crashPlan.some((crash) => crash.process === process && crash.atMs === atMs);
    const restart: TimedEvent = [toMicros(atMs), { kind: "start", process, planned }];
    (isImmediate ? immediateRestarts : plan).push(restart);
  }
  for (const process of sampleProcesses(size, Math.min(leaves, size - 1), random)) {
    plan.push([drawTime(), { kind: "leave", process }]);
  }
  const cutOptions = { slots: slotCount, periodMs: faultPeriodMs, maxMs: faults.partitionMaxMs };
  plan.push(
    ...drawLinkCuts(linkCuts, cutOptions, random).flatMap((fault) => toEvents(fault)),
    ...listPlannedFaults(membershipOptions),
    ...immediateRestarts,
  );
  if (size < 2) return plan;
  for (let i = 0; i < membershipOptions.firewalls; i++) {
    plan.push(...drawFirewall(options, slotCount, random));
  }
  for (let i = 0; i < membershipOptions.oneWayFaults; i++) {
    plan.push(...drawOneWayFault(drawTime(), size, slotCount, random));
  }
  return plan;
}

/**
 * Draws a period in which connections between two parts of the group are refused. Unless the fault
 * models a proxy, datagrams between the parts are dropped too.
 */
function drawFirewall(
  { faults, faultPeriodMs }: OrderSimulationOptions,
  slotCount: number,
  random: Random,
): TimedEvent[] {
  const { at, end } = drawPeriod(faultPeriodMs, faults.partitionMaxMs, random);
  const links = drawPartitionLinks("symmetric", slotCount, random);
  const fault: Fault = { kind: "partition", mode: "symmetric", links, at, end };
  const firewallEvents: TimedEvent[] = [[at, { kind: "add-firewall", fault }], [end, {
    kind: "remove-firewall",
    fault,
  }]];
  if (random.chance(PROXY_SHARE)) return firewallEvents;
  return [[at, { kind: "fault", fault }], ...firewallEvents, [end, { kind: "recover", fault }]];
}

/**
 * Draws a permanent fault: a process can only send, can only receive, or can't reach one other
 * process. In the last case the group may exclude either of the two.
 */
function drawOneWayFault(
  at: Micros,
  size: number,
  slotCount: number,
  random: Random,
): TimedEvent[] {
  const [slot, peer] = sampleProcesses(size, 2, random) as [number, number];
  const isSingleLink = random.chance(1 / 3);
  const isOutgoing = random.chance(0.5);
  const otherSlots = isSingleLink
    ? [peer]
    : [...Array(slotCount).keys()].filter((other) => other !== slot);
  const links = otherSlots.map((other) =>
    isOutgoing ? { from: slot, to: other } : { from: other, to: slot }
  );
  const fault: Fault = { kind: "partition", mode: "one-way", links, at, end: Infinity };
  const isolatedSlots = isSingleLink ? [slot, peer] : [slot];
  return [
    [at, { kind: "fault", fault }],
    ...isolatedSlots.map((process): TimedEvent => [at, { kind: "isolate", process }]),
  ];
}

/** Draws which pairs of machines can't reach each other, and when. */
function drawLinkCuts(
  count: number,
  { slots, periodMs, maxMs }: { slots: number; periodMs: Millis; maxMs: Millis },
  random: Random,
): Fault[] {
  if (slots < 2) return [];
  return Array.from({ length: count }, () => {
    const { at, end } = drawPeriod(periodMs, maxMs, random);
    return { kind: "partition", mode: "symmetric", links: drawLinkCut(slots, random), at, end };
  });
}

function drawPeriod(periodMs: Millis, maxMs: Millis, random: Random): Pick<Fault, "at" | "end"> {
  const periodMicros = toMicros(periodMs);
  const at = Math.floor(random.between(0, periodMicros));
  return {
    at,
    end: Math.min(periodMicros, at + 1 + Math.floor(random.between(0, toMicros(maxMs)))),
  };
}

function listPlannedFaults(
  { crashPlan, pausePlan, cutPlan, slowLinkPlan }: PlannedEvents,
): TimedEvent[] {
  const periodOf = ({ fromMs, untilMs }: IntervalFault | PlannedPartition) => ({
    at: toMicros(fromMs),
    end: toMicros(untilMs),
  });
  return [
    ...crashPlan.flatMap((crash) => {
      const { process, atMs } = crash;
      return toEvents({ kind: "crash", process, at: toMicros(atMs), end: Infinity }, crash);
    }),
    ...pausePlan.flatMap((pause) =>
      toEvents({ kind: "pause", process: pause.process, ...periodOf(pause) }, pause)
    ),
    ...cutPlan.flatMap((cut) => {
      const links = linksBetween(cut.parts);
      return toEvents({ kind: "partition", mode: "symmetric", links, ...periodOf(cut) });
    }),
    ...slowLinkPlan.flatMap((slow) =>
      toEvents({ kind: "slow-link", links: linksBetween(slow.parts), ...periodOf(slow) })
    ),
  ];
}

/** Returns the start of a fault, and its end if it has one. */
function toEvents(fault: Fault, planned?: PointFault | IntervalFault): TimedEvent[] {
  const start: TimedEvent = [fault.at, { kind: "fault", fault, planned }];
  return fault.end === Infinity ? [start] : [start, [fault.end, { kind: "recover", fault }]];
}

/**
 * Returns the time before which no process multicasts its stop marker, since it can't multicast
 * anything afterwards.
 */
export function earliestStopMs({ minTimeMs = 0, sendPlan }: OrderSimulationOptions): Millis {
  return Math.max(minTimeMs, sendPlan?.at(-1)?.atMs ?? 0);
}

function toMicros(ms: Millis): Micros {
  return Math.round(ms * 1000);
}
