/** Collects the unreadable parts of a history. */

import { MAX_PROBLEMS, type Problem } from "../../history/json_lines.ts";

export class ProblemList {
  /** The first problems. */
  readonly problems: Problem[] = [];
  /** The total number of problems. */
  problemCount = 0;

  addProblem(problem: Problem): void {
    this.problemCount++;
    if (this.problems.length < MAX_PROBLEMS) this.problems.push(problem);
  }
}
