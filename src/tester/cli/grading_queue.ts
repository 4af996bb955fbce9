/** Decides when each test of a class runs. */

import type { Terminal } from "../../cli/terminal/terminal.ts";
import { findInParallel } from "./checked_run.ts";
import type { Grade } from "./grade_submission.ts";
import type { Submission } from "./roster.ts";
import type { TestOptions } from "./test_options.ts";

export interface GradingQueue {
  /** How many tests run at a time, in words. */
  readonly pace: string;
  /** Grades every submission, and reports each final grade. An aborted test has none. */
  run(
    grade: (submission: Submission, stop: AbortSignal) => Promise<Grade>,
    onGraded: (submission: Submission, grade: Grade) => void,
    stop: AbortSignal,
  ): Promise<void>;
}

/** @throws {Error} If this machine can't run the tests. */
export async function openGradingQueue(
  submissions: readonly Submission[],
  options: TestOptions,
  terminal: Terminal,
): Promise<GradingQueue> {
  const jobs = await prepareMachine(submissions, options, terminal);
  return {
    pace: `${jobs} at a time`,
    async run(grade, onGraded, stop) {
      await findInParallel(submissions, jobs, stop, async (submission, stop) => {
        const result = await grade(submission, stop);
        if (!stop.aborted) onGraded(submission, result);
        return null;
      });
    },
  };
}

/** Checks that this machine can run the tests, and returns how many it runs in parallel. */
async function prepareMachine(
  submissions: readonly Submission[],
  options: TestOptions,
  terminal: Terminal,
): Promise<number> {
  const socketTests = submissions.filter(({ test }) => test.workload === "sockets");
  if (socketTests.length === 0) return options.jobs ?? navigator.hardwareConcurrency;
  const { prepareGrading } = await import("./sockets/socket_driver.ts");
  return await prepareGrading(socketTests, options, terminal);
}
