/**
 * The hidden entry point that runs mpcomm as the guard of a command.
 *
 * @module
 */

export { FENCE_VARIABLE } from "./guard_protocol.ts";

/** The hidden word that makes mpcomm a guard, followed by the path of a socket. No help shows it,
 * since only mpcomm uses it; and it isn't a command, since a guard takes no options and must start
 * fast. */
const GUARD_WORD = "--guard";

/** The arguments that make mpcomm a guard reporting to this Unix socket. */
export function guardWords(socket: string): string[] {
  return [GUARD_WORD, socket];
}

/** Whether these arguments make mpcomm a guard. */
export function isGuard(args: readonly string[]): boolean {
  return args.length === 2 && args[0] === GUARD_WORD;
}

/** Runs a guard, then exits the process. */
export async function guardToExit(args: readonly string[]): Promise<never> {
  const { runGuard } = await import("./guard_process.ts");
  Deno.exit(await runGuard(args[1]!));
}

