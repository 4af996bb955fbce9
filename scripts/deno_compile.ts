/** `deno compile`, which needs a runtime archive that isn't available everywhere. */

import { reason, runCommand } from "./command.ts";

/** Options for {@linkcode denoCompile}. */
export interface DenoCompileOptions {
  /** The executable's target machine, as Deno names it; by default this one. */
  readonly target?: string;
  /** Environment variables besides those of this process. */
  readonly env?: Record<string, string>;
}

/**
 * Compiles the bundled program with the main module `main` into the executable `product`.
 *
 * Throws an `Error` with a one-line message if that fails. An unresponsive network would block
 * Deno, so it is killed after `waitMs`.
 */
export async function denoCompile(
  main: string,
  product: string,
  waitMs: number,
  { target, env = {} }: DenoCompileOptions = {},
): Promise<void> {
  const flags = ["--quiet", "--no-check", "--no-config", "--no-lock", "--no-remote", "--no-npm"];
  // The executable would keep its code cache in the temporary folder, where any user can put one.
  const args = ["compile", ...flags, "--no-code-cache", "--unstable-net", "--allow-all"];
  if (target !== undefined) args.push("--target", target);
  const outcome = await runCommand(
    Deno.execPath(),
    [...args, "--output", product, main],
    { limitMs: waitMs, env },
  );
  if (outcome.success) return;
  const why = outcome.timedOut ? `not done after ${waitMs / 1000} s` : reason(outcome.stderr);
  throw new Error(`deno compile, which downloads its runtime, failed: ${why}`);
}
