/**
 * One run of a test, judged; and many of them at once.
 *
 * @module
 */

import type { Topology } from "../../core/host/links/topology.ts";
import { judgeTrial, type TrialJudgement } from "../checkers/judge_trial.ts";
import { runTrial, type TrialRun, type TrialWatch } from "../host/run_trial.ts";
import { DEFAULTS } from "./test_options.ts";
import { claimsOf, type SeededTest, settingsOf } from "./test_settings.ts";

/** A run with its verdict. */
export interface JudgedRun extends TrialRun, TrialJudgement {
  readonly test: SeededTest;
}

/** Runs and judges; returns null if it is stopped. */
export type Runner = (test: SeededTest, stop: AbortSignal) => Promise<JudgedRun | null>;

/** Makes the runner for the runs of one test. */
export function runnerFor(topology: Topology | null, watch: Omit<TrialWatch, "stop">): Runner {
  return async (test, stop) => {
    const { command, memoryBytes = DEFAULTS.memoryBytes } = test;
    // A run that was made smaller may have lost its topology.
    const settings = settingsOf(test, test.topology === undefined ? null : topology);
    const run = await runTrial(settings, { command, memoryBytes }, { ...watch, stop });
    return run && { ...run, ...judgeTrial(run.record, claimsOf(test)), test };
  };
}

/**
 * Works on items, `jobs` of them at once, until something is found; then the others are stopped.
 *
 * @returns What was found first; null if nothing was, or `stop` came first.
 */
export async function findInParallel<Item, Found>(
  items: Iterable<Item>,
  jobs: number,
  stop: AbortSignal,
  work: (item: Item, stop: AbortSignal) => Promise<Found | null>,
): Promise<Found | null> {
  const done = new AbortController();
  const either = AbortSignal.any([stop, done.signal]);
  const rest = items[Symbol.iterator]();
  let found: Found | null = null;
  const workers = Array.from({ length: jobs }, async () => {
    try {
      for (let next; !either.aborted && !(next = rest.next()).done;) {
        const result = await work(next.value, either);
        if (result === null) continue;
        found ??= result;
        done.abort();
      }
    } catch (error) {
      done.abort();
      throw error;
    }
  });
  // Even after an error, nobody is left at work.
  await Promise.allSettled(workers);
  await Promise.all(workers);
  return found;
}
