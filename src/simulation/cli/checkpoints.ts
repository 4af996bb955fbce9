/** Records the trace hash at checkpoints during a run, to find where a replay diverges. */

import type { Millis } from "../../base/process.ts";
import type { SavedRun } from "../host/saved_run_file.ts";
import type { Yielder } from "./yielder.ts";

/** The largest number of checkpoints in a run. */
const MAX_CHECKPOINTS = 128;

/** A simulation that exposes its progress. */
export interface TracedSimulation {
  /** Processes at most `maxEvents` events; returns whether the run is over. */
  advance(maxEvents: number): boolean;
  readonly virtualMs: Millis;
  /** The hash of all events so far. */
  readonly traceHash: string;
}

/** Returns the number of events between two checkpoints of a run with `events` events. */
export function checkpointInterval(events: number): number {
  return Math.max(1, Math.ceil(events / MAX_CHECKPOINTS));
}

/** Runs a simulation to its end, and returns its trace hash after every `intervalEvents` events. */
export async function recordCheckpoints(
  simulation: TracedSimulation,
  intervalEvents: number,
  yielder: Yielder,
): Promise<string> {
  const hashes: string[] = [];
  for (; !simulation.advance(intervalEvents); await yielder.maybeYield()) {
    hashes.push(simulation.traceHash);
  }
  return hashes.join(" ");
}

/** Returns the virtual time of the last saved checkpoint whose hash the simulation reproduces. */
export async function findLastMatchingTime(
  simulation: TracedSimulation,
  { every: intervalEvents, hashes }: SavedRun["marks"],
  yielder: Yielder,
): Promise<Millis> {
  let lastMatchMs = 0;
  for (const hash of hashes.split(" ")) {
    if (simulation.advance(intervalEvents) || simulation.traceHash !== hash) break;
    lastMatchMs = simulation.virtualMs;
    await yielder.maybeYield();
  }
  return lastMatchMs;
}
