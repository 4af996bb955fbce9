/**
 * Shrinks a failing run step by step, as long as the smaller run fails in the same way.
 *
 * Real processes are nondeterministic, so a smaller run counts only if it fails twice. The smallest
 * run is then repeated, to show the user how reliably it fails.
 */

import { type CheckedRun, findInParallel, type Runner } from "./checked_run.ts";
import { generateSmallerTests } from "./smaller_tests.ts";
import { DEFAULTS, testArgs } from "./test_options.ts";
import type { SeededTest } from "./test_settings.ts";

export interface ShrinkOptions {
  readonly run: Runner;
  readonly jobs: number;
  /** Ends the search early, with the results confirmed so far. */
  readonly stop: AbortSignal;
  /** Called after each run with the smallest failing test so far. */
  onProgress(smallest: SeededTest, runs: number): void;
}

/** The smallest failing run that was found. */
export interface ShrinkResult {
  readonly smallest: CheckedRun;
  /** The number of runs that the search took. */
  readonly runs: number;
  /**
   * How many times the smallest run was repeated, and how many of the repeats failed. Both are 0 if
   * the repeats didn't confirm the failure.
   */
  readonly repeats: number;
  readonly failures: number;
}

const SEARCH_TIMEOUT_MS = 60_000;
/**
 * The smallest run must fail in at least half of `REPEATS` repeats. Otherwise the next larger runs
 * are tried, up to `MAX_CANDIDATES` runs in total.
 */
const REPEATS = 4;
const MAX_CANDIDATES = 3;

/**
 * The settle time that the search tries first, because nodes that never converge would use up all
 * of `--settle` in each run. The repeats use the full `--settle`, so they show whether the shorter
 * time caused the failure.
 */
const QUICK_SETTLE_MS = 1000;

/** Shrinks a run. Returns null if no smaller run fails. */
export async function shrink(
  failedRun: CheckedRun,
  options: ShrinkOptions,
): Promise<ShrinkResult | null> {
  const { jobs, stop, onProgress } = options;
  const { settleMs } = failedRun.test;
  let runCount = 0;
  let smallerRuns: CheckedRun[] = [];
  const reproduceFailure: Runner = async (test, stop) => {
    const run = await options.run(test, stop);
    if (run !== null) onProgress((smallerRuns.at(-1) ?? failedRun).test, ++runCount);
    return run !== null && failureSignature(run) === failureSignature(failedRun) ? run : null;
  };
  const triesQuickSettle = failedRun.reason!.mayResolve &&
    (settleMs ?? DEFAULTS.settleMs) > QUICK_SETTLE_MS;
  for (const searchSettleMs of triesQuickSettle ? [QUICK_SETTLE_MS, settleMs] : [settleMs]) {
    const start = { ...failedRun, test: { ...failedRun.test, settleMs: searchSettleMs } };
    smallerRuns = [];
    for await (const smaller of search(start, reproduceFailure, jobs, stop)) {
      smallerRuns.push(smaller);
    }
    if (smallerRuns.length === 0) return null;
    for (const { test } of smallerRuns.toReversed().slice(0, MAX_CANDIDATES)) {
      const failures = await repeat({ ...test, settleMs }, reproduceFailure, jobs, stop);
      if (2 * failures.length >= REPEATS && !stop.aborted) {
        return {
          smallest: failures[0]!,
          runs: runCount,
          repeats: REPEATS,
          failures: failures.length,
        };
      }
    }
    // This result is unconfirmed, so return it only if the search used the full `--settle`.
    if (searchSettleMs === settleMs) {
      return { smallest: smallerRuns.at(-1)!, runs: runCount, repeats: 0, failures: 0 };
    }
  }
  return null;
}

/** Repeats a test and returns the runs that failed. */
async function repeat(
  test: SeededTest,
  reproduceFailure: Runner,
  jobs: number,
  stop: AbortSignal,
): Promise<CheckedRun[]> {
  const failures: CheckedRun[] = [];
  await findInParallel(Array(REPEATS).keys(), jobs, stop, async (_, stop) => {
    const run = await reproduceFailure(test, stop);
    if (run !== null) failures.push(run);
    return null;
  });
  return failures;
}

/** Identifies the failure that shrinking must preserve. */
function failureSignature({ verdict, reason, record }: CheckedRun): string {
  return `${verdict} ${reason?.property} ${record.nodeError?.kind}`;
}

/** Yields failing runs, each smaller than the previous one. */
async function* search(
  start: CheckedRun,
  reproduceFailure: Runner,
  jobs: number,
  stop: AbortSignal,
): AsyncGenerator<CheckedRun> {
  const end = AbortSignal.any([stop, AbortSignal.timeout(SEARCH_TIMEOUT_MS)]);
  /**
   * The tests that passed, and the changes that produced them. Later steps try those changes last.
   */
  const passedTests = new Set<string>();
  const ineffectiveChanges = new Set<string>();
  const testKey = (test: SeededTest) => testArgs(test).join(" ");
  for (let run: CheckedRun | null = start;;) {
    const tests: [string, SeededTest][] = [
      ...generateSmallerTests(run.test, run.reason!.witness!),
    ]
      .filter(([, test]) => !passedTests.has(testKey(test)))
      .sort(([a], [b]) => Number(ineffectiveChanges.has(a)) - Number(ineffectiveChanges.has(b)));
    run = await findInParallel(tests, jobs, end, async ([change, test], stop) => {
      const failure = await reproduceFailure(test, stop) && await reproduceFailure(test, stop);
      if (failure !== null || stop.aborted) return failure;
      passedTests.add(testKey(test));
      ineffectiveChanges.add(change);
      return null;
    });
    if (run === null) return;
    yield run;
  }
}
