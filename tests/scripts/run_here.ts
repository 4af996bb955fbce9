/**
 * Runs a script in this process: one of its own costs as much as most of what scripts do.
 *
 * ```ts ignore
 * const { code, stderr } = await runHere("compile", () => compile(["--kind", "tarball"]));
 * ```
 */

import process from "node:process";
import { runScript } from "../../scripts/command_line.ts";

/** How a script ended. */
export interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs the script `name`, which does `work`. Only one can run at a time, since what this isolate
 * writes meanwhile is taken for the script's.
 */
export async function runHere(
  name: string,
  work: () => Promise<number>,
): Promise<Result> {
  const said = { stdout: "", stderr: "" };
  const { stdout, stderr } = process;
  const writes = [stdout.write, stderr.write] as const;
  stdout.write = (text: string | Uint8Array) => (said.stdout += text, true);
  stderr.write = (text: string | Uint8Array) => (said.stderr += text, true);
  try {
    return { code: await runScript(name, work), ...said };
  } finally {
    [stdout.write, stderr.write] = writes;
  }
}
