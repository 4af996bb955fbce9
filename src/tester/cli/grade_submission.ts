/**
 * Grades one submission. Each test runs in a separate `mpcomm test` process, so a program that
 * floods its network doesn't delay the others.
 */

import { readdir } from "node:fs/promises";
import { resolve } from "node:path";
import { truncate } from "../../base/json_text.ts";
import { escapeControls } from "../../cli/quote.ts";
import { LAB_VARIABLE } from "../../cli/terminal/standard_input.ts";
import { BUILT_IN_TOPOLOGIES } from "../../net/emulation/topologies.ts";
import { describeFileError } from "../../os/files.ts";
import { spawnSelf } from "../../os/self_command.ts";
import { isTransient } from "../../os/transient_error.ts";
import type { Verdict } from "../checkers/check_run.ts";
import type { Submission } from "./roster.ts";
import type { SubmissionFiles } from "./submission_files.ts";
import { hasScenario, testArgs, type TestOptions } from "./test_options.ts";
import type { NamedCheck } from "./test_output.ts";
import { STUDENT_VARIABLE } from "./test_report.ts";

/** A longer name is truncated in the title of a report. */
const MAX_TITLE_NAME_LENGTH = 200;

/** The result of a submission: the relevant fields of its `verdict` event. */
export interface Grade {
  readonly verdict: Verdict;
  readonly property: string | null;
  readonly sentence: string | null;
  readonly advice: string | null;
  /** Lines of the program's stderr that may explain the failure. */
  readonly stderr: readonly string[];
  readonly runs: number;
  readonly seed: number | null;
  readonly command: string | null;
  readonly report: string | null;
  /** The folder with its histories and logs; null if there is none, or if it is incomplete. */
  readonly out: string | null;
  readonly warnings: readonly string[];
  /** Only a test with a scenario has them. */
  readonly checks?: readonly NamedCheck[] | undefined;
  /** Only a test of socket programs has them. */
  readonly unchecked?: readonly string[] | undefined;
}

export type Grader = (
  submission: Submission,
  files: SubmissionFiles,
  reportPath: string | null,
  outPath: string | null,
  stop: AbortSignal,
) => Promise<Grade>;

/** Call it before any earlier result is replaced. */
export function openGrader(_options: TestOptions): Promise<Grader> {
  return Promise.resolve(gradeSubmission);
}

async function gradeSubmission(
  { name, test, folder }: Submission,
  _files: SubmissionFiles,
  reportPath: string | null,
  outPath: string | null,
  stop: AbortSignal,
): Promise<Grade> {
  const gradeWithoutRun = (verdict: Verdict, sentence: string): Grade => (
    {
      verdict,
      property: null,
      sentence,
      advice: null,
      stderr: [],
      runs: 0,
      seed: null,
      command: null,
      report: null,
      out: null,
      warnings: [],
    }
  );
  if (test.command.length === 0 && !hasScenario(test)) {
    return gradeWithoutRun("wrong", "there is no command");
  }
  try {
    await Deno.stat(`${folder}/.`);
  } catch (error) {
    return gradeWithoutRun(
      isTransient(error) ? "inconclusive" : "wrong",
      `${folder}: ${describeFileError(error)}`,
    );
  }
  // Look first, since the program may write files. Hidden ones, such as .git, are no solution.
  const isEmpty = (await readdir(folder).catch(() => null))?.every((file) => file.startsWith("."));
  const note = isEmpty ? "the folder is empty: " : "";
  // The test runs in another folder, so a topology file needs an absolute path.
  const isFile = test.topology !== undefined && !BUILT_IN_TOPOLOGIES.has(test.topology);
  const args = testArgs(
    { ...test, topology: isFile ? resolve(test.topology!) : test.topology },
    "--jobs",
    "1",
    "--no-shrink",
    "--json",
    "--quiet",
    "--no-color",
    ...reportPath === null ? [] : ["--report", resolve(reportPath)],
    ...outPath === null ? [] : ["--out", resolve(outPath)],
  );
  const child = spawnSelf(args, {
    cwd: folder,
    signal: stop,
    ownEnv: {
      // Like a process started by `mpcomm lab`, the child exits whenever this process exits.
      [LAB_VARIABLE]: "1",
      [STUDENT_VARIABLE]: truncate(escapeControls(name), MAX_TITLE_NAME_LENGTH).toWellFormed(),
    },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  });
  const { code, stdout, stderr } = await child.output();
  await child.stdin.close().catch(() => {});
  const decoder = new TextDecoder();
  const lines = decoder.decode(stdout).split("\n");
  const eventLines = (event: string) =>
    lines.filter((line) => line.startsWith(`{"event":"${event}"`) && line.endsWith("}"));
  const [verdictLine] = eventLines("verdict");
  if (verdictLine === undefined || stop.aborted) {
    const reason = decoder.decode(stderr).trim().split("\n").at(-1)!.replace(
      /^mpcomm test(?: sockets)?: /,
      "",
    );
    // The options were already checked, so only the program itself can be missing.
    const isProgramMissing = /^(?:Command not found|Can't run)/.test(reason);
    return gradeWithoutRun(
      isProgramMissing ? "wrong" : "inconclusive",
      note + (reason || `its test exited with code ${code}`),
    );
  }
  const event = JSON.parse(verdictLine);
  const { verdict, property, sentence, advice, witness, runs, seed, command: repeatCommand } =
    event;
  return {
    verdict,
    property,
    sentence: sentence && note + sentence,
    advice,
    stderr: event.stderr ?? witness?.stderr ?? [],
    runs,
    seed,
    command: repeatCommand,
    report: eventLines("report").length > 0 ? reportPath : null,
    out: eventLines("out").length > 0 ? outPath : null,
    warnings: eventLines("warning").map((line) => JSON.parse(line).text),
    checks: event.checks,
    unchecked: JSON.parse(eventLines("trial")[0] ?? "{}").unchecked,
  };
}
