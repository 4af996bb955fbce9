/** The data of the report that `judge --report` writes. It is stored in the page as JSON. */

import type { Timeline } from "../history/timeline.ts";

export type * from "../history/timeline.ts";

export interface HistoryReport {
  /** One for each history that was judged, in the order of the command line. */
  readonly histories: readonly ReportedHistory[];
}

export interface ReportedHistory {
  /** The file, or the files that together form the history. */
  readonly name: string;
  /** Null if the history couldn't be read, or its model isn't known. */
  readonly model: string | null;
  readonly outcome: "holds" | "violated" | "inconclusive";
  /** The verdict in a few words: "Not linearizable". */
  readonly verdict: string;
  /** The counts, the model and any caveats, as full sentences. */
  readonly notes: readonly string[];
  /** What the times are: "event number", or "time" if the unit is unknown. */
  readonly timeLabel: string;
  /** One for each explained violation. A history without any has one for its busiest key. */
  readonly timelines: readonly Timeline[];
}
