/** Generates the candidates for shrinking: tests with fewer faults, nodes or requests. */

import {
  blocks,
  EMPTY_FAULT_PLAN,
  type FaultPlan,
  MIN_RING_SIZE,
  type PlannedPartition,
  restartAfter,
} from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { firstFaultOption } from "../../multicast/cli/fault_options.ts";
import { checkTest, resolveTestSize, type SeededTest } from "./test_settings.ts";

/** Where and when a run failed. */
export interface FailureLocation {
  readonly nodes: readonly number[];
  readonly at: Millis;
}

/**
 * The shortest run to try. In a shorter one, a brief load spike on the machine would decide which
 * requests are sent.
 */
const MIN_TIME_MS = 50;

/** With this many nodes or fewer, try removing each one in turn. */
const FEW_NODES = 5;

/**
 * Returns smaller tests, keyed by the name of their change, with the most aggressive changes first.
 */
export function generateSmallerTests(
  failedTest: SeededTest,
  failure: FailureLocation,
): Map<string, SeededTest> {
  const { nodes, rate, timeMs } = resolveTestSize(failedTest);
  const test = { ...failedTest, timeMs };
  const tests = new Map<string, SeededTest>();
  const addCandidate = (name: string, isSmaller: boolean, change: Partial<SeededTest>) => {
    if (isSmaller && isValidTest({ ...test, ...change })) tests.set(name, { ...test, ...change });
  };
  const untilMs = Math.max(MIN_TIME_MS, Math.ceil(1.1 * failure.at / 10) * 10 + 10);
  addCandidate("end sooner", failure.at >= 0 && untilMs < 0.8 * timeMs, truncate(test, untilMs));
  addCandidate("no faults", firstFaultOption(test) !== null, EMPTY_FAULT_PLAN);
  addCandidate(
    "steady links",
    Object.keys(test.link ?? {}).some((linkOption) => linkOption !== "delayMs"),
    {
      link: test.link?.delayMs ? { delayMs: test.link.delayMs } : undefined,
    },
  );
  const shiftMs = firstFaultAt(test) - Math.ceil((timeMs - firstFaultAt(test)) / 2);
  addCandidate("faults sooner", shiftMs > 0.1 * timeMs, mapTimes(test, (ms) => ms - shiftMs));
  // Remove crashing nodes first, and the nodes that show the violation last.
  const crashRank = (node: number) => Number(test.crashes.some(({ process }) => process === node));
  const nodesCrashingLast = [...Array(nodes).keys()].sort((a, b) => crashRank(a) - crashRank(b));
  const nodesByImportance = [...new Set([...failure.nodes, ...nodesCrashingLast])];
  for (const count of new Set([1, 2, 3, Math.ceil(nodes / 2), nodes - 1])) {
    addCandidate(
      `${count} nodes`,
      count > 0 && count < nodes,
      restrictTo(test, nodesByImportance.slice(0, count)),
    );
  }
  for (const factor of [8, 2]) {
    const hasRequests = rate * timeMs / 1000 >= 1;
    addCandidate(
      `time / ${factor}`,
      hasRequests && timeMs >= MIN_TIME_MS * factor,
      mapTimes(test, (ms) => Math.round(ms / factor)),
    );
    addCandidate(`rate / ${factor}`, hasRequests && rate >= factor, {
      rate: Math.round(rate / factor),
    });
  }
  for (const linkOption of Object.keys(test.link ?? {})) {
    const remainingOptions = Object.entries(test.link!).filter(([other]) => other !== linkOption);
    addCandidate(`no ${linkOption}`, true, {
      link: remainingOptions.length > 0 ? Object.fromEntries(remainingOptions) : undefined,
    });
  }
  // Tried late, because fixed delays make a run more reproducible.
  addCandidate("no regions", test.topology !== undefined, { topology: undefined });
  for (const [name, plan] of withoutOneFault(test)) addCandidate(name, true, plan);
  for (const [name, plan] of withPartOfRing(test)) addCandidate(name, true, plan);
  for (const node of nodes <= FEW_NODES ? nodesCrashingLast : []) {
    addCandidate(
      `no node ${node}`,
      nodes > 1,
      restrictTo(test, nodesCrashingLast.filter((other) => other !== node)),
    );
  }
  addCandidate("default clients", test.clients !== undefined && test.clients > 2 * nodes, {
    clients: undefined,
  });
  return tests;
}

function isValidTest(test: SeededTest): boolean {
  try {
    checkTest(test);
  } catch (error) {
    if (error instanceof UsageError) return false;
    throw error;
  }
  return true;
}

