/** Validates a test's options and converts them to the settings of its runs. */

import { assert } from "../../base/assert.ts";
import type { FaultPlan } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { readTopologyOption } from "../../cli/topology_file.ts";
import { checkPlan } from "../../cli/values/fault_plan.ts";
import { firstFaultOption, pickPlan } from "../../multicast/cli/fault_options.ts";
import { LinkModel } from "../../net/emulation/link_model.ts";
import {
  combineLinks,
  holdBackMs,
  type LinkSpec,
  PERFECT_LINK,
} from "../../net/emulation/link_spec.ts";
import { regionOf, type Topology } from "../../net/emulation/topology.ts";
import { findCommand } from "../../os/find_command.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { type Claims, interimVerdict } from "../checkers/check_run.ts";
import {
  MAX_CLIENTS,
  MAX_REQUESTS,
  NEIGHBOURHOODS,
  type TestWorkload,
  type WorkloadName,
  WORKLOADS,
} from "../protocol/messages.ts";
import type { TestRunSettings } from "../protocol/test_run.ts";
import { generateFaults, generateNemesisFaults, minNodeCount } from "./draw_faults.ts";
import { checkSocketOptions } from "./sockets/socket_options.ts";
import {
  DEFAULTS,
  ECHO_DEFAULTS,
  hasScenario,
  isGiven,
  type LatencyDistribution,
  optionName,
  SOCKETS_DEFAULTS,
  type TestFlags,
  type TestSpec,
} from "./test_options.ts";

/** A test with all random choices fixed, which defines one run. */
export interface SeededTest extends TestSpec {
  readonly seed: number;
}

/** The default delay where an order is checked. Without one, few messages are concurrent. */
export const ORDER_DELAY_MS = 40;

/** The ids of the random streams. They come after the ids that `TestRun` uses. */
const Stream = { links: 10, faults: 11, delays: 12 } as const;

/** How long clients continue after the last planned fault, unless `--time` is given. */
const AFTER_FAULTS_MS = 500;

/** The command that repeats a run lists each partition, and must fit on a command line. */
const MAX_NEMESIS_INTERVALS = 4000;

/** How each distribution draws a delay, and the longest usual delay as a multiple of the mean. */
const DELAY_DISTRIBUTIONS: Readonly<
  Record<LatencyDistribution, { draw(meanMs: Millis, random: Random): Millis; maxFactor: number }>
> = {
  constant: { draw: (meanMs) => meanMs, maxFactor: 1 },
  uniform: { draw: (meanMs, random) => random.between(0, 2 * meanMs), maxFactor: 2 },
  exponential: { draw: (meanMs, random) => meanMs && random.exponential(meanMs), maxFactor: 5 },
};

/** How long Maelstrom waits before its final reads. It counts the messages of that time too. */
const MAELSTROM_RECOVERY_MS = 10_000;

const TRANSACTIONAL: readonly WorkloadName[] = ["txn-rw-register", "txn-list-append"];

const SPREADING_VALUES: readonly WorkloadName[] = ["broadcast", "g-set", "multicast"];

const EVENTUALLY_CONSISTENT: readonly WorkloadName[] = [
  "broadcast",
  "multicast",
  "g-set",
  "g-counter",
  "pn-counter",
  "kafka",
];

/** The options that apply only to some workloads, with those workloads. */
const APPLICABLE_WORKLOADS: Readonly<Partial<Record<keyof TestFlags, readonly TestWorkload[]>>> = {
  order: ["multicast", "sockets"],
  neighbours: ["broadcast"],
  isolation: TRANSACTIONAL,
  keyCount: [...TRANSACTIONAL, "kafka"],
  maxTransactionSteps: TRANSACTIONAL,
  writesPerKey: [...TRANSACTIONAL, "kafka"],
  maxMedianLatencyMs: SPREADING_VALUES,
  maxLatencyMs: SPREADING_VALUES,
  uniform: [...EVENTUALLY_CONSISTENT, "sockets"],
  scenario: ["sockets"],
  assignment: ["sockets"],
  roles: ["sockets"],
  endless: ["sockets"],
  oneHost: ["sockets"],
  pattern: ["sockets"],
  deliveries: ["sockets"],
  clients: WORKLOADS,
  concurrency: WORKLOADS,
  rate: WORKLOADS,
  availability: WORKLOADS,
  rules: WORKLOADS,
  maxMsgsPerOp: WORKLOADS,
  latencyDistribution: WORKLOADS,
};

