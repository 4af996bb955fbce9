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
  /**
   * The longest time for which a view change delayed the delivery of a received message; null if
   * unknown.
   */
  readonly longestWaitMs: Millis | null;
}

/** A process that left the group or was excluded. The field names are part of the JSON output. */
export interface DepartedProcess {
  readonly process: ProcessId;
  /** The reason: the process left gracefully ("left"), exited ("ended") or timed out ("silent"). */
  readonly why: Departure;
  /** The number of the first view without this process. */
  readonly view: number;
  /**
   * The process number under which this process rejoined before the run ended: its original number,
   * or a new one if it was restarted. Null if it didn't rejoin.
   */
  readonly returned: ProcessId | null;
}
