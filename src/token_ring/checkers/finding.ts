import type { Millis, ProcessId } from "../../base/process.ts";
import type { ViolationLocation } from "../../history/violation_location.ts";

/** Evidence that a property was violated. */
export interface Finding {
  /** A one-sentence description of the violation, without a full stop. */
  readonly witness: string;
  /** The node and time for the report to highlight; absent if no single event is to blame. */
  readonly place?: ViolationLocation;
}

/** Returns a finding that points at the given event. */
export function findingAt(
  { node, at }: { readonly node: ProcessId; readonly at: Millis },
  witness: string,
): Finding {
  return { witness, place: { message: null, processes: [node], at } };
}
