/** Validates a test's options and converts them to the settings of its runs. */

import type { FaultPlan } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { loadTopology } from "../../cli/topology_file.ts";
import { checkPlan } from "../../cli/values/fault_plan.ts";
import { firstFaultOption, pickPlan } from "../../multicast/cli/fault_options.ts";
import { LinkModel } from "../../net/emulation/link_model.ts";
import { combineLinks, holdBackMs, PERFECT_LINK } from "../../net/emulation/link_spec.ts";
import { regionOf, type Topology } from "../../net/emulation/topology.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { type Claims, interimVerdict } from "../checkers/check_run.ts";
import type { TestRunSettings } from "../host/test_run_host.ts";
import { MAX_REQUESTS, NEIGHBOURHOODS, type WorkloadName } from "../protocol/messages.ts";
import { generateFaults, generateNemesisFaults, minNodeCount } from "./draw_faults.ts";
import {
  DEFAULTS,
  ECHO_DEFAULTS,
  isGiven,
  optionName,
  type TestFlags,
  type TestSpec,
} from "./test_options.ts";

/** A test with all random choices fixed, which defines one run. */
export interface SeededTest extends TestSpec {
  readonly seed: number;
}

/** The ids of the random streams. They come after the ids that `TestRun` uses. */
const Stream = { links: 10, faults: 11 } as const;

/** How long clients continue after the last planned fault, unless `--time` is given. */
const AFTER_FAULTS_MS = 500;

/** With more intervals, the cuts wouldn't fit in the command line that repeats the run. */
const MAX_CUT_INTERVALS = 4000;

const EVENTUALLY_CONSISTENT: readonly WorkloadName[] = [
  "broadcast",
  "multicast",
  "g-set",
  "g-counter",
  "pn-counter",
  "kafka",
];

/** The options that apply only to some workloads, with those workloads. */
const APPLICABLE_WORKLOADS: Readonly<Partial<Record<keyof TestFlags, readonly WorkloadName[]>>> = {
  order: ["multicast"],
  neighbours: ["broadcast"],
  isolation: ["txn-rw-register", "txn-list-append"],
  uniform: EVENTUALLY_CONSISTENT,
};

/** Returns the given options that don't apply to a workload. */
export function inapplicableFlags(flags: TestFlags, workload: WorkloadName): (keyof TestFlags)[] {
  return (Object.keys(APPLICABLE_WORKLOADS) as (keyof TestFlags)[])
    .filter((field) => isGiven(flags[field]) && !APPLICABLE_WORKLOADS[field]!.includes(workload));
}

/** Returns the size of a test, with defaults filled in. */
export function resolveTestSize(
  test: TestSpec,
): { nodes: number; clients: number; rate: number; timeMs: Millis } {
  const defaults = test.workload === "echo" ? ECHO_DEFAULTS : DEFAULTS;
  const { nodes = defaults.nodes, clients = DEFAULTS.clientsPerNode * nodes } = test;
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
  const reject = (message: string) => {
    throw new UsageError(message);
  };
  for (const field of inapplicableFlags(test, workload)) {
    reject(
      `${optionName(field)}: applies only to ${APPLICABLE_WORKLOADS[field]!.join(", ")}, not to ` +
        `${workload}`,
    );
  }
  if (NEIGHBOURHOODS.some((shape) => shape === test.topology)) {
    reject(
      `--topology: expects regions; for the neighbours of nodes use --neighbours ${test.topology}`,
    );
  }
  if (clients < nodes) {
    reject(`--clients: each of the ${nodes} nodes needs a client, got ${clients}`);
  }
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
  if (test.cutIntervalMs !== undefined && faults?.join() !== "cut") {
    reject("--cut-interval: needs --faults cut, without other kinds of faults");
  }
  if (timeMs > MAX_CUT_INTERVALS * (test.cutIntervalMs ?? Infinity)) {
    reject(
      `--cut-interval: a run has at most ${MAX_CUT_INTERVALS} intervals: use a longer one, or a ` +
        "shorter --time",
    );
  }
  for (const kind of faults ?? []) {
    if (nodes >= minNodeCount(kind)) continue;
    reject(`--faults: ${kind} needs at least ${minNodeCount(kind)} nodes, got ${nodes}`);
  }
  if (workload === "multicast" && (test.restarts.length > 0 || faults?.includes("restart"))) {
    reject(`${faults ? "--faults" : "--restart"}: in multicast, a node that crashes stays dead`);
  }
  try {
    checkPlan(test, nodes);
  } catch (error) {
    // The hint after the semicolon is about the numbering of peers, which doesn't apply to nodes.
    reject((error as Error).message.split("; ")[0]!);
  }
  if (test.crashes.length - test.restarts.length >= nodes) {
    reject("--crash: no node would be left");
  }
}

