/** A summary of a run's membership changes. The field names are part of the JSON output. */

import type { Millis, ProcessId } from "../base/process.ts";
import type { Departure } from "../base/view_record.ts";

export interface ViewChanges {
  /** The number of views. */
  readonly count: number;
  /** In chronological order. */
  readonly departures: readonly DepartedProcess[];
  /** The longest time that a view change stalled a process; null if unknown. */
  readonly longestStandstillMs: Millis | null;
  /** The longest that a view change delayed the delivery of a received message; null if unknown. */
  readonly longestWaitMs: Millis | null;
}

/** A process that left the group or was excluded. */
export interface DepartedProcess {
  readonly process: ProcessId;
  /** Whether it left gracefully, exited or timed out. */
  readonly why: Departure;
  /** The number of the first view without it. */
  readonly view: number;
  /**
   * The number with which it rejoined before the run ended: its own, or that of its restarted
   * successor. Null if it didn't rejoin.
   */
  readonly returned: ProcessId | null;
}
