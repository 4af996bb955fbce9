/** Runs `mpcomm test` for one program: tries seeds until one fails, then shrinks that run. */

import { plural } from "../../base/plural.ts";
import { propertyTitle } from "../../base/property_title.ts";
import { sum } from "../../base/sum.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, EXIT_VIOLATED } from "../../cli/exit_codes.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import { catchSignals } from "../../cli/signals.ts";
import { waitForEndOfLabInput } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatDuration } from "../../os/parse_quantity.ts";
import { checkOutputFile, writeReport } from "../../report/cli/write_report.ts";
import { capitalize } from "../../report/model/formats.ts";
import type { Verdict } from "../checkers/check_run.ts";
import { isLimit } from "../checkers/limits.ts";
import {
  type CheckedRun,
  type Driver,
  findInParallel,
  isSafetyViolation,
  type Runner,
} from "./checked_run.ts";
import { runUnderLoad } from "./run_under_load.ts";
import { shrink, type ShrinkResult } from "./shrink.ts";
import { comparesLogs, DEFAULTS, type TestOptions, type TestSpec } from "./test_options.ts";
import {
  createTracer,
  describeProgram,
  describeSize,
  explainFailure,
  isTraced,
  printTables,
  printWarning,
  reasonFields,
  styleVerdict,
  testCommandLine,
  testRunEvent,
} from "./test_output.ts";
import { checkTest, describeIneffectiveFlags, withSeed } from "./test_settings.ts";

/** The exit code of each verdict. */
export const EXIT_CODES: Readonly<Record<Verdict, number>> = {
  right: EXIT_SUCCESS,
  wrong: EXIT_VIOLATED,
  inconclusive: EXIT_FAILURE,
};

/** The results of the seeds so far. */
interface Tally {
  readonly counts: Record<Verdict, number>;
  /**
   * The run to show: the first wrong run, or else the first right run, or else the first
   * inconclusive run. The last two swap places if the driver doesn't tolerate inconclusive runs.
   */
  representative: CheckedRun | null;
  /** The first warning about each property, from any run. */
  readonly warnings: Map<string, string>;
}

/** Returns a random seed that is short enough to type. */
export function newSeed(): number {
  return crypto.getRandomValues(new Uint32Array(1))[0]! % 1_000_000;
}

/** Tests a program and returns the exit code. */
export async function runTest(options: TestOptions, terminal: Terminal): Promise<number> {
  const { runs = 1, seed = newSeed(), report, out } = options;
  const driver = await prepareTest(options, seed, terminal);
  const { test, jobs } = driver;
  // The folder comes first, because the report may be inside it.
  using outFolder = out === undefined
    ? null
    : await (await import("./out_folder.ts")).OutFolder.open(out, terminal);
  if (report !== undefined) await checkOutputFile(report);
  outFolder?.clear();
  const isTranscribed = report !== undefined;
  const runner = driver.createRunner({
    isTranscribed,
    createTracer: isTraced(options)
      ? (names, timeOf) => createTracer(options, terminal, names, timeOf)
      : undefined,
    createWriter: outFolder === null ? undefined : (run) => outFolder.createWriter(run, runs > 1),
    onProgress: (text) => runs === 1 && terminal.progress(text),
  });
  using signals = catchSignals({ terminal });
  void waitForEndOfLabInput().then(() => signals.interrupt()); // Only happens under --grade.
  const stop = test.maxTimeMs === undefined
    ? signals.stop
    : AbortSignal.any([signals.stop, AbortSignal.timeout(Math.ceil(test.maxTimeMs))]);
  const seedsText = runs === 1 ? `seed ${seed}` : `up to ${runs} seeds from ${seed} on`;
  terminal.print(
    `Testing ${escapeControls(describeProgram(test))} with ${describeClaim(test)}: ` +
      `${describeSize(test)}, ${seedsText}.`,
  );

  // The traces of parallel runs would be mixed up.
  const seedJobs = isTraced(options) ? 1 : jobs;
  const { counts, representative, warnings } = await trySeeds(
    driver,
    runner,
    seedJobs,
    stop,
    terminal,
  );
  const completedRuns = counts.right + counts.wrong + counts.inconclusive;
  const isInterrupted = counts.wrong === 0 && completedRuns < runs;
  const verdict = isInterrupted ? "inconclusive" : representative!.verdict;
  const [firstLine, ...moreLines] = isInterrupted
    ? [describeInterruption(test, completedRuns, signals.caught === null)]
    : describeVerdict(representative!, counts);
  if (representative !== null) printTables(representative, terminal);
  for (const text of warnings.values()) printWarning(text, terminal);
  terminal.result(
    [`${styleVerdict(verdict, terminal, capitalize(verdict))}: ${firstLine}`, ...moreLines].join(
      "\n",
    ),
  );
  if (!isInterrupted && verdict !== "right") {
    terminal.result(describeHowToRepeat(representative!.test));
  }

  let shrunk: ShrinkResult | null = null;
  if (verdict === "wrong" && options.runs !== undefined && !options.noShrink) {
    const quietRunner = driver.createRunner({ isTranscribed });
    shrunk = await shrinkAndPrint(representative!, quietRunner, jobs, stop, terminal);
  }
  terminal.event({
    event: "verdict",
    workload: test.workload,
    verdict,
    runs: completedRuns,
    inconclusiveRuns: counts.inconclusive,
    ...reasonFields(isInterrupted ? null : representative),
    ...isInterrupted && { sentence: firstLine!.slice(0, -1) },
    isSafetyViolation: verdict === "wrong" && isSafetyViolation(representative!),
    seed: representative?.test.seed ?? seed,
    command: testCommandLine(representative?.test ?? test),
    smallest: shrunk && {
      ...reasonFields(shrunk.smallest),
      command: testCommandLine(shrunk.smallest.test),
      repeats: shrunk.repeats,
      failures: shrunk.failures,
    },
  });
  outFolder?.announce(driver.outLabel);
  const reportedRun = shrunk?.smallest ?? representative;
  if (report !== undefined && reportedRun !== null) {
    const { buildTestReport } = await import("./test_report.ts");
    const summary = `${capitalize(reportedRun.verdict)}: ${
      describeVerdict(reportedRun, counts)[0]
    }`;
    await writeReport(report, await buildTestReport(reportedRun, [summary], report), terminal);
  }
  return signals.exitCode(outFolder?.hasFailed ? EXIT_FAILURE : EXIT_CODES[verdict]);
}

