/** Runs a command for a script and collects its output. */

import { signalChild } from "../src/lab/host/launcher.ts";
import { pause } from "../src/os/pause.ts";

/** How a command ended. */
export interface Outcome {
  /** Whether it exited with 0 in time. */
  readonly success: boolean;
  /** Whether it was killed for taking too long. */
  readonly timedOut: boolean;
  /** What it wrote to the standard output. */
  readonly stdout: string;
  /** What it wrote to the standard error. */
  readonly stderr: string;
}

/** Options for {@linkcode runCommand}. */
export interface RunOptions {
  /** The folder to run in; by default the current one. */
  readonly cwd?: string;
  /** When to kill it; by default never. */
  readonly limitMs?: number;
  /** Environment variables besides those of this process. */
  readonly env?: Record<string, string>;
}

/** Runs `command` to its end, without standard input and without colour. */
export async function runCommand(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Outcome> {
  const { limitMs, ...rest } = options;
  const child = new Deno.Command(command, {
    ...rest,
    args: [...args],
    env: { NO_COLOR: "1", ...rest.env },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  let timedOut = false;
  const timer = limitMs === undefined ? undefined : setTimeout(() => {
    timedOut = true;
    signalChild(child, "SIGKILL");
  }, limitMs);
  const output = await child.output();
  clearTimeout(timer);
  const decoder = new TextDecoder();
  return {
    success: output.success && !timedOut,
    timedOut,
    stdout: decoder.decode(output.stdout),
    stderr: decoder.decode(output.stderr),
  };
}

/** How Deno says that the registry didn't provide a package. */
const NOT_FETCHED = /Failed loading https?:/;

/**
 * Runs a Deno command that may have to fetch packages: up to three times, with a pause between, if
 * the registry fails.
 */
export async function runFetching(
  command: string,
  args: readonly string[],
  { pauseMs = 3000, ...options }: RunOptions & { readonly pauseMs?: number } = {},
): Promise<Outcome> {
  for (let attempt = 1;; attempt++) {
    const outcome = await runCommand(command, args, options);
    if (outcome.success || attempt === 3 || !NOT_FETCHED.test(outcome.stderr)) return outcome;
    await pause(pauseMs);
  }
}

/**
 * Returns the root cause in one line: the last two of the causes that Deno numbers, or its first
 * error if it numbers none.
 */
export function reason(stderr: string): string {
  const lines = stderr.split("\nStack backtrace:")[0]!.split("\n").map((line) => line.trim());
  const causes = lines.filter((line) => /^\d+: /.test(line)).slice(-2);
  if (causes.length > 0) return causes.map((line) => line.replace(/^\d+: /, "")).join(": ");
  const error = lines.find((line) => line.startsWith("error: "))?.slice("error: ".length);
  return error ?? lines.find((line) => line !== "") ?? "no reason was given";
}
