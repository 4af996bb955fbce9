/**
 * The entry point that runs mpcomm as a network probe.
 *
 * A probe binds the ports that the host's processes will use, so it sees the same network as those
 * processes.
 */

/** An internal option that isn't shown in the help. */
export const PROBE_OPTION = "--probe";

/** Returns whether the arguments ask mpcomm to run as a probe. */
export function isProbe(args: readonly string[]): boolean {
  return args.length === 1 && args[0] === PROBE_OPTION;
}

/** Runs a probe, then exits the process. */
export async function runProbeAndExit(): Promise<never> {
  const { runProbe } = await import("./probe_process.ts");
  await runProbe(Deno.stdin.readable, (line) => {
    Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  });
  Deno.exit(0);
}
