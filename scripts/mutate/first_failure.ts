/** Runs a campaign until it fails for the first time. */

import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { EXIT_USAGE } from "../../src/cli/exit_codes.ts";
import { reason } from "../command.ts";
import { UsageError } from "../command_line.ts";

/** How a campaign failed. */
export interface Failure {
  readonly kind: "violation" | "crash" | "hang";
  /** The run in which it did, counting from 1. */
  readonly run: number;
  /** The violated property, or the error message. */
  readonly detail: string;
}

/** A mutant that allocates without end must not exhaust the machine's memory. */
const HEAP_MB = 1024;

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
  const deno = ["run", "-qA", "--no-check", `--v8-flags=--max-old-space-size=${HEAP_MB}`];
  const child = new Deno.Command(Deno.execPath(), {
    args: [...deno, "main.ts", ...words, "--each", "--json", "--jobs", "1"],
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
    if (failure === null) child.kill("SIGKILL");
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