/** Validates a test, and returns the driver of its workload. */
async function prepareTest(
  options: TestOptions,
  seed: number,
  terminal: Terminal,
): Promise<Driver> {
  const test = { ...options, workload: options.workload!, seed };
  checkTest(test);
  for (const text of describeIneffectiveFlags(test)) printWarning(text, terminal);
  const { openDriver } = test.workload === "sockets"
    ? await import("./sockets/socket_driver.ts")
    : await import("./json_driver.ts");
  return await openDriver(test, options.jobs, terminal);
}

async function trySeeds(
  { test, toleratesInconclusiveRuns }: Driver,
  runner: Runner,
  jobs: number,
  stop: AbortSignal,
  terminal: Terminal,
): Promise<Tally> {
  const { runs = 1 } = test;
  const tally: Tally = {
    counts: { right: 0, wrong: 0, inconclusive: 0 },
    representative: null,
    warnings: new Map(),
  };
  const displayPriority: readonly (Verdict | undefined)[] = toleratesInconclusiveRuns
    ? [undefined, "inconclusive", "right", "wrong"]
    : [undefined, "right", "inconclusive", "wrong"];
  const showProgress = () => {
    const { right, inconclusive } = tally.counts;
    if (runs > 1) terminal.progress(`${right + inconclusive} of ${runs} seeds, no failures so far`);
  };
  showProgress();
  const failure = new AbortController();
  const end = AbortSignal.any([stop, failure.signal]);
  const runSeed = async (seedOffset: number, stop: AbortSignal) => {
    const run = await runner(withSeed(test, (test.seed + seedOffset) % 2 ** 32), stop);
    return run && { ...run, isSafetyViolation: isSafetyViolation(run) };
  };
  const count = (checkedRun: CheckedRun | null): null => {
    if (checkedRun === null) return null;
    if (terminal.json) terminal.event(testRunEvent(checkedRun));
    tally.counts[checkedRun.verdict]++;
    for (const { property, text } of checkedRun.warnings) {
      tally.warnings.getOrInsert(property, text);
    }
    if (
      displayPriority.indexOf(checkedRun.verdict) >
        displayPriority.indexOf(tally.representative?.verdict)
    ) tally.representative = checkedRun;
    showProgress();
    if (checkedRun.verdict === "wrong") failure.abort();
    return null;
  };
  const offsets = Array(runs).keys();
  const maxJobs = Math.min(jobs, runs);
  // The networks of JSON programs all run on this thread, so more of them would delay each other.
  if (test.workload === "sockets" && maxJobs > 1) {
    await runUnderLoad(offsets, { minJobs: 1, maxJobs }, runSeed, (_, run) => count(run), end);
  } else {
    await findInParallel(offsets, maxJobs, end, (i, stop) => runSeed(i, stop).then(count));
  }
  terminal.progress("");
  if (runs > 1 && tally.representative !== null) {
    const completedRuns = sum(Object.values(tally.counts));
    terminal.print(
      `After ${plural(completedRuns, "run")}, showing the run with seed ` +
        `${tally.representative.test.seed}:`,
    );
  }
  return tally;
}

