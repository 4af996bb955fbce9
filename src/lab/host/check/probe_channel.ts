/**
 * How mpcomm becomes a probe of the network between hosts, and what the lab and its probes tell each
 * other: JSON lines, to the probe's stdin and from its stdout.
 *
 * A probe takes the ports that the host's processes will have, so it finds what they would find.
 *
 * @module
 */

/** The hidden word that makes mpcomm a probe. No help shows it, since only mpcomm uses it. An older
 * mpcomm refuses it. */
const PROBE_WORD = "--probe";

/** The arguments that make mpcomm a probe. */
export const PROBE_WORDS: readonly string[] = [PROBE_WORD];

/** Whether these arguments make mpcomm a probe. */
export function isProbe(args: readonly string[]): boolean {
  return args.length === 1 && args[0] === PROBE_WORD;
}

/** Runs a probe, then exits the process. */
export async function probeToExit(): Promise<never> {
  const { runProbe } = await import("./probe_process.ts");
  await runProbe(Deno.stdin.readable, (line) => {
    Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  });
  Deno.exit(0);
}
