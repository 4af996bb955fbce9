/**
 * Assembles a run from its logs, and determines which parts of it are unknown.
 *
 * The absence of an event proves nothing. A process is incomplete if its log is missing, empty or
 * truncated, or has unreadable lines or unknown kinds of events.
 */

import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { MAX_LOGGED_PROCESSES, ORDERS, type ProcessId } from "../../base/process.ts";
import { DELIVER, Journal, MULTICAST } from "../../history/journal.ts";
import type { Problem } from "../../history/json_lines.ts";
import type { RunStartMarker } from "../../history/parse_log.ts";
import {
  type ProcessKey,
  type ProcessNumbering,
  tooManyProcessesError,
} from "../../history/process_numbering.ts";
import { parseRunInfo, type RunInfo } from "../../history/run.ts";
import { renumberView } from "../../history/view_lines.ts";
import {
  countUnknownEvents,
  formatKindCounts,
  mayHideMessages,
  SUPPORTED_KINDS_HINT,
} from "./event_kinds.ts";
import type { LogFolder, LoggedRun, ProcessLog, RunLogs } from "./log_folder.ts";
import { type GroupNumbering, numberProcesses } from "./process_numbers.ts";
import { readRunNotes } from "./run_notes.ts";

/**
 * The maximum number of views in a run. It is limited because each joiner's state transfer is
 * compared with all earlier views.
 */
export const MAX_VIEWS = 10_000;

/**
 * Assembles a run from its logs.
 *
 * @param runFile `run.json` if it describes this run; otherwise null.
 * @throws {Error} if two logs belong to the same process, or there are too many processes or views.
 */
