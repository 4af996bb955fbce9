/**
 * How ordered multicast is measured, in the same way for every system.
 *
 * Each member has a network namespace. A bridge with an MTU of 1500 bytes joins them, and the same
 * nftables rule drops packets for all systems. Before each measurement, the same processes run it
 * {@linkcode WARM_UP_RUNS} times without loss, so that Deno and Java have compiled their code.
 */

import { FOLDER, Machines } from "../machines/machines.ts";
import { type Measurement, type Outcome, type Result, within } from "../measurement.ts";
import { complain } from "../output.ts";

/** A system with one configuration. */
export interface Contender {
  readonly system: string;
  /** The configuration, in a few words. */
  readonly setup: string;
  /** Whether it has to skip a measurement. */
  skips?(measurement: Measurement): boolean;
  /** Starts a group, which ends with the machines. */
  start(machines: Machines, folder: string, members: number): Promise<Run>;
}

/** Runs a measurement once in a group that has started. */
export type Run = (measurement: Measurement) => Promise<Result>;

export const WARM_UP_RUNS = 2;

/** A start or a run that takes longer than this hangs. */
const TIMEOUT_MS = 60_000;

/** Measures each in turn. Those with the same number of members share a group. */
export async function measure(
  contender: Contender,
  measurements: readonly Measurement[],
): Promise<Outcome[]> {
  const wanted = measurements.filter((measurement) => !contender.skips?.(measurement));
  const results = new Map<Measurement, Result>();
  for (const [members, batch] of Map.groupBy(wanted, ({ members }) => members)) {
    const folder = await Deno.makeTempDir({ dir: FOLDER });
    // The extra machine is for systems that need a process to start the run.
    await using machines = await Machines.startOnBridge(members + 1);
    try {
      const run = await within(TIMEOUT_MS, contender.start(machines, folder, members));
      for (const measurement of batch) {
        results.set(measurement, await warmUpAndRun(machines, run, measurement));
      }
    } catch (error) {
      complain(`  failed: ${error instanceof Error ? error.message : error}`);
    }
  }
  return measurements.map((measurement) =>
    results.get(measurement) ?? (wanted.includes(measurement) ? "failed" : "skipped")
  );
}

async function warmUpAndRun(
  machines: Machines,
  run: Run,
  measurement: Measurement,
): Promise<Result> {
  for (let i = 0; i < WARM_UP_RUNS; i++) await within(TIMEOUT_MS, run(measurement));
  const result = await runOnce(machines, run, measurement);
  complain(`  ${measurement.name}: ${JSON.stringify(result)}`);
  return result;
}

/** Runs a measurement with its loss. `frameBytes` is the mean size of the first member's frames. */
export async function runOnce(
  machines: Machines,
  run: Run,
  measurement: Measurement,
): Promise<Result & { readonly frameBytes: number }> {
  await machines.dropIncoming(measurement.lossRate);
  const before = await machines.sent(1);
  const result = await within(TIMEOUT_MS, run(measurement));
  const after = await machines.sent(1);
  await machines.dropIncoming(0);
  const frameBytes = Math.round((after.bytes - before.bytes) / (after.frames - before.frames));
  return { ...result, frameBytes };
}
