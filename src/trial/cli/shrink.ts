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
  /** How often it was run as it is stated, and how often it failed. */
  readonly repeats: number;
  readonly failures: number;
}

/** How long a search may take. */
const SEARCH_MS = 60_000;
const REPEATS = 4;

/** Nodes that differ for good would take all of `--settle` in each run, so the search first allows them
 * only this. The repeats show whether that has misled it. */
const QUICK_SETTLE_MS = 1000;

/** Shrinks a run; null if no smaller one fails. */
export async function shrink(failed: JudgedRun, shrinking: Shrinking): Promise<Shrunk | null> {
  const { jobs, stop, onProgress } = shrinking;
  const { settleMs } = failed.test;
  let [runs, smallest] = [0, failed];
  const fails = async (test: SeededTest, stop: AbortSignal) => {
    const run = await shrinking.run(test, stop);
    if (run !== null) onProgress({ ...smallest.test, settleMs }, ++runs);
    return run !== null && signatureOf(run) === signatureOf(failed) ? run : null;
  };
  const isSlow = failed.reason!.mayMend && (settleMs ?? DEFAULTS.settleMs) > QUICK_SETTLE_MS;
  for (const searchSettleMs of isSlow ? [QUICK_SETTLE_MS, settleMs] : [settleMs]) {
    smallest = { ...failed, test: { ...failed.test, settleMs: searchSettleMs } };
    const start = smallest;
    for await (const smaller of search(start, fails, jobs, stop)) smallest = smaller;
    if (smallest === start) return null;
    // Stopped, there is no time to confirm anything.
    const isAsStated = searchSettleMs === settleMs;
    if (stop.aborted) return isAsStated ? { smallest, runs, repeats: 2, failures: 2 } : null;
    const test = { ...smallest.test, settleMs };
    const repeats: (JudgedRun | null)[] = [];
    await findInParallel(Array(REPEATS).keys(), jobs, stop, async (_, stop) => {
      const run = await fails(test, stop);
      if (!stop.aborted) repeats.push(run);
      return null;
    });
    const failures = [...isAsStated ? [smallest, smallest] : [], ...repeats].filter((run) =>
      run !== null
    );
    if (failures.length === 0) continue;
    const tried = repeats.length + (isAsStated ? 2 : 0);
    return { smallest: failures.at(-1)!, runs, repeats: tried, failures: failures.length };
  }
  return null;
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
  const [passed, idle] = [new Set<string>(), new Set<string>()];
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
