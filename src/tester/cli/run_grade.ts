/**
 * Runs `mpcomm test --grade`: tests all programs in a roster, and prints a table of the verdicts.
 * With `--report` or `--out`, it also writes an index page and a CSV file.
 */

import { rm } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { plural } from "../../base/plural.ts";
import { EXIT_FAILURE, inputError } from "../../cli/exit_codes.ts";
import { escapeControls } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { readSharedTopology } from "../../cli/topology_file.ts";
import { makeTemporaryFolder } from "../../os/files.ts";
import { commandLine, optionArgs } from "../../os/shell_quote.ts";
import { checkOutputFile } from "../../report/cli/write_report.ts";
import { formatTable } from "../../text/table.ts";
import { findErrorLine } from "../protocol/crash_output.ts";
import {
  type ClassResults,
  countVerdicts,
  describeUnchecked,
  isVerdict,
  type TestResult,
} from "../report/class_results.ts";
import { ClassFiles, readGradebook } from "./class_files.ts";
import { type Grade, gradeSubmission, WITHOUT_RUN } from "./grade_submission.ts";
import { Gradebook } from "./gradebook.ts";
import { prepareSandboxes } from "./grading_sandbox.ts";
import { OutFolder } from "./out_folder.ts";
import { loadRoster, type Submission } from "./class_list.ts";
import { EXIT_CODES, newSeed } from "./run_seeds.ts";
import { runUnderLoad } from "./run_under_load.ts";
import { findSubmissionFiles } from "./submission_files.ts";
import { formatFlags, optionName, type TestFlags, type TestOptions } from "./test_options.ts";
import { describeViolation, printWarning, styleVerdict, withFullStop } from "./test_output.ts";
import { inapplicableFlags } from "./test_settings.ts";

/** The default time limit for one program with one workload. */
const DEFAULT_MAX_TIME_MS = 600_000;

/** The properties that a program which fails or hangs doesn't meet. Its stderr may say why. */
const STDERR_PROPERTIES: ReadonlySet<string | null> = new Set([
  "protocol",
  "termination",
  "deliveries",
]);

const CHECK_VERDICTS = { holds: "right", violated: "wrong", inconclusive: "inconclusive" } as const;

/**
 * The options that say what a program must do, and in which network. If they differ from those of
 * an earlier grading in the same folder, it is another test. More time or more runs make none.
 */
const DEFINING_FIELDS: readonly (keyof TestFlags)[] = [
  "scenario",
  "assignment",
  "order",
  "uniform",
  "isolation",
  "rules",
  "maxMsgsPerOp",
  "maxMedianLatencyMs",
  "maxLatencyMs",
  "topology",
  "link",
  "faults",
  "nemesis",
];

interface Outcome extends Omit<Grade, "verdict"> {
  readonly verdict: Grade["verdict"] | "not handed in";
}