/** Ends the run at `timeMs`. Restarts that were planned for later are moved to `timeMs`. */
function truncate(
  { crashes, restarts, stops, cuts }: FaultPlan,
  timeMs: Millis,
): Partial<SeededTest> {
  const clip = <Interval extends { fromMs: Millis; untilMs: Millis }>(
    intervals: readonly Interval[],
  ) =>
    intervals.filter(({ fromMs }) => fromMs < timeMs)
      .map((interval) => ({ ...interval, untilMs: Math.min(interval.untilMs, timeMs) }));
  const earlyCrashes = crashes.filter(({ atMs }) => atMs < timeMs);
  const matchingRestarts = earlyCrashes.flatMap((crash) => restartAfter(restarts, crash) ?? []);
  return {
    timeMs,
    crashes: earlyCrashes,
    stops: clip(stops),
    cuts: clip(cuts),
    restarts: matchingRestarts.map(({ process, atMs }) => ({
      process,
      atMs: Math.min(atMs, timeMs),
    })),
  };
}

/** Returns the start of the first fault, or NaN. */
function firstFaultAt({ crashes, stops, cuts }: FaultPlan): Millis {
  const times = [
    ...crashes.map(({ atMs }) => atMs),
    ...[...stops, ...cuts].map(({ fromMs }) => fromMs),
  ];
  return times.length === 0 ? NaN : Math.min(...times);
}

/** Applies a function to the run's end time and to the times of its faults. */
function mapTimes(
  test: SeededTest & { timeMs: Millis },
  mapTime: (ms: Millis) => Millis,
): Partial<SeededTest> {
  const mapPointFaults = (faults: FaultPlan["crashes"]) =>
    faults.map((fault) => ({ ...fault, atMs: mapTime(fault.atMs) }));
  const mapIntervalFaults = <Interval extends { fromMs: Millis; untilMs: Millis }>(
    faults: readonly Interval[],
  ) =>
    faults.map((fault) => ({
      ...fault,
      fromMs: mapTime(fault.fromMs),
      untilMs: mapTime(fault.untilMs),
    }))
      .filter(({ fromMs, untilMs }) => fromMs < untilMs);
  return {
    timeMs: mapTime(test.timeMs),
    stops: mapIntervalFaults(test.stops),
    cuts: mapIntervalFaults(test.cuts),
    crashes: mapPointFaults(test.crashes),
    restarts: mapPointFaults(test.restarts),
  };
}

/** Restricts the run to these nodes, renumbered from 0. */
function restrictTo(test: SeededTest, nodes: readonly number[]): Partial<SeededTest> {
  const keptNodes = nodes.toSorted((a, b) => a - b);
  const renumber = <Fault extends { process: number }>(faults: readonly Fault[]) =>
    faults.map((fault) => ({ ...fault, process: keptNodes.indexOf(fault.process) }))
      .filter(({ process }) => process >= 0);
  const isKept = (node: number) => keptNodes.includes(node);
  const cuts = test.cuts.flatMap((cut) =>
    cut.shape === "ring" && cut.parts[0]!.filter(isKept).length < MIN_RING_SIZE
      ? splitsOfRing(cut)
      : [cut]
  ).map((cut) => ({
    ...cut,
    parts: cut.parts.map((part) =>
      part.map((node) => keptNodes.indexOf(node)).filter((n) => n >= 0)
    )
      .filter(({ length }) => length > 0),
  }));
  return {
    nodes: keptNodes.length,
    cuts: cuts.filter(({ shape, parts }) => shape === "ring" || parts.length > 1),
    crashes: renumber(test.crashes),
    restarts: renumber(test.restarts),
    stops: renumber(test.stops),
  };
}

/** Returns two-sided cuts that together block the same links as a ring. */
function splitsOfRing(cut: PlannedPartition): PlannedPartition[] {
  const { parts: [ring = []], fromMs, untilMs } = cut;
  return ring.flatMap((node) => {
    const farNodes = ring.filter((other) => other > node && blocks(cut, node, other));
    const parts = [[node], farNodes.sort((a, b) => a - b)];
    return farNodes.length === 0 ? [] : [{ parts, fromMs, untilMs }];
  });
}

/** Replaces a ring with a cut of only some of its links. */
function* withPartOfRing({ cuts }: FaultPlan): Generator<[string, Partial<FaultPlan>]> {
  for (const [i, cut] of cuts.entries()) {
    if (cut.shape !== "ring") continue;
    for (const [j, split] of splitsOfRing(cut).slice(0, FEW_NODES).entries()) {
      yield [`part ${j} of ring ${i}`, { cuts: cuts.with(i, split) }];
    }
  }
}

function* withoutOneFault(plan: FaultPlan): Generator<[string, Partial<FaultPlan>]> {
  const { crashes, restarts, stops, cuts } = plan;
  const without = <Fault>(faults: readonly Fault[], removed?: Fault) =>
    faults.filter((f) => f !== removed);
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
