/**
 * The ways to make a run smaller: fewer faults, fewer nodes, fewer requests.
 *
 * @module
 */

import { UsageError } from "../../core/cli/exit_codes.ts";
import { type FaultPlan, NO_PLAN, restartAfter } from "../../core/protocol/fault_plan.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { firstPlanned } from "../../multicast/cli/fault_options.ts";
import { checkTest, type SeededTest, sizeOf } from "./test_settings.ts";

/** Where a run went wrong. */
export interface Sighted {
  readonly nodes: readonly number[];
  readonly at: Millis;
}

/** In a shorter run, a busy moment of the machine would decide what is asked. */
const TIME_MIN_MS = 50;

/** Of so few nodes, each is left out in turn. */
const FEW_NODES = 5;

/** Smaller runs, each by the name of its change; the boldest changes first. */
export function smallerTests(run: SeededTest, sighted: Sighted): Map<string, SeededTest> {
  const { nodes, rate, timeMs } = sizeOf(run);
  const test = { ...run, timeMs };
  const tests = new Map<string, SeededTest>();
  const offer = (name: string, isSmaller: boolean, change: Partial<SeededTest>) => {
    if (isSmaller && isPossible({ ...test, ...change })) tests.set(name, { ...test, ...change });
  };
  const untilMs = Math.max(TIME_MIN_MS, Math.ceil(1.1 * sighted.at / 10) * 10 + 10);
  offer("end sooner", sighted.at >= 0 && untilMs < 0.8 * timeMs, clipped(test, untilMs));
  offer("no faults", firstPlanned(test) !== null, NO_PLAN);
  offer("steady links", Object.keys(test.link ?? {}).some((knob) => knob !== "delayMs"), {
    link: test.link?.delayMs ? { delayMs: test.link.delayMs } : undefined,
  });
  const leadMs = firstOf(test) - Math.ceil((timeMs - firstOf(test)) / 2);
  offer("faults sooner", leadMs > 0.1 * timeMs, retimed(test, (ms) => ms - leadMs));
  // Those that show the violation stay longest, and those that crash go first.
  const crashes = (node: number) => Number(test.crashes.some(({ process }) => process === node));
  const all = [...Array(nodes).keys()].sort((one, other) => crashes(one) - crashes(other));
  const ranked = [...new Set([...sighted.nodes, ...all])];
  for (const count of new Set([1, 2, 3, Math.ceil(nodes / 2), nodes - 1])) {
    offer(`${count} nodes`, count > 0 && count < nodes, only(test, ranked.slice(0, count)));
  }
  for (const factor of [8, 2]) {
    const hasRequests = rate * timeMs / 1000 >= 1;
    offer(
      `time / ${factor}`,
      hasRequests && timeMs >= TIME_MIN_MS * factor,
      retimed(test, (ms) => Math.round(ms / factor)),
    );
    offer(`rate / ${factor}`, hasRequests && rate >= factor, { rate: Math.round(rate / factor) });
  }
  for (const knob of Object.keys(test.link ?? {})) {
    const others = Object.entries(test.link!).filter(([other]) => other !== knob);
    offer(`no ${knob}`, true, { link: others.length > 0 ? Object.fromEntries(others) : undefined });
  }
  // Late, because delays make a run repeat better than chance does.
  offer("no regions", test.topology !== undefined, { topology: undefined });
  for (const [name, plan] of withOneLess(test)) offer(name, true, plan);
  for (const node of nodes <= FEW_NODES ? all : []) {
    offer(`no node ${node}`, nodes > 1, only(test, all.filter((other) => other !== node)));
  }
  offer("usual clients", test.clients !== undefined && test.clients > 2 * nodes, {
    clients: undefined,
  });
  return tests;
}

function isPossible(test: SeededTest): boolean {
  try {
    checkTest(test);
  } catch (error) {
    if (error instanceof UsageError) return false;
    throw error;
  }
  return true;
}

/** The same run, up to some time. A node that was to be started again later is so then. */
function clipped(
  { crashes, restarts, stops, cuts }: FaultPlan,
  timeMs: Millis,
): Partial<SeededTest> {
  const clip = <Spell extends { fromMs: Millis; untilMs: Millis }>(spells: readonly Spell[]) =>
    spells.filter(({ fromMs }) => fromMs < timeMs)
      .map((spell) => ({ ...spell, untilMs: Math.min(spell.untilMs, timeMs) }));
  const early = crashes.filter(({ atMs }) => atMs < timeMs);
  const following = early.flatMap((crash) => restartAfter(restarts, crash) ?? []);
  return {
    timeMs,
    crashes: early,
    stops: clip(stops),
    cuts: clip(cuts),
    restarts: following.map(({ process, atMs }) => ({ process, atMs: Math.min(atMs, timeMs) })),
  };
}

/** When the first fault begins; NaN if there is none. */
function firstOf({ crashes, stops, cuts }: FaultPlan): Millis {
  const times = [
    ...crashes.map(({ atMs }) => atMs),
    ...[...stops, ...cuts].map(({ fromMs }) => fromMs),
  ];
  return times.length === 0 ? NaN : Math.min(...times);
}

/** The same run with other times for its end and its faults. */
function retimed(
  test: SeededTest & { timeMs: Millis },
  scale: (ms: Millis) => Millis,
): Partial<SeededTest> {
  const moments = (all: FaultPlan["crashes"]) =>
    all.map((one) => ({ ...one, atMs: scale(one.atMs) }));
  const spells = <Spell extends { fromMs: Millis; untilMs: Millis }>(all: readonly Spell[]) =>
    all.map((one) => ({ ...one, fromMs: scale(one.fromMs), untilMs: scale(one.untilMs) }))
      .filter(({ fromMs, untilMs }) => fromMs < untilMs);
  return {
    timeMs: scale(test.timeMs),
    stops: spells(test.stops),
    cuts: spells(test.cuts),
    crashes: moments(test.crashes),
    restarts: moments(test.restarts),
  };
}

/** The same run with only these nodes, which get the first numbers. */
function only(test: SeededTest, some: readonly number[]): Partial<SeededTest> {
  const kept = some.toSorted((a, b) => a - b);
  const renumber = <Fault extends { process: number }>(faults: readonly Fault[]) =>
    faults.map((fault) => ({ ...fault, process: kept.indexOf(fault.process) }))
      .filter(({ process }) => process >= 0);
  const cuts = test.cuts.map((cut) => ({
    ...cut,
    parts: cut.parts.map((part) => part.map((node) => kept.indexOf(node)).filter((n) => n >= 0))
      .filter(({ length }) => length > 0),
  }));
  return {
    nodes: kept.length,
    cuts: cuts.filter(({ parts }) => parts.length > 1),
    crashes: renumber(test.crashes),
    restarts: renumber(test.restarts),
    stops: renumber(test.stops),
  };
}

function* withOneLess(plan: FaultPlan): Generator<[string, Partial<FaultPlan>]> {
  const { crashes, restarts, stops, cuts } = plan;
  const without = <Fault>(faults: readonly Fault[], one?: Fault) => faults.filter((f) => f !== one);
  for (const [i, cut] of cuts.entries()) yield [`cut ${i}`, { cuts: without(cuts, cut) }];
  for (const [i, stop] of stops.entries()) yield [`stop ${i}`, { stops: without(stops, stop) }];
  for (const [i, crash] of crashes.entries()) {
    const restart = restartAfter(restarts, crash);
    yield [`crash ${i}`, {
      crashes: without(crashes, crash),
      restarts: without(restarts, restart),
    }];
  }
}
