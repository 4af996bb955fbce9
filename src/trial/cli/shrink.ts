/**
 * Makes a run that fails smaller, as long as it fails in the same way.
 *
 * Real processes don't do the same each time. So a smaller run counts only if it fails twice, and the
 * smallest is repeated, to tell its user how much to expect of it.
 *
 * @module
 */

import { pause } from "../../core/host/pause.ts";
import { findInParallel, type JudgedRun, type Runner } from "./judged_run.ts";
import { smallerTests } from "./smaller_tests.ts";
import { DEFAULTS, testWords } from "./test_options.ts";
import type { SeededTest } from "./test_settings.ts";

/** What shrinking needs. */
export interface Shrinking {
  readonly run: Runner;
  readonly jobs: number;
  /** Ends it early, with what has been confirmed. */
  readonly stop: AbortSignal;
  /** Is told the smallest so far, after each run. */
  onProgress(smallest: SeededTest, runs: number): void;
}

/** The smallest run that was found. */
export interface Shrunk {
  readonly smallest: JudgedRun;
  /** How many runs that took. */
  readonly runs: number;
  /** How often it was repeated, and failed again; 0 if that has shown nothing. */
  readonly repeats: number;
  readonly failures: number;
}

/** How long a search may take. */
const SEARCH_MS = 60_000;
/** The smallest run has to fail in half of these repeats, or else one of the few before it is taken. */
const REPEATS = 4;
const RETREATS = 3;

/** Nodes that differ for good would take all of `--settle` in each run, so the search first allows them
 * only this. The repeats show whether that has misled it. */
const QUICK_SETTLE_MS = 1000;

/** Shrinks a run; null if no smaller one fails. */
export async function shrink(failed: JudgedRun, shrinking: Shrinking): Promise<Shrunk | null> {
  const { jobs, stop, onProgress } = shrinking;
  const { settleMs } = failed.test;
  let runs = 0;
  let found: JudgedRun[] = [];
  const fails: Runner = async (test, stop) => {
    const run = await shrinking.run(test, stop);
    if (run !== null) onProgress((found.at(-1) ?? failed).test, ++runs);
    return run !== null && signatureOf(run) === signatureOf(failed) ? run : null;
  };
  const isSlow = failed.reason!.mayMend && (settleMs ?? DEFAULTS.settleMs) > QUICK_SETTLE_MS;
  for (const searchSettleMs of isSlow ? [QUICK_SETTLE_MS, settleMs] : [settleMs]) {
    const start = { ...failed, test: { ...failed.test, settleMs: searchSettleMs } };
    found = [];
    for await (const smaller of search(start, fails, jobs, stop)) found.push(smaller);
    if (found.length === 0) return null;
    for (const { test } of found.toReversed().slice(0, RETREATS)) {
      const failures = await repeat({ ...test, settleMs }, fails, jobs, stop);
      if (2 * failures.length >= REPEATS && !stop.aborted) {
        return { smallest: failures[0]!, runs, repeats: REPEATS, failures: failures.length };
      }
    }
    // Stopped, there is no time to see whether it fails with all of `--settle`.
    if (searchSettleMs === settleMs) {
      return { smallest: found.at(-1)!, runs, repeats: 0, failures: 0 };
    }
  }
  return null;
}

/** Those of some repeats that have failed. */
async function repeat(
  test: SeededTest,
  fails: Runner,
  jobs: number,
  stop: AbortSignal,
): Promise<JudgedRun[]> {
  const failures: JudgedRun[] = [];
  await findInParallel(Array(REPEATS).keys(), jobs, stop, async (_, stop) => {
    const run = await fails(test, stop);
    if (run !== null) failures.push(run);
    return null;
  });
  return failures;
}

/** What has to stay the same. */
function signatureOf({ verdict, reason, record }: JudgedRun): string {
  return `${verdict} ${reason?.property} ${record.trouble?.kind}`;
}

/** Yields ever smaller runs that fail. */
async function* search(
  start: JudgedRun,
  fails: Runner,
  jobs: number,
  stop: AbortSignal,
): AsyncGenerator<JudgedRun> {
  const over = new AbortController();
  void pause(SEARCH_MS, AbortSignal.any([stop, over.signal])).then(() => over.abort());
  /** The runs that have passed, and their changes: those are tried last from then on. */
const passed = new Set<string>();
const idle = new Set<string>();
  const keyOf = (test: SeededTest) => testWords(test).join(" ");
  try {
    for (let run: JudgedRun | null = start;;) {
      const tests: [string, SeededTest][] = [...smallerTests(run.test, run.reason!.witness!)]
        .filter(([, test]) => !passed.has(keyOf(test)))
        .sort(([one], [other]) => Number(idle.has(one)) - Number(idle.has(other)));
      run = await findInParallel(tests, jobs, over.signal, async ([change, test], stop) => {
        const again = await fails(test, stop) && await fails(test, stop);
        if (again !== null || stop.aborted) return again;
        passed.add(keyOf(test));
        idle.add(change);
        return null;
      });
      if (run === null) return;
      yield run;
    }
  } finally {
    over.abort();
  }
}