/** Grades the submissions in a roster and returns the exit code. */
export async function runGrade(
  file: string,
  options: TestOptions,
  terminal: Terminal,
): Promise<number> {
  const { seed = newSeed(), maxTimeMs = DEFAULT_MAX_TIME_MS, jobs: maxJobs = Infinity } = options;
  const warn = (text: string) => terminal.warn(text);
  const commonFlags = { ...options, seed, maxTimeMs };
  const submissions = await loadRoster(file, options.workload, commonFlags, warn)
    .catch((error) => Promise.reject(inputError(error)));
  const resultsFolder = options.report ?? options.out ?? null;
  const folderOption = options.report === undefined ? "--out" : "--report";
  // An unreadable gradebook is refused when the folder is opened.
  const graded = resultsFolder === null
    ? null
    : await readGradebook(resultsFolder, []).catch(() => null);
  const files = findSubmissionFiles(file, submissions, options, graded?.results.students ?? []);
  warnAboutUnusedFlags(commonFlags, submissions, terminal);
  for (const topology of new Set(submissions.map(({ test }) => test.topology))) {
    if (topology !== undefined) await readSharedTopology(topology, warn);
  }
  const sandboxFor = options.noSandbox ? null : await prepareSandboxes(file);
  const present = submissions.filter((each) => files.get(each)!.absence === null);
  const socketTests = present.filter(({ test }) => test.workload === "sockets");
  if (socketTests.length > 0) {
    await (await import("./sockets/socket_driver.ts")).prepareGrading(socketTests, options);
  }
  // Every test needs a temporary folder. Without one, fail before anybody is graded.
  await Deno.remove(makeTemporaryFolder());
  const names = submissions.map(({ name }) => name);
  using classFiles = resultsFolder === null
    ? null
    : await ClassFiles.open(resultsFolder, folderOption, file, names, terminal);
  const gradebook = classFiles?.gradebook ?? new Gradebook();
  const definition = describeDefinition(options);
  const places = new Map(
    submissions.map((each) => [each, gradebook.place(each.name, each.column, definition)]),
  );
  const listPaths = (folder: string | undefined, extension: string) =>
    new Map(
      folder === undefined
        ? []
        : submissions.map((each) => [each, join(folder, places.get(each)!.stem + extension)]),
    );
  const reportPaths = listPaths(options.report, ".html");
  const outPaths = listPaths(options.out, "");
  for (const reportPath of reportPaths.values()) await checkOutputFile(reportPath);
  for (const outPath of outPaths.values()) {
    (await OutFolder.open(outPath, terminal))[Symbol.dispose]();
  }
  using signals = catchSignals({ terminal });
  const pace = `${
    maxJobs < Infinity ? `up to ${maxJobs}` : "as many"
  } at a time as the load allows`;
  terminal.print(`Grading ${plural(present.length, "test")}, ${pace}, all from seed ${seed}.`);
  const grades = new Map<Submission, Outcome>();
  const showProgress = () => terminal.progress(`${grades.size} of ${submissions.length} graded`);
  showProgress();
  // An interrupted test may have replaced its report, although its earlier result stays.
  const oldReports = new Map<Submission, Uint8Array | null>();
  const runTest = async (
    submission: Submission,
    stop: AbortSignal,
    onSpawn: (pid: number) => void,
  ) => {
    const reportPath = reportPaths.get(submission) ?? null;
    const outPath = outPaths.get(submission) ?? null;
    if (reportPath !== null && !oldReports.has(submission)) {
      oldReports.set(submission, await Deno.readFile(reportPath).catch(() => null));
    }
    const sandbox = sandboxFor?.(submission, files.get(submission)!) ?? null;
    return await gradeSubmission(submission, sandbox, reportPath, outPath, stop, onSpawn);
  };
  const onGraded = (submission: Submission, grade: Outcome, repeats: number): void => {
    const { name, folder, test: { workload } } = submission;
    const { column } = places.get(submission)!;
    grades.set(submission, grade);
    oldReports.delete(submission);
    for (const text of grade.warnings) terminal.warn(escapeControls(`${name}, ${column}: ${text}`));
    terminal.event({ event: "grade", name, workload, test: column, folder, ...grade, repeats });
    showProgress();
  };
  for (const [submission, { absence: sentence }] of files) {
    if (sentence === null) continue;
    onGraded(submission, { ...WITHOUT_RUN, verdict: "not handed in", sentence }, 0);
  }
  // Socket programs rely on sleeps while they start, so they start one after the other.
  const minJobs = socketTests.length > 0 ? 1 : navigator.hardwareConcurrency;
  await runUnderLoad<Submission, Grade>(
    present,
    { minJobs, maxJobs },
    runTest,
    onGraded,
    signals.stop,
  );
  for (const [submission, page] of oldReports) {
    if (page !== null) await Deno.writeFile(reportPaths.get(submission)!, page);
  }
  const command = gradingCommandLine(file, { ...options, seed });
  const table = new Gradebook();
  for (const [submission, { column }] of places) {
    table.set(submission.name, column, {
      ...toResult(submission, grades.get(submission)),
      command,
      ownPath: files.get(submission)!.ownPath,
    });
  }
  terminal.result(formatResults(table.results, terminal));
  // If no test could even start, the machine is at fault: write nothing, and keep the old reports.
  if (grades.values().every(hasFailedToStart)) return signals.exitCode(EXIT_FAILURE);
  for (const [submission, { column }] of places) {
    const { name } = submission;
    const grade = grades.get(submission);
    const earlier = gradebook.find(name, column)?.verdict;
    if (earlier !== undefined && !replaces(grade, earlier)) {
      const cause = grade?.verdict === "not handed in" ? grade.verdict : "not graded";
      terminal.warn(
        escapeControls(`${name}, ${column}: ${cause} this time, so it stays ${earlier}`),
      );
      continue;
    }
    gradebook.set(name, column, table.find(name, column)!);
    // Old files that this grading didn't overwrite would contradict the result.
    const [reportPath, outPath] = [reportPaths.get(submission), outPaths.get(submission)];
    if (reportPath !== undefined && grade?.report === null) await rm(reportPath, { force: true });
    if (outPath !== undefined && grade?.runs === 0) {
      using folder = await OutFolder.open(outPath, terminal);
      folder.clear();
    }
  }
  const failures = [...grades].filter(([, { runs }]) => runs > 0).flatMap(([each, grade]) => [
    ...options.report && !grade.report ? [`--report: Cannot write ${reportPaths.get(each)}`] : [],
    ...options.out && !grade.out ? [`--out: Cannot write to ${outPaths.get(each)}`] : [],
  ]);
  for (const text of failures) terminal.error(text);
  await classFiles?.write();
  if (failures.length > 0) return signals.exitCode(EXIT_FAILURE);
  if (options.report !== undefined) terminal.print(`Reports: ${options.report}`);
  if (options.out !== undefined) terminal.print(`Histories and logs: ${options.out}`);
  if (classFiles === null) {
    terminal.print(
      "\nFor a report on each test, an index page and a CSV file, add --report FOLDER.",
    );
  }
  const verdicts = [...grades.values()].map(({ verdict }) => verdict);
  if (verdicts.includes("wrong")) return signals.exitCode(EXIT_CODES.wrong);
  const isAllRight = verdicts.every((verdict) => verdict === "right");
  return signals.exitCode(EXIT_CODES[isAllRight ? "right" : "inconclusive"]);
}

/** Formats the defining options. The scenario's path doesn't depend on the working folder. */
function describeDefinition(options: TestOptions): string {
  const base = dirname(resolve(options.report ?? options.out ?? "pages"));
  const flags = { ...options, scenario: options.scenario && relative(base, options.scenario) };
  return commandLine(
    formatFlags(Object.fromEntries(DEFINING_FIELDS.map((field) => [field, flags[field]]))),
  );
}

function hasFailedToStart({ seed, verdict }: Outcome): boolean {
  return seed === null && verdict === "inconclusive";
}

/** A test that didn't take place replaces no other verdict. */
function replaces(grade: Outcome | undefined, earlier: TestResult["verdict"]): boolean {
  if (grade === undefined) return earlier === "not graded";
  const hasTakenPlace = grade.verdict !== "not handed in" && !hasFailedToStart(grade);
  return hasTakenPlace || !isVerdict(earlier) || earlier === grade.verdict;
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
    ...options.noSandbox ? ["--no-sandbox"] : [],
  ]);
}

function toResult({ column, classColumn }: Submission, grade: Outcome | undefined): TestResult {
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

function describeReason(grade: Outcome): string {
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
      return isVerdict(verdict) ? styleVerdict(verdict, terminal) : verdict;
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
