/** Measures mpcomm's ordered multicast with `mpcomm lab` on loopback, which needs no root. */

import { selfCommand } from "../../src/os/self_command.ts";
import type { RunSummary } from "../../src/report/run_event.ts";
import type { Launcher } from "./launcher.ts";
import type { Measurement, Result } from "./measurement.ts";

/** How a lab runs. */
interface LabSetup {
  /** The number of runs before the one that counts. */
  readonly warmUp?: number;
  readonly launch?: Launcher;
}

/**
 * Runs a lab with Lamport's order.
 *
 * @throws {Error} if it fails, or a promised property is violated.
 */
export async function measureLab(
  measurement: Measurement,
  { warmUp = 0, launch = selfCommand }: LabSetup = {},
): Promise<Result> {
  const { command, args } = launch([
    ...["lab", "--json", "--quiet", "--order", "lamport", "--peers", String(measurement.members)],
    ...["--topology", "lan", "--link", `delay=0ms,jitter=0ms,loss=${measurement.lossRate * 100}%`],
    ...(warmUp > 0 ? ["--warm-up", String(warmUp)] : []),
    ...loadOptions(measurement),
  ]);
  const { code, stdout } = await new Deno.Command(command, { args, stderr: "inherit" }).output();
  if (code !== 0) throw new Error(`lab exited with code ${code}`);
  return resultOf(JSON.parse(new TextDecoder().decode(stdout)), measurement);
}

/** The options of `lab` and `compare` that say what the members multicast. */
export function loadOptions(
  { senders, messages, payloadBytes, outstanding }: Measurement,
): string[] {
  return [
    ...["--interval", "0ms", "--senders", String(senders)],
    ...["--messages", String(messages), "--payload", String(payloadBytes)],
    ...(outstanding > 0 ? ["--outstanding", String(outstanding)] : []),
  ];
}

/**
 * Extracts the figures from a `run` event.
 *
 * @throws {Error} if not all messages were delivered.
 */
export function resultOf(summary: RunSummary, { name, senders, messages }: Measurement): Result {
  const { deliveredPerSecond, ownLatencyMs } = summary;
  const isComplete = summary.messages === senders * messages && summary.rounds === summary.messages;
  if (!isComplete || typeof deliveredPerSecond !== "number" || ownLatencyMs === null) {
    throw new Error(`${name}: not all messages were delivered`);
  }
  return {
    perSecond: deliveredPerSecond,
    p50Us: ownLatencyMs.p50 * 1000,
    p99Us: ownLatencyMs.p99 * 1000,
  };
}
