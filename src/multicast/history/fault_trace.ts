/** Builds network traces that record only faults, not individual messages. */

import type { ProcessId } from "../../base/process.ts";
import type { NetworkTrace, TracedFault } from "../../history/network_trace.ts";

/** Returns a trace with only these faults, or null if the list is empty. */
export function faultTrace(faults: readonly TracedFault[]): NetworkTrace | null {
  return faults.length === 0 ? null : { flights: [], left: 0, faults, healedAt: null };
}

/** Returns the links between the sides of a network partition, in both directions. */
export function linksBetween(sides: readonly (readonly ProcessId[])[]): TracedFault["links"] {
  return sides.flatMap((side) =>
    side.flatMap((from) =>
      sides.flatMap((otherSide) => otherSide === side ? [] : otherSide.map((to) => ({ from, to })))
    )
  );
}

/** Returns the processes that crashed. */
export function crashedProcesses(faults: readonly TracedFault[]): ReadonlySet<ProcessId> {
  return new Set(faults.flatMap(({ kind, process }) => kind === "crash" ? [process!] : []));
}
