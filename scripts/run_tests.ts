/**
 * Runs a test suite: `deno task test [PATH...]`, or `deno task test:system [PATH...]`.
 *
 * `deno test` runs, retries and reports the tests. This script adds what it can't do: it picks the
 * suite's files, lets them share isolates, and runs the static checks beside them. Every step runs,
 * even after a failure. The last line is `N passed, N failed`, and the exit code is 1 if any failed.
 *
 * @module
 */

import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { runScript } from "./command_line.ts";
import { writeBatches } from "./run_tests/batches.ts";
import { filesOfPaths, filesOfSuite, filesWithExamples } from "./run_tests/suites.ts";
import { inWorkFolder } from "./work_folder.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** The static checks of the default suite, as arguments of `deno`. Tests aren't type-checked. */
const STATIC_CHECKS: readonly (readonly string[])[] = [
  ["check", "--quiet", "--doc", "main.ts", "src", "scripts", "bench"],
  ["lint"],
  ["fmt", "--check"],
];

/** Tests of processes and sockets spend most of their time waiting. */
const JOBS_PER_CORE = 3;

/** How many tests and other steps passed and failed. */
interface Counts {
  readonly passed: number;
  readonly failed: number;
}

/** Runs a step that passes or fails as a whole. Its output is printed only if it fails. */
async function runStep(args: readonly string[]): Promise<Counts> {
  const command = new Deno.Command(Deno.execPath(), { args: [...args], cwd: ROOT });
  const { success, stdout, stderr } = await command.output();
  if (success) return { passed: 1, failed: 0 };
  process.stdout.write(`FAILED: deno ${args.join(" ")}\n`);
  process.stdout.write(stdout);
  process.stdout.write(stderr);
  return { passed: 0, failed: 1 };
}

/** Runs `deno test` with further arguments. Its JUnit report is written to `report`. */
async function runTests(args: readonly string[], report: string): Promise<Counts> {
  const { success } = await new Deno.Command(Deno.execPath(), {
    args: [
      "test",
      "--allow-all",
      "--no-check",
      `--config=${join(ROOT, "deno.json")}`,
      "--preload=./scripts/run_tests/forbid_exit.ts",
      "--parallel",
      // Seeds are fixed, so only a test of real processes, sockets or time can pass on a retry.
      "--retry=2",
      `--junit-path=${report}`,
      ...args,
    ],
    cwd: ROOT,
    env: { DENO_JOBS: process.env.DENO_JOBS ?? `${JOBS_PER_CORE * navigator.hardwareConcurrency}` },
    stdin: "null",
  }).spawn().status;
  // There is no report if a module can't be resolved, or if Deno is killed.
  const xml = await Deno.readTextFile(report).catch(() => "");
  const count = (tag: string): number => xml.split(`<${tag}`).length - 1;
  const failed = count("failure") + count("error");
  const passed = count("testcase ") - count("skipped") - failed;
  // An uncaught error outside of any test shows only in the exit code.
  return { passed, failed: success ? failed : Math.max(failed, 1) };
}

async function main(args: readonly string[]): Promise<number> {
  const suite = args[0] === "--system" ? "system" : "default";
  const paths = args.slice(suite === "system" ? 1 : 0).map((path) => relative(ROOT, resolve(path)));
  const isWhole = paths.length === 0;
  const files = isWhole ? filesOfSuite(ROOT, suite) : filesOfPaths(ROOT, paths);

  const counts = await inWorkFolder(tmpdir(), "mpcomm-tests-", async (work) => {
    const report = join(work, "report.xml");
    if (!isWhole) return [await runTests(files, report)];
    if (suite === "system") {
      return [await runTests(["--doc", ...files, ...filesWithExamples(ROOT)], report)];
    }
    const batches = await writeBatches(files.map((file) => join(ROOT, file)), work);
    return await Promise.all([runTests(batches, report), ...STATIC_CHECKS.map(runStep)]);
  });

  const passed = counts.reduce((sum, { passed }) => sum + passed, 0);
  const failed = counts.reduce((sum, { failed }) => sum + failed, 0);
  process.stdout.write(`${passed} passed, ${failed} failed\n`);
  return failed === 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await runScript("test", () => main(Deno.args));
