/**
 * Runs a test suite: `deno task test`, or `deno task test:system`. `deno task check` runs the
 * static checks instead. `--help` lists the options.
 *
 * `deno test` runs and reports the tests. This script adds what it can't do: it picks the
 * suite's files, lets them share isolates, and runs them in parallel processes. Every step runs,
 * even after a failure. No test is retried. The last line is `N passed, N failed`, followed by
 * `, N skipped` if any were, and the exit code is 1 if any failed or there was no test.
 *
 * `deno test --parallel` uses threads instead. A child that one thread spawns holds the sockets and
 * files of all others until it calls exec, so a test may find a closed port still in use.
 */

import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { runScript, UsageError } from "./command_line.ts";
import { writeBatches } from "./run_tests/batches.ts";
import { profileOptions, reportCoverage } from "./run_tests/coverage.ts";
import { HELP, readTestOptions, type TestOptions } from "./run_tests/options.ts";
import {
  EXCLUSIVE_TESTS,
  filesOfPaths,
  filesOfSuite,
  filesWithExamples,
} from "./run_tests/suites.ts";
import { SILENCE_TIMEOUT_MS } from "./run_tests/time_limits.ts";
import { outputUntilSilent } from "./run_tests/watchdog.ts";
import { inWorkFolder } from "./work_folder.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const SOURCES = new URL("../src/", import.meta.url);

/** One run of `deno`. */
interface Step {
  /** Steps with the same name share a progress line. */
  readonly name: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Whether it may start before the set-up has finished. */
  readonly isPure?: boolean;
}

/** The result of a step. A step without tests counts as one. */
interface Result {
  readonly name: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  readonly output: string;
  /** A crash leaves no output, so the signal is its only trace. */
  readonly signal: Deno.Signal | null;
}

/** In runs this short, early optimization and parallel garbage collection only cost CPU time. */
const V8_FLAGS = "--v8-flags=--invocation-count-for-turbofan=30000,--single-threaded-gc";

/** Tests aren't type-checked. */
const STATIC_CHECKS: readonly Step[] = [
  {
    name: "deno check",
    args: ["check", "--quiet", V8_FLAGS, "--doc", "main.ts", "src", "scripts", "bench"],
  },
  // With a plugin, the linter now and then crashes in one of V8's background threads (Deno 2.9).
  { name: "deno lint", args: ["lint"], env: { DENO_V8_FLAGS: "--single-threaded" } },
  { name: "deno fmt", args: ["fmt", "--check"] },
];

const SET_UP: Step = { name: "set-up", args: ["run", "--quiet", "--allow-all", "tests/set_up.ts"] };

const TEST = [
  "test",
  "--allow-all",
  "--no-check",
  V8_FLAGS,
  "--config=deno.json",
  "--preload=./scripts/run_tests/forbid_exit.ts",
  "--preload=./scripts/run_tests/default_timeout.ts",
];

/** For test files. The examples in comments keep their permissions. */
const TEST_FILE = [...TEST, "--preload=./scripts/run_tests/drop_permissions.ts"];

/** Tests often wait. With still more jobs, the same work takes more CPU time. */
const JOBS_PER_CORE = 3;

/** The last line of `deno test`. */
const SUMMARY = /^(?:ok|FAILED) \| (\d+) passed[^|]*\| (\d+) failed[^|\n]*(?:\| (\d+) ignored)?/gm;

/** A line about a skipped test. */
const SKIPPED = /^.* \.\.\. ignored .*\n/gm;

