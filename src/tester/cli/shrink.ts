/**
 * Shrinks a failing run for as long as it fails in the same way.
 *
 * Real processes are nondeterministic. So a smaller run counts only if it fails twice, and the
 * smallest is repeated to show the user how reliably it fails.
 */

import { pause } from "../../os/pause.ts";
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
   * How often the smallest run was repeated, and how often it failed again; 0 if the repeats didn't
   * confirm it.
   */
  readonly repeats: number;
  readonly failures: number;
}

const SEARCH_TIMEOUT_MS = 60_000;
/**
 * The smallest run must fail in half of `REPEATS` runs. Otherwise larger ones are tried, up to
 * `MAX_CANDIDATES` in all.
 */
const REPEATS = 4;
const MAX_CANDIDATES = 3;

/**
 * Nodes that never converge would use up all of `--settle` in each run, so the search first allows
 * only this much. The repeats show whether that was misleading.
 */
const QUICK_SETTLE_MS = 1000;

/** Shrinks a run. Returns null if no smaller one fails. */
export async function shrink(
  failedRun: CheckedRun,
  options: ShrinkOptions,
): Promise<ShrinkResult | null> {
  const { jobs, stop, onProgress } = options;
  const { settleMs } = failedRun.test;
  let runs = 0;
  let smallerRuns: CheckedRun[] = [];
  const runIfFailing: Runner = async (test, stop) => {
    const run = await options.run(test, stop);
    if (run !== null) onProgress((smallerRuns.at(-1) ?? failedRun).test, ++runs);
    return run !== null && failureSignature(run) === failureSignature(failedRun) ? run : null;
  };
  const isSlow = failedRun.reason!.mayResolve && (settleMs ?? DEFAULTS.settleMs) > QUICK_SETTLE_MS;
  for (const searchSettleMs of isSlow ? [QUICK_SETTLE_MS, settleMs] : [settleMs]) {
    const start = { ...failedRun, test: { ...failedRun.test, settleMs: searchSettleMs } };
    smallerRuns = [];
    for await (const smaller of search(start, runIfFailing, jobs, stop)) smallerRuns.push(smaller);
    if (smallerRuns.length === 0) return null;
    for (const { test } of smallerRuns.toReversed().slice(0, MAX_CANDIDATES)) {
      const failures = await repeat({ ...test, settleMs }, runIfFailing, jobs, stop);
      if (2 * failures.length >= REPEATS && !stop.aborted) {
        return { smallest: failures[0]!, runs, repeats: REPEATS, failures: failures.length };
      }
    }
    // This result is unconfirmed, so return it only if the search used the full `--settle`.
    if (searchSettleMs === settleMs) {
      return { smallest: smallerRuns.at(-1)!, runs, repeats: 0, failures: 0 };
    }
  }
  return null;
}

/** Repeats a test and returns the runs that failed. */
async function repeat(
  test: SeededTest,
  runIfFailing: Runner,
  jobs: number,
  stop: AbortSignal,
): Promise<CheckedRun[]> {
  const failures: CheckedRun[] = [];
  await findInParallel(Array(REPEATS).keys(), jobs, stop, async (_, stop) => {
    const run = await runIfFailing(test, stop);
    if (run !== null) failures.push(run);
    return null;
  });
  return failures;
}

/** Identifies the failure that shrinking must preserve. */
function failureSignature({ verdict, reason, record }: CheckedRun): string {
  return `${verdict} ${reason?.property} ${record.nodeError?.kind}`;
}

/** Yields ever smaller runs that fail. */
async function* search(
  start: CheckedRun,
  runIfFailing: Runner,
  jobs: number,
  stop: AbortSignal,
): AsyncGenerator<CheckedRun> {
  const searchTimeout = new AbortController();
  void pause(SEARCH_TIMEOUT_MS, AbortSignal.any([stop, searchTimeout.signal])).then(() =>
    searchTimeout.abort()
  );
  /**
   * The tests that passed, and the changes that produced them. Those changes are tried last from
   * then on.
   */
  const passedTests = new Set<string>();
  const ineffectiveChanges = new Set<string>();
  const testKey = (test: SeededTest) => testArgs(test).join(" ");
  try {
    for (let run: CheckedRun | null = start;;) {
      const tests: [string, SeededTest][] = [
        ...generateSmallerTests(run.test, run.reason!.witness!),
      ]
        .filter(([, test]) => !passedTests.has(testKey(test)))
        .sort(([a], [b]) => Number(ineffectiveChanges.has(a)) - Number(ineffectiveChanges.has(b)));
      run = await findInParallel(
        tests,
        jobs,
        searchTimeout.signal,
        async ([change, test], stop) => {
          const failure = await runIfFailing(test, stop) && await runIfFailing(test, stop);
          if (failure !== null || stop.aborted) return failure;
          passedTests.add(testKey(test));
          ineffectiveChanges.add(change);
          return null;
        },
      );
      if (run === null) return;
      yield run;
    }
  } finally {
    searchTimeout.abort();
  }
}
