/**
 * The interface between the command and the two kinds of programs that it tests: those that speak
 * JSON (json_driver.ts), and those with their own sockets (sockets/socket_driver.ts).
 */

import type { Millis } from "../../base/process.ts";
import type { CheckResult } from "../checkers/check_run.ts";
import { isLimit } from "../checkers/limits.ts";
import type { CheckedDeliveries } from "../checkers/multicast.ts";
import type { Finding } from "../history/run_history.ts";
import type { NodeLogs } from "../host/node_logs.ts";
import type { RunResult, TranscriptListener } from "../host/test_run_host.ts";
import type { TestRunStats } from "../report/run_summary.ts";
import type { SeededTest } from "./test_settings.ts";

/** A valid test that is ready to run. */
export interface Driver {
  readonly test: SeededTest;
  /** The most seeds that run in parallel. */
  readonly jobs: number;
  /** Whether a right run outweighs inconclusive ones. */
  readonly toleratesInconclusiveRuns: boolean;
  /** What the files of `--out` are called in the output. */
  readonly outLabel: string;
  createRunner(observers: RunObservers): Runner;
}

/** Runs and checks a test. Returns null if `stop` is aborted. */
export type Runner = (test: SeededTest, stop: AbortSignal) => Promise<CheckedRun | null>;

export interface RunObservers {
  /** Whether messages and stderr are kept for a report. */
  readonly isTranscribed: boolean;
  readonly createTracer?:
    | ((names: readonly string[], toRunTime: (at: Millis) => Millis | null) => TranscriptListener)
    | undefined;
  readonly createWriter?: ((test: SeededTest) => RunWriter) | undefined;
  readonly onProgress?: (text: string) => void;
}

/** A run with its verdict. */
export interface CheckedRun extends RunResult, Omit<CheckResult, "warnings"> {
  readonly test: SeededTest;
  /** The nodes' names. */
  readonly names: readonly string[];
  readonly warnings: readonly RunWarning[];
  /** Returns the sentences about the run's traffic and cost. */
  describeStats(stats: TestRunStats): string[];
  /** Returns what the delivery matrix shows; null if the run has none. */
  checkDeliveries(): CheckedDeliveries | null;
  /** Whether a check of its script failed that a slow program can fail too. */
  readonly hasTimedMismatch?: boolean;
  /** The fields that only this workload's `trial` event has. */
  readonly eventFields?: Readonly<Record<string, unknown>>;
}

export interface RunWarning {
  /** What it is about. Over several runs, only the first warning about each is printed. */
  readonly property: string;
  readonly sentence: string;
  /** The sentence as it is printed. */
  readonly text: string;
}

/** Writes the files of one run. */
export interface RunWriter {
  readonly capturePath: string;
  /** Creates a folder with a file for each node. */
  openLogs(kind: "logs" | "stdout" | "stderr" | "deliveries", names: readonly string[]): NodeLogs;
  saveHistory(chunks: Iterable<string>): Promise<void>;
  /** @param run Null if the run was stopped before its end. */
  saveVerdict(run: CheckedRun | null): Promise<void>;
}

/** Whether a run is wrong only for reasons that no delay can cause in a right program. */
export function isSafetyViolation({ verdict, findings, hasTimedMismatch }: CheckedRun): boolean {
  const isTimed = ({ property, mayResolve }: Finding): boolean =>
    mayResolve || isLimit(property) || ["protocol", "availability"].includes(property);
  return verdict === "wrong" && !hasTimedMismatch &&
    !findings.some((each) => each.isPromised && each.outcome === "violated" && isTimed(each));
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
