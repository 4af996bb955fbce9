/** How build scripts read their command lines, and report errors. */

import process from "node:process";
import { parseArgs, type ParseArgsOptionsConfig } from "node:util";
import { describeOldDeno } from "../src/os/deno_version.ts";

/** An invalid command line. */
export class UsageError extends Error {}

/** Reads the options `args`. Throws a {@linkcode UsageError} for any not in `options`. */
export function readOptions<Options extends ParseArgsOptionsConfig>(
  args: readonly string[],
  options: Options,
) {
  try {
    return parseArgs({ args: [...args], options }).values;
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/** The milliseconds of `--wait-seconds`. Throws a {@linkcode UsageError} if it is invalid. */
export function waitMillis(seconds: string): number {
  const ms = Number(seconds) * 1000;
  if (ms > 0 && ms < 2 ** 31) return ms;
  throw new UsageError("--wait-seconds must be a positive number");
}

/**
 * Returns the exit code that `work` returns. If it throws, prints a line on stderr and returns 2
 * for a wrong command line or a Deno that is too old, else 1.
 */
export async function runScript(name: string, work: () => Promise<number>): Promise<number> {
  try {
    const oldDeno = describeOldDeno();
    if (oldDeno !== null) throw new UsageError(oldDeno);
    return await work();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    process.stderr.write(`${name}: ${error.message}\n`);
    return error instanceof UsageError ? 2 : 1;
  }
}