async function runStep({ name, args, env }: Step): Promise<Result> {
  const child = new Deno.Command(Deno.execPath(), {
    args: [...args],
    cwd: ROOT,
    env: { NO_COLOR: "1", ...env },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const { success, signal, output } = await outputUntilSilent(child, SILENCE_TIMEOUT_MS);
  const [, passed = success ? 1 : 0, failed = 0, skipped = 0] =
    [...output.matchAll(SUMMARY)].at(-1) ?? [];
  // There is no summary if a module can't be resolved, or if Deno is killed.
  return {
    name,
    passed: Number(passed),
    failed: Math.max(Number(failed), success ? 0 : 1),
    skipped: Number(skipped),
    output,
    signal,
  };
}

/** Starts the steps in order, several at a time. */
async function runSteps(steps: readonly Step[]): Promise<Result[]> {
  const results: Result[] = [];
  const queue = steps.values();
  await Promise.all(
    Array.from({ length: JOBS_PER_CORE * navigator.hardwareConcurrency }, async () => {
      for (const step of queue) {
        results.push(await runStep(step));
        const finished = results.filter(({ name }) => name === step.name);
        const planned = steps.filter(({ name }) => name === step.name);
        if (finished.length === planned.length) printProgress(step.name, finished);
      }
    }),
  );
  return results;
}

function printProgress(name: string, results: readonly Result[]): void {
  if (countTests(results) === 0) return;
  const verdict = total(results, "failed") === 0 ? "ok" : "FAILED";
  const skipped = results.flatMap(({ output }) => output.match(SKIPPED) ?? []);
  process.stdout.write(`${verdict}  ${name}\n${skipped.join("")}`);
}

function total(results: readonly Result[], count: "passed" | "failed" | "skipped"): number {
  return results.reduce((sum, result) => sum + result[count], 0);
}

function countTests(results: readonly Result[]): number {
  return total(results, "passed") + total(results, "failed") + total(results, "skipped");
}

/** Runs the tests that the command line asks for, prints the outcome, and returns the exit code. */
async function runTests(options: TestOptions, work: string): Promise<number> {
  const { denoOptions, coverageFolder } = options;
  await checkDenoOptions(denoOptions);
  const profiles = join(work, "profiles");
  const added = [...denoOptions, ...coverageFolder === undefined ? [] : profileOptions(profiles)];
  const steps = await planTests(options, work);
  const results = await runAfterSetUp(
    steps.map((step) => ({ ...step, args: [...step.args, ...added] })),
  );
  if (countTests(results) === 0) throw new Error(describeNoTests(options));
  printFailures(results);
  try {
    if (coverageFolder !== undefined) {
      process.stdout.write(await reportCoverage(profiles, SOURCES, coverageFolder));
    }
  } finally {
    printTotals(results);
  }
  return exitCodeOf(results);
}

/** Reports a wrong option once, instead of as a failure of every step. */
async function checkDenoOptions(options: readonly string[]): Promise<void> {
  if (options.length === 0) return;
  const { failed, output } = await runStep({ name: "", args: [...TEST, ...options, "--help"] });
  if (failed > 0) throw new UsageError(output.split("\n")[0]!.replace(/^error: /, ""));
}

function describeNoTests({ task, paths, filter }: TestOptions): string {
  const place = paths.length > 0 ? paths.join(", ") : `the ${task} suite`;
  return filter === undefined
    ? `no test ran in ${place}`
    : `no test in ${place} matches "${filter}"`;
}

/**
 * Runs the tests after their set-up. That isn't a test, so it counts only if it fails; the tests
 * that don't need it can still pass.
 */
async function runAfterSetUp(planned: readonly Step[]): Promise<Result[]> {
  const exclusive = planned.filter(({ name }) => EXCLUSIVE_TESTS.includes(name));
  const tests = planned.filter((step) => !exclusive.includes(step));
  const pure = runSteps(tests.filter(({ isPure }) => isPure));
  const setUp = await runSteps([SET_UP]);
  const others = await runSteps(tests.filter(({ isPure }) => !isPure));
  const results = [...setUp.filter(({ failed }) => failed > 0), ...await pure, ...others];
  for (const step of exclusive) results.push(...await runSteps([step]));
  return results;
}

/** A file that runs by itself tries the full number of random cases: see `tests/effort.ts`. */
function stepOfFile(file: string): Step {
  const env = { MPCOMM_EFFORT: Deno.env.get("MPCOMM_EFFORT") ?? "1" };
  return { name: file, args: [...TEST_FILE, file], env };
}

/** The tests that the command line asks for. The folder `work` receives generated modules. */
async function planTests(options: TestOptions, work: string): Promise<Step[]> {
  const paths = options.paths.map((path) => relative(ROOT, resolve(path)));
  if (paths.length > 0) return [...new Set(filesOfPaths(ROOT, paths))].map(stepOfFile);
  if (options.task === "system") {
    const args = [...TEST, "--doc", ...filesWithExamples(ROOT)];
    return [
      { name: "examples in comments", args },
      ...filesOfSuite(ROOT, "system").map(stepOfFile),
    ];
  }
  const batches = await writeBatches(ROOT, filesOfSuite(ROOT, "default"), work);
  return batches.map(({ folder, path, isPure }) => ({
    name: folder,
    args: [...TEST_FILE, path],
    isPure,
  }));
}

function printFailures(results: readonly Result[]): void {
  for (const { name, failed, output, signal } of results) {
    const cause = signal === null ? "" : ` (killed by ${signal})`;
    if (failed > 0) process.stdout.write(`\nFAILED: ${name}${cause}\n${output}`);
  }
}

function printTotals(results: readonly Result[]): void {
  const failed = total(results, "failed");
  const skipped = total(results, "skipped");
  const counts = [`${total(results, "passed")} passed`, `${failed} failed`];
  if (skipped > 0) counts.push(`${skipped} skipped`);
  process.stdout.write(`${counts.join(", ")}\n`);
}

function exitCodeOf(results: readonly Result[]): number {
  return total(results, "failed") === 0 ? 0 : 1;
}

async function main(args: readonly string[]): Promise<number> {
  const options = readTestOptions(args);
  if (options.task === "help") {
    process.stdout.write(HELP);
    return 0;
  }
  if (options.task !== "check") {
    return await inWorkFolder(tmpdir(), "mpcomm-tests-", (work) => runTests(options, work));
  }
  const results = await runSteps(STATIC_CHECKS);
  printFailures(results);
  printTotals(results);
  return exitCodeOf(results);
}

if (import.meta.main) process.exitCode = await runScript("test", () => main(Deno.args));
