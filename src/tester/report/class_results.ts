/** The results of a class, as the terminal, the index page and the CSV file show them. */

/** One student's result in one test. Its text may contain anything that a program printed. */
export interface TestResult {
  readonly verdict: "right" | "wrong" | "inconclusive" | "not graded";
  /** Why the verdict is wrong or inconclusive; otherwise null. */
  readonly reason: string | null;
  /** The file name of the test's report, if there is one. */
  readonly page: string | null;
}

export interface StudentResults {
  readonly name: string;
  /** By column, for the tests that the roster lists for this student. */
  readonly results: ReadonlyMap<string, TestResult>;
}

export interface ClassResults {
  /** The tests: each is a workload with its options. */
  readonly columns: readonly string[];
  readonly students: readonly StudentResults[];
}

export function countVerdicts({ results }: StudentResults, wanted: TestResult["verdict"]): number {
  return [...results.values()].filter(({ verdict }) => verdict === wanted).length;
}
