/** The hidden entry point that runs mpcomm as the guard of a command. */

export { FENCE_VARIABLE } from "./guard_protocol.ts";

/**
 * The hidden flag that runs mpcomm as a guard; the path of a socket follows it. The help omits the
 * flag, since only mpcomm uses it. It isn't a subcommand, since a guard takes no options and must
 * start fast.
 */
const GUARD_FLAG = "--guard";

/** Returns the arguments for a guard that connects to this Unix socket. */
export function guardArgs(socketPath: string): string[] {
  return [GUARD_FLAG, socketPath];
}

export function isGuardInvocation(args: readonly string[]): boolean {
  return args.length === 2 && args[0] === GUARD_FLAG;
}

/** Runs a guard, then exits the process. */
export async function runGuardAndExit(args: readonly string[]): Promise<never> {
  const { runGuard } = await import("./guard_process.ts");
  Deno.exit(await runGuard(args[1]!));
}