export function assembleRun(
  folder: LogFolder,
  runLogs: RunLogs,
  runFile: LogFolder["runFile"],
): Omit<LoggedRun, "ignoredKindCounts"> {
  checkNoDuplicateLogs(runLogs.logs);
  checkViewLimit(runLogs.logs, folder.directory);
  const { marker, logs } = runLogs;
  const problems: Problem[] = [];
  const { group, facts } = readGroup(
    folder.processNumbering,
    logs,
    marker?.peers ?? null,
    runFile,
    problems,
  );
  if (runFile !== null && facts.processes > MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
  const { metadata, latencyOf } = facts;
  const { processes, names: logNames } = group;
  const notes = readRunNotes(metadata, processes);
  const contents = readLogs(folder.processNumbering, runLogs, group, facts);
  const { journals, damaged, truncated } = contents;
  // An unreadable `run.json` might have recorded an unfinished process or a corrupted payload.
  const runFileProblem = problems.length === 0 ? null : `${problems[0]!.file} can't be read`;
  const unobservedReason = runFileProblem ?? contents.unobservedReason ??
    (notes.version === null ? findNoDeliveryReason(journals) : null);
  const incomplete = runFileProblem === null
    ? findIncomplete(processes, contents, facts, runFile === null && marker === null)
    : new Set(Array(processes).keys());
  // If no messages were meant to be multicast, none are missing.
  const isEmptyByDesign = notes.messagesPerPeer === 0 || (marker !== null && incomplete.size === 0);
  const uncheckableReason = runLogs.ambiguityReason ??
    (isEmptyByDesign ? null : findUncheckableReason(folder, marker, journals));
  // If nothing can be checked, the reason already names the skipped events.
  const skippedEventProblems = uncheckableReason === null ? contents.skippedEventProblems : [];
  return {
    order: marker?.order ?? folder.order ?? recordedOrder(metadata) ?? UNKNOWN_ORDER,
    number: null,
    directory: folder.directory,
    run: {
      processes,
      journals,
      incomplete,
      ...(truncated.size === 0 ? {} : { cut: truncated }),
      ...(facts.returns === undefined ? {} : { returns: facts.returns }),
    },
    logNames,
    damaged,
    unobservedReason,
    uncheckableReason,
    latencyOf,
    metadata,
    notes: { ...notes, names: processNames(group, logs, notes.names) },
    problems: [...problems, ...contents.missingEventProblems, ...skippedEventProblems],
    problemCount: 0,
  };
}

/** The contents of a run's logs, and what is missing from them. */
interface LogContents {
  readonly journals: Map<ProcessId, Journal>;
  /** The processes that didn't finish, according to their own logs. */
  readonly unfinished: Set<ProcessId>;
  readonly damaged: Set<ProcessId>;
  readonly truncated: Set<ProcessId>;
  /** One problem for each log that has fewer events than its process wrote. */
  readonly missingEventProblems: Problem[];
  /** Problems about the events and logs that were skipped because they weren't recognized. */
  readonly skippedEventProblems: Problem[];
  /**
   * Why some other part of the run may be missing from the logs; null if there is no such reason.
   */
  unobservedReason: string | null;
}

function readLogs(
  numbering: ProcessNumbering,
  { marker, logs, unattributedLogs }: RunLogs,
  group: GroupNumbering,
  runInfo: RunInfo,
): LogContents {
  const contents: LogContents = {
    journals: new Map(),
    unfinished: new Set(),
    damaged: new Set(),
    truncated: new Set(runInfo.cut),
    missingEventProblems: [],
    skippedEventProblems: [],
    unobservedReason: null,
  };
  const hasMulticasts = logs.some(({ journal }) => hasEventKind(journal, MULTICAST));
  for (const { log: { file, ignoredKindCounts }, owner, journal, hasGaps, isComplete } of logs) {
    const process = group.numbers.get(owner)!;
    const writtenCount = runInfo.events?.[process] ?? null;
    if (marker !== null && isComplete !== true) contents.unfinished.add(process);
    if (marker !== null && isComplete === null) contents.truncated.add(process);
    if (hasGaps) contents.damaged.add(process);
    if (journal.length < (writtenCount ?? 0)) {
      contents.damaged.add(process);
      const reason = `Events are missing: the log has ${journal.length} of ${writtenCount}`;
      contents.missingEventProblems.push({ file, line: 0, reason });
    }
    const knownEvents = {
      hasMulticasts: hasEventKind(journal, MULTICAST),
      hasDeliveries: hasEventKind(journal, DELIVER),
    };
    if (mayHideMessages(ignoredKindCounts, knownEvents, hasMulticasts)) {
      contents.damaged.add(process);
      contents.unobservedReason ??= `${file} has events of unknown kinds`;
      const reason = `Events called ${
        formatKindCounts(ignoredKindCounts)
      } are skipped: ${SUPPORTED_KINDS_HINT}`;
      contents.skippedEventProblems.push({ file, line: 0, reason });
    }
    // An empty log proves that nothing happened only if `run.json` or a run marker confirms it.
    const isUnconfirmed = journal.length === 0 && marker === null &&
      (writtenCount !== 0 || hasGaps);
    if (!isUnconfirmed) {
      contents.journals.set(process, renumberJournal(journal, process, numbering, group));
    }
  }
  for (const { file, unreadableCount } of unattributedLogs) {
    if (unreadableCount === 0) {
      contents.skippedEventProblems.push({
        file,
        line: 0,
        reason: "No event says which process wrote this log",
      });
    }
    contents.unobservedReason ??= `${file} has no events`;
  }
  return contents;
}

/**
 * Returns the processes whose logs may be missing events.
 *
 * @param hasNoEndInfo Whether neither `run.json` nor run markers record which processes finished.
 */
function findIncomplete(
  processes: number,
  { journals, unfinished, damaged }: LogContents,
  runInfo: RunInfo,
  hasNoEndInfo: boolean,
): Set<ProcessId> {
  const allProcesses = Array.from({ length: processes }, (_, process) => process);
  const processesWithoutLog = allProcesses.filter((process) => !journals.has(process));
  // The other processes may have been stopped while they were waiting for a process that has no
  // log.
  if (hasNoEndInfo && processesWithoutLog.some((process) => !damaged.has(process))) {
    return new Set(allProcesses);
  }
  return new Set([...runInfo.incomplete, ...unfinished, ...damaged, ...processesWithoutLog]);
}

/** Returns the order that `run.json` names. */
function recordedOrder({ order }: RunInfo["metadata"]): string | undefined {
  return ORDERS.find((candidate) => candidate === order);
}

function checkViewLimit(logs: readonly ProcessLog[], directory: string): void {
  const viewNumbers = new Set(
    logs.flatMap(({ journal }) => journal.views.map(({ number }) => number)),
  );
  if (viewNumbers.size <= MAX_VIEWS) return;
  throw new Error(
    `A run in ${directory} has more than ${
      MAX_VIEWS.toLocaleString("en-US")
    } views, which is the limit`,
  );
}

/** @throws {Error} if two logs belong to the same process. */
export function checkNoDuplicateLogs(
  logs: readonly { readonly log: { readonly file: string }; readonly owner: ProcessKey }[],
): void {
  const filesByOwner = new Map<ProcessKey, string>();
  for (const { log: { file }, owner } of logs) {
    const otherFile = filesByOwner.get(owner);
    if (otherFile !== undefined) {
      throw new Error(
        `${otherFile} and ${file} both belong to process ${owner}: if they are from different runs, ` +
          "put each run in a separate folder",
      );
    }
    filesByOwner.set(owner, file);
  }
}

/**
 * Determines the processes of a run from `run.json`, or from the logs if that file is missing or
 * invalid.
 */
function readGroup(
  numbering: ProcessNumbering,
  logs: readonly ProcessLog[],
  markerProcessCount: number | null,
  runFile: LogFolder["runFile"],
  problems: Problem[],
): { group: GroupNumbering; facts: RunInfo } {
  const owners = new Set(logs.map(({ owner }) => owner));
  const mentioned = new Set(owners);
  for (const { journal } of logs) {
    for (const number of mentionedProcesses(journal)) mentioned.add(numbering.keyOf(number));
  }
  if (mentioned.size > MAX_LOGGED_PROCESSES) throw tooManyProcessesError();
  const groupFromMarker = markerProcessCount === null
    ? null
    : numberProcesses(owners, mentioned, { processes: markerProcessCount, names: [] });
  const groupFromLogs = groupFromMarker ?? numberProcesses(owners, mentioned)!;
  const defaultRunInfo = {
    processes: groupFromLogs.processes,
    incomplete: new Set<ProcessId>(),
    latencyOf: "own-delivery",
    metadata: {},
  } as const;
  if (runFile === null) return { group: groupFromLogs, facts: defaultRunInfo };
  const { file, text } = runFile;
  try {
    if (text instanceof Error) throw text;
    const runInfo = parseRunInfo(text, defaultRunInfo);
    const { processes } = runInfo;
    const { names } = readRunNotes(runInfo.metadata, processes);
    const group = numberProcesses(owners, mentioned, { processes, names });
    if (group !== null) return { group, facts: runInfo };
    const outsider = [...owners].find((owner) => typeof owner === "string" || owner >= processes);
    throw new RangeError(`"processes" is ${processes}, but process ${outsider} has a log`);
  } catch (error) {
    problems.push({ file, line: 1, reason: (error as Error).message });
    return { group: groupFromLogs, facts: defaultRunInfo };
  }
}

/**
 * Returns the processes that a journal mentions: the senders of its messages and the members of its
 * views.
 */
export function mentionedProcesses(journal: Journal): ReadonlySet<number> {
  const { kind, sender } = journal.columns();
  const processes = new Set<number>();
  for (let i = 0; i < kind.length; i++) if (kind[i] !== MULTICAST) processes.add(sender[i]!);
  for (const { members, left } of journal.views) {
    for (const process of [...members, ...left.map(({ process }) => process)]) {
      processes.add(process);
    }
  }
  return processes;
}

/** Converts a journal to the group's process numbers. */
function renumberJournal(
  journal: Journal,
  process: ProcessId,
  numbering: ProcessNumbering,
  { numbers }: GroupNumbering,
): Journal {
  const columns = journal.columns();
  const { kind, sender } = columns;
  const numberCache: ProcessId[] = [];
  for (let i = 0; i < kind.length; i++) {
    sender[i] = kind[i] === MULTICAST
      ? process
      : numberCache[sender[i]!] ??= numbers.get(numbering.keyOf(sender[i]!))!;
  }
  const result = new Journal(process, columns);
  for (const view of journal.views) {
    result.recordView(renumberView(view, (other) => numbers.get(numbering.keyOf(other))!));
  }
  return result;
}

/** Returns the names of the processes for a report. */
function processNames(
  { processes, numbers, names }: GroupNumbering,
  logs: readonly ProcessLog[],
  recordedNames: readonly (string | null)[],
): readonly (string | null)[] {
  const declaredNames = new Map(logs.map(({ owner, name }) => [numbers.get(owner), name]));
  return Array.from(
    { length: processes },
    (_, process) =>
      recordedNames[process] ?? declaredNames.get(process) ?? names?.[process] ?? null,
  );
}

function hasEventKind(journal: Journal, kind: number): boolean {
  return journal.columns().kind.includes(kind);
}

/**
 * Returns a reason if the logs have multicasts but no delivery, since every order would then hold
 * trivially. Logs with views are exempt: views may explain the missing deliveries, as may a
 * `run.json` that mpcomm wrote.
 */
function findNoDeliveryReason(journals: ReadonlyMap<ProcessId, Journal>): string | null {
  if (journals.values().some(({ views }) => views.length > 0)) return null;
  const anyJournalHas = (kind: number) =>
    journals.values().some((journal) => hasEventKind(journal, kind));
  return anyJournalHas(MULTICAST) && !anyJournalHas(DELIVER) ? "no log has a delivery" : null;
}

/** Returns why nothing in the logs can be checked, or null if something can. */
function findUncheckableReason(
  { logs, directory }: LogFolder,
  marker: RunStartMarker | null,
  journals: ReadonlyMap<ProcessId, Journal>,
): string | null {
  if (journals.values().some((journal) => hasEventKind(journal, DELIVER))) return null;
  const unknownKinds = countUnknownEvents(logs);
  if (unknownKinds.size > 0) {
    return `the events are called ${formatKindCounts(unknownKinds)}, but ${SUPPORTED_KINDS_HINT}`;
  }
  if (journals.values().some((journal) => hasEventKind(journal, MULTICAST))) return null;
  if (journals.values().some((journal) => journal.length > 0)) {
    return `the logs in ${directory} have neither multicasts nor deliveries`;
  }
  return logs.some(({ unreadableCount }) => unreadableCount > 0)
    ? `no line in ${directory} is an event; ${SUPPORTED_KINDS_HINT}`
    : `the logs in ${directory} have no events${marker === null ? "" : " of this run"}`;
}