const DEFAULT_SIZES: Readonly<Partial<Record<TestWorkload, { nodes: number; timeMs: Millis }>>> = {
  echo: ECHO_DEFAULTS,
  sockets: SOCKETS_DEFAULTS,
};

/** Returns the given options that don't apply to a workload. */
export function inapplicableFlags(flags: TestFlags, workload: TestWorkload): (keyof TestFlags)[] {
  return (Object.keys(APPLICABLE_WORKLOADS) as (keyof TestFlags)[])
    .filter((field) => isGiven(flags[field]) && !APPLICABLE_WORKLOADS[field]!.includes(workload));
}

/** Returns the size of a test, with defaults filled in. A scenario's nodes are its hosts with logs. */
export function resolveTestSize(
  test: TestSpec,
): { nodes: number; clients: number; rate: number; timeMs: Millis } {
  const defaults = DEFAULT_SIZES[test.workload] ?? DEFAULTS;
  const logCount = test.hosts?.filter(({ hasLog }) => hasLog).length;
  const { nodes = logCount ?? defaults.nodes, concurrency } = test;
  const { count = DEFAULTS.clientsPerNode, isPerNode = true } = concurrency ?? {};
  const { clients = isPerNode ? count * nodes : Math.max(count, nodes) } = test;
  const faultsEndMs = planEndMs(test);
  const {
    timeMs = faultsEndMs < defaults.timeMs ? defaults.timeMs : faultsEndMs + AFTER_FAULTS_MS,
  } = test;
  return { nodes, clients, rate: test.rate ?? DEFAULTS.rate, timeMs };
}

function planEndMs({ crashes, restarts, stops, cuts }: FaultPlan): Millis {
  const moments = [...crashes, ...restarts].map(({ atMs }) => atMs);
  return Math.max(0, ...moments, ...[...stops, ...cuts].map(({ untilMs }) => untilMs));
}

/** @throws {UsageError} If the test can't be run. The message names the option. */
export function checkTest(test: TestSpec): void {
  const { workload, faults } = test;
  const { nodes, clients, rate, timeMs } = resolveTestSize(test);
  for (const field of inapplicableFlags(test, workload)) {
    const workloads = APPLICABLE_WORKLOADS[field]!;
    const scope = workloads === WORKLOADS ? "JSON workloads" : workloads.join(", ");
    reject(`${optionName(field)}: applies only to ${scope}, not to ${workload}`);
  }
  if (workload === "sockets") checkSocketOptions(test);
  if (NEIGHBOURHOODS.some((shape) => shape === test.topology)) {
    reject(
      `--topology: expects regions; for the neighbors of nodes use --neighbors ${test.topology}`,
    );
  }
  if (clients < nodes) {
    reject(`--clients: each of the ${nodes} nodes needs a client, got ${clients}`);
  }
  if (clients > MAX_CLIENTS) {
    reject(`--concurrency: at most ${MAX_CLIENTS} clients, got ${clients}`);
  }
  if (test.latencyMs !== undefined && test.link?.delayMs !== undefined) {
    reject("--latency: can't be used with a delay in --link");
  }
  if (test.nemesis !== undefined) checkNemesis(test, timeMs);
  if (rate * timeMs / 1000 > MAX_REQUESTS) {
    reject(
      `--rate: a run has at most ${MAX_REQUESTS} requests: use a lower rate, or a shorter --time`,
    );
  }
  if (planEndMs(test) > timeMs) {
    const actual = formatDuration(timeMs);
    const needed = formatDuration(planEndMs(test));
    reject(`--time: the run ends after ${actual}, but faults are planned until ${needed}`);
  }
  if (faults !== undefined && firstFaultOption(test) !== null) {
    reject(`--faults: can't be used with ${firstFaultOption(test)}`);
  }
  const hasRestarts = test.restarts.length > 0 || faults?.includes("restart");
  if (hasRestarts && (workload === "multicast" || workload === "sockets")) {
    reject(`${faults ? "--faults" : "--restart"}: in ${workload}, a node that crashes stays dead`);
  }
  const areNodesKnown = !hasScenario(test) || test.hosts !== undefined;
  if (areNodesKnown) checkFaultsFit(test, nodes);
}

function reject(message: string): never {
  throw new UsageError(message);
}

