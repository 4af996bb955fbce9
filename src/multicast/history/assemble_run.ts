/**
 * Assembles a run from its logs, and determines which parts of it are unknown.
 *
 * The absence of an event proves nothing. A process is incomplete if its log is missing, empty or
 * truncated, or has unreadable lines or unknown kinds of events.
 */

import { MAX_LOGGED_PROCESSES, ORDERS, type ProcessId } from "../../base/process.ts";
import { DELIVER, Journal, MULTICAST } from "../../history/journal.ts";
import type { Problem } from "../../history/json_lines.ts";
import type { RunMark } from "../../history/parse_log.ts";
import { type ProcessKey, type ProcessKeys, tooManyProcesses } from "../../history/process_keys.ts";
import { parseRunFacts, type RunFacts } from "../../history/run.ts";
import { renumberView } from "../../history/view_lines.ts";
import { countUnknownEvents, listKinds, mayHideMessages, SUPPORTED_KINDS } from "./event_kinds.ts";
import type { LogFolder, LoggedRun, ProcessLog, RunLogs } from "./log_folder.ts";
import { type GroupNumbers, numberProcesses } from "./process_numbers.ts";
import { readRunNotes } from "./run_notes.ts";

/** The order to check if nothing names one. */
const DEFAULT_ORDER = "lamport";

/**
 * The maximum number of views in a run. A joiner's state transfer is compared with all earlier
 * views.
 */
export const MAX_VIEWS = 10_000;

/**
 * Assembles a run.
 *
 * @param runFile `run.json` if it describes this run; otherwise null.
 * @throws {Error} if two logs belong to one process, or there are too many processes or views.
 */
