/** The results of all gradings in one folder, and the columns and file names that they occupy. */

import { TEST_WORKLOADS } from "../protocol/messages.ts";
import type { Cells, GradedStudent, GradeSheet } from "../report/class_csv.ts";
import { type ClassResults, isVerdict, type TestResult } from "../report/class_results.ts";

const FORMAT = 1;
/** The fields that are maps. They are stored as lists of pairs, which keeps their order. */
const MAP_FIELDS = ["tests", "stems", "results", "checks", "base"];

/** Where one student's result in one test goes. */
export interface Place {
  readonly column: string;
  /** The name of its folder of `--out`, and that of its report without the extension. */
  readonly stem: string;
}

export class Gradebook {
  /** By column, the options that its test was graded with; null if they are unknown. */
  #tests = new Map<string, string | null>();
  /** By a name and a column, with a newline between them. */
  #stems = new Map<string, string>();
  #students = new Map<string, GradedStudent>();

  /** @throws {SyntaxError} If the text isn't from {@linkcode format}. */
  static parse(text: string): Gradebook {
    const book = new Gradebook();
    try {
      const { format, tests, stems, students } = JSON.parse(
        text,
        (field, value) => MAP_FIELDS.includes(field) ? new Map(value) : value,
      );
      if (format === FORMAT && tests.size >= 0 && stems.size >= 0) {
        book.#tests = tests;
        book.#stems = stems;
        for (const student of students) book.#students.set(student.name, student);
        return book;
      }
    } catch {
      // It is damaged.
    }
    throw new SyntaxError("damaged, or from a later release of mpcomm");
  }

  /** Recovers the results from the rows of a CSV file that has no gradebook beside it. */
  static fromRows(rows: readonly Cells[]): Gradebook {
    const book = new Gradebook();
    for (const row of rows) {
      const name = row.get("name")!;
      const verdicts = [...row].flatMap(([title, text]) =>
        isVerdict(text) ? [[title, text] as const] : []
      );
      const tests = [...row].filter(([title, text]) => text !== "" && workloadOf(title));
      const checks = new Map(verdicts.filter(([title]) => !workloadOf(title)));
      const checkedTest = tests.find(([title]) => workloadOf(title) === "sockets")?.[0];
      const results = new Map(tests.map(([column, text]): [string, TestResult] => [column, {
        verdict: isVerdict(text) || text === "not handed in" ? text : "not graded",
        reason: tests.length === 1 && row.get("reason") || null,
        page: `${book.place(name, column, null).stem}.html`,
        checks: column === checkedTest ? checks : new Map(),
        warnings: [],
      }]));
      // A verdict that contradicts the count or the reason was edited, so the row keeps its text.
      const rightCount = tests.filter(([, text]) => text === "right").length;
      const isConsistent = row.get("right") === `${rightCount}` &&
        (rightCount === tests.length) === !row.get("reason") &&
        results.values().every(({ verdict }) => verdict !== "not graded");
      const titles = [...results.keys(), ...checkedTest ? checks.keys() : [], "warnings", "reason"];
      const ownTitles = ["name", "right", "tests", ...isConsistent ? titles : []];
      const base = new Map([...row].filter(([title]) => ownTitles.includes(title)));
      if (tests.length === 0) continue;
      book.#students.set(name, { name, results, base, isImported: true, isPending: false });
    }
    return book;
  }

  get results(): ClassResults {
    return { columns: [...this.#tests.keys()], students: [...this.#students.values()] };
  }

  /**
   * Reserves a result's place. It is the same in every grading, and never another result's, even on
   * a case-insensitive file system.
   *
   * @param options Those of the command line that tell tests with the same title apart.
   */
  place(name: string, title: string, options: string | null): Place {
    const isSameTest = (this.#tests.get(title) ?? options) === options;
    const column = isSameTest ? title : `${title} (${options || "default options"})`;
    this.#tests.set(column, options);
    const stem = this.#stems.getOrInsertComputed(`${name}\n${column}`, () => {
      const shortName = [...name.replace(/[^\p{L}\p{N}]+/gu, "_")].slice(0, 50).join("");
      const start = `${shortName}-${workloadOf(title)}`;
      const taken = new Set(this.#stems.values().map(foldCase));
      for (let count = 1;; count++) {
        const stem = count === 1 ? start : `${start}-${count}`;
        if (!taken.has(foldCase(stem))) return stem;
      }
    });
    return { column, stem };
  }

  find(name: string, column: string): TestResult | undefined {
    return this.#students.get(name)?.results.get(column);
  }

  set(name: string, column: string, result: TestResult): void {
    this.#tests.getOrInsert(column, null);
    const student = this.#students.get(name);
    const results = new Map(student?.results).set(column, result);
    const { base = new Map(), isImported = false } = student ?? {};
    this.#students.set(name, { name, results, base, isImported, isPending: true });
  }

  /** Merges the results that the sheet doesn't have yet, which are all if it is new. */
  mergeInto(sheet: GradeSheet, isNew: boolean): void {
    const students = [...this.#students.values()]
      .map((student) => isNew ? { ...student, isPending: true } : student);
    for (const student of sheet.merge([...this.#tests.keys()], students)) {
      this.#students.set(student.name, student);
    }
  }

  format(): string {
    const students = [...this.#students.values()];
    const data = { format: FORMAT, tests: this.#tests, stems: this.#stems, students };
    return JSON.stringify(data, (_, value) => value instanceof Map ? [...value] : value);
  }
}

/** Returns the workload of a test's column, or undefined for any other column. */
function workloadOf(title: string): string | undefined {
  const word = /^(\S+)(?:$| -| \((?:-|default))/.exec(title)?.[1];
  return TEST_WORKLOADS.find((workload) => workload === word);
}

/** Going through upper case also equates letters such as ß and ss, or σ and ς. */
function foldCase(text: string): string {
  return text.toLowerCase().toUpperCase().normalize();
}
