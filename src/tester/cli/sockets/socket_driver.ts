/** Runs programs that have their own sockets, on a virtual network. */

import { resolve } from "node:path";
import { plural } from "../../../base/plural.ts";
import type { Millis } from "../../../base/process.ts";
import { inputError, UsageError } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { type LinkSpec, PERFECT_LINK } from "../../../net/emulation/link_spec.ts";
import { CommandError } from "../../../os/find_command.ts";
import { countEntries } from "../../checkers/sockets/host_logs.ts";
import {
  commandScenario,
  executeSocketRun,
  type Scenario,
  type SocketRunResult,
  type SocketRunSettings,
} from "../../host/sockets/socket_run_host.ts";
import { VirtualNetwork } from "../../host/sockets/virtual_network.ts";
import type { Driver, Runner, RunObservers, RunWriter } from "../checked_run.ts";
import { DEFAULTS, type TestOptions, type TestSpec } from "../test_options.ts";
import { printWarning } from "../test_output.ts";
import {
  checkCommandExists,
  checkTest,
  faultPlanOf,
  linkBetween,
  loadTestTopology,
  longestDelayMs,
  resolveTestSize,
  type SeededTest,
} from "../test_settings.ts";
import { readScenario } from "./scenario_file.ts";
import { toCheckedRun } from "./socket_result.ts";

/** What all runs of a test share. */
interface Testbed {
  readonly scenario: Scenario;
  /** By sender, then by receiver. */
  readonly links: readonly (readonly LinkSpec[])[];
  /** The longest delay of a link. */
  readonly delayMs: Millis;
}

/** Below this delay, the scheduler affects the order of arrivals more than the links do. */
const MIN_USEFUL_DELAY_MS = 1;

const NO_DELAY_WARNING = "the links have almost no delay, so even a program without ordering may " +
  "pass: add --topology aws-2020 or --link delay=40ms";

/**
 * @throws {UsageError} If the program, the scenario or the topology is missing or invalid.
 * @throws {Error} If this machine can't run a virtual network.
 */
export async function openDriver(
  spec: SeededTest,
  jobs: number | undefined,
  terminal: Terminal,
): Promise<Driver> {
  const scenario = spec.scenario === undefined
    ? await scenarioOfCommand(spec)
    : await loadScenario(spec.scenario);
  const { hosts } = scenario;
  const test = { ...spec, hosts };
  checkTest(test);
  const topology = await loadTestTopology(test, (text) => terminal.warn(text));
  await checkNetworkSupport();
  const links = hosts.map((_, from) => hosts.map((_, to) => linkBetween(test, topology, from, to)));
  const delayMs = Math.max(...links.flat().map((link) => longestDelayMs(link)));
  if (delayMs < MIN_USEFUL_DELAY_MS) printWarning(NO_DELAY_WARNING, terminal);
  return {
    test,
    jobs: (test.runs ?? 1) === 1 ? 1 : chooseJobs(jobs, hosts.length, terminal),
    // An inconclusive run may be a deadlock.
    toleratesInconclusiveRuns: false,
    outLabel: "Capture and logs",
    createRunner: (observers) => createRunner({ scenario, links, delayMs }, observers),
  };
}

/**
 * Checks what no student is to blame for: the machine, and the scenario that all share.
 *
 * @returns How many tests run in parallel.
 */
export async function prepareGrading(
  tests: readonly TestSpec[],
  options: TestOptions,
  terminal: Terminal,
): Promise<number> {
  const { scenario: path, jobs } = options;
  let hostCounts = tests.map((test) => resolveTestSize(test).nodes);
  if (path !== undefined) {
    const scenario = await loadScenario(path);
    if (!(await Deno.stat(path)).isFile) {
      throw new UsageError(`--scenario: ${path}: each test reads it again, so save it to a file`);
    }
    for (const test of tests) {
      if (test.scenario === resolve(path)) checkTest({ ...test, hosts: scenario.hosts });
    }
    hostCounts = [scenario.hosts.length];
  }
  await checkNetworkSupport();
  return chooseJobs(jobs, Math.max(...hostCounts), terminal);
}

