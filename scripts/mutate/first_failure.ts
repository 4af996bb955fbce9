/** Runs tests or a campaign until the first failure. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { EXIT_USAGE } from "../../src/cli/exit_codes.ts";
import { signalChild } from "../../src/lab/host/launcher.ts";
import { reason, runCommand } from "../command.ts";
import { UsageError } from "../command_line.ts";

/** How the tests or a campaign failed. */
export interface Failure {
  readonly kind: "failure" | "violation" | "crash" | "hang";
  /** The campaign's run, counting from 1; null for the tests. */
  readonly run: number | null;
  /** The failed test, the violated property, or the error message. */
  readonly detail: string;
}

/** A mutant that allocates without end must not exhaust the machine's memory. */
const HEAP_MB = 1024;

const DENO_FLAGS = ["-qA", "--no-check", `--v8-flags=--max-old-space-size=${HEAP_MB}`];

/**
 * Runs the tests in these `files` or folders of the folder `copy`; null if all tests pass.
 *
 * @param hangMs The time after which the tests count as hanging.
 * @throws {UsageError} if a file is missing.
 */
export async function firstFailedTest(
  copy: string,
  files: readonly string[],
  hangMs: number,
): Promise<Failure | null> {
  const missing = files.find((file) => !existsSync(join(copy, file)));
  if (missing !== undefined) throw new UsageError(`--test: ${missing} doesn't exist`);
  const args = ["test", ...DENO_FLAGS, "--fail-fast", ...files];
  const { success, timedOut, stdout, stderr } = await runCommand(Deno.execPath(), args, {
    cwd: copy,
    limitMs: hangMs,
  });
  if (success) return null;
  if (timedOut) return { kind: "hang", run: null, detail: "" };
  const name = /^(.+) \.\.\. FAILED/m.exec(stdout)?.[1];
  if (name === undefined) return { kind: "crash", run: null, detail: reason(stdout + stderr) };
  return { kind: "failure", run: null, detail: name };
}

/**
 * Runs `main.ts` of the folder `copy` with `words`, on one thread; null if all runs pass.
 *
 * @param hangMs The time after which a run counts as hanging.
 * @throws {UsageError} if the command line is refused.
 */
export async function firstFailure(
  copy: string,
  words: readonly string[],
  hangMs: number,
): Promise<Failure | null> {
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", ...DENO_FLAGS, "main.ts", ...words, "--each", "--json", "--jobs", "1"],
    cwd: copy,
    env: { NO_COLOR: "1" },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const lastError = lastLine(child.stderr);
  let finished = 0;
  let failure: Failure | null = null;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function stop(found: Failure): void {
    if (failure === null) signalChild(child, "SIGKILL");
    failure ??= found;
  }
  function restartTimer(): void {
    clearTimeout(timer);
    timer = setTimeout(() => stop({ kind: "hang", run: finished + 1, detail: "" }), hangMs);
  }

  restartTimer();
  for await (const line of linesOf(child.stdout)) {
    // After a kill, the last line may be incomplete.
    if (failure !== null) continue;
    const { event, property } = JSON.parse(line);
    // A run is printed before its violations.
    if (event === "seed") finished++;
    if (event === "violation") stop({ kind: "violation", run: finished, detail: property });
    restartTimer();
  }
  clearTimeout(timer);
  const { code } = await child.status;
  const detail = reason(await lastError);
  if (failure !== null || code === 0) return failure;
  if (code === EXIT_USAGE) throw new UsageError(detail);
  return { kind: "crash", run: finished + 1, detail };
}

function linesOf(stream: ReadableStream<Uint8Array>): AsyncIterable<string> {
  return createInterface({ input: Readable.from(stream) });
}

/** The last line that isn't indented, as stack traces and hints are. */
async function lastLine(stream: ReadableStream<Uint8Array>): Promise<string> {
  let last = "";
  for await (const line of linesOf(stream)) if (/^\S/.test(line)) last = line;
  return last;
}
