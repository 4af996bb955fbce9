/** The results of a class, as the terminal, the index page and the CSV file show them. */

const VERDICTS = ["right", "wrong", "inconclusive"] as const;
type Verdict = (typeof VERDICTS)[number];

/** The columns of the CSV file that are neither a test nor a check. */
const FIXED_TITLES = ["name", "right", "tests", "warnings", "reason", "regrading"];

export function isVerdict(text: string | undefined): text is Verdict {
  return VERDICTS.some((verdict) => verdict === text);
}

/** One student's result in one test. Its text may contain anything that a program printed. */
export interface TestResult {
  readonly verdict: Verdict | "not handed in" | "not graded";
  /** Why the verdict isn't "right", if that is known. */
  readonly reason: string | null;
  /** The file name of the test's report, if there is one. */
  readonly page: string | null;
  /** The verdict of each of its scenario's checks, by name. */
  readonly checks: ReadonlyMap<string, Verdict>;
  readonly warnings: readonly string[];
  /** The rules that the test doesn't check. */
  readonly unchecked?: readonly string[];
  /** Whether the student's own scenario took the place of the class's. */
  readonly isAdapted?: boolean;
  /** The command line of the grading that it is from. */
  readonly command?: string;
  /** The absolute path of the submission, unless the class shares it. */
  readonly ownPath?: string | null;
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

/** The verdicts of one check, with a cell for each student. A cell is null without that check. */
export interface CheckColumn {
  readonly title: string;
  readonly cells: readonly (Verdict | null)[];
}

/**
 * A check is named after its test too, if some student has an earlier socket test, so adding a
 * test renames no column. An adapted scenario adds no column, unless no other has checks.
 */
export function listCheckColumns({ columns, students }: ClassResults): CheckColumn[] {
  const laterTests = new Set(
    students.flatMap(({ results }) =>
      columns.filter((column) => results.has(column) && column.startsWith("sockets")).slice(1)
    ),
  );
  const isAmbiguous = (column: string, name: string) =>
    laterTests.has(column) || [...columns, ...FIXED_TITLES].includes(name.toLowerCase());
  const titleChecks = ([column, { checks }]: [string, TestResult]): [string, Verdict][] =>
    [...checks].map((
      [name, verdict],
    ) => [isAmbiguous(column, name) ? `${column}: ${name}` : name, verdict]);
  const rows = students.map(({ results }) => new Map([...results].flatMap(titleChecks)));
  const tests = students.flatMap(({ results }) => [...results]);
  const classChecks = tests.filter(([, { isAdapted }]) => !isAdapted).flatMap(titleChecks);
  const titles = new Map(classChecks.length > 0 ? classChecks : tests.flatMap(titleChecks)).keys();
  return [...titles].map((title) => ({ title, cells: rows.map((row) => row.get(title) ?? null) }));
}

/** Returns a sentence for each test whose passes leave some rules unchecked. */
export function describeUnchecked({ columns, students }: ClassResults): string[] {
  return columns.flatMap((column) => {
    const rules = students.flatMap(({ results }) => results.get(column) ?? [])
      .flatMap(({ verdict, unchecked = [] }) => verdict === "right" ? unchecked : []);
    const scope = columns.length > 1 ? ` in ${column}` : "";
    return rules.length === 0 ? [] : `Not checked${scope}: ${[...new Set(rules)].join("; ")}.`;
  });
}

export function countVerdicts({ results }: StudentResults, wanted: TestResult["verdict"]): number {
  return [...results.values()].filter(({ verdict }) => verdict === wanted).length;
}