async function scenarioOfCommand(test: TestSpec): Promise<Scenario> {
  const [program = "", ...args] = test.command;
  // A name with a placeholder is looked up when the run starts.
  if (!/^\S*\{/.test(program)) await checkCommandExists(program);
  return commandScenario([program, ...args], resolveTestSize(test).nodes);
}

function loadScenario(path: string): Promise<Scenario> {
  return readScenario(path).catch((error) => Promise.reject(inputError(error, "--scenario")));
}

/** Opens a network of one host, so that a test fails before it removes earlier results. */
async function checkNetworkSupport(): Promise<void> {
  const network = await VirtualNetwork.open({
    hosts: [{ name: "n0", address: "10.0.0.1" }],
    links: [[PERFECT_LINK]],
    seed: 0,
    captureFile: null,
    keepsFlights: false,
  });
  await network.close();
}

/** Socket programs often busy-wait and rely on sleeps, so by default each host gets a core. */
function chooseJobs(jobs: number | undefined, hostCount: number, terminal: Terminal): number {
  const cores = navigator.hardwareConcurrency;
  const safeJobs = Math.max(1, Math.floor(cores / hostCount));
  if (jobs !== undefined && jobs > safeJobs) {
    printWarning(
      `--jobs ${jobs} runs up to ${jobs * hostCount} hosts on ${
        plural(cores, "core")
      }, which may ` +
        "change the programs' timing: confirm a failure with --jobs 1",
      terminal,
    );
  }
  return jobs ?? safeJobs;
}

function createRunner(testbed: Testbed, observers: RunObservers): Runner {
  const { isTranscribed, createTracer, createWriter, onProgress } = observers;
  const names = testbed.scenario.hosts.map(({ name }) => name);
  return async (test, stop) => {
    if (stop.aborted) return null;
    const writer = createWriter?.(test);
    using stdout = writer?.openLogs("stdout", names);
    using stderr = writer?.openLogs("stderr", names);
    const settings = buildSettings(test, testbed, {
      links: testbed.links,
      seed: test.seed,
      captureFile: writer === undefined ? null : resolve(writer.capturePath),
      keepsFlights: isTranscribed || createTracer !== undefined,
    });
    const result = await executeSocketRun(settings, {
      stop,
      isTranscribed,
      createListener: createTracer && ((toRunTime) => createTracer(names, toRunTime)),
      onProgress: (elapsedMs, counts) => onProgress?.(describeProgress(test, elapsedMs, counts)),
      onStdout: (host, bytes) => stdout?.append(host, bytes),
      onStderr: (host, bytes) => stderr?.append(host, bytes),
    }).catch((error) => Promise.reject(error instanceof CommandError ? inputError(error) : error));
    if (writer !== undefined && result !== null) saveLogs(writer, result);
    const run = result && toCheckedRun(test, settings, result);
    await writer?.saveVerdict(run);
    return run;
  };
}

function buildSettings(
  test: SeededTest,
  { scenario, delayMs }: Testbed,
  network: SocketRunSettings["network"],
): SocketRunSettings {
  const source = scenario.roles.some(({ log }) => log?.kind === "file") ? "file" : "output";
  return {
    scenario,
    network,
    delayMs,
    folder: Deno.cwd(),
    plan: faultPlanOf(test),
    timeMs: resolveTestSize(test).timeMs,
    settleMs: test.settleMs ?? DEFAULTS.settleMs,
    readyTimeoutMs: 2 * (test.timeoutMs ?? DEFAULTS.timeoutMs),
    memoryBytes: test.memoryBytes ?? DEFAULTS.memoryBytes,
    deliveries: test.deliveries ?? null,
    countEntries: (bytes) => countEntries(bytes, { source, pattern: test.pattern }),
  };
}

function saveLogs(writer: RunWriter, { hosts }: SocketRunResult): void {
  const loggingHosts = hosts.filter(({ log }) => log !== null);
  using files = writer.openLogs("deliveries", loggingHosts.map(({ name }) => name));
  for (const [host, { log }] of loggingHosts.entries()) files.append(host, log!.bytes);
}

function describeProgress(
  { deliveries }: TestSpec,
  elapsedMs: Millis,
  entryCounts: readonly number[],
): string {
  const state = deliveries === undefined
    ? "waiting for the programs to exit"
    : `the shortest log has ${Math.min(...entryCounts)} of ${deliveries} entries`;
  return `${Math.floor(elapsedMs / 1000)} s: ${state}`;
}
