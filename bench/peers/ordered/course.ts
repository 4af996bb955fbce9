/**
 * How ordered multicast is measured, in the same way for every system.
 *
 * Each member has a network namespace. A bridge with an MTU of 1500 bytes joins them, and the same
 * nftables rule drops packets for all systems. Before each measurement, the same processes run it
 * {@linkcode WARM_UP_RUNS} times without loss, so that Deno and Java have compiled their code.
 */

import type { Machines } from "../machines/machines.ts";
import { type Measurement, type Result, within } from "../measurement.ts";

/** A system with one configuration. */
export interface Contender {
  /** Starts a group, which ends with the machines. */
  start(machines: Machines, folder: string, members: number): Promise<Run>;
}

/** Runs a measurement once in a group that has started. */
export type Run = (measurement: Measurement) => Promise<Result>;

export const WARM_UP_RUNS = 2;

/** A run that takes longer than this hangs. */
const TIMEOUT_MS = 60_000;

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