export function assembleRun(
  folder: LogFolder,
  own: RunLogs,
  runFile: LogFolder["facts"],
): Omit<LoggedRun, "ignored"> {
  refuseDuplicateLogs(own.logs);
  refuseTooManyViews(own.logs, folder.directory);
  const { mark, logs } = own;
  const problems: Problem[] = [];
  const { group, facts } = readGroup(folder.keys, logs, mark?.peers ?? null, runFile, problems);
  if (runFile !== null && facts.processes > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
  const { metadata, latencyOf } = facts;
  const { processes, names: logNames } = group;
  const notes = readRunNotes(metadata, processes);
  const read = readLogs(folder.keys, own, group, facts);
  const { journals, damaged, cut } = read;
  // An unreadable `run.json` might have recorded an unfinished process or a corrupted payload.
  const unreadFacts = problems.length === 0 ? null : `${problems[0]!.file} can't be read`;
  const unseen = unreadFacts ?? read.unseen ??
    (notes.version === null ? findNoDelivery(journals) : null);
  const incomplete = unreadFacts === null
    ? findIncomplete(processes, read, facts, runFile === null && mark === null)
    : new Set(Array(processes).keys());
  // If no messages were meant to be multicast, none are missing.
  const isEmptyByDesign = notes.messagesPerPeer === 0 || (mark !== null && incomplete.size === 0);
  const uncheckable = own.doubt ??
    (isEmptyByDesign ? null : findUncheckable(folder, mark, journals));
  // If nothing can be checked, the reason already names the skipped events.
  const skipped = uncheckable === null ? read.skipped : [];
  return {
    order: mark?.order ?? folder.order ?? recordedOrder(metadata) ?? DEFAULT_ORDER,
    number: null,
    directory: folder.directory,
    run: {
      processes,
      journals,
      incomplete,
      ...(cut.size === 0 ? {} : { cut }),
      ...(facts.returns === undefined ? {} : { returns: facts.returns }),
    },
    logNames,
    damaged,
    unseen,
    uncheckable,
    latencyOf,
    metadata,
    notes: { ...notes, names: processNames(group, logs, notes.names) },
    problems: [...problems, ...read.missing, ...skipped],
    unreadable: 0,
  };
}

/** The contents of a run's logs, and their gaps. */
interface ReadLogs {
  readonly journals: Map<ProcessId, Journal>;
  /** The processes that didn't finish, according to their own logs. */
  readonly unfinished: Set<ProcessId>;
  readonly damaged: Set<ProcessId>;
  readonly cut: Set<ProcessId>;
  /** Logs with fewer events than were written. */
  readonly missing: Problem[];
  /** The events and logs that were skipped as unrecognized. */
  readonly skipped: Problem[];
  /** A sentence about anything else that may be missing, or null. */
  unseen: string | null;
}

function readLogs(
  keys: ProcessKeys,
  { mark, logs, strays }: RunLogs,
  group: GroupNumbers,
  facts: RunFacts,
): ReadLogs {
  const read: ReadLogs = {
    journals: new Map(),
    unfinished: new Set(),
    damaged: new Set(),
    cut: new Set(facts.cut),
    missing: [],
    skipped: [],
    unseen: null,
  };
  const hasMulticasts = logs.some(({ journal }) => has(journal, MULTICAST));
  for (const { log: { file, others }, owner, journal, hasHoles, isComplete } of logs) {
    const process = group.numbers.get(owner)!;
    const written = facts.events?.[process] ?? null;
    if (mark !== null && isComplete !== true) read.unfinished.add(process);
    if (mark !== null && isComplete === null) read.cut.add(process);
    if (hasHoles) read.damaged.add(process);
    if (journal.length < (written ?? 0)) {
      read.damaged.add(process);
      const reason = `Events are missing: the log has ${journal.length} of ${written}`;
      read.missing.push({ file, line: 0, reason });
    }
    const known = { multicasts: has(journal, MULTICAST), deliveries: has(journal, DELIVER) };
    if (mayHideMessages(others, known, hasMulticasts)) {
      read.damaged.add(process);
      read.unseen ??= `${file} has events of unknown kinds`;
      const reason = `Events called ${listKinds(others)} are skipped: ${SUPPORTED_KINDS}`;
      read.skipped.push({ file, line: 0, reason });
    }
    // An empty log proves that nothing happened only if `run.json` or a run mark confirms it.
    const isUnconfirmed = journal.length === 0 && mark === null && (written !== 0 || hasHoles);
    if (!isUnconfirmed) read.journals.set(process, renumbered(journal, process, keys, group));
  }
  for (const { file, unreadable } of strays) {
    if (unreadable === 0) {
      read.skipped.push({ file, line: 0, reason: "No event says which process wrote this log" });
    }
    read.unseen ??= `${file} has no events`;
  }
  return read;
}

/**
 * Returns the processes whose logs may be missing events.
 *
 * @param hasNoEndInfo Whether neither `run.json` nor run marks record which processes finished.
 */
function findIncomplete(
  processes: number,
  { journals, unfinished, damaged }: ReadLogs,
  facts: RunFacts,
  hasNoEndInfo: boolean,
): Set<ProcessId> {
  const all = Array.from({ length: processes }, (_, process) => process);
  const lost = all.filter((process) => !journals.has(process));
  // Processes that were waiting for a missing one may have been stopped.
  if (hasNoEndInfo && lost.some((process) => !damaged.has(process))) return new Set(all);
  return new Set([...facts.incomplete, ...unfinished, ...damaged, ...lost]);
}

/** Returns the order that `run.json` names. */
function recordedOrder({ order }: RunFacts["metadata"]): string | undefined {
  return ORDERS.find((known) => known === order);
}

function refuseTooManyViews(logs: readonly ProcessLog[], directory: string): void {
  const numbers = new Set(logs.flatMap(({ journal }) => journal.views.map(({ number }) => number)));
  if (numbers.size <= MAX_VIEWS) return;
  throw new Error(
    `A run in ${directory} has more than ${
      MAX_VIEWS.toLocaleString("en-US")
    } views, which is the limit`,
  );
}

function refuseDuplicateLogs(logs: readonly ProcessLog[]): void {
  const files = new Map<ProcessKey, string>();
  for (const { log: { file }, owner } of logs) {
    const other = files.get(owner);
    if (other !== undefined) {
      throw new Error(
        `${other} and ${file} both belong to process ${owner}: if they are from different runs, ` +
          "put each run in a separate folder",
      );
    }
    files.set(owner, file);
  }
}

/**
 * Determines the processes of a run from `run.json`, and from the logs where that is missing or
 * invalid.
 */
function readGroup(
  keys: ProcessKeys,
  logs: readonly ProcessLog[],
  peers: number | null,
  runFile: LogFolder["facts"],
  problems: Problem[],
): { group: GroupNumbers; facts: RunFacts } {
  const owners = new Set(logs.map(({ owner }) => owner));
  const mentioned = new Set(owners);
  for (const { journal } of logs) {
    for (const number of mentionedProcesses(journal)) mentioned.add(keys.keyOf(number));
  }
  if (mentioned.size > MAX_LOGGED_PROCESSES) throw tooManyProcesses();
  const marked = peers === null
    ? null
    : numberProcesses(owners, mentioned, { processes: peers, names: [] });
  const shown = marked ?? numberProcesses(owners, mentioned)!;
  const absent = {
    processes: shown.processes,
    incomplete: new Set<ProcessId>(),
    latencyOf: "own-delivery",
    metadata: {},
  } as const;
  if (runFile === null) return { group: shown, facts: absent };
  const { file, text } = runFile;
  try {
    if (text instanceof Error) throw text;
    const facts = parseRunFacts(text, absent);
    const { processes } = facts;
    const { names } = readRunNotes(facts.metadata, processes);
    const group = numberProcesses(owners, mentioned, { processes, names });
    if (group !== null) return { group, facts };
    const outsider = [...owners].find((owner) => typeof owner === "string" || owner >= processes);
    throw new RangeError(`"processes" is ${processes}, but process ${outsider} has a log`);
  } catch (error) {
    problems.push({ file, line: 1, reason: (error as Error).message });
    return { group: shown, facts: absent };
  }
}

/**
 * Returns the processes that a journal mentions: the senders of its messages and the members of its
 * views.
 */
export function mentionedProcesses(journal: Journal): ReadonlySet<number> {
  const { kind, sender } = journal.columns();
  const others = new Set<number>();
  for (let i = 0; i < kind.length; i++) if (kind[i] !== MULTICAST) others.add(sender[i]!);
  for (const { members, left } of journal.views) {
    for (const process of [...members, ...left.map(({ process }) => process)]) others.add(process);
  }
  return others;
}

/** Converts a journal to the group's process numbers. */
function renumbered(
  journal: Journal,
  process: ProcessId,
  keys: ProcessKeys,
  { numbers }: GroupNumbers,
): Journal {
  const columns = journal.columns();
  const { kind, sender } = columns;
  const known: ProcessId[] = [];
  for (let i = 0; i < kind.length; i++) {
    sender[i] = kind[i] === MULTICAST
      ? process
      : known[sender[i]!] ??= numbers.get(keys.keyOf(sender[i]!))!;
  }
  const own = new Journal(process, columns);
  for (const view of journal.views) {
    own.view(renumberView(view, (other) => numbers.get(keys.keyOf(other))!));
  }
  return own;
}

/** Returns the names of the processes for a report. */
function processNames(
  { processes, numbers, names }: GroupNumbers,
  logs: readonly ProcessLog[],
  noted: readonly (string | null)[],
): readonly (string | null)[] {
  const own = new Map(logs.map(({ owner, name }) => [numbers.get(owner), name]));
  return Array.from(
    { length: processes },
    (_, process) => noted[process] ?? own.get(process) ?? names?.[process] ?? null,
  );
}

function has(journal: Journal, wanted: number): boolean {
  return journal.columns().kind.includes(wanted);
}

/**
 * Detects logs without any delivery, for which every order would hold trivially. Views, like a
 * `run.json` that mpcomm wrote, may explain the missing deliveries.
 */
function findNoDelivery(journals: ReadonlyMap<ProcessId, Journal>): string | null {
  if (journals.values().some(({ views }) => views.length > 0)) return null;
  const have = (kind: number) => journals.values().some((journal) => has(journal, kind));
  return have(MULTICAST) && !have(DELIVER) ? "no log has a delivery" : null;
}

/** Returns why nothing in the logs can be checked, or null if something can. */
function findUncheckable(
  { logs, directory }: LogFolder,
  mark: RunMark | null,
  journals: ReadonlyMap<ProcessId, Journal>,
): string | null {
  if (journals.values().some((journal) => has(journal, DELIVER))) return null;
  const others = countUnknownEvents(logs);
  if (others.size > 0) return `the events are called ${listKinds(others)}, but ${SUPPORTED_KINDS}`;
  if (journals.values().some((journal) => has(journal, MULTICAST))) return null;
  if (journals.values().some((journal) => journal.length > 0)) {
    return `the logs in ${directory} have neither multicasts nor deliveries`;
  }
  return logs.some(({ unreadable }) => unreadable > 0)
    ? `no line in ${directory} is an event; ${SUPPORTED_KINDS}`
    : `the logs in ${directory} have no events${mark === null ? "" : " of this run"}`;
}