/** @throws {UsageError} If the test names a topology that doesn't exist. */
export async function loadTestTopology(
  { topology }: Pick<TestSpec, "topology">,
  warn: Warn,
): Promise<Topology | null> {
  try {
    return topology === undefined ? null : await loadTopology(topology, warn);
  } catch (error) {
    throw inputError(error, "--topology");
  }
}

/** Returns the test for one seed, with its random faults generated. */
export function withSeed(test: TestSpec, seed: number): SeededTest {
  const run = { ...test, seed, runs: undefined, maxTimeMs: undefined, faults: undefined };
  if (test.faults === undefined) return run;
  const { nodes, timeMs } = resolveTestSize(test);
  const random = new Random([seed, Stream.faults]);
  const plan = test.cutIntervalMs === undefined
    ? generateFaults(test.faults, nodes, timeMs, random)
    : generateNemesisFaults(nodes, timeMs, test.cutIntervalMs, random);
  return { ...run, ...plan, timeMs, cutIntervalMs: undefined };
}

/** Returns the guarantees that the program is checked against. */
export function testClaims(test: TestSpec): Claims {
  const { workload, uniform, order = DEFAULTS.order, isolation = DEFAULTS.isolation } = test;
  const { availability = workload === "echo" ? ECHO_DEFAULTS.availability : 0 } = test;
  const { timeoutMs = DEFAULTS.timeoutMs } = test;
  return { workload, order, uniform, isolation, availability, timeoutMs };
}

/** Returns the settings of a run. Services are in the region of the first node. */
export function buildRunSettings(test: SeededTest, topology: Topology | null): TestRunSettings {
  const { workload, seed, neighbours = DEFAULTS.neighbours, settleMs = DEFAULTS.settleMs } = test;
  const size = resolveTestSize(test);
  const claims = testClaims(test);
  const linkSpec = (from: number, to: number) => {
    const [a, b] = [from, to].map((endpoint) =>
      topology && regionOf(topology, endpoint < size.nodes ? endpoint : 0)
    );
    return combineLinks(topology?.link(a!, b!) ?? PERFECT_LINK, test.link ?? {});
  };
  let delayMs = 0;
  for (let from = 0; from < size.nodes; from++) {
    for (let to = 0; to < size.nodes; to++) {
      const spec = linkSpec(from, to);
      const heldMs = spec.reorderRate > 0 ? holdBackMs(spec) : 0;
      delayMs = Math.max(delayMs, spec.delayMs + spec.jitterMs + heldMs);
    }
  }
  return {
    workload,
    seed,
    neighbours,
    settleMs,
    delayMs,
    ...size,
    plan: pickPlan(test),
    timeoutMs: claims.timeoutMs,
    awaitsAllReplies: claims.availability > 0,
    linkOf(from, to) {
      const spec = linkSpec(from, to);
      const linkModel = new LinkModel(spec, new Random([seed, Stream.links, from, to]));
      return { delayMs: spec.delayMs, next: () => linkModel.next() };
    },
    interimVerdict: (record) => interimVerdict(record, claims),
  };
}
