/** Runs and checks a test, and runs many tests in parallel. */

import type { Topology } from "../../net/emulation/topology.ts";
import { type CheckResult, checkRun } from "../checkers/check_run.ts";
import { checkLimits } from "../checkers/limits.ts";
import {
  executeRun,
  type RunHooks,
  type RunRecord,
  type RunResult,
} from "../host/test_run_host.ts";
import { measureCosts, summarizeRun } from "./run_costs.ts";
import { DEFAULTS } from "./test_options.ts";
import { buildRunSettings, type SeededTest, testClaims } from "./test_settings.ts";

/** A run with its verdict. */
export interface CheckedRun extends RunResult, CheckResult {
  readonly test: SeededTest;
}

/** Runs and checks a test. Returns null if `stop` is aborted. */
export type Runner = (test: SeededTest, stop: AbortSignal) => Promise<CheckedRun | null>;

/** Writes the files of one run. */
export interface RunWriter extends Disposable {
  addStderr(node: number, bytes: Uint8Array): void;
  /** @param run Null if the run was stopped before its end. */
  save(record: RunRecord, run: CheckedRun | null): Promise<void>;
}

/** Creates the runner for all runs of one test. */
export function createRunner(
  topology: Topology | null,
  hooks: Omit<RunHooks, "stop">,
  createWriter?: (test: SeededTest) => RunWriter,
): Runner {
  return async (test, stop) => {
    if (stop.aborted) return null;
    const { command, memoryBytes = DEFAULTS.memoryBytes } = test;
    // Shrinking may have removed the topology.
    const settings = buildRunSettings(test, test.topology === undefined ? null : topology);
    using writer = createWriter?.(test);
    let partialRecord: RunRecord | undefined;
    const run = await executeRun(settings, { command, memoryBytes }, {
      ...hooks,
      stop,
      onStderr: writer?.addStderr,
      onStopped: (record) => partialRecord = record,
    });
    const checkedRun = run && { ...run, ...checkRunAndLimits(test, run.record), test };
    await writer?.save(run?.record ?? partialRecord!, checkedRun);
    return checkedRun;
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

/**
 * Processes up to `jobs` items concurrently until one yields a result, then stops the others.
 *
 * @returns The first result; null if there was none, or if `stop` was aborted first.
 */
export async function findInParallel<Item, Result>(
  items: Iterable<Item>,
  jobs: number,
  stop: AbortSignal,
  work: (item: Item, stop: AbortSignal) => Promise<Result | null>,
): Promise<Result | null> {
  const cancellation = new AbortController();
  const signal = AbortSignal.any([stop, cancellation.signal]);
  const iterator = items[Symbol.iterator]();
  let firstResult: Result | null = null;
  const workers = Array.from({ length: jobs }, async () => {
    try {
      for (let next; !signal.aborted && !(next = iterator.next()).done;) {
        const result = await work(next.value, signal);
        if (result === null) continue;
        firstResult ??= result;
        cancellation.abort();
      }
    } catch (error) {
      cancellation.abort();
      throw error;
    }
  });
  // Wait for all workers, even after an error.
  await Promise.allSettled(workers);
  await Promise.all(workers);
  return firstResult;
}
