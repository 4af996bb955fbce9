/**
 * The problems that say why a run ended early. Stored logs contain these texts, so the parts that
 * identify them must not change.
 */

export const INTERRUPTED_PROBLEM = "interrupted before its end, so much of it may be missing";

/** The start of the problem for any other cause. */
export const CUT_SHORT = "the run was cut short";

export function isCutShortProblem(problem: string): boolean {
  return problem === INTERRUPTED_PROBLEM || problem.startsWith(CUT_SHORT);
}
