/** Runs and checks programs that exchange JSON messages on stdin and stdout. */

import { plural } from "../../base/plural.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Topology } from "../../net/emulation/topology.ts";
import { capitalize } from "../../report/model/formats.ts";
import { type CheckResult, checkRun } from "../checkers/check_run.ts";
import { checkLimits, describeReading, readLimits } from "../checkers/limits.ts";
import { checkDeliveries } from "../checkers/multicast.ts";
import type { Finding } from "../history/run_history.ts";
import { formatHistory } from "../host/jepsen_history.ts";
import { executeRun, type Program, type RunResult } from "../host/test_run_host.ts";
import { nodeName } from "../protocol/messages.ts";
import type { RunRecord } from "../protocol/run_record.ts";
import type { Phase } from "../protocol/test_run.ts";
import { describeSummary, type TestRunStats } from "../report/run_summary.ts";
import type { CheckedRun, Driver, Runner, RunObservers, RunWarning } from "./checked_run.ts";
import { measureCosts, summarizeRun } from "./run_costs.ts";
import { DEFAULTS } from "./test_options.ts";
import { describeFinding, withFullStop } from "./test_output.ts";
import {
  buildRunSettings,
  checkCommandExists,
  loadTestTopology,
  type SeededTest,
  testClaims,
} from "./test_settings.ts";

/** @throws {UsageError} If the program or the topology is missing. */
export async function openDriver(
  test: SeededTest,
  jobs: number | undefined,
  terminal: Terminal,
): Promise<Driver> {
  await checkCommandExists(test.command[0]!);
  const topology = await loadTestTopology(test, (text) => terminal.warn(text));
  return {
    test,
    jobs: jobs ?? navigator.hardwareConcurrency,
    toleratesInconclusiveRuns: true,
    outLabel: "History and logs",
    createRunner: (observers) => createRunner(topology, observers),
  };
}

/** Creates the runner for all runs of one test. */
export function createRunner(topology: Topology | null, observers: RunObservers): Runner {
  const { isTranscribed, createTracer, createWriter, onProgress } = observers;
  return async (test, stop) => {
    if (stop.aborted) return null;
    const { command: [executable, ...args], memoryBytes = DEFAULTS.memoryBytes } = test;
    const program: Program = { command: [executable!, ...args], memoryBytes };
    // Shrinking may have removed the topology.
    const settings = buildRunSettings(test, test.topology === undefined ? null : topology);
    const names = Array.from({ length: settings.nodes }, (_, node) => nodeName(node));
    const writer = createWriter?.(test);
    using logs = writer?.openLogs("logs", names);
    let partialRecord: RunRecord | undefined;
    const result = await executeRun(settings, program, {
      stop,
      isTranscribed,
      createListener: createTracer && ((toRunTime) => createTracer(names, toRunTime)),
      onProgress: (phase, record) => onProgress?.(describePhase(phase, record)),
      onStderr: (node, bytes) => logs?.append(node, bytes),
      onStopped: (record) => partialRecord = record,
    });
    const run = result && toCheckedRun(test, names, result);
    await writer?.saveHistory(formatHistory(run?.record ?? partialRecord!, settings.workload));
    await writer?.saveVerdict(run);
    return run;
  };
}

function toCheckedRun(test: SeededTest, names: readonly string[], result: RunResult): CheckedRun {
  const { record } = result;
  const checkResult = checkRunAndLimits(test, record);
  const hasDeliveries = record.nodeError === null && record.deliveries.length > 0;
  return {
    ...result,
    ...checkResult,
    test,
    names,
    warnings: checkResult.warnings.map(toWarning),
    describeStats: (stats) => describeStats(test, record, stats),
    checkDeliveries: () => hasDeliveries ? checkDeliveries(record, test.uniform) : null,
  };
}

function checkRunAndLimits(test: SeededTest, record: RunRecord): CheckResult {
  const result = checkRun(record, testClaims(test));
  const hasLimits =
    (test.maxMsgsPerOp ?? test.maxMedianLatencyMs ?? test.maxLatencyMs) !== undefined;
  if (!hasLimits || record.nodeError !== null) return result;
  return checkLimits(
    result,
    record,
    test,
    measureCosts(test, record, summarizeRun({ test, record })),
  );
}

/** Describes a fault that didn't fail a run under Maelstrom's rules. */
function toWarning(finding: Finding): RunWarning {
  // Only about extra fields is Maelstrom the stricter one.
  const text = finding.property === "fields"
    ? withFullStop(finding.sentence!)
    : `this passes in Maelstrom, but not with --rules mpcomm: ${describeFinding(finding)}`;
  return { property: finding.property, sentence: finding.sentence!, text };
}

function describeStats(test: SeededTest, record: RunRecord, stats: TestRunStats): string[] {
  const readings = readLimits(test, measureCosts(test, record, stats));
  return [
    ...describeSummary(stats, record.hitReplyLimit),
    ...readings.map((reading) => `${capitalize(describeReading(reading))}.`),
  ];
}

function describePhase(phase: Phase, { requests, endedAt, healedAt }: RunRecord): string {
  const seconds = (ms: number) => `${Math.floor(ms / 1000)} s`;
  if (phase === "load") return `${seconds(endedAt)}: ${plural(requests.length, "request")}`;
  if (phase === "drain") return "Waiting for the last answers";
  if (phase === "settle") return `Waiting for the nodes to agree: ${seconds(endedAt - healedAt)}`;
  return endedAt < 2000
    ? "Starting the nodes"
    : `Waiting for init_ok or topology_ok for ${seconds(endedAt)}: does the program flush stdout?`;
}
