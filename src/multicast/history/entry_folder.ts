/** Decides whether a folder's logs are opaque entries, and assembles their run. */

import type { EntryPattern } from "../../base/entry_pattern.ts";
import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { MAX_LOGGED_PROCESSES } from "../../base/process.ts";
import { sumBy } from "../../base/sum.ts";
import type { EntryLog } from "../../history/entry_log.ts";
import { displayEntry } from "../../history/entry_text.ts";
import type { LogFormat } from "../../history/log_format.ts";
import { tooManyProcessesError } from "../../history/process_numbering.ts";
import { checkNoDuplicateLogs } from "./assemble_run.ts";
import { buildEntryRun, findIncomparableReason } from "./entry_run.ts";
import type { LogFolder, LoggedRun } from "./log_folder.ts";
import { COLLATOR } from "./process_numbers.ts";
import { readRunNotes } from "./run_notes.ts";
import { areMessageIds } from "./tuple_meaning.ts";

export interface DetectedLog {
  /** The file name without its extension. */
  readonly name: string;
  readonly format: LogFormat;
}

export interface EntryFile extends EntryLog {
  readonly file: string;
}

/**
 * Returns how to read the logs; `text` means as entries. If any log has an event, all are read as
 * events, so that damage is reported as such. A single file can only be checked as events.
 */
export function chooseFormat(logs: readonly DetectedLog[]): LogFormat["kind"] {
  if (logs.some(({ format }) => format.kind === "events")) return "events";
  if (logs.length === 1 && logs[0]!.format.kind === "text") return "events";
  const tupleLogs = logs.map(({ name, format }) => ({
    name,
    pairs: format.kind === "tuples" ? format.pairs : [],
  }));
  return areMessageIds(tupleLogs) ? "tuples" : "text";
}

/** @throws {Error} if two logs belong to the same process, or there are too many processes. */
export function assembleEntryRun(
  { directory, order }: Pick<LogFolder, "directory" | "order">,
  files: readonly EntryFile[],
  pattern: EntryPattern | undefined,
): LoggedRun {
  const logs = (pattern?.fields.has("process") ? files.flatMap(splitByProcess) : files)
    .toSorted((a, b) => COLLATOR.compare(a.name, b.name));
  if (logs.length > MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
  checkNoDuplicateLogs(logs.map(({ file, name }) => ({ log: { file }, owner: name })));
  // As with events, an empty file doesn't prove that its process delivered nothing.
  const emptyLog = logs.find(({ entries }) => entries.length === 0);
  const entryRun = buildEntryRun(
    logs.map((log) => ({ ...log, isPrefix: log.entries.length === 0 })),
    pattern,
  );
  const names = entryRun.names.slice(0, logs.length);
  return {
    order: order ?? UNKNOWN_ORDER,
    number: null,
    directory,
    run: entryRun.run,
    entryRun,
    logNames: names,
    damaged: entryRun.damaged,
    unobservedReason: emptyLog === undefined
      ? null
      : `${displayEntry(emptyLog.file)} has no entries`,
    uncheckableReason: findIncomparableReason(entryRun),
    latencyOf: "own-delivery",
    metadata: {},
    notes: { ...readRunNotes({}, logs.length), names },
    problems: files.flatMap(({ file, problems }) =>
      problems.map((problem) => ({ file, ...problem }))
    ),
    problemCount: sumBy(files, ({ problemCount }) => problemCount),
    ignoredKindCounts: new Map(),
  };
}

/** Returns a log for each process that a file's entries name. Damage may concern any of them. */
function splitByProcess(file: EntryFile): EntryFile[] {
  if (file.entries.length === 0) return [file];
  const entriesByProcess = Map.groupBy(file.entries, ({ process }) => process!);
  return Array.from(entriesByProcess, ([name, entries], i) => ({
    ...file,
    name,
    entries,
    unmatchedCount: i === 0 ? file.unmatchedCount : 0,
  }));
}