function checkFaultsFit(test: TestSpec, nodes: number): void {
  for (const kind of test.faults ?? []) {
    if (nodes >= minNodeCount(kind)) continue;
    reject(`--faults: ${kind} needs at least ${minNodeCount(kind)} nodes, got ${nodes}`);
  }
  try {
    checkPlan(test, test.hosts?.length ?? nodes);
  } catch (error) {
    // The hint after the semicolon is about the numbering of peers, which doesn't apply to nodes.
    reject((error as Error).message.split("; ")[0]!);
  }
  const nodeCrashes = test.crashes.filter(({ process }) => process < nodes);
  if (nodeCrashes.length - test.restarts.length >= nodes) {
    reject("--crash: no node would be left");
  }
}

function checkNemesis(test: TestSpec, timeMs: Millis): void {
  const otherFaults = test.faults === undefined ? firstFaultOption(test) : "--faults";
  if (otherFaults !== null) throw new UsageError(`--nemesis: can't be used with ${otherFaults}`);
  const minIntervalMs = Math.ceil(timeMs / MAX_NEMESIS_INTERVALS);
  if ((test.nemesisIntervalMs ?? DEFAULTS.nemesisIntervalMs) >= minIntervalMs) return;
  throw new UsageError(
    `--nemesis-interval: a run of this length needs at least ${formatDuration(minIntervalMs)}`,
  );
}

/** Describes the options of a valid test that can't take effect as they were given. */
export function describeIneffectiveFlags(test: TestSpec): string[] {
  const { concurrency, nemesis, latencyDistribution = "constant" } = test;
  const { settleMs = DEFAULTS.settleMs, maxTimeMs = Infinity } = test;
  const { nodes, timeMs } = resolveTestSize(test);
  const hasDelay = !!(test.latencyMs || test.link?.delayMs || test.topology);
  return [
    concurrency !== undefined && test.clients !== undefined &&
    "--concurrency has no effect with --clients",
    concurrency?.isPerNode === false && concurrency.count < nodes && test.clients === undefined &&
    `--concurrency ${concurrency.count} is raised to ${nodes}, because each node needs a client`,
    nemesis !== undefined && nodes === 1 && "--nemesis has no effect on a single node",
    nemesis === undefined && test.nemesisIntervalMs !== undefined &&
    "--nemesis-interval has no effect without --nemesis",
    latencyDistribution !== "constant" && !hasDelay &&
    "--latency-dist has no effect without --latency",
    test.workload === "sockets" && maxTimeMs <= timeMs + settleMs &&
    "--max-time stops a program that hangs without checking it: shorten --time and --settle",
  ].filter((text) => text !== false);
}

/** @throws {UsageError} If the test names a topology that doesn't exist. */
export async function loadTestTopology(
  { topology }: TestSpec,
  warn: Warn,
): Promise<Topology | null> {
  return topology === undefined ? null : await readTopologyOption(topology, warn);
}

/** Throws a `UsageError` with advice if the program doesn't exist. */
export async function checkCommandExists(command: string): Promise<void> {
  try {
    await findCommand(command);
  } catch (error) {
    const isFile = await Deno.stat(command).then(({ isFile }) => isFile, () => false);
    const advice = isFile
      ? `: put its interpreter before it, such as python3, or make it executable and give its path`
      : /\s/.test(command)
      ? ": write the program and its arguments without quotes around them"
      : "";
    throw inputError(error, undefined, `${(error as Error).message}${advice}`);
  }
}

/** Returns the test for one seed. Its random faults become explicit ones, except in `sockets`. */
export function withSeed(test: TestSpec, seed: number): SeededTest {
  const run = { ...test, seed, runs: undefined, maxTimeMs: undefined };
  // Socket programs may finish before some random faults, but not before an explicit one.
  if (test.workload === "sockets") return run;
  return {
    ...run,
    ...hasRandomFaults(test) && { ...faultPlanOf(run), timeMs: resolveTestSize(test).timeMs },
    faults: undefined,
    nemesis: undefined,
    nemesisIntervalMs: undefined,
  };
}

export function hasRandomFaults({ faults, nemesis }: TestSpec): boolean {
  return faults !== undefined || nemesis !== undefined;
}

