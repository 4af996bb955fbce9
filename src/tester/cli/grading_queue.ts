/** Decides when each test of a class runs. */

import type { Grade } from "./grade_submission.ts";
import type { Submission } from "./roster.ts";
import { runUnderLoad } from "./run_under_load.ts";
import type { TestOptions } from "./test_options.ts";

export interface GradingQueue {
  /** How many tests run at a time, in words. */
  readonly pace: string;
  /** Grades every submission, and reports each final grade. An aborted test has none. */
  run(
    grade: (
      submission: Submission,
      stop: AbortSignal,
      onSpawn: (pid: number) => void,
    ) => Promise<Grade>,
    onGraded: (submission: Submission, grade: Grade & { readonly repeats: number }) => void,
    stop: AbortSignal,
  ): Promise<void>;
}

/** @throws {Error} If this machine can't run the tests. */
export async function openGradingQueue(
  submissions: readonly Submission[],
  options: TestOptions,
): Promise<GradingQueue> {
  const socketTests = submissions.filter(({ test }) => test.workload === "sockets");
  if (socketTests.length > 0) {
    await (await import("./sockets/socket_driver.ts")).prepareGrading(socketTests, options);
  }
  const { jobs: maxJobs = Infinity } = options;
  // Socket programs rely on sleeps while they start, so they start one after the other.
  const minJobs = socketTests.length > 0 ? 1 : navigator.hardwareConcurrency;
  return {
    pace: `${maxJobs < Infinity ? `up to ${maxJobs}` : "as many"} at a time as the load allows`,
    run: (grade, onGraded, stop) =>
      runUnderLoad(
        submissions,
        { minJobs, maxJobs },
        grade,
        (submission, result, repeats) => onGraded(submission, { ...result, repeats }),
        stop,
      ),
  };
}
