/**
 * Runs `mpcomm test --grade`: tests all programs in a roster, and prints a table of the verdicts.
 * With `--report` or `--out`, it also writes an index page and a CSV file.
 */

import { rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { plural } from "../../base/plural.ts";
import { EXIT_FAILURE, inputError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { checkTopologyRereadable } from "../../cli/topology_file.ts";
import { BUILD_DESCRIPTION } from "../../cli/version.ts";
import { makeTemporaryFolder } from "../../os/files.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import { checkOutputFile, makeOutputFolder } from "../../report/cli/write_report.ts";
import { formatTable } from "../../text/table.ts";
import { findErrorLine } from "../protocol/crash_output.ts";
import {
  type ClassResults,
  countVerdicts,
  describeUnchecked,
  type TestResult,
} from "../report/class_results.ts";
import type { ClassFiles } from "./class_files.ts";
import { type Grade, openGrader } from "./grade_submission.ts";
import { openGradingQueue } from "./grading_queue.ts";
import { loadRoster, type Submission } from "./roster.ts";
import { EXIT_CODES, newSeed } from "./run_seeds.ts";
import { findSubmissionFiles } from "./submission_files.ts";
import { formatFlags, optionName, type TestFlags, type TestOptions } from "./test_options.ts";
import { describeViolation, printWarning, styleVerdict, withFullStop } from "./test_output.ts";
import { inapplicableFlags, loadTestTopology } from "./test_settings.ts";

/** The default time limit for one program with one workload. */
const DEFAULT_MAX_TIME_MS = 600_000;

/** The properties that a program which fails or hangs doesn't meet. Its stderr may say why. */
const STDERR_PROPERTIES: ReadonlySet<string | null> = new Set([
  "protocol",
  "termination",
  "deliveries",
]);

const CHECK_VERDICTS = { holds: "right", violated: "wrong", inconclusive: "inconclusive" } as const;

/** Grades the submissions in a roster and returns the exit code. */
export async function runGrade(
  file: string,
  options: TestOptions,
  terminal: Terminal,
): Promise<number> {
  const { seed = newSeed(), maxTimeMs = DEFAULT_MAX_TIME_MS } = options;
  const warn = (text: string) => terminal.warn(text);
  const commonFlags = { ...options, seed, maxTimeMs };
  const submissions = await loadRoster(file, options.workload, commonFlags, warn)
    .catch((error) => Promise.reject(inputError(error)));
  const files = findSubmissionFiles(file, submissions, options);
  warnAboutUnusedFlags(commonFlags, submissions, terminal);
  for (const topology of new Set(submissions.map(({ test }) => test.topology))) {
    if (topology !== undefined) await checkTopologyRereadable(topology);
    await loadTestTopology({ topology }, warn);
  }
  const gradeSubmission = await openGrader(options);
  const queue = await openGradingQueue(submissions, options, terminal);
  // Every test needs a temporary folder. Without one, fail before the old results are removed.
  await Deno.remove(makeTemporaryFolder());
  if (options.report !== undefined) await makeOutputFolder(options.report, "--report", terminal);
  const reportPaths = assignPaths(submissions, options.report, ".html");
  const outPaths = assignPaths(submissions, options.out, "");
  for (const reportPath of reportPaths.values()) await checkOutputFile(reportPath);
  const classFiles = await openClassFiles(file, options, terminal);
  await clearOutFolders([...outPaths.values()], terminal);
  await classFiles?.clear();
  using signals = catchSignals({ terminal });
  terminal.print(
    `Grading ${plural(submissions.length, "test")}, ${queue.pace}, all from seed ${seed}.`,
  );
  const grades = new Map<Submission, Grade>();
  const showProgress = () => terminal.progress(`${grades.size} of ${submissions.length} graded`);
  showProgress();
  const runTest = (submission: Submission, stop: AbortSignal): Promise<Grade> =>
    gradeSubmission(
      submission,
      files.get(submission)!,
      reportPaths.get(submission) ?? null,
      outPaths.get(submission) ?? null,
      stop,
    );
  await queue.run(runTest, (submission, grade) => {
    const { name, column, folder, test: { workload } } = submission;
    grades.set(submission, grade);
    for (const text of grade.warnings) terminal.warn(escapeControls(`${name}, ${column}: ${text}`));
    terminal.event({ event: "grade", name, workload, test: column, folder, ...grade });
    showProgress();
  }, signals.stop);
  const results = collectResults(submissions, grades);
  terminal.result(formatResults(results, terminal));
  // If no test could even start, the machine is at fault: write nothing, and keep the old reports.
  if (!grades.values().some(({ seed, verdict }) => seed !== null || verdict !== "inconclusive")) {
    return signals.exitCode(EXIT_FAILURE);
  }
  await removeStaleReports(reportPaths, grades);
  const missingReports = [...reportPaths].filter(([submission]) =>
    isReportMissing(grades.get(submission))
  );
  for (const [, reportPath] of missingReports) {
    terminal.error(`--report: Cannot write ${reportPath}`);
  }
  const failedOutPaths = [...outPaths].filter(([submission]) =>
    isOutMissing(grades.get(submission))
  );
  for (const [, outPath] of failedOutPaths) terminal.error(`--out: Cannot write to ${outPath}`);
  if (missingReports.length > 0) return signals.exitCode(EXIT_FAILURE);
  if (options.report !== undefined) terminal.print(`Reports: ${options.report}`);
  if (classFiles === null) {
    terminal.print(
      "\nFor a report on each test, an index page and a CSV file, add --report FOLDER.",
    );
  } else {
    const command = gradingCommandLine(file, { ...options, seed });
    await classFiles.write(results, { version: BUILD_DESCRIPTION, command });
  }
  if (failedOutPaths.length > 0) return signals.exitCode(EXIT_FAILURE);
  if (options.out !== undefined) terminal.print(`Histories and logs: ${options.out}`);
  const verdicts = new Set(grades.values().map(({ verdict }) => verdict));
  const worst = (["wrong", "inconclusive"] as const).find((verdict) => verdicts.has(verdict));
  return signals.exitCode(EXIT_CODES[worst ?? "right"]);
}

/** Returns the writer of the index page and the CSV file, or null if they have no folder. */
async function openClassFiles(
  roster: string,
  { report, out }: TestOptions,
  terminal: Terminal,
): Promise<ClassFiles | null> {
  const folder = report ?? out;
  if (folder === undefined) return null;
  const { ClassFiles } = await import("./class_files.ts");
  return new ClassFiles(folder, report === undefined ? "--out" : "--report", roster, terminal);
}

/** Warns about the command line's options that apply to none of the roster's workloads. */
function warnAboutUnusedFlags(
  flags: TestFlags,
  submissions: readonly Submission[],
  terminal: Terminal,
): void {
  const unusedFields = submissions
    .map(({ test }) => new Set(inapplicableFlags(flags, test.workload)))
    .reduce((common, fields) => common.intersection(fields));
  for (const field of unusedFields) {
    printWarning(`${optionName(field)} has no effect in any of these workloads`, terminal);
  }
}

/** Returns the command line that grades a class again, with the same seeds. */
function gradingCommandLine(file: string, options: TestOptions): string {
  const { workload, report, out } = options;
  return commandLine([
    "mpcomm",
    "test",
    ...workload === undefined ? [] : [workload],
    ...optionArgs({ "--grade": file, "--report": report, "--out": out }),
    ...formatFlags(options),
  ]);
}

/** Removes old reports that this grading didn't overwrite: they would contradict the table. */
async function removeStaleReports(
  reportPaths: ReadonlyMap<Submission, string>,
  grades: ReadonlyMap<Submission, Grade>,
): Promise<void> {
  for (const [submission, reportPath] of reportPaths) {
    if (grades.get(submission)?.report !== reportPath) await rm(reportPath, { force: true });
  }
}

/** Returns whether a test finished at least one run but wrote no report, which it always should. */
function isReportMissing(grade: Grade | undefined): boolean {
  return grade !== undefined && grade.runs > 0 && grade.report === null;
}

function isOutMissing(grade: Grade | undefined): boolean {
  return grade !== undefined && grade.runs > 0 && grade.out === null;
}

/** Removes an earlier grading's histories and logs, once all folders have proved usable. */
async function clearOutFolders(paths: readonly string[], terminal: Terminal): Promise<void> {
  if (paths.length === 0) return;
  const { OutFolder } = await import("./out_folder.ts");
  for (const path of paths) (await OutFolder.open(path, terminal))[Symbol.dispose]();
  for (const path of paths) {
    using folder = await OutFolder.open(path, terminal);
    folder.clear();
  }
}

/** Assigns each test a path in a folder. The names are unique even on case-insensitive file systems. */
function assignPaths(
  submissions: readonly Submission[],
  folder: string | undefined,
  extension: string,
): Map<Submission, string> {
  const counts = new Map<string, number>();
  return new Map(
    folder === undefined ? [] : submissions.map((submission) => {
      const name = [...submission.name.replace(/[^\p{L}\p{N}]+/gu, "_")].slice(0, 50).join("");
      const stem = `${name}-${submission.test.workload}`;
      // Going through upper case also equates letters such as ß and ss, or σ and ς.
      const foldedStem = stem.toLowerCase().toUpperCase().normalize();
      const count = (counts.get(foldedStem) ?? 0) + 1;
      counts.set(foldedStem, count);
      return [submission, join(folder, `${stem}${count === 1 ? "" : `-${count}`}${extension}`)];
    }),
  );
}

function collectResults(
  submissions: readonly Submission[],
  grades: ReadonlyMap<Submission, Grade>,
): ClassResults {
  return {
    columns: [...new Set(submissions.map(({ column }) => column))],
    students: [...Map.groupBy(submissions, ({ name }) => name)].map(([name, ownSubmissions]) => ({
      name,
      results: new Map(
        ownSubmissions.map((each) => [each.column, toResult(each, grades.get(each))]),
      ),
    })),
  };
}

function toResult({ column, classColumn }: Submission, grade: Grade | undefined): TestResult {
  if (grade === undefined) {
    return { verdict: "not graded", reason: null, page: null, checks: new Map(), warnings: [] };
  }
  const { verdict, report, checks = [], unchecked = [], warnings } = grade;
  return {
    verdict,
    reason: verdict === "right" ? null : describeReason(grade),
    page: report && basename(report),
    checks: new Map(checks.map(({ name, outcome }) => [name, CHECK_VERDICTS[outcome]])),
    warnings,
    unchecked,
    isAdapted: column === classColumn,
  };
}

function describeReason(grade: Grade): string {
  const { verdict, property, sentence, advice, stderr, checks = [] } = grade;
  const otherFailures = checks
    .filter((check) => check.details.length > 0 && check.sentence !== sentence)
    .map((check) => ` Also, "${check.name}" failed: ${check.sentence}.`);
  const prefix = verdict === "wrong" && property && property !== "protocol"
    ? `${describeViolation(property)}: `
    : "";
  const stderrNote = STDERR_PROPERTIES.has(property) && stderr.length > 0
    ? ` From its stderr: ${(findErrorLine(stderr) ?? stderr.at(-1)!).trim()}`
    : "";
  const hint = advice === null ? "" : ` ${withFullStop(advice)}`;
  return escapeControls(`${prefix}${sentence}.${otherFailures.join("")}${hint}${stderrNote}`);
}

/** Formats the table, followed by the reason for each verdict other than "right". */
function formatResults({ columns, students }: ClassResults, terminal: Terminal): string {
  const rows = students.map((student) => {
    const cells = columns.map((column) => {
      const verdict = student.results.get(column)?.verdict;
      if (verdict === undefined) return "-";
      return verdict === "not graded" ? verdict : styleVerdict(verdict, terminal);
    });
    const score = `${countVerdicts(student, "right")} of ${student.results.size}`;
    return [escapeControls(student.name), ...cells, score];
  });
  const table = formatTable(["name", ...columns.map(escapeControls), "right"], rows, {
    styleHeader: terminal.bold,
    maxWidth: terminal.tableWidth,
  });
  const reasons = students.flatMap(({ name, results }) =>
    [...results].flatMap(([column, { reason }]) =>
      reason === null ? [] : `${escapeControls(`${name}, ${column}`)}: ${reason}`
    )
  );
  const unchecked = describeUnchecked({ columns, students }).map(escapeControls);
  return [table, reasons.join("\n"), unchecked.join("\n")].filter(Boolean).join("\n\n");
}