/** Returns a run's explicit faults, or generates its random ones. */
export function faultPlanOf(test: SeededTest): FaultPlan {
  if (!hasRandomFaults(test)) return pickPlan(test);
  const { nodes, timeMs } = resolveTestSize(test);
  const { faults, nemesisIntervalMs = DEFAULTS.nemesisIntervalMs } = test;
  const random = new Random([test.seed, Stream.faults]);
  if (faults === undefined) return generateNemesisFaults(nodes, timeMs, nemesisIntervalMs, random);
  // The default time of socket programs is only a limit: most finish much earlier.
  return generateFaults(faults, nodes, test.timeMs ?? Math.min(timeMs, DEFAULTS.timeMs), random);
}

/** Returns the guarantees that the program is checked against. */
export function testClaims(test: TestSpec): Claims {
  const { workload, uniform, order = DEFAULTS.order, isolation = DEFAULTS.isolation } = test;
  assert(workload !== "sockets", "socket programs get no requests");
  const { availability = workload === "echo" ? ECHO_DEFAULTS.availability : null } = test;
  const { timeoutMs = DEFAULTS.timeoutMs, rules = "mpcomm" } = test;
  return { workload, order, uniform, isolation, availability, timeoutMs, rules };
}

/** Returns the link from one node to another. */
export function linkBetween(
  test: TestSpec,
  topology: Topology | null,
  from: number,
  to: number,
): LinkSpec {
  const regionLink = topology?.link(regionOf(topology, from), regionOf(topology, to));
  const isOrdered = test.workload === "multicast" &&
    (test.order ?? DEFAULTS.order).some((order) => order === "total");
  return combineLinks(regionLink ?? { ...PERFECT_LINK, delayMs: isOrdered ? ORDER_DELAY_MS : 0 }, {
    ...test.link,
    ...test.latencyMs !== undefined && { delayMs: test.latencyMs },
  });
}

/** Returns the longest usual delay of a link. */
export function longestDelayMs(spec: LinkSpec, delayFactor = 1): Millis {
  const heldMs = spec.reorderRate > 0 ? holdBackMs(spec) : 0;
  return delayFactor * spec.delayMs + spec.jitterMs + heldMs;
}

/** Returns the settings of a run. Services are in the region of the first node. */
export function buildRunSettings(test: SeededTest, topology: Topology | null): TestRunSettings {
  const { seed, neighbours = DEFAULTS.neighbours, settleMs = DEFAULTS.settleMs } = test;
  const size = resolveTestSize(test);
  const claims = testClaims(test);
  const distribution = DELAY_DISTRIBUTIONS[test.latencyDistribution ?? "constant"];
  const nodeOf = (endpoint: number) => endpoint < size.nodes ? endpoint : 0;
  const linkSpec = (from: number, to: number) =>
    linkBetween(test, topology, nodeOf(from), nodeOf(to));
  let delayMs = 0;
  for (let from = 0; from < size.nodes; from++) {
    for (let to = 0; to < size.nodes; to++) {
      delayMs = Math.max(delayMs, longestDelayMs(linkSpec(from, to), distribution.maxFactor));
    }
  }
  return {
    workload: claims.workload,
    seed,
    neighbours,
    settleMs,
    delayMs,
    ...size,
    rules: claims.rules,
    keyCount: test.keyCount,
    maxTransactionSteps: test.maxTransactionSteps,
    writesPerKey: test.writesPerKey,
    minSettleMs: test.maxMsgsPerOp === undefined ? 0 : Math.min(settleMs, MAELSTROM_RECOVERY_MS),
    plan: pickPlan(test),
    timeoutMs: claims.timeoutMs,
    awaitsAllReplies: claims.availability === null
      ? claims.rules === "mpcomm" && planEndMs(test) === 0 && !test.link?.lossRate
      : claims.availability > 0,
    linkOf(from, to) {
      const spec = linkSpec(from, to);
      const linkModel = new LinkModel(spec, new Random([seed, Stream.links, from, to]));
      if (distribution === DELAY_DISTRIBUTIONS.constant) {
        return { delayMs: spec.delayMs, next: () => linkModel.next() };
      }
      const random = new Random([seed, Stream.delays, from, to]);
      const drawDelay = () => distribution.draw(spec.delayMs, random);
      return {
        get delayMs() {
          return drawDelay();
        },
        next: () => linkModel.next().map((ms) => Math.max(0, ms - spec.delayMs + drawDelay())),
      };
    },
    interimVerdict: (record) => interimVerdict(record, claims),
  };
}