/** Formats the workload with its claims: "multicast (total)". */
function describeClaim(test: TestSpec): string {
  const { workload, order = DEFAULTS.order, isolation = DEFAULTS.isolation, uniform } = test;
  if (!comparesLogs(test)) return workload;
  const claim = workload === "multicast" || workload === "sockets"
    ? order.join(", ")
    : workload.startsWith("txn") && isolation;
  const claims = [claim, uniform && "uniform"].filter(Boolean);
  return claims.length === 0 ? workload : `${workload} (${claims.join(", ")})`;
}

function describeInterruption(
  { runs = 1, maxTimeMs }: TestSpec,
  completedRuns: number,
  isTimedOut: boolean,
): string {
  const reason = isTimedOut
    ? `its time limit of ${formatDuration(maxTimeMs!)} was reached`
    : "it was interrupted";
  return `${reason} after ${completedRuns} of ${plural(runs, "run")}.`;
}

/** Returns the lines that are printed after "Right:", "Wrong:" or "Inconclusive:". */
function describeVerdict(
  representative: CheckedRun,
  { right, inconclusive }: Tally["counts"],
): string[] {
  const { verdict, findings, warnings } = representative;
  if (verdict !== "right") return explainFailure(representative);
  const satisfied = findings.filter(({ isPromised }) => isPromised).map(({ property }) => property)
    .filter((property) => property !== "protocol" && property !== "availability");
  const runsText = right + inconclusive === 1 ? "this run" : plural(right, "run");
  const inconclusiveNote = inconclusive === 0
    ? ""
    : `; ${inconclusive} more ${inconclusive === 1 ? "was" : "were"} inconclusive`;
  const titles = nameList(satisfied.map(propertyTitle));
  const delayNote = warnings.some(({ property }) => property === "delay") ? ", without delay" : "";
  return [`${titles} held in ${runsText}${delayNote}${inconclusiveNote}.`];
}

function describeHowToRepeat(test: TestSpec): string {
  return `To repeat it, as closely as real processes allow:\n  ${
    escapeControls(testCommandLine(test))
  }`;
}

async function shrinkAndPrint(
  failedRun: CheckedRun,
  runner: Runner,
  jobs: number,
  stop: AbortSignal,
  terminal: Terminal,
): Promise<ShrinkResult | null> {
  // A run without requests can't be shrunk: it failed at its start, or its programs choose their
  // own load, and may have the size of their group built in.
  if (failedRun.record.requests.length === 0) return null;
  // A limit is meant for a run of the given size.
  if (isLimit(failedRun.reason!.property)) return null;
  terminal.print("\nLooking for a smaller run that also fails; Ctrl-C stops the search.");
  const shrunk = await shrink(failedRun, {
    run: runner,
    jobs,
    stop,
    onProgress: (test, runs) =>
      terminal.progress(`${plural(runs, "run")}; the smallest so far: ${describeSize(test)}`),
  });
  terminal.progress("");
  if (shrunk === null) {
    terminal.print(stop.aborted ? "None found so far." : "None was found.");
    return null;
  }
  const { smallest, runs, repeats, failures } = shrunk;
  const requestCount = smallest.record.requests.filter(({ isFinal }) => !isFinal).length;
  const [firstLine, ...moreLines] = explainFailure(smallest);
  terminal.result([
    `The smallest of ${plural(runs, "run")} has ${plural(smallest.record.nodes, "node")} and ` +
    `${plural(requestCount, "request")}: ${firstLine}`,
    ...moreLines,
    repeats === 0
      ? "It may not fail each time:"
      : `It failed again in ${failures} of ${repeats} repeats:`,
    `  ${escapeControls(testCommandLine(smallest.test))}`,
  ].join("\n"));
  return shrunk;
}
