/** The types that describe a folder of logs and the runs found in it. */

import { type ProcessId } from "../../base/process.ts";
import { Journal } from "../../history/journal.ts";
import type { Problem } from "../../history/json_lines.ts";
import type { ParsedLog, RunStartMarker } from "../../history/parse_log.ts";
import { type ProcessKey, type ProcessNumbering } from "../../history/process_numbering.ts";
import type { LatencyEndpoint, Run } from "../../history/run.ts";
import type { EntryRun } from "./entry_run.ts";
import { type KindCounts } from "./event_kinds.ts";
import type { RunNotes } from "./run_notes.ts";

/** A run read from a folder. */
export interface LoggedRun {
  /**
   * The ordering protocol, as given by the user, recorded in the logs, or taken from the
   * subfolder's name. It may be an order that mpcomm doesn't know.
   */
  readonly order: string;
  /**
   * The number of the run, starting at 1, if there are several runs of this order; otherwise null.
   */
  readonly number: number | null;
  readonly directory: string;
  readonly run: Run;
  /** Only present if the logs were read as opaque entries. */
  readonly entryRun?: EntryRun;
  /** Whether the logs have tuples, which were taken to start with a sender and a number. */
  readonly hasTupleIds?: boolean;
  /**
   * The names that the logs use for the processes, indexed by process number; null if the logs use
   * the process numbers.
   */
  readonly logNames: readonly string[] | null;
  /** The processes whose logs may have gaps, because lines are unreadable or missing. */
  readonly damaged: ReadonlySet<ProcessId>;
  /**
   * Why some other part of the run may be missing from the logs, without a full stop; null if there
   * is no such reason.
   */
  readonly unobservedReason: string | null;
  /** Why nothing can be checked; null if the run can be checked. */
  readonly uncheckableReason: string | null;
  readonly latencyOf: LatencyEndpoint;
  /** The remaining fields of `run.json`. */
  readonly metadata: Readonly<Record<string, unknown>>;
  /** The part of the metadata that reports use. */
  readonly notes: RunNotes;
  /** The unreadable lines: at most the first 100 per file. */
  readonly problems: readonly Problem[];
  /** The total number of problems, including those omitted from `problems`. */
  readonly problemCount: number;
  /** The counts of unknown events in the folder. Only the folder's first run has them. */
  readonly ignoredKindCounts: KindCounts;
}

export interface LogFile extends ParsedLog {
  readonly file: string;
  /** The file name without its extension. */
  readonly name: string;
}

/** The contents of a log folder. */
export interface LogFolder {
  readonly directory: string;
  /**
   * The order to check if the logs have no run marker that names one; null to use the order in
   * `run.json`.
   */
  readonly order: string | null;
  readonly logs: readonly LogFile[];
  /** Maps the logs' process names to the numbers in their journals. */
  readonly processNumbering: ProcessNumbering;
  /** The text of `run.json`, or the error from reading it; null if the file doesn't exist. */
  readonly runFile: { readonly file: string; readonly text: string | Error } | null;
}

/** One process's log of one run. */
export interface ProcessLog {
  readonly log: LogFile;
  readonly owner: ProcessKey;
  /** The name that the process gives itself, if any. */
  readonly name: string | null;
  readonly journal: Journal;
  readonly hasGaps: boolean;
  /** Whether the process finished the run; null if the log doesn't record that. */
  readonly isComplete: boolean | null;
}

/** The logs of one run. */
export interface RunLogs {
  /** The run marker in the logs, if any. */
  readonly marker: RunStartMarker | null;
  readonly logs: readonly ProcessLog[];
  /** The logs that have no events and whose file names don't identify a process. */
  readonly unattributedLogs: readonly LogFile[];
  /** Why these logs can't be separated from those of another run; null if they can. */
  readonly ambiguityReason: string | null;
}
