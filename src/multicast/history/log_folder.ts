/**
 * The types that describe a folder of logs and the runs found in it.
 *
 * @module
 */

import { Journal } from "../../core/history/journal.ts";
import type { Problem } from "../../core/history/json_lines.ts";
import type { ParsedLog, RunMark } from "../../core/history/parse_log.ts";
import { type ProcessKey, type ProcessKeys } from "../../core/history/process_keys.ts";
import type { LatencyOf, Run } from "../../core/history/run.ts";
import { type ProcessId } from "../../core/protocol/process.ts";
import { type KindCounts } from "./event_kinds.ts";
import type { RunNotes } from "./run_notes.ts";

/** A run read from a folder. */
export interface LoggedRun {
  /** The order given or noted, or the subfolder's name: not necessarily an order that exists. */
  readonly order: string;
  /** The number of the run, from 1, if there are several of this order; otherwise null. */
  readonly number: number | null;
  /** The folder that holds the logs. */
  readonly directory: string;
  readonly run: Run;
  /** What the logs call the processes, by number; null if by the same numbers. */
  readonly logNames: readonly string[] | null;
  /** Processes whose logs may have holes: some lines are unreadable or missing. */
  readonly damaged: ReadonlySet<ProcessId>;
  /** What else may be missing, in a sentence without a full stop; null if nothing is. */
  readonly unseen: string | null;
  /** Why nothing can be judged, in the same form; null if something can. */
  readonly nothing: string | null;
  readonly latencyOf: LatencyOf;
  /** What else `run.json` says. */
  readonly metadata: Readonly<Record<string, unknown>>;
  /** The part of it that reports use. */
  readonly notes: RunNotes;
  /** What could not be read: at most the first 100 per file. */
  readonly problems: readonly Problem[];
  /** The total number of problems, including those not kept. */
  readonly unreadable: number;
  /** The events of other kinds in the folder; only its first run has them. */
  readonly ignored: KindCounts;
}

/** A log that was read. */
export interface LogFile extends ParsedLog {
  readonly file: string;
  /** Its name without its ending. */
  readonly name: string;
}

/** All that a folder holds. */
export interface LogFolder {
  readonly directory: string;
  /** The order to judge by if the logs don't mark theirs; null for that in `run.json`. */
  readonly order: string | null;
  readonly logs: readonly LogFile[];
  /** Number the processes in the journals of the logs. */
  readonly keys: ProcessKeys;
  /** `run.json`, or why it can't be read; null if there is none. */
  readonly facts: { readonly file: string; readonly text: string | Error } | null;
}

/** What one process did in one run. */
export interface OwnLog {
  readonly log: LogFile;
  readonly owner: ProcessKey;
  /** The name that it gives itself; null if none. */
  readonly name: string | null;
  readonly journal: Journal;
  readonly hasHoles: boolean;
  /** Whether the process finished the run; null if the log doesn't say how it ended. */
  readonly isComplete: boolean | null;
}

/** The logs of one run. */
export interface RunLogs {
  /** What they say about the run; null if they don't mark it. */
  readonly mark: RunMark | null;
  readonly logs: readonly OwnLog[];
  /** Logs without events whose names don't say whose they are. */
  readonly strays: readonly LogFile[];
  /** Why they can't be told from those of another run; null if they can. */
  readonly doubt: string | null;
}
